/* rank_tee.c - follows a rank's log file. Unlike a pipe, a file never makes the rank wait for its
 * reader. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "fixed_ranks/command/rank_streams.h"
#include "fixed_ranks/command/rank_tee.h"

/* Python writes a line and its newline separately. So an unfinished line waits a moment, or the
 * lines of two ranks would mix. */
enum { READ_BYTES = 1 << 16, READS_AT_ONCE = 16, UNFINISHED_NS = 100000000, PIECE_BYTES = 3000 };

/* Lines on their way to mpirun. Each write ends with a newline, and fits into a pipe at once. */
struct lines {
    char bytes[PIPE_BUF];
    size_t length, whole; /* `whole` bytes end with a newline */
    int to;
};

void rank_tee_begin(struct rank_tee *tee, const char *path, const char *prefix, int to)
{
    struct stat status;
    rank_tee_close(tee);
    *tee = (struct rank_tee){.fd = open(path, O_RDONLY | O_CREAT | O_CLOEXEC, 0666), .to = to};
    tee->offset = tee->fd >= 0 && fstat(tee->fd, &status) == 0 ? (uint64_t)status.st_size : 0;
    snprintf(tee->prefix, sizeof tee->prefix, "%s", prefix);
}

/* A failed write loses nothing but the copy: the log has the bytes. */
static void flush(struct lines *lines)
{
    ssize_t written = lines->whole > 0 ? write(lines->to, lines->bytes, lines->whole) : 0;
    (void)written;
    lines->length -= lines->whole;
    memmove(lines->bytes, lines->bytes + lines->whole, lines->length);
    lines->whole = 0;
}

static void put(struct lines *lines, char byte)
{
    if (lines->length == sizeof lines->bytes)
        flush(lines);
    lines->bytes[lines->length++] = byte;
    if (byte == '\n')
        lines->whole = lines->length;
}

static void break_line(struct lines *lines)
{
    put(lines, RANK_ESCAPE);
    put(lines, '\n');
}

/* Behind a prefix a carriage return ends a line too, as under torchrun. */
static void add_byte(struct rank_tee *tee, struct lines *lines, char byte)
{
    bool is_second = tee->follows_return && byte == '\n';
    tee->follows_return = *tee->prefix && byte == '\r';
    if (is_second)
        return;
    for (const char *at = tee->prefix; !tee->is_in_line && *at; at++)
        put(lines, *at);
    if (lines->length - lines->whole >= PIECE_BYTES)
        break_line(lines);
    if (byte == RANK_ESCAPE)
        put(lines, byte);
    put(lines, tee->follows_return ? '\n' : byte);
    tee->is_in_line = byte != '\n' && !tee->follows_return;
}

/* Returns how many of the new bytes are shown now. */
static size_t count_ready(struct rank_tee *tee, const char *bytes, size_t count, bool to_end)
{
    size_t whole = count;
    while (whole > 0 && bytes[whole - 1] != '\n' && !(*tee->prefix && bytes[whole - 1] == '\r'))
        whole--;
    if (whole > 0)
        return whole;
    tee->unfinished_ns = tee->unfinished_ns ? tee->unfinished_ns : clock_ns();
    bool has_waited = !*tee->prefix && clock_ns() - tee->unfinished_ns > UNFINISHED_NS;
    return to_end || has_waited || count == READ_BYTES ? count : 0;
}

void rank_tee_look(struct rank_tee *tee, bool to_end)
{
    static char bytes[READ_BYTES];
    struct lines lines;
    lines.length = lines.whole = 0;
    lines.to = tee->to;
    for (int i = 0; tee->fd >= 0 && (to_end || i < READS_AT_ONCE); i++) {
        ssize_t got = pread(tee->fd, bytes, sizeof bytes, (off_t)tee->offset);
        size_t ready = got > 0 ? count_ready(tee, bytes, (size_t)got, to_end) : 0;
        if (ready == 0)
            break;
        for (size_t k = 0; k < ready; k++)
            add_byte(tee, &lines, bytes[k]);
        tee->offset += ready;
        tee->unfinished_ns = 0;
    }
    if (to_end && *tee->prefix && tee->is_in_line)
        add_byte(tee, &lines, '\n');
    if (lines.length > lines.whole)
        break_line(&lines);
    flush(&lines);
}

void rank_tee_close(struct rank_tee *tee)
{
    if (tee->fd >= 0)
        close(tee->fd);
    tee->fd = -1;
}
