/* rank_options.c - see rank_options.h. The command line has the arguments of the task's record,
 * which the launcher has checked (cli/torchrun/torchrun_line.c). */
#include "fixed_ranks/command/rank_options.h"

#include <stdlib.h>
#include <string.h>

#include "store/io/file.h"
#include "store/rundir/rundir.h"

static uint32_t count_of(const struct task_record *given, const char *name, uint32_t otherwise)
{
    return (uint32_t)task_record_number(given, name, otherwise);
}

int rank_options_read(int argc, char **argv, const struct onward_options *options,
                      struct rank_settings *settings, struct error *error)
{
    const struct task_record given = {.arguments = argv, .argument_count = (uint32_t)argc};
    const char *role = task_record_option(&given, "--role");
    int divider = 0;
    while (divider < argc && strcmp(argv[divider], "--") != 0)
        divider++;
    *settings = (struct rank_settings){
        .per_worker = count_of(&given, "--nproc-per-worker", 1),
        .max_restarts = count_of(&given, "--gang-restarts", 3),
        .grace_s = task_record_number(&given, "--grace", 10),
        .task = options->task,
        .role = role ? role : "default",
        .run_id = task_record_option(&given, "--run-id"),
        .by_node = task_record_option(&given, "--by-node") != NULL,
        .has_virtual_ranks = task_record_option(&given, "--virtual-local-rank") != NULL,
        .options = argv,
        .nodes = count_of(&given, "--nodes", 0),
        .node_rank = count_of(&given, "--node-rank", 0),
        .address = task_record_option(&given, "--master-addr"),
        .port = count_of(&given, "--master-port", 0),
        .tags_lines = task_record_option(&given, "--tee") != NULL,
        .log_directory = task_record_option(&given, "--log-dir"),
        .redirects = task_record_option(&given, "--redirects"),
        .tees = task_record_option(&given, "--tees"),
        .shown_ranks = task_record_option(&given, "--shown-ranks"),
        .prefix = task_record_option(&given, "--prefix")};
    if (!options->task || !options->directory || divider + 1 >= argc || settings->per_worker < 1 ||
        settings->per_worker > RANK_MAX_PER_WORKER)
        return error_set(error, ONWARD_ERR_INPUT, "%s: expected to be started by onward", argv[0]);
    settings->command = argv + divider + 1;
    return file_join(settings->run, sizeof settings->run, options->directory, options->task, error);
}
