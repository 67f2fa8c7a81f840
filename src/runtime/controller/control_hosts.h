/* control_hosts.h - the hosts of the task: the list, as it changes while the task runs, and what a
 * person, the list and the members call each of them. */
#ifndef RUNTIME_CONTROL_HOSTS_H
#define RUNTIME_CONTROL_HOSTS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct onward;
struct run_request;

/* The core's number of a host: the same on any member that takes over. */
uint32_t control_host_number(const char *host);

/* What members call the host of that name in the list, into own of PLACE_NAME_BYTES at need. Where
 * the list has no other, or it is localhost and nothing more is known of it, it is the controller's
 * own, whatever that calls itself. */
const char *control_listed_host(const struct onward *ow, const char *name, char *own);

/* Was mpirun started without that host, since it is drained? Then *slots is how many members more
 * there would be with it. */
bool control_is_drained(const char *name, uint32_t *slots);

/* Their names. */
json_t *control_drained_hosts(void);

/* {NAME: OWN} of the hosts that the list calls otherwise than they do. */
json_t *control_host_names(void);

/* What the members of a host that a person names call it; NULL: none of them is there. */
const char *control_seat_host(const struct onward *ow, const char *name);

/* control_hosts.c */
/* So many workers there is room for with such changes of hosts, as far as that is known. */
uint32_t control_slot_count(const struct onward *ow, const char *changes);

/* Whether a request for other hosts can be met; else the reason. A count of 0 becomes what the
 * slots that are added lead to; *grows: somebody may be spawned. */
bool control_judge_hosts(const struct onward *ow, struct run_request *request, bool *grows,
                         char *reason, size_t reason_bytes);

/* NAME:SLOTS,... that were judged: the table of hosts changes where it has them already. */
void control_take_hosts(struct onward *ow, const char *changes);

/* The hosts as bytes for the opening, which are the caller's to free; NULL with a size of 0 while
 * they are those that the launcher named. */
void *control_save_hosts(const struct onward *ow, size_t *size);

/* A new controller takes over what the last opening carried. */
int control_load_hosts(struct onward *ow);

#endif
