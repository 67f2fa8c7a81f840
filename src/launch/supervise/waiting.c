/* waiting.c - see waiting.h. Lost hosts may return, and the host file or an operator may name new
 * ones. No controller runs during the wait, so the launcher answers requests itself. */
#include "launch/supervise/waiting.h"

#include <stdio.h>
#include <string.h>

#include "base/say.h"
#include "launch/supervise/host_changes.h"
#include "launch/supervise/joins.h"
#include "launch/supervise/notify.h"
#include "launch/supervise/supervise_internal.h"
#include "store/rundir/rundir_request.h"

enum { MAX_PAUSE_S = 15 };

static const double turn_s = 0.5;

/* Announces the wait on the display, through --notify and in the status. */
static void tell(struct supervisor *s, const char *text)
{
    struct run_status status;
    display_warning(s->settings->display, text);
    notify_tell(s->settings->notify, &(struct notification){.event = "waiting",
                                                            .text = text,
                                                            .step = s->restart.best_step,
                                                            .exit_code = -1});
    if (rundir_read_status(s->settings->rundir, &status, NULL) != ONWARD_OK)
        return;
    snprintf(status.state, sizeof status.state, "waiting");
    snprintf(status.text, sizeof status.text, "%.255s", text);
    status.exit_code = -1;
    rundir_write_status(s->settings->rundir, &status, NULL); /* A full disk keeps the old status. */
}

static bool is_list_of_hosts(const char *text)
{
    struct hosts hosts = {.list = NULL};
    bool is_one = host_changes_parse(text, &hosts);
    hosts_clear(&hosts);
    return is_one;
}

/* Returns the reason to refuse the request, or NULL to accept it. */
static const char *refusal(const struct supervisor *s, const struct run_request *request)
{
    bool has_hosts = !strcmp(request->request, "hosts");
    if (!strcmp(request->request, "stop"))
        return NULL;
    if (!has_hosts && strcmp(request->request, "scale") != 0)
        return "the task waits for hosts";
    if (request->count < s->settings->allotment->min_workers)
        return "expected at least as many workers as --min";
    return has_hosts && !is_list_of_hosts(request->hosts) ? "expected NAME:SLOTS,..." : NULL;
}

static void answer(struct supervisor *s, const struct run_request *request)
{
    const char *reason = refusal(s, request);
    requests_answer(s, request, reason);
    s->waiting.is_stopped |= !reason && !strcmp(request->request, "stop");
}

/* Returns true if a request or a new host calls for an immediate probe. */
static bool hears_news(struct supervisor *s)
{
    struct run_request request;
    uint32_t before = s->settings->allotment->places.count;
    host_changes_look(s);
    joins_look(s, false);
    bool found = requests_take(s, &request);
    if (found)
        answer(s, &request);
    return found || s->settings->allotment->places.count != before;
}

/* An operator's stop from before the wait does not end it, because the next incarnation must still
 * save the state. */
static bool is_to_end(const struct supervisor *s)
{
    return s->stopping.signal || s->waiting.is_stopped ||
           rundir_check_fence(s->settings->rundir, NULL) == ONWARD_ERR_FENCED;
}

uint32_t waiting_for_hosts(struct supervisor *s, int64_t incarnation, uint32_t members)
{
    struct allotment *allotment = s->settings->allotment;
    double deadline_s = clock_now_s() + s->settings->wait_s, pause_s = 1;
    char text[160];
    snprintf(text, sizeof text,
             "only %u worker%s fit on the hosts that answer, expected at least %u: waiting %g s",
             members, members == 1 ? "" : "s", allotment->min_workers, s->settings->wait_s);
    s->waiting.is_on = true;
    for (tell(s, text); members < allotment->min_workers; pause_s *= 2) {
        double now_s = clock_now_s();
        pause_s = pause_s < MAX_PAUSE_S ? pause_s : MAX_PAUSE_S;
        double ask_s = now_s + pause_s < deadline_s ? now_s + pause_s : deadline_s;
        if (now_s >= deadline_s || is_to_end(s))
            break;
        do
            supervise_pause(s, turn_s);
        while (!hears_news(s) && !is_to_end(s) && clock_now_s() < ask_s);
        members = allot_probe(allotment, incarnation, true);
    }
    s->waiting.is_on = false;
    return members;
}
