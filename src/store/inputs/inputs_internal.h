/* inputs_internal.h - the form of the inputs, which is that of inputs.json:
 *
 *     {"directory": PATH, "inputs": {NAME: ENTRY, ...}}
 *
 * An entry has some of these keys:
 *     text     a value, or a word of the command
 *     word     true for a word of the command; these are named "program" and "argument N"
 *     option   the beginning of a word before the name of its file, such as "--data="
 *     interpreter  what a program such as /usr/bin/python3.12 counts as
 *     role     of a file: "program", "script", "data", or "output" once the task has written it
 *     existed  true for an output that had contents before the task wrote it
 * and the keys of content.h. */
#ifndef STORE_INPUTS_INTERNAL_H
#define STORE_INPUTS_INTERNAL_H

#include <string.h>

#include "store/inputs/inputs.h"

#define KIND_NAME "the kind of task"
#define CONFIG_NAME "the config"

struct inputs {
    json_t *root, *entries; /* root owns entries */
    json_t *files;          /* [[ENTRY, PATH, NEXT_LOOK_NS]]: the files of role data and output */
    json_t
        *described; /* [[COPY, PATH, ENTRY]]: all files, with their entries as they were at first */
    uint32_t word_count, mentioned_count;
    uint64_t summed_bytes;
    struct inputs_first_versions first;
    bool has_standard_input, trusts_words;
    bool has_failed;      /* memory ran out */
    bool has_other_reads; /* The task's notes of the files that it has read are out of date. */
    bool is_stored;       /* inputs.json equals root */
    size_t next_file;
    int64_t next_look_ns;
};

/* Returns a JSON string of any bytes. Those that JSON or a terminal cannot take become \xNN. */
json_t *inputs_string(const char *text);

/* Returns the stored inputs in *root, which the caller releases; NULL if nothing is known. */
int inputs_load(const struct rundir *rundir, bool has_launcher, json_t **root, struct error *error);

static inline const char *entry_text(const json_t *entry, const char *key)
{
    const char *text = json_string_value(json_object_get(entry, key));
    return text ? text : "";
}

static inline bool entry_has_role(const json_t *entry, const char *role)
{
    return strcmp(entry_text(entry, "role"), role) == 0;
}

#endif
