/* daemon_agent.h - stands in for ssh when mpirun starts its daemon on another host.
 *
 * The agent hands the host's name and the command to the launcher, through a local socket. The
 * launcher lets the host's keeper run the command, and answers with one byte: the exit status. So a
 * restart of mpirun asks nothing of ssh or the batch system.
 *
 * mpirun takes the end of an agent for the loss of its daemon. If mpirun is to outlive its hosts,
 * the launcher answers early with two bytes. The agent then stays for as long as mpirun does. */
#ifndef HOST_DAEMON_AGENT_H
#define HOST_DAEMON_AGENT_H

#include <sys/socket.h>
#include <sys/un.h>

#define DAEMON_AGENT_OPTION "--daemon"
/* Holds the abstract name of the launcher's socket. mpirun would forward a name that begins with
 * ONWARD_ to other hosts. */
#define DAEMON_AGENT_VARIABLE "LAUNCHER_OF_ONWARD"

/* A request is one packet: the host, a NUL, and the command. */
enum { DAEMON_AGENT_REQUEST_BYTES = 131072, DAEMON_AGENT_UNREACHED = 255 };

/* `words` are the host and the words of the command, which are joined with blanks as ssh joins
 * them. Returns the command's exit status. */
int daemon_agent_run(int count, char **words);

#endif
