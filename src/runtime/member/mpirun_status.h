/* mpirun_status.h - keeps a plain mpirun from ending with status 0 while its task is unfinished.
 *
 * When PRRTE 3 misses a daemon, mpirun removes its session folder and exits with 0, all within a
 * few milliseconds. Its own ranks get no signal, and a member that reacted would often be too late.
 * So each member on mpirun's host puts a file into a folder there, and has the kernel send SIGKILL
 * to mpirun as that folder is removed (F_NOTIFY of fcntl(2)). The request ends with the member's
 * process. */
#ifndef RUNTIME_MEMBER_MPIRUN_STATUS_H
#define RUNTIME_MEMBER_MPIRUN_STATUS_H

#include <stdbool.h>
#include <sys/types.h>

/* A file in the folder stays so young, that no cleaner of /tmp takes it. */
enum { MPIRUN_STATUS_RENEW_EVERY_MS = 3600 * 1000 };

/* Does nothing below a daemon. Returns false if this member runs below mpirun or an unknown parent,
 * and cannot make the request. */
bool mpirun_status_guard(void);
/* Returns the folder, which mpirun empties before it is killed. Returns NULL if nothing is guarded,
 * and after the last two functions. */
const char *mpirun_status_folder(pid_t *mpirun);
/* Lets mpirun end as it likes. A signal's handler may call this. */
void mpirun_status_allow(void);
/* Makes all members of this host do that, so that mpirun can end with the status of MPI_Abort. */
void mpirun_status_allow_on_host(void);
/* Lets mpirun go, and frees all that mpirun_status_guard has made. */
void mpirun_status_close(void);

#endif
