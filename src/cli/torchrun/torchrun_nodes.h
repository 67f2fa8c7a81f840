/* torchrun_nodes.h - decides which hosts a command line of torchrun means.
 *
 * torchrun is started on every node, and onward once for all hosts. So a copy of onward may run all
 * ranks, only those of its own node, or none. */
#ifndef CLI_TORCHRUN_NODES_H
#define CLI_TORCHRUN_NODES_H

#include "cli/base/options.h"
#include "cli/options/launch_options.h"
#include "cli/torchrun/torchrun_options.h"

/* Sets the workers and hosts of `launch`, and passes on what the members need. Returns false if
 * another copy of onward runs this copy's ranks. Refuses nodes that cannot meet. */
bool torchrun_place(const struct torchrun_options *options, struct launch_options *launch,
                    struct passed_options *passed);

/* Passes on the run ID, and the address and port of a static rendezvous. */
void torchrun_pass_rendezvous(const struct torchrun_options *options,
                              const struct launch_options *launch, struct passed_options *passed);

#endif
