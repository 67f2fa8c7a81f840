/* control_hosts.h - the task's host list, which can change at run time. Also translates between the
 * names that users, the list and the members have for a host. */
#ifndef RUNTIME_CONTROL_HOSTS_H
#define RUNTIME_CONTROL_HOSTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct onward;
struct run_request;

/* Indexes the launcher's names of the hosts, so that no lookup reads their whole list. Returns
 * NULL if memory is short. */
json_t *control_index_hosts(void);

/* Translates a name from the host list to the name that members use. An otherwise unknown localhost
 * means the controller's host. So does any name if the task was started on a single host. */
const char *control_listed_host(const struct onward *ow, const char *name);

/* Returns whether this mpirun has lost the host, or was started without it because it is drained.
 * If so, *slots is the number of members that the host would add. */
bool control_is_absent(const struct onward *ow, const char *name, uint32_t *slots);

/* Returns the names of all such hosts. */
json_t *control_absent_hosts(const struct onward *ow);

/* Returns {NAME: OWN} for each host whose listed name differs from its own name. */
json_t *control_host_names(void);

/* Translates a user's name for a host to the name that its members use. Returns NULL if the host
 * has no member. */
const char *control_seat_host(const struct onward *ow, const char *name);

/* Returns how many workers the hosts can hold after `changes`, as far as is known. */
uint32_t control_slot_count(const struct onward *ow, const char *changes);

/* As control_slot_count(), but without the hosts that `changes` adds. */
uint32_t control_known_slot_count(const struct onward *ow, const char *changes);

/* Returns whether a request to change hosts can be met, and fills in reason if not. A count of 0 is
 * replaced by the count that the added slots give. *grows tells whether a member may be spawned. */
bool control_judge_hosts(const struct onward *ow, struct run_request *request, bool *grows,
                         char *reason, size_t reason_bytes);

/* Applies accepted changes (NAME:SLOTS,...) to the hosts that are already in the host list. */
void control_take_hosts(struct onward *ow, const char *changes);
/* Takes the hosts that this mpirun has lost off the list. */
void control_drop_lost_hosts(struct onward *ow);

/* Serializes the hosts for the opening; the caller frees the result. Returns NULL and size 0 while
 * the hosts match the launcher's list. */
void *control_save_hosts(const struct onward *ow, size_t *size);

/* Restores the host list from the last opening when a member takes over as the controller. */
int control_load_hosts(struct onward *ow);

#endif
