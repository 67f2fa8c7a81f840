/* spawned.c - the environment travels as hexadecimal digits, since its bytes need not be text. Each
 * NAME=VALUE ends in a NUL. */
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
#include "base/write_all.h"

extern char **environ;

static const char *const of_one_process[] = {
    "PMIX_", "PMI_", "PRTE_", "OMPI_", SPAWNED_VARIABLE, CHANNEL_VARIABLE "=", NULL};

/* `inherited` has `size` bytes of variables, each with its NUL. */
static bool is_handed_down(const char *entry, const char *inherited, size_t size)
{
    if (begins_with_any(entry, of_one_process))
        return false;
    for (const char *each = inherited; each < inherited + size; each += strlen(each) + 1)
        if (!strcmp(each, entry))
            return begins_with(entry, "ONWARD_"); /* The task's settings are the same everywhere. */
    return true;
}

static void encode(FILE *stream, const char *text, bool ends)
{
    for (size_t i = 0, size = strlen(text) + ends; i < size; i++)
        fprintf(stream, "%02x", (unsigned char)text[i]);
}

char *spawned_encode_environment(pid_t daemon, const char *end_key)
{
    enum { INHERITED_BYTES = 1 << 21 };
    char *text = NULL;
    size_t length;
    FILE *stream = open_memstream(&text, &length);
    if (!stream)
        return NULL;
    char *inherited = daemon > 0 ? malloc(INHERITED_BYTES) : NULL;
    size_t size = inherited ? process_read_file(daemon, "environ", inherited, INHERITED_BYTES) : 0;
    for (char **entry = environ; *entry; entry++)
        if (is_handed_down(*entry, inherited ? inherited : "", size))
            encode(stream, *entry, true);
    free(inherited);
    encode(stream, SPAWNED_END_VARIABLE "=", false);
    encode(stream, end_key, true);
    if (fclose(stream) == 0)
        return text;
    free(text);
    return NULL;
}

int spawned_write(const char *path, const char *environment, struct error *error)
{
    unlink(path); /* a process that is reading the old file keeps it */
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    bool is_whole = fd >= 0 && write_all(fd, environment, strlen(environment));
    if ((fd >= 0 && close(fd) != 0) || !is_whole)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    return ONWARD_OK;
}

/* Decodes the digits in place, up to the first other character. */
static void set_variables(char *digits, const char *prefix)
{
    size_t size = strspn(digits, "0123456789abcdef") / 2;
    for (size_t i = 0; i < size; i++)
        digits[i] = (char)strtol((char[]){digits[2 * i], digits[2 * i + 1], '\0'}, NULL, 16);
    for (char *entry = digits, *end; (end = memchr(entry, '\0', size - (size_t)(entry - digits)));
         entry = end + 1) {
        char *value = strchr(entry, '=');
        if (!value || !begins_with(entry, prefix))
            continue;
        *value++ = '\0';
        setenv(entry, value, 1);
    }
}

bool spawned_fetch_environment(void)
{
    enum { ANSWER_LIMIT_S = 20 };
    static const char field[] = "\"value\":\"";
    int call = keeper_call_expect(NULL, getenv(SPAWNED_VARIABLE));
    char *answer = keeper_call_await(&call, ANSWER_LIMIT_S);
    char *value = answer ? strstr(answer, field) : NULL;
    bool is_answered = value != NULL;
    keeper_call_end(&call);
    if (is_answered)
        set_variables(value + strlen(field), "");
    free(answer);
    return is_answered;
}

void spawned_read_settings(void)
{
    const char *path = getenv(SPAWNED_VARIABLE);
    FILE *file = path && *path == '/' ? fopen(path, "re") : NULL;
    char *digits = NULL;
    size_t room = 0;
    if (file && getline(&digits, &room, file) > 0)
        set_variables(digits, "ONWARD_");
    free(digits);
    if (file)
        fclose(file);
}
