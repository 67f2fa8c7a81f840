/* control_verify.c - the controller's part in what the workers verify: they found one of them wrong
 * by themselves, and it is gone when the controller hears of it. */
#include <stdio.h>
#include <string.h>

#include "control.h"
#include "rundir_request.h"

static const char by_whom[] = "the verification of steps";

/* How many members that could work are on the host, or are not. */
static int count_members(const struct change_report *reports, int count, const char *host,
                         bool is_there)
{
    int found = 0;
    for (int i = 0; i < count; i++)
        found += !reports[i].dedicated && (strcmp(reports[i].host, host) == 0) == is_there;
    return found;
}

/* As if an operator had asked for it: the launcher hears of it, and `onward undrain` takes it back.
 * With nobody left there the lineup does not change, and only the next start has to know. */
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
        if (count_members(reports, count, seat->host, false) > 0)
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
