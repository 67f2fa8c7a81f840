/* wrap_death.c - wrappers of the functions by which a program ends itself.
 *
 * A program that rehearses a failure often marks with an empty file that it has done so:
 *
 *     if (fopen("died-once", "wx"))
 *         raise(SIGKILL);
 *
 * A restore that removed the mark would let the program die for ever, so such a file stays. */
#include <signal.h>
#include <unistd.h>

#include "preload/files/call.h"
#include "preload/files/journal.h"

static void spare_mark(void)
{
    if (!call_is_watched() || files.is_executed || !journal_may_have_mark() ||
        getpid() != files.pid)
        return;
    files_lock();
    journal_spare_mark();
    files_unlock();
}

WRAPPER(int, raise, int number)
{
    if (number != 0)
        spare_mark();
    return NEXT(raise)(number);
}

WRAPPER(int, kill, pid_t process, int number)
{
    if (number != 0 && process == files.pid)
        spare_mark();
    return NEXT(kill)(process, number);
}

WRAPPER(void, abort, void)
{
    spare_mark();
    NEXT(abort)();
}

WRAPPER(void, _exit, int status)
{
    if (status != 0)
        spare_mark();
    NEXT(_exit)(status);
}
