/* output.c - what mpirun writes, cut into lines. A line longer than the buffer is passed on in
 * pieces. A viewer may take standard output verbatim, apart from mpirun's one message there.
 * A line with a carriage return is a progress bar, and is passed on as it comes. */
#include "launch/follow/output.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/outage.h"

enum { READS_AT_ONCE = 64 };

void output_init(struct output *output, const struct viewer *viewer, int target, int log)
{
    *output = (struct output){.target = target, .log = log, .viewer = viewer};
}

static void show(void *context, const char *text, size_t bytes)
{
    struct output *output = context;
    if (!output->is_muted)
        output->viewer->output(output->viewer->context, output->target, text, bytes);
}

static bool is_verbatim(const struct output *output)
{
    return output->target == STDOUT_FILENO && output->viewer->takes_raw_output;
}

/* A help message of mpirun gives its reason first, so its lines are joined. */
static void add_help(struct output *output, const char *words)
{
    size_t kept = output->noise.block_bytes > NOISE_DASHES + 1 ? strlen(output->help) : 0;
    snprintf(output->help + kept, sizeof output->help - kept, "%s%.255s", kept ? " " : "", words);
}

/* Open MPI names its processes as [[JOB,1],RANK], and meets errors whenever a peer has died. */
static void note_error(struct output *output)
{
    bool is_programs = output->noise.block_bytes == 0 && !strstr(output->line, "[[");
    int error = is_programs ? outage_find_error(output->line) : 0;
    if (error) {
        output->errno_value = error;
        output->errno_s = clock_now_s();
    }
}

static void show_bar(struct output *output, const char *bytes, size_t size)
{
    if (!output->is_muted)
        output->viewer->bytes(output->viewer->context, output->target, bytes, size);
}

static void move_bar(struct output *output)
{
    if (output->line_bytes == 0 || is_verbatim(output) || output->noise.block_bytes > 0)
        return;
    output->is_in_bar |= memchr(output->line, '\r', output->line_bytes) != NULL;
    if (!output->is_in_bar)
        return;
    show_bar(output, output->line + output->bar_bytes, output->line_bytes - output->bar_bytes);
    output->bar_bytes = output->line_bytes;
}

static void end_bar(struct output *output)
{
    if (output->is_in_bar)
        show_bar(output, "\n", 1);
    output->is_in_bar = false;
}

static void end_line(struct output *output)
{
    output->line[output->line_bytes] = '\0';
    const char *words = output->line + strspn(output->line, " ");
    bool has_words = words[strspn(words, " -")] != '\0';
    if (has_words && output->noise.block_bytes == 0)
        snprintf(output->last, sizeof output->last, "%.255s", output->line);
    else if (has_words)
        add_help(output, words);
    note_error(output);
    output->has_abort |=
        strstr(words, "MPI_ABORT was invoked") || strstr(words, "called MPI_Abort(");
    if (!*output->lost_host) /* Later reports are about daemons that the restart has killed. */
        noise_lost_host(output->line, output->lost_host, sizeof output->lost_host);
    if (output->is_in_bar)
        move_bar(output);
    else if (!is_verbatim(output))
        noise_line(&output->noise, output->line, output->line_bytes, show, output);
    output->line_bytes = output->bar_bytes = 0;
}

static void pass_on(const struct output *output, const char *bytes, size_t size)
{
    for (size_t at = 0, before, length; at < size; at += before + length) {
        before = noise_find_report(bytes + at, size - at, &length);
        if (before > 0)
            output->viewer->bytes(output->viewer->context, output->target, bytes + at, before);
    }
}

void output_take(struct output *output, const char *bytes, size_t size)
{
    if (!output->viewer) /* No mpirun has been started, so no program can have written this. */
        return;
    /* A log on a full disk must not stop the training. */
    ssize_t logged = output->log >= 0 ? write(output->log, bytes, size) : 0;
    (void)logged;
    if (is_verbatim(output) && !output->is_muted)
        pass_on(output, bytes, size);
    for (size_t i = 0; i < size; i++) {
        if (bytes[i] != '\n')
            output->line[output->line_bytes++] = bytes[i];
        if (bytes[i] == '\n' || output->line_bytes == sizeof output->line - 1)
            end_line(output);
        if (bytes[i] == '\n')
            end_bar(output);
    }
    move_bar(output);
}

void output_end(struct output *output)
{
    if (output->line_bytes)
        end_line(output);
    end_bar(output);
    noise_end(&output->noise, show, output);
}

void output_pump(struct output *output, int *fd)
{
    char bytes[OUTPUT_LINE_BYTES];
    for (int i = 0; i < READS_AT_ONCE && *fd >= 0; i++) {
        ssize_t got = read(*fd, bytes, sizeof bytes);
        if (got < 0 && (errno == EAGAIN || errno == EINTR))
            return;
        if (got <= 0) {
            close(*fd);
            *fd = -1;
            output_end(output);
            return;
        }
        output_take(output, bytes, (size_t)got);
    }
}
