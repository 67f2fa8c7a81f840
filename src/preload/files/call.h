/* call.h - what the wrappers of the C library do before and after the function that they wrap.
 *
 *     struct call call;
 *     result = call_begin(&call, INTENT, directory, path, flags) ? next(call.path) : call.result;
 *     call_end(&call, result);
 *
 * No function here changes errno, unless it reports a failure. */
#ifndef FILES_CALL_H
#define FILES_CALL_H

#include <dlfcn.h>
#include <stdio.h>

#include "preload/files/family.h"

/* Defines a wrapper, whose body follows. The label keeps it apart from the declarations and inline
 * functions of the C library's headers. The body calls the wrapped function as NEXT(name).
 *
 * That function is looked up as the library loads. dlsym is not safe in a signal's handler, or in a
 * child of vfork. It also waits for another thread's dlopen, which may wait for the room's lock. */
#define WRAPPER(type, name, ...)                                                                   \
    __attribute__((visibility("default"))) type wrap_##name(__VA_ARGS__) __asm__(#name);           \
    static void *_Atomic next_##name;                                                              \
    __attribute__((constructor(101))) static void find_##name(void)                                \
    {                                                                                              \
        if (!call_next(&next_##name, #name))                                                       \
            (void)dlerror();                                                                       \
    }                                                                                              \
    type wrap_##name(__VA_ARGS__)
#define NEXT(name) (*(__typeof__(&wrap_##name))call_next(&next_##name, #name))
#define LIST(...) __VA_ARGS__
/* Defines a wrapper that another wrapper can stand in for. */
#define SAME_AS(type, name, parameters, expression)                                                \
    __attribute__((visibility("default"))) type wrap_##name parameters __asm__(#name);             \
    type wrap_##name parameters                                                                    \
    {                                                                                              \
        return expression;                                                                         \
    }

_Static_assert(sizeof(long) == 8, "the functions with 64 in their names are those without");

enum intent {
    INTENT_LOOK,     /* reads the file, its status, or its link */
    INTENT_ALTER,    /* sets its mode, owner, times or attributes */
    INTENT_OPEN,     /* with the flags of open */
    INTENT_TRUNCATE, /* to call->length */
    INTENT_MAKE,     /* a link; a directory with MAKES_DIRECTORY and its mode; see MAKES_NODE */
    INTENT_REMOVE    /* a file; a directory with AT_REMOVEDIR, and either with REMOVES_ANY */
};

enum {
    BY_STREAM = -1, /* as the length of a write: stdio may write anything from here on */
    MAKES_DIRECTORY = 1 << 28,
    MAKES_NODE = 1 << 27, /* a named pipe or a socket; see scratch_create_node */
    REMOVES_ANY = 1 << 28,
    OPENS_LATER = 1 << 27, /* A spawned program is going to open the file. */
    OPENS_STREAM = 1 << 28 /* stdio writes without a call of a wrapper */
};

struct call {
    const char *path; /* for the wrapped function */
    int result;       /* if call_begin returns false: 0, or -1 with errno */
    int64_t length;
    FILE *stream; /* that the call has opened; set this before call_end */
    bool is_followed;
    char canonical[PATH_MAX]; /* if is_followed */
    /* call.c alone knows the rest. */
    enum intent intent;
    int flags;
    bool is_locked, is_created;
    char place[PATH_MAX];
};

void *call_next(void *_Atomic *cache, const char *name);
/* Returns whether this thread's calls are followed. */
bool call_is_watched(void);
/* Lets forked children be followed. */
bool call_follow_forks(void);
/* Takes the lock, and brings a forked child up to date. */
void call_lock(void);

/* Returns whether to call the wrapped function. But for INTENT_OPEN, `flags` may have
 * AT_SYMLINK_NOFOLLOW. */
bool call_begin(struct call *call, enum intent intent, int directory, const char *path, int flags);
/* `result` is negative for a failure, and the descriptor for INTENT_OPEN. */
void call_end(struct call *call, long result);
/* Returns the result. If that is negative, onward_files_take_error may tell of errno. */
long call_note_result(long result);

/* Return true if an operation has failed for lack of disk space, and onward has freed some of its
 * own. The wrapper then repeats the operation. The first is for use before call_end. */
bool call_frees_room(const struct call *call, long result);
bool call_write_frees_room(int fd, long result, int64_t length);

/* Does the whole of renameat2. `next` is the wrapped function. */
int call_rename(int from_directory, const char *from, int to_directory, const char *to,
                unsigned flags, int (*next)(int, const char *, int, const char *, unsigned));

/* Call this before a write; see follow_write. Returns false, with errno, if it must not happen. */
bool call_write(int fd, int64_t offset, int64_t length);
/* Call this after a write of `count` bytes, of which `bytes` has the first `size`. */
void call_written(int fd, ssize_t count, const void *bytes, size_t size);
/* The same as call_write, once stdio may write at a stream's position. */
bool call_stream_moved(FILE *stream);
int call_stream_closes(FILE *stream); /* Returns the errno of a failed flush, or 0. */
/* Flushes the streams of followed files, except those that another thread is using. */
void call_flush_streams(void);
/* The program is about to close the descriptor, or else to unlock its file. */
void call_releases(int fd, bool closes);
void call_duplicated(int from, int to);

#endif
