/* daemon_agent.c - see daemon_agent.h. */
#include "host/keeper/daemon_agent.h"

#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/say.h"
#include "base/shield.h"
#include "base/words.h"
#include "host/programs/wire.h"

/* The wait for the status ends with the launcher, which kills this process with its mpirun. */
int daemon_agent_run(int count, char **words)
{
    static char request[DAEMON_AGENT_REQUEST_BYTES];
    struct words text = words_start(request, sizeof request);
    const char *name = getenv(DAEMON_AGENT_VARIABLE);
    unsigned char answer[2];
    ssize_t got = 0;
    pid_t mpirun = getppid();
    for (int i = 0; i < count; i++)
        words_add(&text, "%s ", words[i]);
    if (count < 2 || !name || text.used + 1 >= sizeof request) {
        say("onward-keeper %s: expected a host and a command, from the mpirun of a task",
            DAEMON_AGENT_OPTION);
        return EXIT_USAGE;
    }
    if (getenv(SHIELD_VARIABLE)) /* mpirun takes the end of its agent for that of the daemon. */
        shield_ignore_signals();
    request[strlen(words[0])] = '\0';
    int fd = wire_connect(name);
    if (fd < 0 || send(fd, request, text.used, MSG_NOSIGNAL) < 0)
        say("onward-keeper: the launcher cannot be asked for a daemon on %s: %m", words[0]);
    else
        got = recv(fd, answer, sizeof answer, 0);
    if (got == 2 && prctl(PR_SET_PDEATHSIG, SIGKILL) == 0)
        while (getppid() == mpirun)
            pause();
    return got == 1 ? answer[0] : DAEMON_AGENT_UNREACHED;
}
