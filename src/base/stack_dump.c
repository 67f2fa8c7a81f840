/* stack_dump.c - see stack_dump.h. */
#include "base/stack_dump.h"

#ifdef __GLIBC__
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <stddef.h>
#include <sys/mman.h>

enum { MOST_FRAMES = 64, HANDLER_FRAMES = 2 };

static int file = -1;

static void dump(int number)
{
    void *frames[MOST_FRAMES];
    int saved_errno = errno, count = backtrace(frames, MOST_FRAMES);
    (void)number;
    if (count > HANDLER_FRAMES)
        backtrace_symbols_fd(frames + HANDLER_FRAMES, count - HANDLER_FRAMES, file);
    errno = saved_errno;
}

void stack_dump_offer(void)
{
    struct sigaction before, action = {.sa_handler = dump, .sa_flags = SA_RESTART};
    void *frame;
    if (sigaction(STACK_DUMP_SIGNAL, NULL, &before) != 0 || before.sa_handler != SIG_DFL)
        return;
    backtrace(&frame, 1); /* The first call loads a library, which a handler must not do. */
    file = memfd_create(STACK_DUMP_FILE, MFD_CLOEXEC);
    if (file >= 0 && fcntl(file, F_SETFL, O_APPEND) == 0)
        sigaction(STACK_DUMP_SIGNAL, &action, NULL);
}
#else
void stack_dump_offer(void) {}
#endif
