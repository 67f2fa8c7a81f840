/* rehearsal.c - see rehearsal.h. */
#include "cli/drill/rehearsal.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "launch/programs/python_use.h"

int rehearsal_run(const char *backend)
{
    char self[PATH_MAX];
    if (!realpath("/proc/self/exe", self)) {
        say("drill: /proc/self/exe: %s", strerror(errno));
        return 1;
    }
    python_show_module();
    execlp("python3", "python3", "-m", "onward.rehearsal", backend, self, (char *)NULL);
    say("drill: python3: %s; expected one with PyTorch in PATH", strerror(errno));
    return 1;
}
