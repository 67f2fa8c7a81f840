/* step_record.c - see step_record.h. */
#include "launch/job_step/step_record.h"

#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/words.h"
#include "host/keeper/channel.h"
#include "launch/follow/event.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

enum { NODE_TEXT_BYTES = HOSTS_NAME_BYTES + 16 * PLACES_ADDRESSES };

static const char file_name[] = JOB_STEP_FOLDER "/layout.json";

static bool take_layout(struct layout *layout, const json_t *root, const struct places *places)
{
    const json_t *nodes = json_object_get(root, "nodes"), *ranks = json_object_get(root, "ranks");
    if (json_array_size(nodes) > HOSTS_MAX || json_array_size(ranks) > JOB_STEP_MAX_RANKS)
        return false;
    layout->node_count = (uint32_t)json_array_size(nodes);
    layout->rank_count = (uint32_t)json_array_size(ranks);
    layout->task_count = (uint32_t)event_number(root, "tasks");
    for (uint32_t i = 0; i < layout->node_count; i++) {
        const char *name = json_string_value(json_array_get(nodes, i));
        const struct place *place = name ? places_find(places, name) : NULL;
        layout->nodes[i] = place ? (uint32_t)(place - places->list) : LAYOUT_NONE;
    }
    for (uint32_t i = 0; i < layout->rank_count; i++) {
        const json_t *stored = json_array_get(ranks, i),
                     *parent = json_object_get(stored, "parent");
        struct layout_rank *rank = &layout->ranks[i];
        snprintf(rank->name, sizeof rank->name, "%s", event_text(stored, "name"));
        rank->position = (uint32_t)event_number(stored, "position");
        rank->parent = json_is_integer(parent) ? (uint32_t)json_integer_value(parent) : LAYOUT_NONE;
        if (!*rank->name || rank->position >= layout->node_count)
            return false;
    }
    return true;
}

int step_record_load(struct step_record *record, const char *run, const struct places *places,
                     struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, file_name, error);
    if (code != ONWARD_OK || access(path, F_OK) != 0)
        return code;
    json_t *root = run_file_load(run, file_name);
    if (!json_is_array(json_object_get(root, "ranks")) ||
        !take_layout(&record->layout, root, places))
        code = error_set(error, ONWARD_ERR_CORRUPT,
                         "%.500s: expected the nodes and ranks of the job step", path);
    record->line = texts_decode(json_object_get(root, "line"));
    record->line_nodes = texts_decode(json_object_get(root, "line_nodes"));
    snprintf(record->python, sizeof record->python, "%s", event_text(root, "python"));
    snprintf(record->launchers, sizeof record->launchers, "%s", event_text(root, "launchers"));
    record->number = event_number(root, "number");
    json_decref(root);
    return code;
}

int step_record_save(const struct step_record *record, const char *run, const struct places *places,
                     struct error *error)
{
    const struct layout *layout = &record->layout;
    json_t *nodes = json_array(), *ranks = json_array();
    for (const uint32_t *node = layout->nodes; node < layout->nodes + layout->node_count; node++)
        json_array_append_new(nodes, *node < places->count
                                         ? json_string(places->list[*node].host.name)
                                         : json_null());
    for (uint32_t i = layout->node_count; i < record->full.node_count; i++)
        json_array_append_new(nodes, json_null());
    uint32_t task_count = record->full.task_count ? record->full.task_count : layout->task_count;
    for (const struct layout_rank *rank = layout->ranks; rank < layout->ranks + layout->rank_count;
         rank++)
        json_array_append_new(
            ranks,
            json_pack("{s:s, s:i, s:o*}", "name", rank->name, "position", (int)rank->position,
                      "parent", rank->parent == LAYOUT_NONE ? NULL : json_integer(rank->parent)));
    return run_file_save(run, file_name,
                         json_pack("{s:s, s:s, s:I, s:o, s:o, s:o, s:i, s:o}", "launchers",
                                   record->launchers, "python", record->python, "number",
                                   (json_int_t)record->number, "line", texts_encode(&record->line),
                                   "line_nodes", texts_encode(&record->line_nodes), "nodes", nodes,
                                   "tasks", (int)task_count, "ranks", ranks),
                         error);
}

void step_record_clear(struct step_record *record)
{
    texts_clear(&record->line);
    texts_clear(&record->line_nodes);
}

bool step_record_find_python(const char *run, char *path, size_t path_bytes)
{
    json_t *root = run_file_load(run, file_name);
    snprintf(path, path_bytes, "%s", event_text(root, "python"));
    json_decref(root);
    return *path != '\0';
}

bool step_record_lacks_ranks(const char *run)
{
    json_t *root = run_file_load(run, file_name);
    const json_t *ranks = json_object_get(root, "ranks");
    bool lacks = json_is_array(ranks) && json_array_size(ranks) == 0;
    json_decref(root);
    return lacks;
}

void step_record_note_launcher(struct step_record *record, pid_t pid)
{
    char text[sizeof record->launchers] = "";
    snprintf(text, sizeof text, "%d %.80s", (int)pid, record->launchers);
    memcpy(record->launchers, text, sizeof text);
}

static void describe_node(const struct place *place, char text[NODE_TEXT_BYTES])
{
    struct words words = words_start(text, NODE_TEXT_BYTES);
    words_add(&words, "%s", place->host.name);
    for (uint32_t i = 0; i < place->address_count; i++) {
        uint32_t address = place->addresses[i].address;
        words_add(&words, " %u.%u.%u.%u", address >> 24, address >> 16 & 255, address >> 8 & 255,
                  address & 255);
    }
}

void step_record_note_line_nodes(struct step_record *record, const struct places *places)
{
    char text[NODE_TEXT_BYTES];
    texts_clear(&record->line_nodes);
    for (uint32_t i = 0; i < record->layout.node_count; i++) {
        describe_node(&places->list[record->layout.nodes[i]], text);
        texts_add(&record->line_nodes, "%s", text);
    }
}

struct texts step_record_list_names(const struct place *place)
{
    char text[NODE_TEXT_BYTES], *rest;
    struct texts names = {.at = NULL};
    describe_node(place, text);
    for (const char *name = strtok_r(text, " ", &rest); name; name = strtok_r(NULL, " ", &rest))
        texts_add(&names, "%s=%s", name, name);
    return names;
}

/* The nodes of a cluster list their networks in the same order. */
struct texts step_record_list_renames(const struct step_record *record, const struct places *places)
{
    char text[NODE_TEXT_BYTES];
    struct texts renames = {.at = NULL};
    for (uint32_t i = 0; i < record->layout.node_count && i < record->line_nodes.count; i++) {
        describe_node(&places->list[record->layout.nodes[i]], text);
        for (const char *old = record->line_nodes.at[i], *new = text; *old &&*new;) {
            int old_bytes = (int)strcspn(old, " "), new_bytes = (int)strcspn(new, " ");
            if (old_bytes != new_bytes || strncmp(old, new, (size_t)old_bytes) != 0)
                texts_add(&renames, "%.*s=%.*s", old_bytes, old, new_bytes, new);
            old += old_bytes + (old[old_bytes] == ' ');
            new += new_bytes + (new[new_bytes] == ' ');
        }
    }
    return renames;
}
