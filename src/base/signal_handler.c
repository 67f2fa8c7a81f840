/* signal_handler.c - see signal_handler.h. */
#include "base/signal_handler.h"

#include <signal.h>
#include <stdbool.h>
#include <stddef.h>
#include <unwind.h>

/* The unwinder marks a frame that a signal has interrupted: its address is no return address. */
static _Unwind_Reason_Code look_at_frame(struct _Unwind_Context *frame, void *is_inside)
{
    int was_interrupted = 0;
    _Unwind_GetIPInfo(frame, &was_interrupted);
    *(bool *)is_inside = was_interrupted;
    return was_interrupted ? _URC_END_OF_STACK : _URC_NO_REASON;
}

/* A signal is blocked while its handler runs, unless the handler has SA_NODEFER. */
static int handled_signal(void)
{
    static const int crashes[] = {SIGSEGV, SIGBUS, SIGFPE, SIGILL};
    sigset_t blocked;
    int number = SIGABRT, count = 0;
    pthread_sigmask(SIG_BLOCK, NULL, &blocked);
    for (size_t i = 0; i < sizeof crashes / sizeof *crashes; i++)
        if (sigismember(&blocked, crashes[i]) == 1) {
            number = crashes[i];
            count++;
        }
    return count == 1 ? number : SIGABRT;
}

void signal_handler_die_if_inside(void)
{
    bool is_inside = false;
    sigset_t own;
    _Unwind_Backtrace(look_at_frame, &is_inside);
    if (!is_inside)
        return;
    int number = handled_signal();
    signal(number, SIG_DFL);
    sigemptyset(&own);
    sigaddset(&own, number);
    pthread_sigmask(SIG_UNBLOCK, &own, NULL);
    raise(number);
}
