/* call.c - see call.h. */
#include "preload/files/call.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio_ext.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/outage.h"
#include "preload/files/alias.h"
#include "preload/files/arrive.h"
#include "preload/files/doubts.h"
#include "preload/files/files.h"
#include "preload/files/first_inputs.h"
#include "preload/files/follow.h"
#include "preload/files/kept.h"
#include "preload/files/made_inputs.h"
#include "preload/files/prepared.h"
#include "preload/files/sandbox.h"
#include "preload/files/scratch.h"
#include "preload/files/stamps.h"
#include "preload/files/undo.h"

void *call_next(void *_Atomic *cache, const char *name)
{
    void *function = atomic_load_explicit(cache, memory_order_relaxed);
    if (!function) {
        int reason = errno;
        *cache = function = dlsym(RTLD_NEXT, name);
        errno = reason;
    }
    return function;
}

bool call_is_watched(void)
{
    return __atomic_load_n(&files.progress, __ATOMIC_ACQUIRE) && files_suspended == 0;
}

static void begin_child(void)
{
    files.pid = getpid();
    journal_close();
    files_unlock();
}

bool call_follow_forks(void)
{
    return pthread_atfork(files_lock, files_unlock, begin_child) == 0;
}

void call_lock(void)
{
    files_lock();
    if (files.progress)
        arrive_catch_up();
}

/* Unlocks, and keeps the errno of the work under the lock. */
static void unlock_with_errno(void)
{
    int reason = errno;
    files_unlock();
    errno = reason;
}

static bool writes(int flags)
{
    return !(flags & O_PATH) && (flags & O_TMPFILE) != O_TMPFILE &&
           ((flags & O_ACCMODE) != O_RDONLY || (flags & O_CREAT));
}

/* Fortran and HDF5 open their inputs for writing, too. Only a write makes such a file an output. */
static bool may_only_read(int flags)
{
    return (flags & (O_ACCMODE | O_TRUNC | O_APPEND | OPENS_STREAM)) == O_RDWR;
}

/* Only SQLite opens a file that may exist in this way. A new database has no header yet. */
static bool opens_database(int flags)
{
    return (flags & (O_ACCMODE | O_CREAT | O_NOFOLLOW | O_EXCL | O_TRUNC | O_APPEND)) ==
           (O_RDWR | O_CREAT | O_NOFOLLOW);
}

/* mkstemp, mkdtemp and their like in other languages make private files in this way. */
static bool makes_temporary(const struct call *call)
{
    bool is_private = call->intent == INTENT_OPEN
                          ? (call->flags & O_CREAT) && (call->flags & O_EXCL)
                          : call->intent == INTENT_MAKE && (call->flags & MAKES_DIRECTORY) &&
                                (call->flags & 0777) == 0700;
    return is_private && files_is_temporary(call->canonical) &&
           !files_is_scripts_temporary(call->canonical);
}

static bool finish(struct call *call, bool is_done)
{
    call->result = is_done ? 0 : -1;
    return false;
}

static bool begin_repeated_open(struct call *call)
{
    const char *path = call->canonical;
    if ((call->flags & O_CREAT) && (!may_only_read(call->flags) || (call->flags & O_EXCL)))
        scratch_prepare_again(path);
    bool is_scratch = scratch_locate(path, call->place), exists = path_exists(call->place);
    if (exists && (call->flags & O_CREAT) && (call->flags & O_EXCL)) {
        errno = EEXIST;
        return finish(call, false);
    }
    call->is_created = !exists;
    return (!is_scratch && may_only_read(call->flags)) ||
           scratch_change(path, call->flags, call->place) || finish(call, false);
}

static bool begin_repeated(struct call *call)
{
    const char *path = call->canonical;
    struct stat status;
    call->path = call->place;
    switch (call->intent) {
    case INTENT_OPEN:
        return begin_repeated_open(call);
    case INTENT_TRUNCATE:
        return scratch_change(path, call->length > 0 ? 0 : O_TRUNC, call->place) ||
               finish(call, false);
    case INTENT_MAKE:
        if (call->flags & MAKES_NODE) {
            call->path = path;
            return scratch_create_node(path, call->place) || finish(call, false);
        }
        call->is_created = true;
        return scratch_create(path, call->flags & MAKES_DIRECTORY, call->place) ||
               finish(call, false);
    case INTENT_REMOVE:
        scratch_locate(path, call->place);
        return finish(call, lstat(call->place, &status) == 0 &&
                                scratch_remove(path, call->flags & REMOVES_ANY
                                                         ? S_ISDIR(status.st_mode)
                                                         : call->flags & AT_REMOVEDIR));
    default:
        return scratch_locate(path, call->place) || call->intent == INTENT_LOOK ||
               lstat(call->place, &status) != 0 || is_node(status.st_mode) || finish(call, true);
    }
}

static bool begin_remove(struct call *call)
{
    struct stat status;
    if (lstat(call->canonical, &status) != 0 ||
        (!(call->flags & REMOVES_ANY) && S_ISDIR(status.st_mode) != !!(call->flags & AT_REMOVEDIR)))
        return true;
    follow_remove(call->canonical, false, call->place);
    return !*call->place || finish(call, true);
}

static bool begin_followed(struct call *call)
{
    const char *path = call->canonical;
    if (alias_find_orphan(path, call->place)) {
        if (call->intent != INTENT_OPEN) {
            call->path = call->place;
            return true;
        }
        /* An orphan becomes real once it is written. Only an update needs its bytes. */
        if (!(call->flags & O_CREAT) && follow_create(path) && !path_copy(call->place, path))
            journal_retract();
    }
    switch (call->intent) {
    case INTENT_OPEN:
        call->is_created = follow_open(path, call->flags);
        return true;
    case INTENT_TRUNCATE:
        follow_truncate(path, call->length);
        return true;
    case INTENT_MAKE:
        call->is_created = !path_exists(path) && follow_create(path);
        return true;
    case INTENT_REMOVE:
        return begin_remove(call);
    default:
        return true;
    }
}

/* Returns whether the program's path may lead elsewhere than the kernel would take it. */
static bool is_redirected(const char *path)
{
    return files.progress->phase >= FILES_REPEATED_SETUP || files_are_repeated() ||
           alias_is_any() || sandbox_is_on() || (*files.scratch && path_below(path, files.scratch));
}

static bool notes_reads(void)
{
    return files.is_script && files.progress->phase == FILES_FIRST_SETUP;
}

/* Returns whether a path with a library's name lies among followed files. */
static bool is_in_followed_tree(const char *path)
{
    char above[PATH_MAX];
    bool has_more = path_join(above, path, "");
    while (has_more && files_has_foreign_name(above))
        has_more = path_go_up(above);
    return has_more && files_follow(above) && strcmp(above, path) != 0;
}

/* The kernel cannot find a fault in a path that leads through the scratch tree. */
static bool is_wrong_path(void)
{
    return files_are_repeated() && (errno == ELOOP || errno == ENOENT || errno == ENOTDIR);
}

/* As scratch_canonical. Links and relative paths let the kernel reach files whose whole path no
 * table can hold. A change to such a file gets a warning. */
static bool find_canonical(int directory, const char *given, bool follows, bool changes, char *path)
{
    if (scratch_canonical(directory, given, follows, path))
        return true;
    if (changes && errno == ENAMETOOLONG && strlen(given) < PATH_MAX) {
        doubts_risk(given, "cannot be put back after a failure: its whole path is too long");
        errno = ENAMETOOLONG;
    }
    return false;
}

/* A slash at the end asks for a directory. The canonical path has lost it. */
static bool fits_slash(const struct call *call, const char *given)
{
    bool makes = call->intent == INTENT_MAKE;
    bool creates = call->intent == INTENT_OPEN && (call->flags & O_CREAT);
    if (given[strlen(given) - 1] != '/' || scratch_is_directory(call->canonical) ||
        (makes && (errno == ENOTDIR || (call->flags & MAKES_DIRECTORY))))
        return true;
    errno = creates ? EISDIR : errno;
    return false;
}

static bool begin_locked(struct call *call, int directory, bool follows, bool opens)
{
    const char *given = call->path;
    if (!files_may_follow(given))
        return true;
    follows |= call->intent <= INTENT_ALTER && given[strlen(given) - 1] == '/';
    if (!find_canonical(directory, given, follows, call->intent > INTENT_ALTER, call->canonical))
        return !is_wrong_path() || finish(call, false);
    if (is_redirected(given) && !fits_slash(call, given))
        return finish(call, false);
    if (is_redirected(given))
        call->path = call->canonical;
    if (makes_temporary(call) || (call->intent == INTENT_OPEN && opens_database(call->flags)))
        files_leave_alone(call->canonical, true);
    if (!sandbox_map(call->canonical, call->intent != INTENT_LOOK,
                     call->intent != INTENT_OPEN || !(call->flags & O_TRUNC) ||
                         !(call->flags & O_CREAT)))
        return finish(call, false);
    call->is_followed = files_follow(call->canonical);
    if (call->is_followed && opens && call->intent == INTENT_LOOK && notes_reads())
        prepared_read(call->canonical);
    /* rm and shutil.rmtree come by a directory's descriptor, and a library by the file's path. */
    call->is_followed |= files.is_script && files_are_repeated() && call->intent == INTENT_REMOVE &&
                         directory != AT_FDCWD && is_in_followed_tree(call->canonical);
    if (call->is_followed)
        return files_are_repeated() ? begin_repeated(call) : begin_followed(call);
    if (call->intent == INTENT_REMOVE && files_is_temporary(call->canonical))
        files_leave_alone(call->canonical, false);
    alias_apply_all(call->canonical);
    if (files_are_repeated() &&
        (call->intent == INTENT_MAKE || (call->intent == INTENT_OPEN && (call->flags & O_CREAT))))
        scratch_lend_directory(call->canonical);
    return true;
}

/* Fortran and HDF5 open their inputs for writing. Only a repeated setup can give such a descriptor
 * the first version, since a write then goes to a copy. Without a journal, no write would be
 * noticed at all. */
static enum first_version take_first_input(struct call *call, bool opens)
{
    char copy[PATH_MAX];
    bool looks = call->intent == INTENT_LOOK;
    if (!looks && call->intent != INTENT_ALTER &&
        (!opens || !may_only_read(call->flags) || !files.progress))
        first_inputs_exclude(call->canonical, false);
    else if (call->intent != INTENT_ALTER && first_inputs_may_be(call->canonical, opens) &&
             !call->is_created && !scratch_is_known(call->canonical) &&
             !(path_below(call->path, files.scratch) && path_exists(call->path))) {
        enum first_version version = first_inputs_find(call->canonical, opens, copy);
        if (version == FIRST_KEPT && (looks || files_are_repeated()) &&
            path_join(call->place, copy, ""))
            call->path = call->place;
        return version;
    }
    return FIRST_UNKNOWN;
}

/* The process gets its first versions, and is not followed. */
static void begin_alone(struct call *call, int directory, bool follows, bool opens)
{
    if (call->intent <= INTENT_ALTER && !first_inputs_may_be(call->path, opens))
        return;
    files_lock();
    if (files_may_follow(call->path) &&
        scratch_canonical(directory, call->path, follows, call->canonical) &&
        files_follow(call->canonical))
        call->is_followed = take_first_input(call, opens) == FIRST_KEPT;
    files_unlock();
}

bool call_begin(struct call *call, enum intent intent, int directory, const char *path, int flags)
{
    bool follows = intent == INTENT_OPEN
                       ? !(flags & O_NOFOLLOW) && (flags & (O_CREAT | O_EXCL)) != (O_CREAT | O_EXCL)
                       : intent < INTENT_MAKE && !(flags & AT_SYMLINK_NOFOLLOW);
    struct stat status;
    call->intent = intent == INTENT_OPEN && !writes(flags) ? INTENT_LOOK : intent;
    call->path = path;
    call->flags = flags;
    call->stream = NULL;
    call->is_locked = call->is_created = call->is_followed = false;
    if (!files.progress && first_inputs_are_on() && path && *path)
        begin_alone(call, directory, follows, intent == INTENT_OPEN);
    if (!call_is_watched() || !path || !*path)
        return true;
    if (call->intent == INTENT_LOOK)
        stamps_look(path, intent == INTENT_OPEN);
    bool reads_input = intent == INTENT_OPEN && (!writes(flags) || may_only_read(flags)) &&
                       made_inputs_may_be(directory, path);
    if (call->intent <= INTENT_ALTER && !is_redirected(path) &&
        !first_inputs_may_be(path, intent == INTENT_OPEN) &&
        !(intent == INTENT_OPEN && notes_reads()) && !reads_input)
        return true;
    call_lock();
    bool goes_on = begin_locked(call, directory, follows, intent == INTENT_OPEN);
    int reason = errno;
    enum first_version version = call->is_followed && (goes_on || call->intent == INTENT_REMOVE)
                                     ? take_first_input(call, intent == INTENT_OPEN)
                                     : FIRST_UNKNOWN;
    if (goes_on && call->is_followed && reads_input && version != FIRST_KEPT)
        made_inputs_note(call->canonical, version == FIRST_SAME);
    /* The lock is not held across a call that may wait, as the opening of a pipe does. */
    call->is_locked = call->is_followed && call->intent > INTENT_ALTER &&
                      !(goes_on && call->intent == INTENT_OPEN && stat(call->path, &status) == 0 &&
                        !S_ISREG(status.st_mode));
    if (!call->is_locked)
        files_unlock();
    errno = reason; /* of a call that has failed here */
    return goes_on;
}

static void end_open(const struct call *call, int fd)
{
    if ((call->flags & O_ACCMODE) == O_RDWR && !call->is_created && is_database(fd)) {
        files_leave_alone(call->canonical, true);
        return;
    }
    bool is_changed = !may_only_read(call->flags) || path_below(call->path, files.scratch);
    follow_opened(fd, call->canonical, is_changed, call->is_created);
    follow_set_stream(fd, call->stream);
    if (call->stream && !files_are_repeated() && !(call->flags & (O_APPEND | O_TRUNC)))
        follow_stream_moved(fd, 0);
}

static _Atomic int noted_errno;
static _Atomic int64_t noted_ns;

long call_note_result(long result)
{
    if (result < 0 && outage_is_possible(errno) && call_is_watched() &&
        (errno != ENOENT || !outage_is_fault(noted_errno))) {
        noted_ns = clock_ns();
        noted_errno = errno;
    }
    return result;
}

static bool lacks_room(long result)
{
    return result < 0 && (errno == ENOSPC || errno == EDQUOT) && !files_are_repeated();
}

bool call_frees_room(const struct call *call, long result)
{
    char folder[PATH_MAX];
    struct stat status;
    int reason = errno;
    bool has_freed = lacks_room(result) && call->is_locked && call->is_followed &&
                     path_join(folder, call->canonical, "") && path_go_up(folder) &&
                     stat(folder, &status) == 0 && status.st_dev == files.run_device &&
                     kept_free(0);
    errno = reason;
    return has_freed;
}

bool call_write_frees_room(int fd, long result, int64_t length)
{
    struct stat status;
    int reason = errno;
    if (!lacks_room(result) || !follow_may_know(fd) || !call_is_watched())
        return false;
    call_lock();
    bool has_freed = follow_path(fd) && fstat(fd, &status) == 0 &&
                     status.st_dev == files.run_device &&
                     kept_free(length < KEPT_MOST_COPIED ? length : 0);
    files_unlock();
    errno = reason;
    return has_freed;
}

int onward_files_take_error(void)
{
    static const int64_t recent_ns = 10000000000;
    int error = noted_errno;
    if (error)
        noted_errno = 0;
    return error && clock_ns() < noted_ns + recent_ns ? error : 0;
}

void call_end(struct call *call, long result)
{
    int reason = errno;
    call_note_result(result);
    if (!call->is_locked)
        return;
    if (result < 0 && call->is_created && !files_are_repeated())
        journal_retract();
    if (result >= 0 && call->is_created && files_are_repeated())
        alias_created(call->canonical,
                      call->intent == INTENT_MAKE && (call->flags & MAKES_DIRECTORY));
    if (result >= 0 && call->intent == INTENT_MAKE && (call->flags & MAKES_NODE) &&
        files_are_repeated())
        (void)path_copy(call->canonical, call->place); /* Otherwise the node may not show. */
    if (result >= 0 && call->intent == INTENT_OPEN && !(call->flags & OPENS_LATER))
        end_open(call, (int)result);
    if (result >= 0 && call->intent == INTENT_REMOVE)
        follow_removed(call->canonical);
    if (result >= 0 && call->intent == INTENT_MAKE && call->is_created && !files_are_repeated() &&
        !(call->flags & (MAKES_DIRECTORY | MAKES_NODE)))
        stamps_hold(call->canonical, false, true);
    follow_settle(call->canonical);
    files_unlock();
    if (result < 0)
        errno = reason;
}

typedef int rename_function(int, const char *, int, const char *, unsigned);

static int rename_repeated(const char *from, const char *to, unsigned flags)
{
    char place[PATH_MAX];
    struct stat status = {0};
    scratch_prepare_again(to);
    scratch_locate(to, place);
    bool is_new = !path_exists(place);
    /* A caller copies where a rename cannot leave its file system, and its copy is followed. */
    errno = flags & ~RENAME_NOREPLACE ? EINVAL : flags && !is_new ? EEXIST : EXDEV;
    if (errno != EXDEV || (!files_follow(to) && files_follow(from)))
        return -1;
    if (files_follow(from)
            ? !scratch_rename(from, to)
            : !scratch_change(to, O_CREAT | O_TRUNC, place) || !path_move(from, place))
        return -1;
    scratch_locate(to, place);
    (void)lstat(place, &status);
    follow_renamed(from, to, S_ISDIR(status.st_mode));
    if (is_new)
        alias_created(to, S_ISDIR(status.st_mode));
    return 0;
}

static int rename_followed(const char *from, const char *to, unsigned flags, rename_function *next)
{
    char aside[PATH_MAX];
    struct stat source, target;
    if (alias_find_orphan(from, aside) && follow_create(from) && !path_copy(aside, from))
        journal_retract();
    bool replaces = lstat(to, &target) == 0;
    if (lstat(from, &source) != 0 || (flags & ~RENAME_NOREPLACE) ||
        (replaces && (flags || source.st_ino == target.st_ino ||
                      S_ISDIR(source.st_mode) != S_ISDIR(target.st_mode))))
        return next(AT_FDCWD, from, AT_FDCWD, to, flags);
    *aside = '\0';
    if (replaces && files_follow(to))
        follow_remove(to, true, aside);
    bool is_directory = S_ISDIR(source.st_mode);
    if (!is_directory && files_follow(from))
        stamps_hold(from, false, false);
    if (!is_directory && files_follow(to))
        stamps_hold(to, false, !replaces);
    if (stamps_is_renewed(to))
        doubts_settle(to);
    bool is_written = files_follow(from)
                          ? journal_add(ENTRY_MOVE, from, to, is_directory ? MOVES_DIRECTORY : 0)
                          : follow_create(to);
    if (next(AT_FDCWD, from, AT_FDCWD, to, flags) == 0) {
        follow_renamed(from, to, is_directory);
        return 0;
    }
    int reason = errno;
    if (is_written)
        journal_retract();
    if (*aside && rename(aside, to) != 0)
        doubts_add(to, "has been moved to %.200s, and cannot be moved back", aside);
    errno = reason;
    return -1;
}

int call_rename(int from_directory, const char *from, int to_directory, const char *to,
                unsigned flags, rename_function *next)
{
    char source[PATH_MAX], target[PATH_MAX];
    if (first_inputs_are_on() && from && to) {
        call_lock();
        if (scratch_canonical(from_directory, from, false, source))
            first_inputs_exclude(source, true);
        if (scratch_canonical(to_directory, to, false, target))
            first_inputs_exclude(target, true);
        files_unlock();
    }
    if (!call_is_watched() || !from || !to || !*from || !*to)
        return next(from_directory, from, to_directory, to, flags);
    int result, reason = errno;
    call_lock();
    if (!find_canonical(from_directory, from, false, true, source) ||
        !find_canonical(to_directory, to, false, true, target))
        result = is_wrong_path() ? -1 : next(from_directory, from, to_directory, to, flags);
    else if ((from[strlen(from) - 1] == '/' || to[strlen(to) - 1] == '/') &&
             !scratch_is_directory(source))
        result = -1;
    else if (!sandbox_map(source, true, true) || !sandbox_map(target, true, false))
        result = -1;
    else if (!files_follow(source) && !files_follow(target)) {
        alias_apply_all(source);
        alias_apply_all(target);
        result = next(AT_FDCWD, source, AT_FDCWD, target, flags);
    } else {
        result = files_are_repeated() ? rename_repeated(source, target, flags)
                                      : rename_followed(source, target, flags, next);
        int failure = errno;
        follow_settle(target);
        follow_settle(source);
        errno = failure;
    }
    errno = result < 0 ? errno : reason;
    unlock_with_errno();
    return result;
}

/* A descriptor that might only have read is about to write, so it needs a copy of its file. */
static bool copy_before_write(int fd)
{
    char path[PATH_MAX], place[PATH_MAX];
    const char *known = follow_path(fd);
    if (!known || !path_join(path, known, "") ||
        (path_of_descriptor(fd, place) && path_below(place, files.scratch)))
        return true;
    if (!scratch_change(path, 0, place) || !descriptor_reopen(fd, place, 0, lseek(fd, 0, SEEK_CUR)))
        return false;
    follow_opened(fd, path, true, false);
    return true;
}

bool call_write(int fd, int64_t offset, int64_t length)
{
    if (!follow_may_know(fd) || !call_is_watched())
        return true;
    call_lock();
    if (files_are_repeated() && !copy_before_write(fd)) {
        unlock_with_errno();
        return false;
    }
    if (offset >= 0 && length != BY_STREAM)
        follow_overwrites(fd, offset);
    if (!files_are_repeated() && length == BY_STREAM)
        follow_stream_moved(fd, offset);
    else if (!files_are_repeated())
        follow_write(fd, offset, length);
    files_unlock();
    return true;
}

void call_written(int fd, ssize_t count, const void *bytes, size_t size)
{
    if (count <= 0 || !follow_may_append(fd) || !call_is_watched())
        return;
    files_lock();
    if (!files_are_repeated())
        follow_appended(fd, count, bytes, size < (size_t)count ? size : (size_t)count);
    files_unlock();
}

bool call_stream_moved(FILE *stream)
{
    int reason = errno, fd = stream && call_is_watched() ? fileno(stream) : -1;
    off_t offset = follow_may_know(fd) ? ftello(stream) : -1;
    errno = reason;
    return call_write(fd, offset, BY_STREAM);
}

int call_stream_closes(FILE *stream)
{
    int reason = errno, fd = stream && files.progress ? fileno(stream) : -1, failure = 0;
    bool is_known = follow_may_know(fd) && follow_stream(fd) == stream;
    if (is_known && !files.is_script && call_is_watched() && getpid() == files.pid) {
        files_lock();
        failure = follow_claim_buffer(fd) ? 0 : errno;
        files_unlock();
    }
    if (is_known && !failure && call_is_watched() && __fpending(stream) > 0 && fflush(stream) != 0)
        failure = errno;
    if (is_known)
        follow_set_stream(fd, NULL);
    call_releases(fd, true);
    errno = reason;
    return failure;
}

void call_flush_streams(void)
{
    for (int fd = 0; fd < follow_descriptor_end(); fd++)
        if (follow_stream(fd) && ftrylockfile(follow_stream(fd)) == 0) {
            fflush(follow_stream(fd));
            funlockfile(follow_stream(fd));
        }
}

void call_releases(int fd, bool closes)
{
    if (!follow_may_know(fd) || !call_is_watched() || getpid() != files.pid)
        return;
    files_lock();
    follow_release(fd, closes);
    files_unlock();
}

/* A child of vfork shares this memory, but has its own descriptors. */
void call_duplicated(int from, int to)
{
    if (to < 0 || !follow_may_know(from) || !call_is_watched() || getpid() != files.pid)
        return;
    call_lock();
    follow_duplicated(from, to);
    files_unlock();
}
