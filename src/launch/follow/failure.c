/* failure.c - see failure.h. */
#include "launch/follow/failure.h"

#include <stdbool.h>
#include <string.h>

#include "base/beat.h"
#include "base/match.h"
#include "base/message.h"
#include "base/words.h"
#include "launch/follow/event.h"
#include "store/rundir/rundir.h"

enum { MOST_NAMED = 4, RANGE_BYTES = 48 };

json_t *failure_how(const char *ended, const char *error, const char *raised)
{
    char status[16];
    struct notice end = notice_read_end(ended);
    struct user_message how;
    snprintf(status, sizeof status, "%d", end.exit_status);
    enum message_id id = *raised && !begins_with(raised, "SystemExit") ? MESSAGE_END_RAISED
                         : *error && !*raised                          ? MESSAGE_END_FAILED
                         : !*ended                                     ? MESSAGE_END_UNKNOWN
                         : !end.signal                                 ? MESSAGE_END_EXITED
                         : notice_is_own_end(&end)                     ? MESSAGE_END_CRASHED
                                                                       : MESSAGE_END_KILLED;
    const char *detail = id == MESSAGE_END_RAISED   ? raised
                         : id == MESSAGE_END_FAILED ? error
                         : id == MESSAGE_END_EXITED ? status
                                                    : ended;
    json_t *keys = rundir_encode_message(message_make(&how, id, "%s %.300s", "was", detail));
    json_object_set(keys, "how", json_object_get(keys, "text"));
    return keys;
}

bool failure_is_kill(const json_t *end)
{
    return event_message(end) == MESSAGE_END_KILLED || event_message(end) == MESSAGE_END_UNKNOWN;
}

void failure_add_end(json_t *ends, int64_t rank, const char *host, json_t *how)
{
    json_t *end = json_pack("{s:I, s:s}", "rank", (json_int_t)rank, "host", host);
    bool is_new = json_object_update_new(end, how) == 0;
    for (size_t i = 0; i < json_array_size(ends); i++)
        is_new &= event_number(json_array_get(ends, i), "rank") != rank;
    if (is_new)
        json_array_append(ends, end);
    json_decref(end);
}

/* A script waits in its innermost call, and a compiled program somewhere below a call of MPI. */
static bool waits_for_peers(const json_t *group)
{
    static const char *const of_torch[] = {"/torch/distributed/", "/torch/autograd/", NULL};
    const json_t *frames = json_object_get(group, "frames");
    for (size_t i = 0; json_is_string(json_array_get(frames, i)); i++) {
        const char *frame = json_string_value(json_array_get(frames, i));
        if ((i == 0 && contains_any(frame, of_torch)) || strstr(frame, "/libmpi"))
            return true;
    }
    return false;
}

static const json_t *ranks_of(const json_t *groups, size_t index)
{
    return json_object_get(json_array_get(groups, index), "workers");
}

/* On a GPU a rank may wait in any line. A single rank that stands apart from all others is then
 * the best sign. */
void failure_add_hanging(json_t *ends, const json_t *groups, const char *how)
{
    const json_t *ranks = NULL;
    size_t count = json_array_size(groups), waiting = 0;
    for (size_t i = 0; i < count; i++) {
        if (waits_for_peers(json_array_get(groups, i)))
            waiting++;
        else
            ranks = ranks_of(groups, i);
    }
    bool is_apart = count == 2 && json_array_size(ranks_of(groups, 0)) == 1 &&
                    json_array_size(ranks_of(groups, 1)) > 1;
    if (waiting == 0 || waiting + 1 != count)
        ranks = is_apart ? ranks_of(groups, 0) : NULL;
    for (size_t i = 0; i < json_array_size(ranks); i++)
        failure_add_end(ends, event_number(json_array_get(ranks, i), "rank"),
                        event_text(json_array_get(ranks, i), "host"),
                        json_pack("{s:s}", "how", how));
}

/* Writes "a", "a and b", or "a, b, c, d and others". */
static void add_list(struct words *words, const json_t *names)
{
    size_t count = json_array_size(names);
    for (size_t i = 0; i < count && i <= MOST_NAMED; i++) {
        bool is_last = i + 1 == count || i == MOST_NAMED;
        words_add(words, "%s%.64s",
                  i == 0    ? ""
                  : is_last ? " and "
                            : ", ",
                  is_last && i + 1 < count ? "others"
                                           : json_string_value(json_array_get(names, i)));
    }
}

static json_int_t number_at(const json_t *numbers, size_t index)
{
    return json_integer_value(json_array_get(numbers, index));
}

static void insert_rank(json_t *ranks, json_int_t rank)
{
    size_t at = json_array_size(ranks);
    while (at > 0 && number_at(ranks, at - 1) > rank)
        at--;
    json_array_insert_new(ranks, at, json_integer(rank));
}

/* Writes "rank 1", or "ranks 1, 4-7 and 9". The array is sorted. */
static void add_ranks(struct words *words, const json_t *ranks)
{
    char range[RANGE_BYTES];
    json_t *names = json_array();
    for (size_t first = 0, count; first < json_array_size(ranks); first += count) {
        json_int_t rank = number_at(ranks, first);
        for (count = 1; number_at(ranks, first + count) == rank + (json_int_t)count;)
            count++;
        count = count > 2 ? count : 1;
        snprintf(range, sizeof range, "%lld-%lld", rank, rank + (json_int_t)count - 1);
        json_array_append_new(names,
                              json_stringn(range, count > 1 ? strlen(range) : strcspn(range, "-")));
    }
    words_add(words, "rank%s ", json_array_size(ranks) == 1 ? "" : "s");
    add_list(words, names);
    json_decref(names);
}

static void note_host(json_t *hosts, const json_t *record)
{
    json_t *name = json_object_get(record, "host");
    for (size_t i = 0; i < json_array_size(hosts); i++)
        if (json_equal(json_array_get(hosts, i), name))
            return;
    json_array_append(hosts, name);
}

static void add_hosts(struct words *words, const json_t *hosts)
{
    words_add(words, "host%s ", json_array_size(hosts) == 1 ? "" : "s");
    add_list(words, hosts);
}

/* A site's launcher may kill all ranks when one dies, so the text says which was killed first. */
void failure_of_ranks(const json_t *ends, char *text, size_t text_bytes)
{
    struct words words = words_start(text, text_bytes);
    const char *how = event_text(json_array_get(ends, 0), "how");
    long long first = event_number(json_array_get(ends, 0), "rank");
    json_t *ranks = json_array(), *hosts = json_array();
    for (size_t i = 0; i < json_array_size(ends); i++) {
        const json_t *end = json_array_get(ends, i);
        if (i > 0 &&
            (first < 0 || event_number(end, "rank") < 0 || strcmp(event_text(end, "how"), how)))
            continue;
        insert_rank(ranks, event_number(end, "rank"));
        note_host(hosts, end);
    }
    const json_t *end = json_array_get(ends, 0);
    if (first < 0)
        words_add(&words, "a process of onward");
    else
        add_ranks(&words, ranks);
    words_add(&words, " on ");
    add_hosts(&words, hosts);
    if (json_array_size(ranks) > 1 && failure_is_kill(end))
        words_add(&words, " %s, rank %lld first",
                  message_make(&(struct user_message){0}, event_message(end), "%s %s", "were",
                               json_string_value(json_array_get(json_object_get(end, "fields"), 1)))
                      ->text,
                  first);
    else
        words_add(&words, " %s", how);
    json_decref(ranks);
    json_decref(hosts);
}

void failure_of_hosts(const json_t *hosts, char *text, size_t text_bytes)
{
    struct words words = words_start(text, text_bytes);
    json_t *ranks = json_array(), *names = json_array();
    const char *reason = event_text(json_array_get(hosts, 0), "reason");
    for (size_t i = 0; i < json_array_size(hosts); i++) {
        const json_t *own = json_object_get(json_array_get(hosts, i), "ranks");
        note_host(names, json_array_get(hosts, i));
        for (size_t k = 0; k < json_array_size(own); k++)
            insert_rank(ranks, number_at(own, k));
    }
    add_hosts(&words, names);
    words_add(&words, " %s lost", json_array_size(names) == 1 ? "was" : "were");
    if (json_array_size(ranks) > 0) {
        words_add(&words, " with ");
        add_ranks(&words, ranks);
    }
    if (*reason)
        words_add(&words, " (%s)", reason);
    json_decref(ranks);
    json_decref(names);
}
