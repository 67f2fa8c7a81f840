/* channel.c - see channel.h. */
#include "host/keeper/channel.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/match.h"

enum { READ_BYTES = 65536, READS_AT_ONCE = 16, MAX_BUFFER_BYTES = 64 << 20 };

void channel_open(struct channel *channel, int input, int output)
{
    *channel = (struct channel){.input = input, .output = output};
}

void channel_close(struct channel *channel)
{
    free(channel->received.bytes);
    free(channel->unsent.bytes);
    *channel = (struct channel){.input = -1, .output = -1, .is_closed = true};
}

static bool make_room(struct channel_buffer *buffer, size_t bytes)
{
    size_t used = buffer->end - buffer->begin;
    if (buffer->end + bytes <= buffer->room)
        return true;
    if (used > 0)
        memmove(buffer->bytes, buffer->bytes + buffer->begin, used);
    buffer->begin = 0;
    buffer->end = used;
    if (used + bytes <= buffer->room)
        return true;
    size_t room = 2 * used + bytes;
    char *grown = used + bytes <= MAX_BUFFER_BYTES ? realloc(buffer->bytes, room) : NULL;
    if (!grown)
        return false;
    buffer->bytes = grown;
    buffer->room = room;
    return true;
}

static int append(const char *bytes, size_t size, void *context)
{
    struct channel_buffer *buffer = context;
    if (!make_room(buffer, size))
        return -1;
    memcpy(buffer->bytes + buffer->end, bytes, size);
    buffer->end += size;
    return 0;
}

void channel_send(struct channel *channel, json_t *message)
{
    if (!message || json_dump_callback(message, append, &channel->unsent, JSON_COMPACT) != 0 ||
        append("\n", 1, &channel->unsent) != 0)
        channel->is_closed = true;
    json_decref(message);
    channel_flush(channel);
}

/* An agent may end at any time, and that must not kill a caller who has not ignored SIGPIPE. */
static ssize_t write_without_signal(int fd, const char *bytes, size_t count)
{
    sigset_t broken_pipe, before;
    sigemptyset(&broken_pipe);
    sigaddset(&broken_pipe, SIGPIPE);
    sigprocmask(SIG_BLOCK, &broken_pipe, &before);
    ssize_t put = write(fd, bytes, count);
    int reason = errno;
    if (put < 0 && reason == EPIPE)
        sigtimedwait(&broken_pipe, NULL, &(struct timespec){0});
    sigprocmask(SIG_SETMASK, &before, NULL);
    errno = reason;
    return put;
}

/* A peer that no longer reads may still have last words on their way, so only the end of the input
 * closes the channel. */
size_t channel_flush(struct channel *channel)
{
    struct channel_buffer *unsent = &channel->unsent;
    while (unsent->begin < unsent->end) {
        ssize_t put = write_without_signal(channel->output, unsent->bytes + unsent->begin,
                                           unsent->end - unsent->begin);
        if (put < 0 && (errno == EAGAIN || errno == EINTR))
            break;
        unsent->begin = put < 0 ? unsent->end : unsent->begin + (size_t)put;
    }
    return unsent->end - unsent->begin;
}

void channel_receive(struct channel *channel)
{
    static char bytes[READ_BYTES]; /* Thousands of quiet channels thus need little memory. */
    for (int i = 0; i < READS_AT_ONCE && !channel->is_closed; i++) {
        ssize_t got = read(channel->input, bytes, sizeof bytes);
        if (got < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (got <= 0) /* The newline completes a last line that lacks one. */
            append("\n", 1, &channel->received);
        channel->is_closed = got <= 0 || append(bytes, (size_t)got, &channel->received) != 0;
    }
}

json_t *channel_take(struct channel *channel, char *stray, size_t stray_bytes)
{
    struct channel_buffer *received = &channel->received;
    while (received->begin < received->end) {
        const char *line = received->bytes + received->begin;
        const char *end = memchr(line, '\n', received->end - received->begin);
        if (!end)
            break;
        size_t length = (size_t)(end - line);
        received->begin += length + 1;
        /* A login shell's greeting may lack its newline. */
        const char *brace = memchr(line, '{', length);
        json_t *message =
            brace ? json_loadb(brace, (size_t)(end - brace), JSON_ALLOW_NUL, NULL) : NULL;
        if (message)
            return message;
        if (stray && length > 0)
            snprintf(stray, stray_bytes, "%.*s", (int)length, line);
    }
    return NULL;
}

json_t *channel_encode(const char *bytes, size_t size)
{
    char *text = malloc(2 * size + 1), *end = text;
    for (size_t i = 0; text && i < size; i++) {
        unsigned char byte = (unsigned char)bytes[i];
        if (byte >= 0x80)
            *end++ = (char)(0xc0 | byte >> 6);
        *end++ = (char)(byte >= 0x80 ? 0x80 | (byte & 0x3f) : byte);
    }
    json_t *encoded = text ? json_stringn(text, (size_t)(end - text)) : NULL;
    free(text);
    return encoded;
}

char *channel_decode(const json_t *text, size_t *size)
{
    const unsigned char *next = (const unsigned char *)json_string_value(text);
    size_t length = json_string_length(text), used = 0;
    char *bytes = next ? malloc(length + 1) : NULL;
    if (!bytes)
        return NULL;
    for (size_t i = 0; i < length; i++) {
        bool is_pair = next[i] >= 0x80 && i + 1 < length;
        bytes[used++] = (char)(is_pair ? next[i] << 6 | (next[i + 1] & 0x3f) : next[i]);
        i += is_pair;
    }
    bytes[used] = '\0';
    if (size)
        *size = used;
    return bytes;
}

json_t *channel_list_variables(void)
{
    json_t *list = json_array();
    for (char **each = environ; *each; each++)
        if (begins_with(*each, "ONWARD_"))
            json_array_append_new(list, channel_encode(*each, strlen(*each)));
    return list;
}

json_t *texts_encode(const struct texts *texts)
{
    json_t *array = json_array();
    for (uint32_t i = 0; i < texts->count; i++)
        json_array_append_new(array, channel_encode(texts->at[i], strlen(texts->at[i])));
    return array;
}

struct texts texts_decode(const json_t *array)
{
    struct texts texts = {.at = NULL};
    for (size_t i = 0; i < json_array_size(array); i++) {
        char *text = channel_decode(json_array_get(array, i), NULL);
        texts.lacks_memory |= !text;
        if (text)
            texts_add(&texts, "%s", text);
        free(text);
    }
    return texts;
}
