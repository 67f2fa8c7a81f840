/* leftovers.c - reads the environment of every process in /proc.
 *
 * /proc shows only the initial environment. The launcher sets the variables after it starts, so it
 * never matches. Other users' processes are unreadable, but cannot belong to the task. */
#include "host/leftovers.h"

#include <dirent.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/job_step.h"
#include "base/match.h"
#include "base/process/descendants.h"

enum { ENVIRONMENT_BYTES = 1 << 20, MAX_LEFTOVERS = 65536, MAX_ANCESTORS = 256 };

/* The value of a variable in NUL-separated NAME=VALUE pairs, or NULL. */
static const char *value_of(const char *pairs, size_t size, const char *name)
{
    size_t length = strlen(name);
    for (const char *pair = pairs; pair < pairs + size; pair += strlen(pair) + 1)
        if (!strncmp(pair, name, length) && pair[length] == '=')
            return pair + length + 1;
    return NULL;
}

int64_t leftovers_incarnation(pid_t pid)
{
    char *pairs = malloc(ENVIRONMENT_BYTES);
    size_t size = pairs ? process_read_file(pid, "environ", pairs, ENVIRONMENT_BYTES) : 0;
    const char *text = pairs ? value_of(pairs, size, "ONWARD_INCARNATION") : NULL;
    int64_t incarnation = text ? strtoll(text, NULL, 10) : 0;
    free(pairs);
    return incarnation;
}

static bool is_of_earlier_keeper(const char *mark, const char *own)
{
    return strcmp(mark, own) != 0 && !strncmp(mark, own, strcspn(own, "/") + 1);
}

static bool is_of_job_step(const struct leftover_choice *choice, const char *pairs, size_t size)
{
    char folder[PATH_MAX];
    const char *value = value_of(pairs, size, JOB_STEP_VARIABLE);
    int length =
        snprintf(folder, sizeof folder, "%s/%s/" JOB_STEP_FOLDER "/", choice->base, choice->task);
    int64_t number = value && begins_with(value, folder) ? strtoll(value + length, NULL, 10) : 0;
    return number >= choice->job_steps.first && number <= choice->job_steps.last &&
           (!choice->job_steps.variable || value_of(pairs, size, choice->job_steps.variable));
}

static bool is_meant(const struct leftover_choice *choice, pid_t pid, char *pairs)
{
    if (choice->pid && choice->pid != pid)
        return false;
    size_t size = process_read_file(pid, "environ", pairs, ENVIRONMENT_BYTES);
    bool is_of_step = choice->job_steps.last > 0 && is_of_job_step(choice, pairs, size);
    if (is_of_step || (choice->job_steps.last > 0 && !choice->pid))
        return is_of_step;
    const char *task = value_of(pairs, size, "ONWARD_TASK");
    const char *base = value_of(pairs, size, "ONWARD_DIR");
    const char *incarnation = value_of(pairs, size, "ONWARD_INCARNATION");
    const char *mark = value_of(pairs, size, LEFTOVERS_MARK);
    return task && base && incarnation && !strcmp(task, choice->task) &&
           !strcmp(base, choice->base) &&
           (!choice->before || strtoll(incarnation, NULL, 10) < choice->before) &&
           (!mark || !choice->mark || is_of_earlier_keeper(mark, choice->mark));
}

bool leftovers_is_of_step(const struct leftover_choice *task, pid_t pid)
{
    struct leftover_choice choice = {
        .task = task->task, .base = task->base, .job_steps = {1, INT64_MAX, NULL}};
    char *pairs = malloc(ENVIRONMENT_BYTES);
    bool is_one = pairs && is_meant(&choice, pid, pairs);
    free(pairs);
    return is_one;
}

/* The list includes the calling process. */
static int find_ancestors(pid_t *ancestors)
{
    int count = 0;
    struct process process;
    for (pid_t pid = getpid(); pid > 0 && count < MAX_ANCESTORS; pid = process.parent) {
        ancestors[count++] = pid;
        if (!process_read(pid, &process))
            break;
    }
    return count;
}

static bool is_among(pid_t pid, const pid_t *pids, int count)
{
    for (int i = 0; i < count; i++)
        if (pids[i] == pid)
            return true;
    return false;
}

/* The caller frees *list. Returns its length, or -1 if the process table cannot be read. */
static int find(const struct leftover_choice *choice, pid_t **list)
{
    pid_t ancestors[MAX_ANCESTORS];
    const struct dirent *entry;
    int count = 0, above = find_ancestors(ancestors);
    DIR *table = opendir("/proc");
    char *pairs = malloc(ENVIRONMENT_BYTES);
    *list = malloc(MAX_LEFTOVERS * sizeof **list);
    bool works = table && pairs && *list;
    while (works && count < MAX_LEFTOVERS && (entry = readdir(table)) != NULL) {
        pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10); /* 0 if the entry is not a process */
        if (pid > 0 && !is_among(pid, ancestors, above) && is_meant(choice, pid, pairs))
            (*list)[count++] = pid;
    }
    if (table)
        closedir(table);
    free(pairs);
    return works ? count : -1;
}

/* Kills the descendants of the listed processes. A descendant may lack the task's variables, so it
 * could not be found once its parent is dead. */
static void kill_below(const pid_t *list, int count)
{
    pid_t ancestors[MAX_ANCESTORS];
    int above = find_ancestors(ancestors);
    struct process *below = NULL;
    int below_count = processes_below_any(list, count, &below);
    for (int i = 0; i < below_count; i++)
        if (!is_among(below[i].pid, ancestors, above))
            kill(below[i].pid, SIGKILL);
    free(below);
}

int leftovers_kill(const struct leftover_choice *choice, double limit_s)
{
    for (double deadline_s = clock_now_s() + limit_s;; sleep_s(0.005)) {
        pid_t *list;
        int count = find(choice, &list);
        /* A shell that sees its command die would run the next one. */
        for (int i = 0; choice->job_steps.last > 0 && i < count; i++)
            kill(list[i], SIGSTOP);
        if (count > 0 && !choice->pid)
            kill_below(list, count);
        for (int i = 0; i < count; i++)
            kill(list[i], SIGKILL);
        free(list);
        if (count <= 0 || clock_now_s() > deadline_s)
            return count;
    }
}

void leftovers_signal_ranks(const struct leftover_choice *choice, int number)
{
    pid_t *list;
    int count = find(choice, &list);
    for (int i = 0; i < count; i++)
        if (process_is_called(list[i], "onward-rank"))
            sigqueue(list[i], number, (union sigval){0});
    free(list);
}

void leftovers_signal(const struct leftover_choice *choice, int number)
{
    pid_t *list;
    int count = find(choice, &list);
    for (int i = 0; i < count; i++)
        kill(list[i], number);
    free(list);
}

/* libonward-entry never takes a queued signal for one of the batch system. */
bool leftovers_signal_code(const struct leftover_choice *choice, const char *program, int number)
{
    pid_t *list;
    struct process process;
    int count = find(choice, &list), named = 0;
    for (int i = 0; i < count; i++)
        if (process_is_called(list[i], program))
            list[named++] = list[i];
    count = named > 0 ? named : count;
    pid_t *parents = count > 0 ? calloc((size_t)count, sizeof *parents) : NULL;
    for (int i = 0; parents && i < count; i++)
        parents[i] = process_read(list[i], &process) ? process.parent : 0;
    bool is_sent = false;
    for (int i = 0; parents && i < count; i++)
        if (!is_among(list[i], parents, count))
            is_sent |= sigqueue(list[i], number, (union sigval){0}) == 0;
    free(parents);
    free(list);
    return is_sent;
}

uint32_t leftovers_count_tasks(const struct leftover_choice *choice, const char *rank_variable,
                               uint32_t *task_count)
{
    pid_t *list;
    int count = find(choice, &list), found = 0;
    char *pairs = malloc(ENVIRONMENT_BYTES);
    *task_count = 0;
    for (int i = 0; pairs && i < count; i++) { /* The values take the place of the processes. */
        size_t size = process_read_file(list[i], "environ", pairs, ENVIRONMENT_BYTES);
        const char *rank = value_of(pairs, size, rank_variable);
        const char *tasks = value_of(pairs, size, choice->job_steps.variable);
        if (!rank || !tasks)
            continue;
        *task_count = (uint32_t)strtoul(tasks, NULL, 10);
        if (!is_among(atoi(rank), list, found))
            list[found++] = atoi(rank);
    }
    free(pairs);
    free(list);
    return (uint32_t)found;
}

bool leftovers_have_daemon(const struct leftover_choice *choice)
{
    static const char *const daemons[] = {"prted", "orted", "hydra_pmi_proxy"};
    pid_t *list;
    bool found = false;
    int count = find(choice, &list);
    for (int i = 0; i < count; i++)
        for (size_t k = 0; k < sizeof daemons / sizeof *daemons; k++)
            found |= process_is_called(list[i], daemons[k]) &&
                     !process_look_for_stop(&(struct stop_watch){0}, list[i]);
    free(list);
    return found;
}
