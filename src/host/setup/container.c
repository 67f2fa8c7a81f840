/* container.c - see container.h. */
#include "host/setup/container.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"

/* Returns the beginning of the runtime's variables, or NULL. */
static const char *find_runtime(char *const *arguments)
{
    for (; arguments[0] && arguments[1]; arguments++) {
        const char *slash = strrchr(*arguments, '/'), *name = slash ? slash + 1 : *arguments;
        if (!strcmp(name, "apptainer") || !strcmp(name, "singularity"))
            return *name == 'a' ? "APPTAINER" : "SINGULARITY";
    }
    return NULL;
}

/* Returns the value of the variable whose pair begins with both texts, or NULL. */
static const char *find_value(char *const *environment, const char *runtime, const char *name)
{
    for (; *environment; environment++)
        if (begins_with(*environment, runtime) && begins_with(*environment + strlen(runtime), name))
            return strchr(*environment, '=') + 1;
    return NULL;
}

/* The host's other modules stay outside, since they may not fit the container's Python. */
static bool find_module(char *const *environment, char folder[PATH_MAX])
{
    for (const char *next = find_value(environment, "", "PYTHONPATH="); next && *next;) {
        int length = (int)strcspn(next, ":");
        if (*next == '/' &&
            snprintf(folder, PATH_MAX, "%.*s/onward/task.py", length, next) < PATH_MAX &&
            access(folder, R_OK) == 0) {
            folder[length] = '\0';
            return true;
        }
        next += length + (next[length] == ':');
    }
    return false;
}

/* The runtime lets a shell evaluate each value between double quotes. */
static void pass_on(FILE *pairs, const char *runtime, const char *name, const char *text)
{
    fprintf(pairs, "%sENV_%s", runtime, name);
    for (; *text; text++)
        fprintf(pairs, "%s%c", strchr("$`\\", *text) ? "\\" : "", *text);
    fputc('\0', pairs);
}

/* Writes the new pairs, each with its NUL. */
static void write_pairs(FILE *pairs, const char *runtime, char *const *environment)
{
    static const char *const passed[] = {
        "ONWARD_",          "CHANNEL_OF_ONWARD=",    "KEEPER_OF_ONWARD=",     "PROGRAM_OF_ONWARD=",
        "OMP_NUM_THREADS=", "CUDA_VISIBLE_DEVICES=", "ROCR_VISIBLE_DEVICES=", NULL};
    char module[PATH_MAX], name[128];
    for (char *const *each = environment; *each; each++) {
        snprintf(name, sizeof name, "ENV_%.*s=", (int)strcspn(*each, "="), *each);
        if (begins_with_any(*each, passed) && !find_value(environment, runtime, name))
            pass_on(pairs, runtime, "", *each);
    }
    bool has_module = find_module(environment, module);
    if (has_module && !find_value(environment, runtime, "ENV_PYTHONPATH="))
        pass_on(pairs, runtime, "PYTHONPATH=", module);
    const char *mounts[] = {find_value(environment, "", "ONWARD_DIR="), has_module ? module : NULL};
    const char *given = find_value(environment, runtime, "_BIND="),
               *comma = given && *given ? "," : "";
    fprintf(pairs, "%s_BIND=%s", runtime, given ? given : "");
    for (size_t i = 0; i < sizeof mounts / sizeof *mounts; i++) {
        if (!mounts[i] || strpbrk(mounts[i], ",:")) /* The list has no way to write these. */
            continue;
        fprintf(pairs, "%s%s", comma, mounts[i]);
        comma = ",";
    }
    fputc('\0', pairs);
}

char **container_environment(char *const *arguments, char *const *environment)
{
    const char *runtime = find_runtime(arguments);
    char *text = NULL;
    size_t size = 0, room = 3; /* for the module, the mounts and the end */
    FILE *pairs = runtime ? open_memstream(&text, &size) : NULL;
    if (!pairs)
        return NULL;
    write_pairs(pairs, runtime, environment);
    for (char *const *each = environment; *each; each++)
        room += 2;
    char **list = fclose(pairs) == 0 ? calloc(1, room * sizeof *list + size) : NULL, **next = list;
    if (list) {
        char *added = memcpy(list + room, text, size);
        for (size_t at = 0; at < size; at += strlen(added + at) + 1)
            *next++ = added + at;
        for (; *environment; environment++)
            if (!find_value((char *[]){*environment, NULL}, runtime, "_BIND="))
                *next++ = *environment;
    }
    free(text);
    return list;
}
