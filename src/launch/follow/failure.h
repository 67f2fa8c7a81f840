/* failure.h - says in one clause why fixed ranks have to start again: the rank, the host and the
 * cause. These functions do no I/O.
 *
 * An end is {"rank", "host", "how"}, and `how' is a predicate such as "was killed (SIGKILL)". The
 * rank is -1 for a process of onward's own. */
#ifndef LAUNCH_FAILURE_H
#define LAUNCH_FAILURE_H

#include <jansson.h>
#include <stdint.h>

enum { FAILURE_BYTES = 400 };

/* Writes the predicate for a process. `ended' is like "SIGSEGV" or "exit status 3", and "" if it is
 * unknown. `error' is what the program has said of its failure, or "". */
void failure_how(const char *ended, const char *error, char *text, size_t text_bytes);

/* Appends an end to the array, unless that has one of the same rank. */
void failure_add_end(json_t *ends, int64_t rank, const char *host, const char *how);

/* All ranks hang. Appends an end for each rank that holds up the others, if the groups of stacks
 * (launch/detect/stacks.h) show which ones do. */
void failure_add_hanging(json_t *ends, const json_t *groups, const char *how);

/* Names the first end, and the other ranks that have ended in the same way. The rest have probably
 * failed for lack of their peer. */
void failure_of_ranks(const json_t *ends, char *text, size_t text_bytes);

/* `hosts' is an array of {"host", "reason", "ranks": [NUMBER]}, with at least one element. */
void failure_of_hosts(const json_t *hosts, char *text, size_t text_bytes);

#endif
