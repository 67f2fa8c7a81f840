/* children.c - see children.h. */
#include "preload/files/children.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "preload/files/alias.h"
#include "preload/files/call.h"
#include "preload/files/family.h"
#include "preload/files/follow.h"
#include "preload/files/scratch.h"

enum { MOST_NAPS = 500, NAP_US = 1000 };

/* The rank follows the files that it has opened, and so does a program that inherits them. */
static void adopt_output(int fd)
{
    char path[PATH_MAX];
    struct stat status;
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode) || status.st_nlink == 0 ||
        status.st_ino == files.inherited[0] || status.st_ino == files.inherited[1] ||
        !path_of_descriptor(fd, path))
        return;
    scratch_to_path(path);
    if (files_follow(path))
        follow_opened(fd, path, true, false);
}

static struct slot *find_waiting(void)
{
    struct slot *slot = NULL;
    while ((slot = family_next(SHELF_WAITING, slot)) && slot->pid != files.pid)
        continue;
    return slot;
}

bool children_begin_program(const char *address)
{
    char path[PATH_MAX];
    struct entries view = {0};
    if (!family_join(address))
        return false;
    files_find_unfollowed();
    files_find_memory_folders();
    if (files.phase == FILES_REPEATED_SETUP || files.phase == FILES_REPEATING) {
        if (!path_join(path, files.own, "/view") || entries_read(&view, path) != ONWARD_OK ||
            !scratch_begin(&view))
            return false;
        alias_begin(&view);
    } else if (*files.scratch)
        alias_arrive();
    if (files.phase == FILES_DETACHED)
        path_join(files.scratch, files.own, "/witness");
    struct slot *before = find_waiting(); /* of the program that has executed this one */
    if (before)
        family_drop(before);
    adopt_output(STDOUT_FILENO);
    adopt_output(STDERR_FILENO);
    return true;
}

static bool is_open(const struct slot *slot, struct stat *status)
{
    char link[64];
    snprintf(link, sizeof link, "/proc/%ld/fd/%d", (long)slot->pid, slot->fd);
    return stat(link, status) == 0 && status->st_ino == slot->inode;
}

void children_opened(int fd, const char *path, ino_t inode, bool appends)
{
    struct stat other;
    struct slot slot = {.pid = files.pid,
                        .fd = fd,
                        .appends = appends,
                        .is_of_setup = files.phase != FILES_FOLLOWING || follow_is_arriving,
                        .inode = inode};
    snprintf(slot.text, sizeof slot.text, "%s", path);
    if (files_are_repeated() || family_put(SHELF_OPEN, &slot))
        return;
    for (struct slot *each = NULL; (each = family_next(SHELF_OPEN, each));)
        if (!is_open(each, &other))
            family_drop(each);
    (void)family_put(SHELF_OPEN, &slot); /* Among so many open files, others are named. */
}

static void *watch_phase(void *unused)
{
    for (enum files_phase known = FILES_INERT; known != FILES_DETACHED;) {
        family_await(known);
        call_lock();
        known = files.phase;
        struct slot *slot = find_waiting();
        if (slot)
            slot->fd = (int)known;
        files_unlock();
    }
    return unused;
}

void children_watch_phase(void)
{
    static pid_t watched;
    pthread_t thread;
    sigset_t all, before;
    if (!files.is_executed || watched == files.pid)
        return;
    watched = files.pid;
    for (struct slot *slot = NULL; (slot = family_next(SHELF_WAITING, slot));)
        if (kill(slot->pid, 0) != 0)
            family_drop(slot);
    (void)family_put(SHELF_WAITING, &(struct slot){.pid = files.pid}); /* Or it is not awaited. */
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    if (pthread_create(&thread, NULL, watch_phase, NULL) == 0)
        pthread_detach(thread);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
}

void children_announce(void)
{
    int naps = 0;
    family_announce(files.phase);
    for (struct slot *slot = NULL; (slot = family_next(SHELF_WAITING, slot));)
        while (slot->fd != (int)files.phase && kill(slot->pid, 0) == 0 && naps++ < MOST_NAPS)
            usleep(NAP_US);
}

void children_note(struct bytes *record)
{
    struct stat status;
    for (struct slot *slot = NULL; (slot = family_next(SHELF_OPEN, slot));) {
        struct entry_head head = entry_head(ENTRY_LENGTH, 0);
        if (!is_open(slot, &status))
            family_drop(slot);
        else if (!record)
            journal_add(ENTRY_OUTPUT, slot->text, "", 0);
        else if (!slot->appends) {
            head.number = status.st_size;
            head.host = entry_host(slot->text);
            entry_encode(record, head, slot->text, "");
            if (!slot->is_of_setup && !follow_has_open(slot->text))
                follow_note_doubt(record, slot->text, FOLLOW_UNFINISHED("another process"));
        }
    }
}
