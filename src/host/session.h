/* session.h - gives each mpirun and each daemon a private directory for its session files.
 *
 * By default PRRTE keeps these files in /tmp under its PID, and leaves them there when killed. A
 * later mpirun with the same PID then refuses to start. */
#ifndef LAUNCH_SESSION_H
#define LAUNCH_SESSION_H

#include "base/error.h"

/* Names a daemon's directory to PRRTE. */
#define SESSION_DAEMON_VARIABLE "PRTE_MCA_prte_remote_tmpdir_base"

enum { SESSION_PATH_BYTES = 256 };

/* A zeroed struct is no session. */
struct session {
    char path[SESSION_PATH_BYTES];
    int lock_fd;
};

/* Removes the session, if there is one. Then creates a new directory below $TMPDIR or /tmp. */
int session_renew(struct session *session, struct error *error);

/* Removes the session directories left by this user's killed launchers and killed mpirun
 * daemons. */
void session_remove_strays(void);

/* Leaves the directory to its daemon, and then to session_remove_strays. */
void session_leave(struct session *session);

/* Removes the directory tree, if there is one. */
void session_remove(struct session *session);

#endif
