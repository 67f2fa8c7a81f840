/* stacks.c - see stacks.h. */
#include "launch/detect/stacks.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/match.h"
#include "base/process/captured_command.h"
#include "launch/follow/event.h"

enum { KEY_BYTES = 32, LOOK_MS = 5, MOST_NAMED = 8 };

static const double answer_s = 3, sources_s = 1;

static const char *make_key(char key[KEY_BYTES], uint32_t host, long long pid)
{
    snprintf(key, KEY_BYTES, "%u/%lld", host, pid);
    return key;
}

void stacks_take(struct stacks *stacks, uint32_t host, const json_t *message)
{
    char key[KEY_BYTES];
    if (stacks->texts)
        json_object_set(stacks->texts, make_key(key, host, event_number(message, "pid")),
                        json_object_get(message, "stack"));
}

void stacks_take_processes(struct stacks *stacks, const json_t *call)
{
    char key[KEY_BYTES];
    snprintf(key, sizeof key, "%lld", event_number(call, "member"));
    stacks->served = stacks->served ? stacks->served : json_object();
    json_object_set(stacks->served, key, json_object_get(call, "processes"));
}

void stacks_forget_processes(struct stacks *stacks)
{
    json_decref(stacks->served);
    stacks->served = NULL;
}

/* Returns the number of places if the host is unknown. */
static uint32_t find_host(const struct places *places, const json_t *worker)
{
    const struct place *place =
        places->is_alone ? places->list : places_find(places, event_text(worker, "host"));
    return place ? (uint32_t)(place - places->list) : places->count;
}

/* The list stays in the order of the ranks. */
static void insert_worker(json_t *workers, json_int_t rank, const char *host, json_int_t pid)
{
    size_t at = 0;
    for (size_t end = json_array_size(workers); at < end;) {
        size_t middle = (at + end) / 2;
        if (event_number(json_array_get(workers, middle), "rank") > rank)
            end = middle;
        else
            at = middle + 1;
    }
    json_array_insert_new(workers, at,
                          json_pack("{s:I, s:s, s:I}", "rank", rank, "host", host, "pid", pid));
}

static json_t *list_workers(const struct stacks *stacks, const struct beats *beats,
                            const struct beats_finding *only)
{
    char key[KEY_BYTES];
    json_t *workers = json_array();
    for (uint32_t i = 0; i < beats_count(beats); i++) {
        const struct beat *beat = beats_worker(beats, i);
        if (!beat || (only && only->index != i))
            continue;
        snprintf(key, sizeof key, "%u", beat->member);
        const json_t *served = only ? NULL : json_object_get(stacks->served, key), *each;
        if (!served)
            insert_worker(workers, beat->rank, beat->host,
                          beat->program > 0 ? beat->program : beat->pid);
        for (size_t k = 0; (each = json_array_get(served, k)); k++)
            insert_worker(workers, event_number(each, "rank"), beat->host,
                          event_number(each, "pid"));
    }
    return workers;
}

/* Sends the order to each host with its workers' processes, and releases it. Returns for how many
 * workers it was sent. */
static size_t ask_keepers(struct keepers *keepers, const json_t *workers, json_t *order)
{
    size_t asked = 0;
    json_t *pids = json_array();
    for (uint32_t host = 0; host < keepers->places->count; host++)
        json_array_append_new(pids, json_array());
    for (size_t i = 0; i < json_array_size(workers); i++) {
        const json_t *worker = json_array_get(workers, i);
        json_array_append(json_array_get(pids, find_host(keepers->places, worker)),
                          json_object_get(worker, "pid"));
    }
    for (uint32_t host = 0; host < keepers->places->count; host++) {
        json_t *own = json_array_get(pids, host);
        json_object_set(order, "pids", own);
        if (json_array_size(own) > 0 && keepers_tell(keepers, host, json_copy(order)))
            asked += json_array_size(own);
    }
    json_decref(pids);
    json_decref(order);
    return asked;
}

bool stacks_ask_for_work(const struct stacks *stacks, struct keepers *keepers,
                         const struct beats *beats, bool is_anew)
{
    json_t *workers = list_workers(stacks, beats, NULL);
    json_t *order = json_pack("{s:s, s:b, s:b}", "order", "work", "anew", is_anew, "terminal",
                              isatty(STDIN_FILENO));
    bool has_asked_all = ask_keepers(keepers, workers, order) == json_array_size(workers);
    json_decref(workers);
    return has_asked_all;
}

bool stacks_show_debugger(const json_t *groups)
{
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *frames = json_object_get(json_array_get(groups, i), "frames");
        const char *frame;
        for (size_t k = 0; (frame = json_string_value(json_array_get(frames, k))); k++)
            if (strstr(frame, "/bdb.py\"") || strstr(frame, "/pydevd.py\""))
                return true;
    }
    return false;
}

/* The C library writes FILE(SYMBOL+OFFSET)[ADDRESS]. The address differs between processes, unless
 * the file is not relocated, and then the brackets before it are missing. */
static json_t *split_frames(const char *text)
{
    json_t *frames = json_array();
    char *copy = strdup(text), *rest = copy;
    for (char *line; (line = strsep(&rest, "\n"));) {
        char *address = strstr(line, ")[0x");
        if (address || (address = strstr(line, ") [0x")))
            address[1] = '\0';
        if (*line && !begins_with(line, "Stack (most recent"))
            json_array_append_new(frames, json_string(line + strspn(line, " ")));
    }
    free(copy);
    return frames;
}

static size_t count_workers(const json_t *group)
{
    return json_array_size(json_object_get(group, "workers"));
}

static void add_to_group(json_t *groups, json_t *worker, const char *text)
{
    json_t *frames = split_frames(text), *group;
    size_t at = 0;
    while ((group = json_array_get(groups, at)) &&
           !json_equal(json_object_get(group, "frames"), frames))
        at++;
    group = group ? json_incref(group) : json_pack("{s:[], s:O}", "workers", "frames", frames);
    json_array_remove(groups, at);
    json_array_append(json_object_get(group, "workers"), worker);
    at = json_array_size(groups);
    while (at > 0 && count_workers(json_array_get(groups, at - 1)) > count_workers(group))
        at--;
    json_array_insert_new(groups, at, group);
    json_decref(frames);
}

json_t *stacks_fetch(struct stacks *stacks, struct keepers *keepers, const struct beats *beats,
                     const struct beats_finding *only)
{
    char key[KEY_BYTES];
    json_t *workers = list_workers(stacks, beats, only), *groups = json_array();
    double end_s = clock_now_s() + answer_s;
    size_t asked = ask_keepers(keepers, workers, json_pack("{s:s}", "order", "stacks"));
    stacks->texts = json_object();
    while (json_object_size(stacks->texts) < asked && clock_now_s() < end_s)
        keepers_wait(keepers, NULL, 0, LOOK_MS);
    for (size_t i = 0; i < json_array_size(workers); i++) {
        json_t *worker = json_array_get(workers, i);
        make_key(key, find_host(keepers->places, worker), event_number(worker, "pid"));
        const char *text = event_text(stacks->texts, key);
        add_to_group(groups, worker, *text ? text : "no stack: the host does not answer");
    }
    json_decref(workers);
    json_decref(stacks->texts);
    stacks->texts = NULL;
    return groups;
}

/* An outer frame has the address behind its call, which may belong to the next line. */
static void add_source(json_t *frame, bool is_outer, double limit_s)
{
    struct captured_result result;
    char file[1024], address[32], text[1536];
    unsigned long long offset;
    if (sscanf(json_string_value(frame), "%1023[^(](+%llx)", file, &offset) != 2 &&
        sscanf(json_string_value(frame), "%1023[^[][%llx]", file, &offset) != 2)
        return;
    snprintf(address, sizeof address, "%#llx", offset - is_outer);
    char *const command[] = {(char *)"addr2line", (char *)"-Cfpse", file, address, NULL};
    /* A library without symbols would give the name of some exported neighbour. */
    if (strstr(file, ".so.") || captured_run(command, limit_s, &result, NULL) != ONWARD_OK ||
        result.exit_status != 0 || result.output[0] == '?')
        return;
    result.output[strcspn(result.output, "\n")] = '\0';
    snprintf(text, sizeof text, "%.400s in %s", result.output, file);
    json_string_set(frame, text);
}

void stacks_add_sources(json_t *groups)
{
    double end_s = clock_now_s() + sources_s;
    for (size_t i = 0; i < json_array_size(groups); i++) {
        json_t *frames = json_object_get(json_array_get(groups, i), "frames");
        for (size_t k = 0; k < json_array_size(frames) && clock_now_s() < end_s; k++)
            add_source(json_array_get(frames, k), k > 0, sources_s);
    }
}

void stacks_print(const json_t *groups, const char *noun, FILE *file)
{
    for (size_t i = 0; i < json_array_size(groups); i++) {
        const json_t *group = json_array_get(groups, i);
        const json_t *frames = json_object_get(group, "frames");
        size_t count = count_workers(group);
        fprintf(file, "stack of %s%s", noun, count == 1 ? "" : "s");
        for (size_t k = 0; k < count && k < MOST_NAMED; k++) {
            const json_t *worker = json_array_get(json_object_get(group, "workers"), k);
            fprintf(file, "%s %lld (%s)", k > 0 ? "," : "", event_number(worker, "rank"),
                    event_text(worker, "host"));
        }
        if (count > MOST_NAMED)
            fprintf(file, " and %zu more", count - MOST_NAMED);
        fputs(", innermost call first:\n", file);
        for (size_t k = 0; json_is_string(json_array_get(frames, k)); k++)
            fprintf(file, "    %s\n", json_string_value(json_array_get(frames, k)));
    }
}
