/* checkpoint_last.c - see checkpoint_last.h. */
#include "store/checkpoint/checkpoint_last.h"

#include <stdio.h>
#include <stdlib.h>

#include "store/checkpoint/checkpoint_text.h"
#include "store/io/h5.h"
#include "store/rundir/run_file.h"

static const char note_name[] = "export-only.json";

int checkpoint_last_note_export(const char *run, int64_t incarnation, int64_t step,
                                struct error *error)
{
    return run_file_save(
        run, note_name,
        json_pack("{s:I, s:I}", "incarnation", (json_int_t)incarnation, "step", (json_int_t)step),
        error);
}

static bool is_noted(const char *run, const struct checkpoint_id *id)
{
    json_t *note = run_file_load(run, note_name);
    bool is_same = note && json_integer_value(json_object_get(note, "step")) == id->step &&
                   json_integer_value(json_object_get(note, "incarnation")) == id->incarnation;
    json_decref(note);
    return is_same;
}

/* A state without a mark lies behind the program's loops. */
static void read_obstacle(const char *run, struct checkpoint_last *last)
{
    H5_QUIET;
    struct kept_text kept;
    struct error error;
    if (kept_text_open(&kept, run, last->step, &error) != ONWARD_OK)
        return;
    const json_t *tree = json_object_get(kept.head, "tree");
    const json_t *ending = json_object_get(tree, "ending");
    const char *obstacle = ending ? json_string_value(json_object_get(ending, "obstacle"))
                                  : "an earlier release has completed it";
    if (obstacle && json_is_null(json_object_get(tree, "mark")))
        snprintf(last->obstacle, sizeof last->obstacle, "%s", obstacle);
    kept_text_close(&kept);
}

void checkpoint_last_judge(const char *run, struct checkpoint_last *last)
{
    struct checkpoint_entry *entries = NULL;
    size_t count = 0;
    *last = (struct checkpoint_last){.step = -1, .earlier_step = -1};
    if (checkpoint_list(run, NULL, &entries, &count, NULL) == ONWARD_OK && count > 0) {
        last->step = entries[0].id.step;
        for (size_t i = count - 1; i > 0; i--)
            last->earlier_step = entries[i].usable ? entries[i].id.step : last->earlier_step;
        last->is_of_script = is_noted(run, &entries[0].id);
        if (last->is_of_script)
            snprintf(last->obstacle, sizeof last->obstacle,
                     "its training has not ended by a number of epochs or steps that onward knows");
        else
            read_obstacle(run, last);
    }
    free(entries);
}
