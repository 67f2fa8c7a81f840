/* drill.c - see drill.h. A fault never leaves fewer workers than --min, and never takes down the
 * host of the launcher or of the drill. */
#include "cli/drill/drill.h"

#include <stdio.h>
#include <string.h>

#include "cli/drill/draw.h"
#include "core/place.h"

/* A host that no quarantine takes out recovers after so many faults for each of its workers. */
enum { RELAPSES = 8 };
static const double pause_s = 2; /* between two tries to bring a host back */
/* The time allowed for restarting mpirun while one host does not answer. */
static const double start_s = 20;
/* Detection may take two rounds: one for a silent member, and one for its host if the kill
 * fails. */
static const double default_detect_s = 5, detections = 2;

const char *drill_kind_name(enum drill_kind kind)
{
    static const char *const names[DRILL_KINDS] = {"process", "host", "stop", "cut",
                                                   "error",   "hang", "wrong"};
    return names[kind];
}

void drill_describe(enum drill_kind kind, const struct run_member *member, char *text,
                    size_t text_bytes)
{
    static const char *const what[DRILL_KINDS] = {[DRILL_PROCESS] = "kill",
                                                  [DRILL_STOP] = "stop",
                                                  [DRILL_HOST] = "kill",
                                                  [DRILL_CUT] = "cut",
                                                  [DRILL_ERROR] = "an error in",
                                                  [DRILL_HANG] = "a hang of",
                                                  [DRILL_WRONG] = "wrong numbers from"};
    bool whole = kind == DRILL_HOST || kind == DRILL_CUT;
    char number[16] = "";
    if (member->rank >= 0)
        snprintf(number, sizeof number, " %d", (int)member->rank);
    if (whole)
        snprintf(text, text_bytes, "%s host %.64s", what[kind], member->host);
    else
        snprintf(
            text, text_bytes, "%s %s%s (%sprocess %lld on %.64s)", what[kind], member->role, number,
            member->is_controller && strcmp(member->role, "controller") != 0 ? "the controller, "
                                                                             : "",
            (long long)member->pid, member->host);
}

double drill_answer_limit_s(double detect_s)
{
    return start_s + detections * (detect_s > 0 ? detect_s : default_detect_s);
}

void drill_take_members(struct drill *drill, struct run_members *members)
{
    if (members->incarnation != drill->members.incarnation)
        drill->hit_count = 0;
    run_members_clear(&drill->members);
    drill->members = *members;
    *members = (struct run_members){.list = NULL};
}

static bool is_hit(const struct drill *drill, uint32_t member)
{
    for (uint32_t i = 0; i < drill->hit_count; i++)
        if (drill->hit[i] == member)
            return true;
    return false;
}

void drill_note_hit(struct drill *drill, uint32_t member)
{
    if (drill->hit_count < DRILL_MAX_HIT && !is_hit(drill, member))
        drill->hit[drill->hit_count++] = member;
}

static bool is_down(const struct drill *drill, const char *host)
{
    for (uint32_t i = 0; i < drill->down_count; i++)
        if (!strcmp(drill->down[i].host, host))
            return true;
    return false;
}

static bool is_there(const struct drill *drill, const struct run_member *member)
{
    return !is_hit(drill, member->member) && !is_down(drill, member->host);
}

static bool is_usable(const struct drill *drill, const struct run_member *member)
{
    return is_there(drill, member) &&
           (!strcmp(member->role, "worker") || !strcmp(member->role, "spare"));
}

/* Counts the living workers and spares on a host, or on all hosts if host is NULL. */
static uint32_t usable_count(const struct drill *drill, const char *host)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < drill->members.count; i++) {
        const struct run_member *member = &drill->members.list[i];
        count += is_usable(drill, member) && (!host || !strcmp(member->host, host));
    }
    return count;
}

static bool may_lose_member(const struct drill *drill, const struct run_member *member)
{
    return is_there(drill, member) &&
           (!is_usable(drill, member) || usable_count(drill, NULL) > drill->min_workers);
}

/* Without its launcher a task is not started again, and without the drill no host comes back. */
static bool is_spared(const struct drill *drill, const char *host)
{
    return place_same_host(host, drill->owner_host) || place_same_host(host, drill->own_host);
}

/* Only a host's first living member qualifies, so that all hosts are equally likely. */
static bool may_lose_host(const struct drill *drill, const struct run_member *member)
{
    if (!is_there(drill, member) || is_spared(drill, member->host))
        return false;
    for (const struct run_member *other = drill->members.list; other < member; other++)
        if (is_there(drill, other) && !strcmp(other->host, member->host))
            return false;
    return usable_count(drill, NULL) >= usable_count(drill, member->host) + drill->min_workers;
}

static const struct run_member *choose(const struct drill *drill, double number,
                                       bool (*may_lose)(const struct drill *,
                                                        const struct run_member *))
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < drill->members.count; i++)
        count += may_lose(drill, &drill->members.list[i]);
    if (count == 0)
        return NULL;
    uint32_t left = draw_index(number, count);
    for (uint32_t i = 0; i < drill->members.count; i++)
        if (may_lose(drill, &drill->members.list[i]) && left-- == 0)
            return &drill->members.list[i];
    return NULL;
}

const struct run_member *drill_choose_member(const struct drill *drill, double number)
{
    return choose(drill, number, may_lose_member);
}

const struct run_member *drill_choose_host(const struct drill *drill, double number)
{
    return choose(drill, number, may_lose_host);
}

static bool may_lose_program(const struct drill *drill, const struct run_member *member)
{
    return member->rank >= 0 && member->relay_pid != 0 && may_lose_member(drill, member);
}

const struct run_member *drill_choose_program(const struct drill *drill, double number)
{
    return choose(drill, number, may_lose_program);
}

static bool is_on_sick_host(const struct drill *drill, const struct run_member *member)
{
    return drill->sick.strikes_left > 0 && !strcmp(member->host, drill->sick.host) &&
           strcmp(member->role, "draining") != 0 && strcmp(member->role, "controller") != 0;
}

static bool may_fall_sick(const struct drill *drill, const struct run_member *member)
{
    return is_on_sick_host(drill, member) && may_lose_program(drill, member);
}

bool drill_has_sick_host(const struct drill *drill)
{
    return choose(drill, 0, is_on_sick_host) != NULL;
}

bool drill_make_sick(struct drill *drill, enum drill_kind kind, const char *host)
{
    if (drill_has_sick_host(drill))
        return false;
    drill->sick.kind = kind;
    drill->sick.strikes_left = RELAPSES * usable_count(drill, host);
    snprintf(drill->sick.host, sizeof drill->sick.host, "%s", host);
    if (!choose(drill, 0, may_fall_sick))
        drill->sick.strikes_left = 0;
    return drill->sick.strikes_left > 0;
}

const struct run_member *drill_next_sick(struct drill *drill)
{
    const struct run_member *member = choose(drill, 0, may_fall_sick);
    drill->sick.strikes_left -= member != NULL;
    return member;
}

struct drill_down *drill_expect_back(struct drill *drill, const char *host, const char *name,
                                     const char *remedy, double due_s)
{
    struct drill_down *down = &drill->down[drill->down_count++];
    *down = (struct drill_down){.remedy = remedy, .due_s = due_s, .tries_left = DRILL_TRIES};
    snprintf(down->host, sizeof down->host, "%s", host);
    snprintf(down->name, sizeof down->name, "%s", name);
    return down;
}

struct drill_down *drill_due(struct drill *drill, double now_s)
{
    for (uint32_t i = 0; i < drill->down_count; i++)
        if (drill->down[i].tries_left > 0 && now_s >= drill->down[i].due_s)
            return &drill->down[i];
    return NULL;
}

void drill_is_back(struct drill *drill, struct drill_down *down)
{
    *down = drill->down[--drill->down_count];
}

void drill_is_not_back(struct drill_down *down, double now_s)
{
    down->tries_left--;
    down->due_s = now_s + pause_s;
}

void drill_hurry(struct drill *drill, double now_s)
{
    for (uint32_t i = 0; i < drill->down_count; i++) {
        struct drill_down *down = &drill->down[i];
        if (down->tries_left == DRILL_TRIES) /* a retry keeps its pause */
            down->due_s = now_s;
        down->tries_left = DRILL_TRIES;
    }
}

bool drill_has_tries(const struct drill *drill)
{
    for (uint32_t i = 0; i < drill->down_count; i++)
        if (drill->down[i].tries_left > 0)
            return true;
    return false;
}

void drill_clear(struct drill *drill)
{
    run_members_clear(&drill->members);
}
