/* refusals.c - see refusals.h. */
#include "runtime/state/refusals.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "runtime/controller/change_messages.h"
#include "runtime/state/state.h"

struct refusal {
    struct refusal *next;
    enum refused_call call;
    int code;
    char name[ONWARD_MAX_NAME_BYTES]; /* shortened where it is too long */
    char text[WARNING_BYTES];
};

static void forget(struct onward *ow, enum refused_call call, const char *name)
{
    struct refusal **link = &ow->state->refusals;
    while (*link) {
        struct refusal *refusal = *link;
        if (refusal->call != call || strcmp(refusal->name, name) != 0) {
            link = &refusal->next;
            continue;
        }
        *link = refusal->next;
        free(refusal);
    }
}

static void add(struct onward *ow, enum refused_call call, const char *name, int code,
                const char *text)
{
    struct refusal *refusal = calloc(1, sizeof *refusal);
    if (!refusal)
        return;
    refusal->call = call;
    refusal->code = code;
    snprintf(refusal->name, sizeof refusal->name, "%s", name);
    snprintf(refusal->text, sizeof refusal->text, "%.255s", text);
    refusal->next = ow->state->refusals;
    ow->state->refusals = refusal;
}

int refusals_note(struct onward *ow, enum refused_call call, const char *name, int code)
{
    char shortened[ONWARD_MAX_NAME_BYTES];
    snprintf(shortened, sizeof shortened, "%s", name ? name : "");
    forget(ow, call, shortened);
    if (code != ONWARD_OK)
        add(ow, call, shortened, code, ow->error.text);
    return code;
}

void refusals_note_end(struct onward *ow, const char *text)
{
    refusals_release(ow); /* earlier refusals no longer matter */
    add(ow, REFUSED_ARRAY, "", ONWARD_ERR_ORDER, text);
}

void refusals_note_return(struct onward *ow, const char *text)
{
    refusals_release(ow);
    add(ow, REFUSED_ARRAY, "", ONWARD_ERR_TOO_FEW, text);
}

static const struct refusal *oldest(const struct onward *ow)
{
    const struct refusal *refusal = ow->state->refusals;
    while (refusal && refusal->next)
        refusal = refusal->next;
    return refusal;
}

void refusals_report(const struct onward *ow, struct change_report *report)
{
    const struct refusal *refusal = oldest(ow);
    if (!refusal)
        return;
    report->refusal_code = refusal->code;
    memcpy(report->refusal, refusal->text, sizeof report->refusal);
}

bool refusals_end_task(struct onward *ow)
{
    const struct refusal *refusal = oldest(ow);
    if (refusal)
        onward_give_up(ow, refusal->code, refusal->text);
    return refusal != NULL;
}

void refusals_release(struct onward *ow)
{
    while (ow->state->refusals) {
        struct refusal *next = ow->state->refusals->next;
        free(ow->state->refusals);
        ow->state->refusals = next;
    }
}
