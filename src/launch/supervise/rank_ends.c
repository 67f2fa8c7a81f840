/* rank_ends.c - see rank_ends.h. */
#include "launch/supervise/rank_ends.h"

#include <string.h>

#include "launch/follow/event.h"
#include "launch/follow/failure.h"

static void add(json_t **list, const json_t *news, json_t *how)
{
    *list = *list ? *list : json_array();
    failure_add_end(*list, event_number(news, "rank"), event_text(news, "host"), how);
}

static bool has_host(const json_t *list, const char *host)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(event_text(json_array_get(list, i), "host"), host))
            return true;
    return false;
}

/* A member of a job step cannot see its rank's signal, and dies of SIGKILL in any case. Its
 * loss names its first rank, which is of use only if it has not told which one has failed. */
void rank_ends_take_event(struct rank_ends *ends, const struct task *task, const json_t *event)
{
    json_t *kill = json_object_get(event, "end");
    const char *ended = event_text(event, "ended");
    bool is_vague = task->settings->job_step && !strcmp(ended, "SIGKILL");
    if (kill) {
        ends->kills = ends->kills ? ends->kills : json_array();
        if (json_object_get(kill, "rank"))
            json_array_append(ends->kills, kill);
        else
            failure_add_hanging(ends->kills, json_object_get(event, "stacks"),
                                event_text(kill, "how"));
    } else if (!strcmp(event_text(event, "event"), "lost") && *event_text(event, "host") &&
               !(task->settings->job_step && has_host(ends->told, event_text(event, "host")))) {
        add(&ends->told, event, failure_how(is_vague ? "" : ended, "", ""));
    }
}

void rank_ends_take_call(struct rank_ends *ends, const json_t *call)
{
    add(&ends->told, call,
        failure_how(event_text(call, "ended"), event_text(call, "text"),
                    event_text(call, "raised")));
}

bool rank_ends_describe(const struct rank_ends *ends, char *text, size_t text_bytes)
{
    const json_t *best = ends->kills ? ends->kills : ends->told;
    if (json_array_size(best) > 0)
        failure_of_ranks(best, text, text_bytes);
    return json_array_size(best) > 0;
}

/* Until a job step has shown its ranks, the members only guess at them. */
void rank_ends_describe_hosts(const struct task *task, const json_t *names, char *text,
                              size_t text_bytes)
{
    struct run_members members;
    json_t *hosts = json_array();
    bool knows_ranks = rundir_read_members(task->settings->rundir, &members, NULL) == ONWARD_OK &&
                       (!task->settings->job_step || task->starts.last_step > 0);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        const struct place *place = places_find(task->places, name);
        const char *reason = place && *place->reason ? place->clause : "";
        json_t *ranks = json_array();
        for (uint32_t k = 0; knows_ranks && k < members.count; k++)
            if (members.list[k].rank >= 0 &&
                places_find(task->places, members.list[k].host) == place)
                json_array_append_new(ranks, json_integer(members.list[k].rank));
        json_array_append_new(hosts, json_pack("{s:s, s:o, s:o*}", "host", name, "ranks", ranks,
                                               "reason", json_string(reason)));
    }
    failure_of_hosts(hosts, text, text_bytes);
    json_decref(hosts);
    run_members_clear(&members);
}

void rank_ends_clear(struct rank_ends *ends)
{
    json_decref(ends->kills);
    json_decref(ends->told);
    *ends = (struct rank_ends){NULL, NULL};
}
