/* mpi_probe.h - finds out what MPI can do by running the program onward-probe under mpirun. */
#ifndef LAUNCH_MPI_PROBE_H
#define LAUNCH_MPI_PROBE_H

#include "base/process/captured_command.h"
#include "launch/hosts/command.h"

/* Runs a command that ends in the probe, for at most limit_s. The output is "" when the probe could
 * not be started or said nothing; the error then says why. */
void mpi_probe_run(char *const *command, double limit_s, struct captured_result *result,
                   struct error *error);
/* Runs the probe on this machine only, with the mpirun of settings. A NULL mode tests the loss of a
 * process. */
void mpi_probe_here(const struct command_settings *settings, const char *mode, uint32_t ranks,
                    struct captured_result *result, struct error *error);
/* Whether the probe's output has "NAME yes DETAIL". Otherwise the detail says why not. */
bool mpi_probe_says(const char *output, const char *name, char *detail, size_t detail_bytes);

/* Whether the members of a task may try to spawn. Only a doubtful MPI is probed, because the probe
 * delays the start by half a second. */
bool mpi_probe_allows_spawns(const struct command_settings *settings);

#endif
