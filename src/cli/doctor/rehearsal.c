/* rehearsal.c - see rehearsal.h. */
#include "cli/doctor/rehearsal.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "launch/programs/python_use.h"

int rehearsal_run(const char *verb, const char *const arguments[REHEARSAL_MAX_ARGUMENTS])
{
    char self[PATH_MAX];
    if (!realpath("/proc/self/exe", self)) {
        say("%s: /proc/self/exe: %s", verb, strerror(errno));
        return 1;
    }
    python_show_module();
    execlp("python3", "python3", "-m", "onward.rehearsal", self, verb, arguments[0], arguments[1],
           arguments[2], arguments[3], (char *)NULL);
    say("%s: python3: %s; expected one with PyTorch in PATH", verb, strerror(errno));
    return 1;
}
