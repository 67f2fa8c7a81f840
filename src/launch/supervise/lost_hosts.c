/* lost_hosts.c - see lost_hosts.h. */
#include "lost_hosts.h"

#include <stdio.h>

#include "notify.h"
#include "supervise_internal.h"

static void give_up(struct supervisor *s, struct place *place)
{
    char text[PLACES_REASON_BYTES];
    snprintf(text, sizeof text, "host %.80s was lost: the task goes on without it",
             place->host.name);
    allot_drop(s->settings->allotment, place);
    supervise_warn(s, text);
    notify_tell(s->settings->notify, &(struct notification){.event = "host-lost",
                                                            .text = text,
                                                            .hosts = place->host.name,
                                                            .step = s->watch.status.step,
                                                            .exit_code = -1});
}

/* mpirun names only the first host that it loses, so the members tell which ones are gone. */
void lost_hosts_look(struct supervisor *s)
{
    struct allotment *allotment = s->settings->allotment;
    if (!command_may_outlive_hosts(&allotment->command) || !mpirun_lost(&s->mpirun, NULL))
        return;
    for (uint32_t i = 0; i < allotment->places.count; i++) {
        struct place *place = &allotment->places.list[i];
        const char *name = *place->own_name ? place->own_name : place->host.name;
        if (place->usable && !place->is_local && detector_lost_host(&s->detector, name))
            give_up(s, place);
    }
}
