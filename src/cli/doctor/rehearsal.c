/* rehearsal.c - see rehearsal.h. */
#include "cli/doctor/rehearsal.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "launch/programs/python_use.h"

enum { FIRST_WORDS = 5, WORDS = FIRST_WORDS + REHEARSAL_MAX_ARGUMENTS + 1 };

static const double limit_s = 3600; /* Each task of the module has a shorter limit of its own. */

static int make_command(const char *verb, const char *const *arguments, const char *words[WORDS],
                        struct error *error)
{
    static char self[PATH_MAX];
    const char *const first[FIRST_WORDS] = {"python3", "-m", "onward.rehearsal", self, verb};
    memcpy(words, first, sizeof first);
    memcpy(words + FIRST_WORDS, arguments, REHEARSAL_MAX_ARGUMENTS * sizeof *arguments);
    words[WORDS - 1] = NULL;
    if (!realpath("/proc/self/exe", self))
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s: /proc/self/exe", verb);
    python_show_module();
    return ONWARD_OK;
}

int rehearsal_run(const char *verb, const char *const arguments[REHEARSAL_MAX_ARGUMENTS])
{
    const char *words[WORDS];
    struct error error;
    if (make_command(verb, arguments, words, &error) != ONWARD_OK)
        return say_error(&error);
    execvp(words[0], (char *const *)words);
    say("%s: python3: %s; expected one with PyTorch in PATH", verb, strerror(errno));
    return 1;
}

int rehearsal_capture(const char *verb, const char *const arguments[REHEARSAL_MAX_ARGUMENTS],
                      struct captured_result *result, struct error *error)
{
    const char *words[WORDS];
    int code = make_command(verb, arguments, words, error);
    return code == ONWARD_OK ? captured_run((char *const *)words, limit_s, result, error) : code;
}
