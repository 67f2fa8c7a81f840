/* place.h - chooses the hosts for new members, and compares host names.
 *
 * A host has a listed name, from the host list, and an own name, which it reports itself. The
 * parameter `names` maps one to the other as NAME=OWN,... */
#ifndef CORE_PLACE_H
#define CORE_PLACE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum { PLACE_NAME_BYTES = 256 };

/* Places up to `wanted` members on the first hosts that have room, and sets *count to their number.
 * hosts is NAME:SLOTS,... or "" for one host without a limit. count_free() returns how many of a
 * host's slots are free. `chosen` gets NAME:COUNT,... and needs as much room as `hosts`. Returns
 * false if hosts is malformed. */
bool place_choose(const char *hosts, uint32_t wanted,
                  uint32_t (*count_free)(const void *context, const char *name, uint32_t slots),
                  const void *context, char *chosen, uint32_t *count);

/* Applies `changes` to `hosts`; both are NAME:SLOTS,... A change can raise a host's slot count, or
 * remove the host with NAME:0. Other reductions are ignored. A host matches by either of its names.
 * New hosts are added only if `grows` is set.
 *
 * merged needs room for both texts plus two bytes. *added receives the slots gained, and *total the
 * slots in the result. Returns false if either list is malformed, or if out of memory. */
bool place_merge(const char *hosts, const char *changes, const char *names, bool grows,
                 char *merged, uint32_t *added, uint32_t *total);

/* Whether two names mean one host: equal up to the first dot; addresses are compared whole. */
bool place_same_host(const char *a, const char *b);
/* Writes a key that is equal for all names of the same host, and returns it. key needs
 * PLACE_NAME_BYTES. */
const char *place_key(const char *host, char *key);
/* Returns a hash of the name that is the same in every process. */
uint32_t place_hash(const char *name);

/* Consumes the first NAME:SLOTS of *hosts. Otherwise works like place_next_name(). */
bool place_next_host(const char **hosts, char *name, uint32_t *slots);
/* Consumes the first NAME=OWN of *names. name and own each need PLACE_NAME_BYTES. Returns false at
 * the end of the list or at a malformed entry. */
bool place_next_name(const char **names, char *name, char *own);
/* Returns the own name for a listed name, or `name` if there is no entry. An exact match wins over
 * a match up to the first dot. The buffer `own` needs PLACE_NAME_BYTES. */
const char *place_own_name(const char *names, const char *name, char *own);
/* Returns the listed name for an own name, or `host` if there is no entry. Loopback names are
 * skipped, because other hosts cannot use them. The buffer `name` needs PLACE_NAME_BYTES. */
const char *place_listed_name(const char *names, const char *host, char *name);
/* Returns whether two names refer to the same host. Each may be a listed name or an own name. */
bool place_is_one(const char *names, const char *a, const char *b);
/* Returns true for localhost and for 127.* addresses. */
bool place_is_loopback(const char *name);

#endif
