/* known_options.c - see known_options.h. The names are those of Open MPI 4 and 5, and the usual
 * ones of MPICH. Options that onward has itself, such as --quiet, are left out. */
#include "launch/mpirun/known_options.h"

#include <stdbool.h>
#include <string.h>

static const char recovers[] = "onward restarts the job itself; see --max-restarts";
static const char starts[] = "onward starts and ends mpirun's daemons itself; see --agent";
static const char shares[] = "expected the files in a directory that all hosts see";
static const char debugs[] = "onward would take a stopped or absent rank for lost; use mpirun";

static const struct known_option table[] = {
    {"n np c", 1, USE_RANKS, NULL},
    {"x", 1, USE_VARIABLE, NULL},
    {"env genv", 2, USE_VARIABLE, NULL},
    {"wdir wd", 1, USE_DIRECTORY, NULL},
    {"host H", 1, USE_HOSTS, NULL},
    {"hostfile machinefile default-hostfile f", 1, USE_HOST_FILE, NULL},
    {"app configfile", 1, USE_APP_FILE, NULL},
    {"stdin", 1, USE_INPUT, NULL},

    {"map-by mapby", 1, USE_PLACEMENT, NULL},
    {"bind-to bindto", 1, USE_PLACEMENT, NULL},
    {"rank-by rankby", 1, USE_PLACEMENT, NULL},
    {"npernode N ppn perhost", 1, USE_PLACEMENT, NULL},
    {"npersocket", 1, USE_PLACEMENT, NULL},
    {"ppr", 1, USE_PLACEMENT, NULL},
    {"cpus-per-proc cpus-per-rank", 1, USE_PLACEMENT, NULL},
    {"cpu-set", 1, USE_PLACEMENT, NULL},
    {"cpu-list", 1, USE_PLACEMENT, NULL},
    {"rankfile rf", 1, USE_PLACEMENT, NULL},
    {"pernode", 0, USE_PLACEMENT, NULL},
    {"bynode", 0, USE_PLACEMENT, NULL},
    {"byslot", 0, USE_PLACEMENT, NULL},
    {"bycore", 0, USE_PLACEMENT, NULL},
    {"bind-to-core", 0, USE_PLACEMENT, NULL},
    {"use-hwthread-cpus", 0, USE_PLACEMENT, NULL},
    {"oversubscribe", 0, USE_PLACEMENT, NULL},
    {"nooversubscribe", 0, USE_PLACEMENT, NULL},

    {"mca gmca omca gomca", 2, USE_PARAMETER, NULL},
    {"prtemca", 2, USE_PARAMETER, NULL},
    {"pmixmca", 2, USE_PARAMETER, NULL},

    {"tune am amca", 1, USE_PASSED, NULL},
    {"output", 1, USE_PASSED, NULL},
    {"output-filename", 1, USE_PASSED, NULL},
    {"output-directory", 1, USE_PASSED, NULL},
    {"tag-output", 0, USE_PASSED, NULL},
    {"timestamp-output", 0, USE_PASSED, NULL},
    {"merge-stderr-to-stdout", 0, USE_PASSED, NULL},
    {"xml", 0, USE_PASSED, NULL},
    {"stream-buffering", 1, USE_PASSED, NULL},
    {"report-bindings", 0, USE_PASSED, NULL},
    {"display", 1, USE_PASSED, NULL},
    {"display-map", 0, USE_PASSED, NULL},
    {"display-devel-map", 0, USE_PASSED, NULL},
    {"display-allocation", 0, USE_PASSED, NULL},
    {"display-comm", 0, USE_PASSED, NULL},
    {"display-comm-finalize", 0, USE_PASSED, NULL},
    {"verbose v", 0, USE_PASSED, NULL},
    {"prefix", 1, USE_PASSED, NULL},
    {"noprefix", 0, USE_PASSED, NULL},
    {"report-pid", 1, USE_PASSED, NULL},
    {"report-uri", 1, USE_PASSED, NULL},
    {"initial-errhandler", 1, USE_PASSED, NULL},
    {"memory-alloc-kinds", 1, USE_PASSED, NULL},
    {"with-ft", 1, USE_PASSED, NULL},

    {"allow-run-as-root fwd-environment genvall envall", 0, USE_NEEDLESS, NULL},

    {"timeout", 1, USE_REFUSED, "onward would restart the job; expected --end-time +SECONDS"},
    {"nolocal", 0, USE_REFUSED, "expected --hosts, without this host"},
    {"path", 1, USE_REFUSED, "expected the program with its directory"},
    {"tmpdir", 1, USE_REFUSED, "onward gives each start a directory of its own; set TMPDIR"},
    {"cpu-bind mem-bind depth", 1, USE_REFUSED,
     "an option of Cray's mpiexec; expected --map-by and --bind-to"},
    {"enable-recovery disable-recovery continuous runtime-options rtos", 0, USE_REFUSED, recovers},
    {"launch-agent dvm max-vm-size personality daemonize forward-signals leave-session-attached "
     "debug-daemons debug-daemons-file",
     0, USE_REFUSED, starts},
    {"preload-binary s preload-files set-cwd-to-session-dir", 0, USE_REFUSED, shares},
    {"do-not-launch stop-on-exec stop-in-init stop-in-app xterm debug tv get-stack-traces "
     "report-state-on-timeout",
     0, USE_REFUSED, debugs}};

static bool is_among(const char *name, size_t length, const char *names)
{
    for (size_t size; (size = strcspn(names, " ")) > 0; names += size + (names[size] == ' '))
        if (size == length && !strncmp(names, name, length))
            return true;
    return false;
}

const struct known_option *known_option(const char *word)
{
    if (word[0] != '-')
        return NULL;
    const char *name = word + (word[1] == '-' ? 2 : 1);
    size_t length = strcspn(name, "=");
    /* Two dashes and one letter abbreviate an option of onward. */
    if (word[1] == '-' && length == 1 && *name != 'n')
        return NULL;
    for (size_t i = 0; i < sizeof table / sizeof *table; i++)
        if (is_among(name, length, table[i].names))
            return &table[i];
    return NULL;
}
