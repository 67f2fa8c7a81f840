/* stream.c - see stream.h. */
#include "host/programs/stream.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "base/clock.h"
#include "host/programs/wire.h"

enum { READS_PER_TURN = 32 }; /* A program that prints without end must not hold up the keeper. */

static const double line_limit_s = 0.1;

static bool open_terminal(int ends[2])
{
    char name[64];
    struct termios mode;
    ends[0] = posix_openpt(O_RDWR | O_NOCTTY | O_CLOEXEC);
    ends[1] = -1;
    if (ends[0] >= 0 && unlockpt(ends[0]) == 0 && ptsname_r(ends[0], name, sizeof name) == 0)
        ends[1] = open(name, O_RDWR | O_NOCTTY | O_CLOEXEC);
    if (ends[1] >= 0 && tcgetattr(ends[1], &mode) == 0) {
        cfmakeraw(&mode);
        if (tcsetattr(ends[1], TCSANOW, &mode) == 0)
            return true;
    }
    wire_close(&ends[0]);
    wire_close(&ends[1]);
    return false;
}

int stream_open(struct stream *stream, int number)
{
    int ends[2];
    stream->fd = -1;
    stream->number = number;
    stream->size = 0;
    if (!(number == STDOUT_FILENO && open_terminal(ends)) && pipe2(ends, O_CLOEXEC) != 0)
        return -1;
    fcntl(ends[0], F_SETFL, O_NONBLOCK);
    stream->fd = ends[0];
    return ends[1];
}

static void pass_on(struct stream *stream, const struct programs_settings *settings, size_t size)
{
    if (size == 0)
        return;
    settings->output(settings->context, stream->number, stream->line, size);
    stream->size -= size;
    memmove(stream->line, stream->line + size, stream->size);
    stream->begun_s = clock_now_s();
}

bool stream_turn(struct stream *stream, const struct programs_settings *settings)
{
    for (int i = 0; i < READS_PER_TURN; i++) {
        ssize_t got = read(stream->fd, stream->line + stream->size, STREAM_BYTES - stream->size);
        if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR))
            return false; /* A terminal without writers gives EIO. */
        if (got < 0)
            break;
        if (stream->size == 0)
            stream->begun_s = clock_now_s();
        stream->size += (size_t)got;
        const char *end = memrchr(stream->line, '\n', stream->size);
        if (end || stream->size == STREAM_BYTES)
            pass_on(stream, settings, end ? (size_t)(end + 1 - stream->line) : stream->size);
    }
    if (clock_now_s() - stream->begun_s > line_limit_s)
        pass_on(stream, settings, stream->size);
    return true;
}

void stream_close(struct stream *stream, const struct programs_settings *settings)
{
    if (stream->fd < 0)
        return;
    stream_turn(stream, settings);
    pass_on(stream, settings, stream->size);
    wire_close(&stream->fd);
}
