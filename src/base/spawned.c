/* spawned.c - the environment file has lines of NAME=VALUE. A value with a line break is left out,
 * since it is usually a shell function. */
#include "base/spawned.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/keeper_call.h"
#include "base/match.h"

extern char **environ;

static const char *const of_one_process[] = {
    "PMIX_", "PMI_", "PRTE_", "OMPI_", SPAWNED_VARIABLE "=", CHANNEL_VARIABLE "=", NULL};

static bool is_handed_down(const char *entry)
{
    return !begins_with_any(entry, of_one_process) && !strchr(entry, '\n');
}

static void name_process_file(const char *path, char name[PATH_MAX])
{
    snprintf(name, PATH_MAX, "%.*s.pid", PATH_MAX - 5, path);
}

void spawned_remove(const char *path)
{
    char process[PATH_MAX];
    name_process_file(path, process);
    unlink(process);
    unlink(path);
}

int spawned_write(const char *path, struct error *error)
{
    spawned_remove(path); /* a process that is reading the old file keeps it */
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (!file)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    for (char **entry = environ; *entry; entry++)
        if (is_handed_down(*entry))
            fprintf(file, "%s\n", *entry);
    bool is_whole = !ferror(file);
    if (fclose(file) != 0 || !is_whole)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    return ONWARD_OK;
}

static void set_variable(char *line, size_t length)
{
    char *value = strchr(line, '=');
    if (!value || line[length - 1] != '\n')
        return;
    line[length - 1] = '\0';
    *value++ = '\0';
    setenv(line, value, 1);
}

bool spawned_take_environment(const char *prefix)
{
    const char *path = getenv(SPAWNED_VARIABLE);
    FILE *file = path ? fopen(path, "re") : NULL;
    char *line = NULL;
    size_t room = 0;
    ssize_t length;
    while (file && (length = getline(&line, &room, file)) > 0)
        if (begins_with(line, prefix))
            /* An unreadable variable is skipped; the code that needs it reports it as missing. */
            set_variable(line, (size_t)length);
    free(line);
    if (file)
        fclose(file);
    return path != NULL;
}

void spawned_tell_process(void)
{
    char name[PATH_MAX];
    const char *path = getenv(SPAWNED_VARIABLE);
    if (!path)
        return;
    name_process_file(path, name);
    int fd = open(name, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return; /* without the PID, the spawner waits for the full time limit */
    dprintf(fd, "%ld\n", (long)getpid());
    close(fd);
}

pid_t spawned_process(const char *path)
{
    long pid = 0;
    char name[PATH_MAX];
    name_process_file(path, name);
    FILE *file = fopen(name, "re");
    if (file && fscanf(file, "%ld\n", &pid) != 1)
        pid = 0;
    if (file)
        fclose(file);
    return (pid_t)pid;
}
