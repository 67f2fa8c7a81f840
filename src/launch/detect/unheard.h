/* unheard.h - finds hosts that run members but whose heartbeats never arrive. beats.h cannot find
 * them, because it knows only the hosts that it has heard. */
#ifndef LAUNCH_UNHEARD_H
#define LAUNCH_UNHEARD_H

#include "launch/detect/beats.h"
#include "store/rundir/rundir.h"

enum { UNHEARD_BYTES = 256 };

/* Adds the unheard hosts to `told` as {HOST: true}, and returns how many were new. Names the first
 * few in text, as in "hosts h2, h3, h4 and 5 more". */
uint32_t unheard_hosts(const struct run_members *members, const struct beats *beats, json_t *told,
                       char *text, size_t text_bytes);

#endif
