/* noise.c - tells Open MPI's own messages from the program's output.
 *
 * Open MPI prints help messages between two lines of 74 dashes. Such a block is dropped if it
 * contains one of block_words. A single line is dropped if it starts with one of line_beginnings,
 * or if one of line_words follows "[host:pid]". The reports of aborts that only follow from a loss
 * are dropped too. In doubt a line is shown, because hiding the program's output would be worse. */
#include "launch/follow/noise.h"

#include <stdio.h>
#include <string.h>

#include "base/match.h"

static const char *const block_words[] = {"prterun",
                                          "mpirun",
                                          "PRTE",
                                          "PRRTE",
                                          "PMIx",
                                          "PMIX",
                                          "Open MPI",
                                          "MPI_ABORT",
                                          "MPI job",
                                          "An MPI communication peer process",
                                          "prted",
                                          "orterun",
                                          "orted",
                                          "Primary job ",
                                          "selected 'topo' module",
                                          "variable: schizo_proxy",
                                          NULL};
static const char *const line_words[] = {"PRTE",
                                         "PMIX",
                                         "PMIx",
                                         "prterun",
                                         "mca_",
                                         "help-",
                                         "orte_base",
                                         "prte_base",
                                         "btl_tcp",
                                         "OPAL ERROR",
                                         "show_help",
                                         "help message",
                                         "[[prterun-",
                                         "PML ob1",
                                         "revoke",
                                         "plm:ssh:",
                                         "Calling MPI_Cancel",
                                         "pmix_ptl_base:",
                                         NULL};
static const char *const line_beginnings[] = {"PRTE has lost communication",
                                              "[warn] Epoll ",
                                              "prterun:",
                                              "mpirun:",
                                              "prterun noticed",
                                              "prted:",
                                              "NBC_Progress: an error",
                                              "LAUNCHER JOB OBJECT NOT FOUND",
                                              NULL};

/* mpirun blames a firewall for a daemon that has not started, and so does a daemon that finds
 * mpirun gone. Programs print the shorter lines around those reports too, so such a block ends at
 * once unless it begins with a daemon. */
#define SHORT_LINE "------------------------------------------------------------\n"
enum { SHORT_DASHES = sizeof SHORT_LINE - 2 };
static const char no_connection[] = "unable to complete a TCP connection";

static bool is_dashed(const char *line, size_t bytes, size_t dashes)
{
    return bytes == dashes && strspn(line, "-") >= dashes;
}

/* line ends with a NUL. */
static bool is_noise(const char *line)
{
    if (begins_with_any(line, line_beginnings))
        return true;
    /* With --output-filename, PMIx 5.0.7 drops the program's output, and says only this. */
    if (strstr(line, "PMIX_ERR_EXISTS") && strstr(line, "pmix_iof.c"))
        return false;
    /* Open MPI 6 prints this message without the [host:pid] prefix. */
    if (strstr(line, " sent help message help-"))
        return true;
    const char *close = line[0] == '[' ? strchr(line, ']') : NULL;
    const char *colon = close ? strchr(line, ':') : NULL;
    return colon && colon < close && contains_any(close, line_words);
}

/* The other lines of this report are the same as for a wrong call of MPI, which the user must see.
 */
static bool is_of_closed_socket(struct noise *noise, const char *line)
{
    const char *words = line[0] == '[' ? strstr(line, "] *** ") : NULL;
    if (words && strstr(words, "An error occurred"))
        noise->has_closed_socket = strstr(words, "in Socket closed") != NULL;
    bool is_part = words && noise->has_closed_socket;
    if (is_part && strstr(words, "your MPI job as well"))
        noise->has_closed_socket = false;
    return is_part;
}

/* A process that the others have left out, as behind a dead link, aborts with a backtrace. Its
 * lines look like those of a real crash, so they are told apart by their "[host:pid]". */
static bool is_of_left_out(struct noise *noise, const char *line)
{
    size_t bytes = strcspn(line, "]") + 1, used = strlen(noise->left_out);
    if (line[0] != '[' || !line[bytes - 1] || bytes >= sizeof noise->left_out)
        return false;
    if (strstr(line, "ompi_proc_mark_as_failed: I have been reported dead")) {
        used = used + bytes < sizeof noise->left_out ? used : 0;
        snprintf(noise->left_out + used, bytes + 1, "%s", line);
        return true;
    }
    char *known = memmem(noise->left_out, used, line, bytes);
    if (known && strstr(line, "*** End of error message ***"))
        memmove(known, known + bytes, strlen(known + bytes) + 1);
    return known != NULL;
}

bool noise_lost_host(const char *line, char *host, size_t host_bytes)
{
    static const char daemon[] = "Remote daemon:", place[] = " on node ";
    const char *begin = line + strspn(line, " ");
    const char *name = strncmp(begin, daemon, sizeof daemon - 1) == 0 ? strstr(begin, place) : NULL;
    if (!name)
        return false;
    name += sizeof place - 1;
    size_t length = strcspn(name, " \t\r\n");
    if (length == 0 || length >= host_bytes)
        return false;
    snprintf(host, host_bytes, "%.*s", (int)length, name);
    return true;
}

size_t noise_find_report(const char *bytes, size_t size, size_t *length)
{
    static const char opening[] = SHORT_LINE "A daemon failed to report back";
    static const char closing[] = "try again.\n" SHORT_LINE;
    const char *begin = memmem(bytes, size, opening, sizeof opening - 1);
    const char *end =
        begin ? memmem(begin, (size_t)(bytes + size - begin), closing, sizeof closing - 1) : NULL;
    *length = end ? (size_t)(end - begin) + sizeof closing - 1 : 0;
    return end ? (size_t)(begin - bytes) : size;
}

static void hold(struct noise *noise, const char *line, size_t bytes)
{
    memcpy(noise->block + noise->block_bytes, line, bytes);
    noise->block_bytes += bytes;
    noise->block[noise->block_bytes++] = '\n';
    noise->block[noise->block_bytes] = '\0';
}

void noise_end(struct noise *noise, void (*show)(void *context, const char *text, size_t bytes),
               void *context)
{
    if (noise->block_bytes)
        show(context, noise->block, noise->block_bytes - 1);
    noise->block_bytes = 0;
}

static void close_block(struct noise *noise,
                        void (*show)(void *context, const char *text, size_t bytes), void *context)
{
    if (!contains_any(noise->block, block_words) && !strstr(noise->block, no_connection))
        noise_end(noise, show, context);
    noise->block_bytes = 0;
}

void noise_line(struct noise *noise, const char *line, size_t bytes,
                void (*show)(void *context, const char *text, size_t bytes), void *context)
{
    /* A leading NUL belongs to mpirun's previous message; the rest is the program's output. */
    if (bytes > 1 && line[0] == '\0') {
        line++;
        bytes--;
    }
    if (noise->block_bytes) {
        if (noise->block_bytes + bytes + 2 <= sizeof noise->block &&
            (noise->block_bytes != SHORT_DASHES + 1 || strstr(line, " daemon "))) {
            hold(noise, line, bytes);
            if (is_dashed(line, bytes, strspn(noise->block, "-")))
                close_block(noise, show, context);
            return;
        }
        noise_end(noise, show, context);
    }
    bool belongs = noise->empty_follows && bytes == 0;
    noise->empty_follows = false;
    if (is_dashed(line, bytes, NOISE_DASHES) || is_dashed(line, bytes, SHORT_DASHES))
        hold(noise, line, bytes);
    else if (is_of_closed_socket(noise, line) || is_of_left_out(noise, line) || is_noise(line))
        noise->empty_follows = !strncmp(line, "NBC_", 4); /* libnbc adds an empty line */
    else if (!belongs && (*line || bytes == 0))           /* mpirun ends a message with a NUL */
        show(context, line, bytes);
}
