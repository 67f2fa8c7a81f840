/* failure.h - says in one clause why fixed ranks have to start again: the rank, the host and the
 * cause. These functions do no I/O.
 *
 * An end is {"rank", "host", "how"}, and `how' is a predicate such as "was killed (SIGKILL)". The
 * rank is -1 for a process of onward's own. */
#ifndef LAUNCH_FAILURE_H
#define LAUNCH_FAILURE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

enum { FAILURE_BYTES = 400 };

/* Returns "how" and the keys of its message, as a new object. `ended' is like "SIGSEGV" or "exit
 * status 3", and "" if it is unknown. `error' is what the program has said of its failure, and
 * `raised' the type and place of its exception. Each may be "". */
json_t *failure_how(const char *ended, const char *error, const char *raised);
/* Returns whether something outside of the program may have ended it. */
bool failure_is_kill(const json_t *end);

/* Appends an end to the array, unless that has one of the same rank. Releases `how'. */
void failure_add_end(json_t *ends, int64_t rank, const char *host, json_t *how);

/* All ranks hang. Appends an end for each rank that holds up the others, if the groups of stacks
 * (launch/detect/stacks.h) show which ones do. */
void failure_add_hanging(json_t *ends, const json_t *groups, const char *how);

/* Names the first end, and the other ranks that have ended in the same way. The rest have probably
 * failed for lack of their peer. */
void failure_of_ranks(const json_t *ends, char *text, size_t text_bytes);

/* `hosts' is an array of {"host", "reason", "ranks": [NUMBER]}, with at least one element. */
void failure_of_hosts(const json_t *hosts, char *text, size_t text_bytes);

#endif
