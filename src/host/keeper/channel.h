/* channel.h - the connection between the launcher and one keeper: a JSON object on each line.
 *
 * The connection is the standard input and output of the agent, so a login shell may add lines of
 * its own. No call blocks. doc/developers/supervisor.md lists the messages. */
#ifndef HOST_CHANNEL_H
#define HOST_CHANNEL_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

#include "base/texts.h"

struct channel_buffer {
    char *bytes;
    size_t begin, end, room;
};

struct channel {
    int input, output; /* non-blocking; the caller owns them */
    bool is_closed;    /* No more input will come, or the peer broke the limits. */
    struct channel_buffer received, unsent;
};

void channel_open(struct channel *channel, int input, int output);
void channel_close(struct channel *channel);

/* Queues the message, releases it, and sends as much as fits. NULL closes the channel, because a
 * message is missing then. */
void channel_send(struct channel *channel, json_t *message);
/* Sends queued bytes. Returns how many are left. */
size_t channel_flush(struct channel *channel);

/* Reads the bytes that have arrived. */
void channel_receive(struct channel *channel);
/* Returns the next whole message, which the caller releases, or NULL. Other lines are skipped, and
 * the last of them is copied to `stray`, unless that is NULL. */
json_t *channel_take(struct channel *channel, char *stray, size_t stray_bytes);

/* JSON carries only UTF-8, so any other bytes travel as one character each. channel_decode returns
 * a NUL-terminated copy that the caller frees, or NULL. size may be NULL. */
json_t *channel_encode(const char *bytes, size_t size);
char *channel_decode(const json_t *text, size_t *size);
/* The texts as an array of JSON, which carries any bytes, and back. */
json_t *texts_encode(const struct texts *texts);
struct texts texts_decode(const json_t *array);

/* Lists this process's ONWARD_ variables, each an encoded NAME=VALUE. Every start of mpirun and of
 * resident programs brings them anew; mpirun's -x would hold for only one of several programs. */
json_t *channel_list_variables(void);

#endif
