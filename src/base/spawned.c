/* spawned.c - the environment file has lines of NAME=VALUE. A value with a line break is left out,
 * since it is usually a shell function. */
#include "base/spawned.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/keeper_call.h"
#include "base/match.h"
#include "base/process.h"

extern char **environ;

static const char *const of_one_process[] = {
    "PMIX_", "PMI_", "PRTE_", "OMPI_", SPAWNED_VARIABLE, CHANNEL_VARIABLE "=", NULL};

/* `inherited` has `size` bytes of variables, each with its NUL. */
static bool is_handed_down(const char *entry, const char *inherited, size_t size)
{
    if (begins_with_any(entry, of_one_process) || strchr(entry, '\n'))
        return false;
    for (const char *each = inherited; each < inherited + size; each += strlen(each) + 1)
        if (!strcmp(each, entry))
            return begins_with(entry, "ONWARD_"); /* The task's settings are the same everywhere. */
    return true;
}

int spawned_write(const char *path, pid_t daemon, const char *end_key, struct error *error)
{
    enum { INHERITED_BYTES = 1 << 21 };
    unlink(path); /* a process that is reading the old file keeps it */
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    FILE *file = fd >= 0 ? fdopen(fd, "w") : NULL;
    if (!file)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    char *inherited = daemon > 0 ? malloc(INHERITED_BYTES) : NULL;
    size_t size = inherited ? process_read_file(daemon, "environ", inherited, INHERITED_BYTES) : 0;
    for (char **entry = environ; *entry; entry++)
        if (is_handed_down(*entry, inherited ? inherited : "", size))
            fprintf(file, "%s\n", *entry);
    free(inherited);
    fprintf(file, SPAWNED_END_VARIABLE "=%s\n", end_key);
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
