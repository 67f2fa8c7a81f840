/* partner_receive.c - the thread that receives copies from other hosts; see partner.h.
 *
 * A copy goes to a temporary file, which is renamed once its checksums match. A lane serves one
 * sender at a time: more transfers would share the same link and take more CPU from the program.
 * Each transfer has a time limit, so a stalled sender cannot block the others for long. A caller
 * gets its turn only with a whole head, so a connection without the token delays nobody. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/background.h"
#include "base/clock.h"
#include "runtime/partner/partner_wire.h"
#include "store/copies/local_disk.h"

enum { POLL_MS = 100, HEAD_MS = 10, MAX_CALLERS = 32 };

static const int64_t ACCEPT_PAUSE_NS = 10000000, OUTDATED_SILENCE_NS = 1000000000;

/* Waits for data and returns the bytes received. Returns 0 on end of stream, error, timeout or
 * partner_end.
 *
 * A host that loses power closes no connection. A half-sent copy from that host would block this
 * receiver until the time limit. So the receiver gives up a silent sender of an earlier epoch. */
static size_t receive_some(const struct partner *partner, int fd, void *bytes, size_t size,
                           int64_t epoch, int64_t until_ns)
{
    int64_t begin_ns = clock_ns();
    while (!atomic_load(&partner->ended) && clock_ns() < until_ns) {
        struct pollfd poll_fd = {.fd = fd, .events = POLLIN};
        if (poll(&poll_fd, 1, POLL_MS) <= 0) {
            if (epoch < atomic_load(&partner->newest_epoch) &&
                clock_ns() > begin_ns + OUTDATED_SILENCE_NS)
                return 0;
            continue;
        }
        ssize_t got = recv(fd, bytes, size, MSG_DONTWAIT);
        if (got >= 0)
            return (size_t)got;
        if (errno != EINTR && errno != EAGAIN)
            return 0;
    }
    return 0;
}

static bool take_bytes(const struct partner *partner, int fd, int file,
                       const struct partner_head *head)
{
    uint64_t bytes = head->bytes;
    int64_t until_ns = clock_ns() + partner_copy_limit_s(bytes) * 1000000000;
    char *window = malloc(PARTNER_WINDOW_BYTES);
    bool is_fine = window != NULL;
    while (bytes > 0 && is_fine) {
        size_t piece = bytes < PARTNER_WINDOW_BYTES ? (size_t)bytes : PARTNER_WINDOW_BYTES;
        size_t got = receive_some(partner, fd, window, piece, head->id.epoch, until_ns);
        is_fine = got > 0 && write(file, window, got) == (ssize_t)got;
        bytes -= got;
    }
    free(window);
    return is_fine;
}

/* Selects the copies that an arriving one makes obsolete. A shard needs only its newest copy and
 * that of step drop_below. Earlier epochs are removed here too, because a host without a worker has
 * nobody else to do it. Their later steps stay, since another start may find that set whole. */
static bool is_older(void *context, const struct saved_file *file)
{
    const struct copy_id *id = &file->id;
    const struct partner_head *head = context;
    if (copy_is_before(id, head->id.incarnation, head->id.epoch))
        return head->drop_below >= 0 && !copy_is_ahead(id, head->id.incarnation, head->id.step);
    return id->is_partner && id->incarnation == head->id.incarnation &&
           id->epoch == head->id.epoch && id->shard == head->id.shard && id->step < head->id.step &&
           id->step != head->drop_below;
}

static bool put_in_place(struct partner *partner, const struct copy_id *id, const char *temporary,
                         const char *path)
{
    pthread_mutex_lock(&partner->placing);
    bool is_done = !atomic_load(&partner->ended) && rename(temporary, path) == 0;
    if (is_done && copy_show(&partner->place, id, path, NULL) != ONWARD_OK) {
        unlink(path);
        is_done = false;
    }
    pthread_mutex_unlock(&partner->placing);
    return is_done;
}

/* Receives, verifies and publishes the file that `head` announces. */
static bool take_copy(struct partner *partner, int fd, struct partner_head *head)
{
    struct copy_id id = head->id;
    char directory[PATH_MAX], path[PATH_MAX], temporary[PATH_MAX + 32];
    struct saved_place place = partner->place;
    place.directory = head->is_for_disk ? local_disk_find() : place.directory;
    id.is_partner = 1;
    if (!place.directory || saved_directory(&place, true, directory, NULL) != ONWARD_OK ||
        copy_path(&place, &id, path, NULL) != ONWARD_OK)
        return false;
    saved_prune(&partner->place, SAVED_COPIES, is_older, head, NULL); /* make room first */
    if (!copy_has_room(&place, head->bytes))
        return false; /* a doomed write would take space from this host's workers */
    snprintf(temporary, sizeof temporary, "%s.tmp-%ld-partner", path, (long)getpid());
    int file = open(temporary, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file < 0)
        return false;
    bool is_whole = take_bytes(partner, fd, file, head);
    close(file);
    is_whole = is_whole && copy_check(temporary) == ONWARD_OK &&
               put_in_place(partner, &id, temporary, path);
    if (!is_whole)
        unlink(temporary);
    return is_whole;
}

bool partner_serve(struct partner *partner, struct partner_caller *caller)
{
    struct partner_head *head = &caller->head;
    ssize_t got = recv(caller->fd, (char *)head + caller->head_bytes,
                       sizeof *head - caller->head_bytes, MSG_DONTWAIT);
    if (got <= 0)
        return got == 0 || (errno != EINTR && errno != EAGAIN);
    caller->head_bytes += (size_t)got;
    if (caller->head_bytes < sizeof *head)
        return false;
    char answer = partner_head_fits(partner, head) ? PARTNER_YES : PARTNER_NO;
    partner_limit(caller->fd, PARTNER_LIMIT_S);
    if (partner_write(caller->fd, &answer, 1) && answer == PARTNER_YES) {
        answer = take_copy(partner, caller->fd, head) ? PARTNER_YES : PARTNER_NO;
        partner_write(caller->fd, &answer, 1);
    }
    return true;
}

static void register_connection(struct partner_lane *lane, int fd)
{
    struct partner *partner = lane->partner;
    pthread_mutex_lock(&partner->mutex);
    lane->receive_fd = fd;
    pthread_mutex_unlock(&partner->mutex);
}

/* Returns how many callers still wait. They stay in the order of their arrival. If the list is
 * full, the oldest one makes room: a sender's head follows its connection at once. */
static int serve_callers(struct partner_lane *lane, struct partner_caller *callers, int count)
{
    struct partner *partner = lane->partner;
    int kept = 0;
    for (int i = 0; i < count; i++) {
        bool is_due = clock_ns() > callers[i].until_ns || (i == 0 && count == MAX_CALLERS);
        register_connection(lane, callers[i].fd);
        bool is_over = atomic_load(&partner->ended) || partner_serve(partner, &callers[i]);
        register_connection(lane, -1);
        if (is_over || is_due)
            close(callers[i].fd);
        else
            callers[kept++] = callers[i];
    }
    return kept;
}

void *partner_receive(void *argument)
{
    struct partner_lane *lane = argument;
    struct partner *partner = lane->partner;
    struct partner_caller callers[MAX_CALLERS];
    struct pollfd fds[MAX_CALLERS];
    int count = 0;
    background_lower_priority(BACKGROUND_LOW);
    while (!atomic_load(&partner->ended)) {
        for (int i = 0; i <= count; i++)
            fds[i] = (struct pollfd){i < count ? callers[i].fd : partner->listen_fd, POLLIN, 0};
        bool is_called = poll(fds, (nfds_t)count + 1, POLL_MS) > 0 && fds[count].revents;
        int fd = is_called ? accept(partner->listen_fd, NULL, NULL) : -1;
        if (fd >= 0) {
            (void)fcntl(fd, F_SETFD, FD_CLOEXEC); /* a child must not keep the connection open */
            callers[count++] = (struct partner_caller){
                .fd = fd, .until_ns = clock_ns() + PARTNER_LIMIT_S * (int64_t)1000000000};
            /* While the head is on its way, the next caller is left to another lane. */
            poll(&(struct pollfd){fd, POLLIN, 0}, 1, count == 1 ? HEAD_MS : 0);
        } else if (is_called && errno != EAGAIN) { /* descriptors ran out: do not spin */
            sleep_ns(ACCEPT_PAUSE_NS);
        }
        count = serve_callers(lane, callers, count);
    }
    while (count > 0)
        close(callers[--count].fd);
    return NULL;
}
