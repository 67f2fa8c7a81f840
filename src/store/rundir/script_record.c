/* script_record.c - see script_record.h. */
#include "store/rundir/script_record.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/file_head.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

enum { MOST_UNSAVED = 64 };

static const char file_name[] = "script.json";

json_t *script_record_unsaved(const char *run)
{
    json_t *root = run_file_load(run, file_name), *texts = json_array();
    const json_t *stored = json_object_get(root, "unsaved");
    for (size_t i = 0; json_is_string(json_array_get(stored, i)); i++)
        json_array_append(texts, json_array_get(stored, i));
    json_decref(root);
    return texts;
}

int64_t script_record_own_restarts(const char *run)
{
    json_t *root = run_file_load(run, file_name);
    int64_t count = json_integer_value(json_object_get(root, "own_restarts"));
    json_decref(root);
    return count;
}

/* Releases `unsaved`. */
static int save(const char *run, json_t *unsaved, int64_t own_restarts, struct error *error)
{
    return run_file_save(
        run, file_name,
        json_pack("{s:o, s:I}", "unsaved", unsaved, "own_restarts", (json_int_t)own_restarts),
        error);
}

int script_record_add_unsaved(const char *run, const char *text, struct error *error)
{
    json_t *texts = script_record_unsaved(run);
    size_t at = 0;
    while (at < json_array_size(texts) &&
           strcmp(json_string_value(json_array_get(texts, at)), text))
        at++;
    if (at < json_array_size(texts) || at == MOST_UNSAVED) {
        json_decref(texts);
        return ONWARD_OK;
    }
    json_array_append_new(texts, json_string(text));
    return save(run, texts, script_record_own_restarts(run), error);
}

int script_record_add_own_restart(const char *run, struct error *error)
{
    return save(run, script_record_unsaved(run), script_record_own_restarts(run) + 1, error);
}

uint64_t script_record_peak_bytes(const char *run)
{
    char path[PATH_MAX], text[32] = "";
    if (file_join(path, sizeof path, run, "script/memory", NULL) == ONWARD_OK)
        file_head(path, text, sizeof text);
    return strtoull(text, NULL, 10);
}

void script_record_note_peak(const char *run, int64_t peak_bytes)
{
    char path[PATH_MAX], temporary[PATH_MAX];
    int fd;
    if (file_join(path, sizeof path, run, "script", NULL) != ONWARD_OK ||
        file_make_directories(path, NULL) != ONWARD_OK ||
        file_join(path, sizeof path, run, "script/memory", NULL) != ONWARD_OK ||
        file_temporary(path, temporary, sizeof temporary, &fd, NULL) != ONWARD_OK)
        return;
    bool is_written = dprintf(fd, "%" PRId64 "\n", peak_bytes) > 0;
    if (close(fd) != 0 || !is_written || rename(temporary, path) != 0)
        unlink(temporary);
}
