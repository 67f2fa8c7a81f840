/* stack_dump.h - lets the keeper ask a process for the stack of its main thread.
 *
 * The process holds a memory file open, and writes the stack there when that thread gets a signal.
 * This needs no debugger, and no file system that might hang. python/onward/_runtime/stack_dump.py
 * makes the same offer for Python's frames. */
#ifndef BASE_STACK_DUMP_H
#define BASE_STACK_DUMP_H

#include <signal.h>

#define STACK_DUMP_FILE "onward-stack"
#define STACK_DUMP_SIGNAL (SIGRTMAX - 9)

/* Does nothing if the signal has a handler already, or the C library cannot walk a stack. */
void stack_dump_offer(void);

#endif
