/* keeper_call.h - how a process of a task calls its launcher: through the keeper of its host.
 *
 * A call is one connection to the keeper's local socket, with one JSON object in each direction.
 * The request names its "kind", and the answer has a "value". doc/developers/channel.md lists the
 * kinds, and python/onward/_runtime/channel.py is the same for Python. */
#ifndef BASE_KEEPER_CALL_H
#define BASE_KEEPER_CALL_H

#include <stdbool.h>

/* Holds the socket's abstract address, which differs from host to host. mpirun would forward a name
 * that begins with ONWARD_. */
#define CHANNEL_VARIABLE "CHANNEL_OF_ONWARD"
/* The address, from the keeper's token. */
#define CHANNEL_ADDRESS "onward-calls-%.32s"

/* The board's key for each host that an mpirun has lost: the incarnation, and a number from 1. The
 * value has the host's listed name, and then a line "PMIX_RANK PMIX_NAMESPACE" for each member. */
#define LOST_HOST_KEY "lost/%lld/%u"
/* The board's key that says that an incarnation will spawn no more. */
#define SPAWNS_OVER_KEY "spawns-over/%lld"

enum { KEEPER_CALL_BYTES = 1 << 17 }; /* the limit of a request, and of an answer */

/* Returns whether this process runs under a launcher, and was given a keeper. */
bool keeper_call_is_possible(void);

/* Sends a request, and never blocks. Returns the call's socket, or -1 if no keeper takes it. The
 * request counts although the caller closes the socket early. */
int keeper_call(const char *request);
/* The same for a process of a job step, which was given no keeper. */
int keeper_call_at(const char *address, const char *request);

/* Two calls on the launcher's board, for texts that need no quoting in JSON. A NULL address means
 * this process's own keeper. The call of keeper_call_expect is answered once the key is announced.
 */
void keeper_call_announce(const char *address, const char *key, const char *value);
int keeper_call_expect(const char *address, const char *key);

/* Waits for the answer, and closes *call once that has come or the keeper is gone. *call is -1
 * then. Returns the answer, which the caller frees, or NULL. */
char *keeper_call_await(int *call, double limit_s);

/* Closes *call, unless it is -1. */
void keeper_call_end(int *call);

#endif
