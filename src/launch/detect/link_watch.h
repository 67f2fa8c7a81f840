/* link_watch.h - finds dead, lossy and slow links between the hosts, and has hosts left out.
 *
 * The keepers survey the task's TCP connections (host/keeper/traffic.h). The workers probe the
 * links of a process group themselves. core/links.h judges; see doc/developers/links.md. */
#ifndef LAUNCH_LINK_WATCH_H
#define LAUNCH_LINK_WATCH_H

#include "core/links.h"
#include "launch/detect/beats.h"
#include "launch/hosts/keepers.h"

struct link_watch_settings {
    struct keepers *keepers;
    const struct beats *beats;
    double detect_s;
    /* Gives evidence against a host, or only warns if host is NULL. With `removes` the host is to
     * go, and the result tells whether it does. */
    bool (*accuse)(void *context, const char *host, bool removes, const char *text);
    /* Takes a host with dead links out of the running mpirun. Returns false if that needs a
     * restart. */
    bool (*leave_out)(void *context, uint32_t host);
    void *context;
};

/* Returns NULL if out of memory. */
struct link_watch *link_watch_create(const struct link_watch_settings *settings);
void link_watch_destroy(struct link_watch *watch);
void link_watch_begin(struct link_watch *watch, int64_t incarnation);
/* Takes a keeper's survey. */
void link_watch_take(struct link_watch *watch, uint32_t host, const json_t *survey);
/* Takes the call by which a worker names the pairs of hosts that failed its probes
 * (python/onward/_sums/link_probe.py). It is answered only if no host can go. */
void link_watch_take_probes(struct link_watch *watch, struct keepers_call call,
                            const json_t *result);
/* Call this in each turn. Returns true, and fills cause, if mpirun must start without some host. */
bool link_watch_look(struct link_watch *watch, char *cause, size_t cause_bytes);

#endif
