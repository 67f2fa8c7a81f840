/* partner_receive.c - the thread that receives copies from other hosts; see partner.h.
 *
 * A copy goes to a temporary file, which is renamed once its checksums match. Senders are served
 * one at a time: parallel transfers would share the same link and take more CPU from the program.
 * Each transfer has a time limit, so a stalled sender cannot block the others for long. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "runtime/partner/partner_wire.h"

enum { POLL_MS = 100 };

static const int64_t HEAD_LIMIT_NS = 2000000000, ACCEPT_PAUSE_NS = 10000000;

/* Waits for data and returns the bytes received. Returns 0 on end of stream, error, timeout or
 * partner_end. */
static size_t receive_some(const struct partner *partner, int fd, void *bytes, size_t size,
                           int64_t until_ns)
{
    while (!atomic_load(&partner->ended) && clock_ns() < until_ns) {
        struct pollfd poll_fd = {.fd = fd, .events = POLLIN};
        if (poll(&poll_fd, 1, POLL_MS) <= 0)
            continue;
        ssize_t got = recv(fd, bytes, size, MSG_DONTWAIT);
        if (got >= 0)
            return (size_t)got;
        if (errno != EINTR && errno != EAGAIN)
            return 0;
    }
    return 0;
}

static bool take_bytes(const struct partner *partner, int fd, int file, uint64_t bytes)
{
    int64_t until_ns = clock_ns() + partner_copy_limit_s(bytes) * 1000000000;
    char *window = malloc(PARTNER_WINDOW_BYTES);
    bool is_fine = window != NULL;
    while (bytes > 0 && is_fine) {
        size_t piece = bytes < PARTNER_WINDOW_BYTES ? (size_t)bytes : PARTNER_WINDOW_BYTES;
        size_t got = receive_some(partner, fd, window, piece, until_ns);
        is_fine = got > 0 && write(file, window, got) == (ssize_t)got;
        bytes -= got;
    }
    free(window);
    return is_fine;
}

/* Selects the copies that an arriving one makes obsolete. A shard needs only its newest copy and
 * that of step drop_below. Earlier epochs are removed here too, because a host without a worker has
 * nobody else to do it. */
static bool is_older(void *context, const struct saved_file *file)
{
    const struct copy_id *id = &file->id;
    const struct partner_head *head = context;
    if (copy_is_before(id, head->id.incarnation, head->id.epoch))
        return head->drop_below >= 0;
    return id->is_partner && id->incarnation == head->id.incarnation &&
           id->epoch == head->id.epoch && id->shard == head->id.shard && id->step < head->id.step &&
           id->step != head->drop_below;
}

static bool put_in_place(struct partner *partner, const char *temporary, const char *path)
{
    pthread_mutex_lock(&partner->placing);
    bool is_done = !atomic_load(&partner->ended) && rename(temporary, path) == 0;
    pthread_mutex_unlock(&partner->placing);
    return is_done;
}

/* Receives, verifies and publishes the file that `head` announces. */
static bool take_copy(struct partner *partner, int fd, struct partner_head *head)
{
    struct copy_id id = head->id;
    char directory[PATH_MAX], path[PATH_MAX], temporary[PATH_MAX + 32];
    id.is_partner = 1;
    if (saved_directory(&partner->place, true, directory, NULL) != ONWARD_OK ||
        copy_path(&partner->place, &id, path, NULL) != ONWARD_OK)
        return false;
    saved_prune(&partner->place, SAVED_COPIES, is_older, head, NULL); /* make room first */
    if (!copy_has_room(&partner->place, head->bytes))
        return false; /* a doomed write would take space from this host's workers */
    snprintf(temporary, sizeof temporary, "%s.tmp-%ld-partner", path, (long)getpid());
    int file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0)
        return false;
    bool is_whole = take_bytes(partner, fd, file, head->bytes);
    close(file);
    is_whole =
        is_whole && copy_check(temporary) == ONWARD_OK && put_in_place(partner, temporary, path);
    if (!is_whole)
        unlink(temporary);
    return is_whole;
}

/* Reads the head within HEAD_LIMIT_NS. The limit is short, so that a silent connection does not
 * block other senders. */
static bool read_head(const struct partner *partner, int fd, struct partner_head *head)
{
    char *next = (char *)head, *end = next + sizeof *head;
    int64_t until_ns = clock_ns() + HEAD_LIMIT_NS;
    size_t got;
    while (next < end &&
           (got = receive_some(partner, fd, next, (size_t)(end - next), until_ns)) > 0)
        next += got;
    return next == end;
}

void partner_serve(struct partner *partner, int fd)
{
    struct partner_head head;
    char answer = PARTNER_YES;
    partner_limit(fd, PARTNER_LIMIT_S);
    if (!read_head(partner, fd, &head))
        return;
    if (!partner_head_fits(partner, &head)) {
        answer = PARTNER_NO;
        partner_write(fd, &answer, 1);
        return;
    }
    if (!partner_write(fd, &answer, 1))
        return;
    answer = take_copy(partner, fd, &head) ? PARTNER_YES : PARTNER_NO;
    partner_write(fd, &answer, 1);
}

static void register_connection(struct partner *partner, int fd)
{
    pthread_mutex_lock(&partner->mutex);
    partner->receive_fd = fd;
    pthread_mutex_unlock(&partner->mutex);
}

void *partner_receive(void *argument)
{
    struct partner *partner = argument;
    background_lower_priority(BACKGROUND_LOW);
    while (!atomic_load(&partner->ended)) {
        struct pollfd poll_fd = {.fd = partner->listen_fd, .events = POLLIN};
        if (poll(&poll_fd, 1, POLL_MS) <= 0)
            continue;
        int fd = accept(partner->listen_fd, NULL, NULL);
        if (fd < 0) { /* the peer left or descriptors ran out: do not spin */
            sleep_ns(ACCEPT_PAUSE_NS);
            continue;
        }
        (void)fcntl(fd, F_SETFD, FD_CLOEXEC); /* a child must not keep the connection open */
        register_connection(partner, fd);
        if (!atomic_load(&partner->ended))
            partner_serve(partner, fd);
        register_connection(partner, -1);
        close(fd);
    }
    return NULL;
}
