/* residents.c - see residents.h. */
#include "launch/task/residents.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/keeper_call.h"
#include "host/programs/programs.h"
#include "preload/files/first_versions.h"

/* mpirun starts ranks without a daemon on the host that it takes for its own. */
static const struct link *find_own_link(const struct task *task)
{
    const struct link *found = NULL;
    for (uint32_t i = 0; i < task->places->count; i++) {
        const struct place *place = &task->places->list[i];
        if (place->share > 0 && (place->is_local || (!found && places_is_local(place->own_name))))
            found = task->keepers.links[i];
    }
    return found;
}

static void add(json_t *list, const char *text)
{
    json_array_append_new(list, channel_encode(text, strlen(text)));
}

static json_t *encode_directory(void)
{
    char directory[PATH_MAX];
    return getcwd(directory, sizeof directory) ? channel_encode(directory, strlen(directory))
                                               : NULL;
}

/* Hosts without ranks get a preloader too, since they may replace a lost host. */
static void order_preloaders(const struct task *task)
{
    for (uint32_t host = 0; task->settings->residents.preloader && host < task->places->count;
         host++) {
        struct link *link = task->keepers.links[host];
        if (!link || link->has_failed)
            continue;
        json_t *arguments = json_array();
        for (const char *const *word = task->settings->residents.preloader; *word; word++)
            add(arguments, *word);
        link_send(link, json_pack("{s:s, s:o, s:o*}", "order", "preloader", "arguments", arguments,
                                  "directory", encode_directory()));
    }
}

/* A spawned relay would find no program, so every new member comes with a new mpirun. */
void residents_prepare(struct task *task, struct command_settings *command)
{
    const struct link *own = find_own_link(task);
    char address[64];
    unsetenv(KEEPER_VARIABLE);
    unsetenv(CHANNEL_VARIABLE);
    if (own && snprintf(address, sizeof address, CHANNEL_ADDRESS, own->token) > 0)
        setenv(CHANNEL_VARIABLE, address, 1);
    order_preloaders(task);
    if (!task->supervisor.policy.is_resident)
        return;
    command->program = &task->settings->residents.relay;
    command->program_count = 1;
    command->has_relays = true;
    setenv("ONWARD_NO_SPAWN", "1", 1);
    if (own)
        setenv(KEEPER_VARIABLE, own->token, 1);
}

/* A program that starts for a changeover belongs to the mpirun that will follow. The keeper
 * has the user's other variables. Of two entries with one name the last counts. */
static json_t *list_environment(const struct task *task, uint32_t host)
{
    char text[PATH_MAX];
    const struct place *place = &task->places->list[host];
    json_t *list = channel_list_variables();
    for (uint32_t i = 0; i < task->settings->variables->count; i++)
        add(list, task->settings->variables->at[i]);
    const char *library = getenv(FIRST_VERSIONS_PRELOAD_VARIABLE),
               *users = texts_get(task->settings->variables, "LD_PRELOAD");
    users = users ? users : getenv("LD_PRELOAD");
    if (library &&
        path_format(text, "LD_PRELOAD=%s%s%s", users ? users : "", users ? ":" : "", library))
        add(list, text);
    snprintf(text, sizeof text, "ONWARD_START=%lld",
             (long long)task->starts.count + (task->supervisor.state == TASK_WARMING));
    add(list, text);
    snprintf(text, sizeof text, "ONWARD_INCARNATION=%lld", (long long)task->incarnation);
    add(list, text);
    link_mark(task->keepers.links[host], place, text, sizeof text);
    add(list, text);
    return list;
}

void residents_order(struct task *task, uint32_t host, uint32_t count, int32_t culprit_pid)
{
    const struct command_settings *command = &task->settings->allotment->command;
    struct link *link = task->keepers.links[host];
    if (!link || link->has_failed)
        return;
    json_t *arguments = json_array();
    for (uint32_t i = 0; i < command->program_count; i++)
        add(arguments, command->program[i]);
    link_send(link, json_pack("{s:s, s:i, s:i, s:b, s:s, s:o, s:o, s:o*}", "order", "programs",
                              "count", (int)count, "culprit", culprit_pid, "for_good",
                              !task->supervisor.policy.is_resident, "address", link->token,
                              "arguments", arguments, "environment", list_environment(task, host),
                              "directory", encode_directory()));
}
