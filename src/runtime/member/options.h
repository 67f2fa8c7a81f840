/* options.h - from struct onward_options to what the runtime and the core need. */
#ifndef RUNTIME_OPTIONS_H
#define RUNTIME_OPTIONS_H

#include "base/error.h"
#include "core/controller.h"
#include "onward.h"

/* Copies the first `size` bytes of the program's options. Fields beyond them get their defaults.
 * Checks ranges and the environment, and applies ONWARD_STEPS. The strings stay the program's. */
int options_take(struct onward_options *options, const struct onward_options *given, size_t size,
                 struct error *error);
/* options_own replaces the borrowed strings with copies, never NULL. options_release frees them. */
int options_own(struct onward_options *options, struct error *error);
void options_release(struct onward_options *options);
/* Replaces the name of owned options. It is "" until the controller has chosen one for the user. */
int options_name_task(struct onward_options *options, const char *name, struct error *error);
/* Returns the silence after which the launcher considers a member lost, or 0 without a launcher. */
double options_detect_s(void);
/* Returns how long a change waits for a member that receives state_bytes. This is the usual limit
 * plus the transfer time on the slowest tolerated file system or network. */
double options_change_limit_s(const struct onward_options *options, uint64_t state_bytes);
/* Returns the time limit for MPI_Comm_spawn. */
double options_spawn_limit_s(void);
/* Returns NAME=OWN,... for each host whose listed name differs from its own name. */
const char *options_host_names(void);
/* Returns whether `host` and `name` are the same machine. `host` is the machine's own name; `name`
 * comes from the host list or a user. */
bool options_is_host(const char *host, const char *name);
struct controller_policy options_policy(const struct onward_options *options);

/* Returns the error of calls without a handle, which onward_text(NULL) reports. Defined in
 * open.c. */
struct error *open_error(void);
/* Returns how many hosts get a copy of each shard, if the task has that many others. */
int64_t options_partner_hosts(const struct onward_options *options);

/* How long a starting program may be silent: --start-limit, and at least 600 s. */
uint32_t options_start_limit_s(void);

#endif
