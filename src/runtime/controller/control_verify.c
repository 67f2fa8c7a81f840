/* control_verify.c - the controller's part in verification. The workers identify a faulty worker
 * themselves, and it is gone before the controller hears of it. */
#include <stdio.h>
#include <string.h>

#include "runtime/controller/control.h"
#include "store/rundir/rundir_request.h"

static const char by_whom[] = RUNDIR_BY_VERIFICATION;

/* Counts the members able to work that are on the host (is_there) or elsewhere. */
static int count_members(const struct change_report *reports, int count, const char *host,
                         bool is_there)
{
    int found = 0;
    for (int i = 0; i < count; i++)
        found += !reports[i].dedicated && (strcmp(reports[i].host, host) == 0) == is_there;
    return found;
}

/* Drains the host as an operator would, so the launcher learns of it and `onward undrain` reverts
 * it. If the host has no members left, the lineup stays, and only the next start needs to know. */
static void drain_host(struct onward *ow, const char *host, bool has_members)
{
    struct run_request request = {.request = "drain"};
    struct error error;
    snprintf(request.host, sizeof request.host, "%s", host);
    snprintf(request.by, sizeof request.by, "%s", by_whom);
    if (!has_members)
        control_event(ow, "request",
                      json_pack("{s:s, s:s, s:s, s:b, s:b, s:s}", "request", "drain", "by", by_whom,
                                "name", "", "accepted", 1, "changes", 0, "host", host));
    else if (rundir_put_request(ow->control->rundir, &request, &error) != ONWARD_OK)
        control_warn(ow, "host %s is not drained: %s", host, error.text);
}

void control_take_verdict(struct onward *ow, const struct change_report *reports, int count)
{
    struct control *control = ow->control;
    for (int i = 0; i < count; i++) {
        uint32_t wrong = reports[i].wrong_member;
        const struct seat *seat = seats_find(&ow->seats, wrong);
        if (wrong == 0 || wrong == control->verdicts.wrong_member || !seat)
            continue;
        control->verdicts.wrong_member = wrong;
        if (reports[i].is_newcomer_wrong)
            controller_replace_by_spares(control->core);
        else if (count_members(reports, count, seat->host, false) > 0)
            drain_host(ow, seat->host, count_members(reports, count, seat->host, true) > 0);
    }
}

void control_count_repeated(struct onward *ow, const struct change_report *reports, int count,
                            const struct seat *seats)
{
    ow->control->verdicts.went_back = false;
    for (int i = 0; i < count; i++)
        if (reports[i].reached_step > reports[i].complete_step) {
            ow->control->verdicts.went_back = true;
            control_feed(ow, (struct controller_event){.type = EVENT_REPORT,
                                                       .member = seats[i].member,
                                                       .step = reports[i].reached_step,
                                                       .clean = true});
        }
}

bool control_went_back(const struct onward *ow)
{
    return ow->control->verdicts.went_back;
}
