/* session.h - gives each mpirun a private directory for its session files.
 *
 * By default PRRTE keeps these files in /tmp under its PID, and leaves them there when killed. A
 * later mpirun with the same PID then refuses to start. */
#ifndef LAUNCH_SESSION_H
#define LAUNCH_SESSION_H

#include "base/error.h"

enum { SESSION_PATH_BYTES = 256 };

/* Removes the directory in path, unless path is empty. Then creates a new directory below $TMPDIR
 * or /tmp and stores its name in path. */
int session_renew(char path[SESSION_PATH_BYTES], struct error *error);

/* Removes the session directories left by this user's killed launchers and killed mpirun
 * daemons. */
void session_remove_strays(void);

/* Removes the directory tree and sets path to "". Does nothing if path is already empty. */
void session_remove(char path[SESSION_PATH_BYTES]);

#endif
