/* doctor.c - collects the results of the checks, and prints them. */
#include "cli/doctor/doctor.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/say.h"
#include "cli/base/json_output.h"
#include "cli/base/options.h"

void doctor_check(struct doctor *doctor, const char *name, bool needed, bool ok, const char *advice,
                  const char *format, ...)
{
    if (doctor->count == DOCTOR_MAX_CHECKS)
        return;
    struct check *check = &doctor->checks[doctor->count++];
    *check = (struct check){.name = name, .ok = ok, .needed = needed, .advice = advice};
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(check->found, sizeof check->found, format, arguments);
    va_end(arguments);
}

/* The caller frees the result. */
static char *make_shown(const struct doctor *doctor, const char *text)
{
    char *shown = doctor->hides ? hiding_apply(&doctor->hiding, text) : strdup(text);
    if (!shown)
        options_refuse("doctor: out of memory");
    return shown;
}

void doctor_print(const struct doctor *doctor, const char *text)
{
    char *shown = make_shown(doctor, text);
    fputs(shown, stdout);
    free(shown);
}

int doctor_report(const struct doctor *doctor)
{
    bool all = true;
    json_t *list = json_array();
    for (uint32_t i = 0; i < doctor->count; i++) {
        const struct check *check = &doctor->checks[i];
        const char *advice = check->ok ? "" : check->advice;
        char *found = make_shown(doctor, check->found);
        all = all && (check->ok || !check->needed);
        if (doctor->json)
            json_array_append_new(list, json_pack("{s:s, s:b, s:b, s:s, s:s}", "name", check->name,
                                                  "ok", check->ok, "needed", check->needed, "found",
                                                  found, "advice", advice));
        else
            printf("%-3s %-10s %s%s%s\n", check->ok ? "ok" : "no", check->name, found,
                   *advice ? ": " : "", advice);
        free(found);
    }
    if (doctor->json) {
        int printed = print_json(json_pack("{s:b, s:o}", "ok", all, "checks", list));
        return all ? printed : 1;
    }
    json_decref(list);
    printf("training with recovery %s here%s\n", all ? "works" : "does not work",
           all && !doctor->recovers ? ": a lost process costs a start of mpirun, and no step" : "");
    return finish_output(all ? 0 : 1);
}
