/* host_names.h - decides which host a name refers to.
 *
 * The host list, the user, the host's kernel and Slurm may each use a different name. Names are
 * compared up to the first dot, and addresses in full (core/place.h). A listed name is first
 * translated to the host's own name, which the host reports when probed.
 *
 * `names` is the object {LISTED: OWN} from members.json, or NULL if no names differ. */
#ifndef LAUNCH_HOST_NAMES_H
#define LAUNCH_HOST_NAMES_H

#include <jansson.h>

/* Translates a listed name to the host's own name. Returns `name` if it is not listed. */
const char *host_names_own(const json_t *names, const char *name);
/* Translates a host's own name to its listed name, by which other hosts can reach it. Returns
 * `host` if the list has no other name for it. */
const char *host_names_listed(const json_t *names, const char *host);

#endif
