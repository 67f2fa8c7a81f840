/* flush.c - see flush.h. */
#include "launch/supervise/flush.h"

#include <stdlib.h>
#include <string.h>

#include "core/copyset.h"
#include "launch/follow/event.h"
#include "store/checkpoint/flush.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir_completion.h"

static const char *run_of(const struct flush *flush)
{
    return rundir_path(flush->task->settings->rundir);
}

static const char *task_of(const struct flush *flush)
{
    return flush->task->places->task;
}

static bool answers(const struct flush *flush, uint32_t host)
{
    return supervisor_host_answers(&flush->task->supervisor.hosts[host]);
}

static void ask(struct flush *flush, uint32_t host, json_t *chosen)
{
    flush->is_awaited[host] = keepers_tell(
        &flush->task->keepers, host,
        json_pack("{s:s, s:I, s:o*}", "order", "flush", "round", flush->round, "write", chosen));
}

/* While members run, their copies come and go, and their own checkpoint is still to come. */
static void end(struct flush *flush)
{
    char text[VIEWER_LINE_BYTES];
    struct task *task = flush->task;
    if (flush->error.code != ONWARD_OK && flush->error.code != ONWARD_ERR_FENCED &&
        !supervisor_is_running(&task->supervisor)) {
        snprintf(text, sizeof text, "the newest copy of the state is not saved: %.400s",
                 flush->error.text);
        task_warn(task, text);
        task_say(task, "warning: %s", text);
        if (flush->chosen.step > 0 && rundir_check_fence(task->settings->rundir, NULL) == ONWARD_OK)
            checkpoint_sweep(run_of(flush), task->incarnation, -1, NULL);
    }
    free(flush->offers);
    flush->offers = NULL;
    flush->offer_count = 0;
    flush->stage = FLUSH_IDLE;
    bool is_newest = flush->saved_step > 0 && flush->saved_step >= task->starts.last_step;
    task_tell(task, (struct supervisor_event){.type = SUPERVISOR_FLUSHED, .flag = is_newest});
}

/* The rules are those of a restore. Copies from before the newest checkpoint's incarnation or a
 * rewind do not count, nor do those that a script has failed to come back to
 * (fixed_ranks/member/retries.h). */
static void find_newest_saved(struct flush *flush)
{
    struct checkpoint_entry *entries = NULL;
    size_t count = 0, i = 0;
    checkpoint_list(run_of(flush), task_of(flush), &entries, &count, &flush->error);
    while (i < count && !entries[i].usable)
        i++;
    json_t *retries = run_file_load(run_of(flush), "retries.json");
    int64_t first = event_number(retries, "refused_incarnation") + 1;
    int64_t rewound = rundir_read_rewind(flush->task->settings->rundir);
    first = first > rewound ? first : rewound;
    flush->newest_saved = (struct copy_id){
        .incarnation =
            i < count && entries[i].id.incarnation > first ? entries[i].id.incarnation : first,
        .step = i < count ? entries[i].id.step : 0};
    json_decref(retries);
    free(entries);
}

void flush_begin(struct flush *flush, bool is_trusted)
{
    flush->error = (struct error){.code = ONWARD_OK};
    flush->chosen.step = 0;
    flush->round++;
    flush->stage = FLUSH_LISTING;
    if (!flush_is_described(run_of(flush)) || !is_trusted) {
        end(flush);
        return;
    }
    for (uint32_t host = 0; host < flush->task->places->count; host++)
        if (answers(flush, host))
            ask(flush, host, NULL);
}

static void take_offers(struct flush *flush, uint32_t host, const json_t *found)
{
    size_t count = json_array_size(found);
    struct flush_offer *grown =
        realloc(flush->offers, (flush->offer_count + count + 1) * sizeof *grown);
    if (!grown) {
        error_set(&flush->error, ONWARD_ERR_MEMORY, "no memory for the list of the copies");
        return;
    }
    flush->offers = grown;
    for (size_t i = 0; i < count; i++) {
        grown[flush->offer_count].host = host;
        flush->offer_count +=
            listed_copy_decode(json_array_get(found, i), &grown[flush->offer_count].copy);
    }
}

/* Forgets a host's copies of the chosen state. */
static void rule_out(struct flush *flush, uint32_t host)
{
    uint32_t kept = 0;
    for (const struct flush_offer *each = flush->offers; each < flush->offers + flush->offer_count;
         each++)
        if (each->host != host || saved_compare(&each->copy.id, &flush->chosen) != 0)
            flush->offers[kept++] = *each;
    flush->offer_count = kept;
    flush->must_choose_again = true;
}

void flush_take(struct flush *flush, uint32_t host, const json_t *message)
{
    int code = (int)event_number(message, "code");
    if (event_number(message, "flushed") != flush->round || !flush->is_awaited[host])
        return;
    flush->is_awaited[host] = false;
    if (flush->stage == FLUSH_LISTING)
        take_offers(flush, host, json_object_get(message, "found"));
    if (code != ONWARD_OK)
        error_set(&flush->error, code, "host %.80s: %.400s",
                  flush->task->places->list[host].host.name, event_text(message, "error"));
    if (flush->stage == FLUSH_WRITING &&
        (code == ONWARD_ERR_CORRUPT || code == ONWARD_ERR_NOT_FOUND))
        rule_out(flush, host);
}

/* Slots count if they are the only ones of their step, or if other slots have the same bits. */
static bool is_disputed(const struct flush *flush, const struct flush_offer *offer)
{
    bool has_other = false;
    for (const struct flush_offer *each = flush->offers;
         offer->copy.digest != 0 && each < flush->offers + flush->offer_count; each++) {
        if (each == offer || saved_compare(&each->copy.id, &offer->copy.id) != 0)
            continue;
        if (each->copy.digest == offer->copy.digest)
            return false;
        has_other = true;
    }
    return has_other;
}

/* An entry's holder is the index of its offer. A rank's own copy comes before a partner's. */
static uint32_t list_entries(struct flush *flush, struct copyset_entry *entries)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < flush->offer_count; i++) {
        const struct copy_id *id = &flush->offers[i].copy.id;
        if (is_disputed(flush, &flush->offers[i]))
            error_set(&flush->error, ONWARD_ERR_CORRUPT,
                      "the workers hold different states after step %lld", (long long)id->step);
        else if (answers(flush, flush->offers[i].host))
            entries[count++] = (struct copyset_entry){
                id->incarnation, id->epoch,       id->step,
                id->shard,       id->shard_count, id->is_partner * flush->offer_count + i};
    }
    return count;
}

static void order_writes(struct flush *flush, const struct copyset_entry *set)
{
    static json_t *lists[HOSTS_MAX];
    flush->round++;
    flush->stage = FLUSH_WRITING;
    flush->must_choose_again = false;
    flush->error.code = ONWARD_OK;
    for (uint32_t shard = 0; shard < set->shard_count; shard++) {
        const struct flush_offer *offer = &flush->offers[set[shard].holder % flush->offer_count];
        lists[offer->host] = lists[offer->host] ? lists[offer->host] : json_array();
        json_array_append_new(lists[offer->host], listed_copy_encode(&offer->copy));
        flush->chosen = offer->copy.id;
    }
    for (uint32_t host = 0; host < flush->task->places->count; host++) {
        if (!lists[host])
            continue;
        ask(flush, host, lists[host]);
        lists[host] = NULL;
        if (!flush->is_awaited[host])
            rule_out(flush, host);
    }
}

static void choose(struct flush *flush)
{
    struct copyset_entry *entries = calloc((size_t)flush->offer_count + 1, sizeof *entries);
    uint32_t first = 0;
    find_newest_saved(flush);
    if (!entries)
        error_set(&flush->error, ONWARD_ERR_MEMORY, "no memory for the list of the copies");
    if (entries &&
        copyset_choose(entries, list_entries(flush, entries), flush->newest_saved.incarnation,
                       &first) &&
        entries[first].step > flush->newest_saved.step)
        order_writes(flush, entries + first);
    else
        end(flush);
    free(entries);
}

static void commit(void *context)
{
    struct flush *flush = context;
    const struct fence fence = rundir_fence(flush->task->settings->rundir);
    flush->error.code =
        flush_commit(run_of(flush), task_of(flush), &flush->chosen, &fence, &flush->error);
}

void flush_update_status(const struct flush *flush)
{
    struct run_status stored, *statuses[] = {&flush->task->watch.status, &stored};
    bool is_read = flush->saved_step > 0 &&
                   rundir_read_status(flush->task->settings->rundir, &stored, NULL) == ONWARD_OK;
    for (int i = 0; flush->saved_step > 0 && i < 1 + is_read; i++) {
        if (statuses[i]->checkpoint_step < flush->saved_step)
            statuses[i]->checkpoint_step = flush->saved_step;
        if (statuses[i]->step < flush->saved_step)
            statuses[i]->step = flush->saved_step;
    }
    if (is_read) /* A full disk keeps the old status. */
        rundir_write_status(flush->task->settings->rundir, &stored, NULL);
}

static void end_commit(struct flush *flush)
{
    struct task *task = flush->task;
    int64_t step = flush->chosen.step;
    if (flush->error.code == ONWARD_OK) {
        json_t *extra =
            json_pack("{s:I, s:b}", "checkpoint_step", (json_int_t)step, "flushed", true);
        rundir_event(task->settings->rundir, "checkpoint", flush->chosen.epoch, step, extra, NULL);
        json_decref(extra);
        flush->saved_step = task->starts.best_checkpoint = step;
        if (!supervisor_is_running(&task->supervisor))
            flush_update_status(flush);
    }
    end(flush);
}

static bool awaits_hosts(struct flush *flush)
{
    bool awaits = false;
    for (uint32_t host = 0; host < flush->task->places->count; host++) {
        if (flush->is_awaited[host] && !answers(flush, host)) {
            flush->is_awaited[host] = false;
            rule_out(flush, host);
        }
        awaits |= flush->is_awaited[host];
    }
    return awaits;
}

void flush_look(struct flush *flush)
{
    if (flush->stage == FLUSH_IDLE || awaits_hosts(flush))
        return;
    if (flush->stage == FLUSH_LISTING ||
        (flush->stage == FLUSH_WRITING && flush->must_choose_again)) {
        choose(flush);
    } else if (flush->stage == FLUSH_WRITING) {
        flush->stage = FLUSH_COMMITTING;
        if (flush->error.code != ONWARD_OK ||
            background_begin(&flush->commit, BACKGROUND_NORMAL, commit, flush, &flush->error) !=
                ONWARD_OK)
            end(flush);
    } else if (background_is_done(&flush->commit)) {
        background_end(&flush->commit);
        end_commit(flush);
    }
}

void flush_close(struct flush *flush)
{
    if (flush->stage == FLUSH_COMMITTING) {
        background_end(&flush->commit);
        end_commit(flush);
    } else if (flush->stage != FLUSH_IDLE) {
        memset(flush->is_awaited, 0, sizeof flush->is_awaited);
        flush->error.code = ONWARD_OK;
        end(flush);
    }
}
