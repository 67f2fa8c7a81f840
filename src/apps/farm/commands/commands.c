/* commands.c - writes and reads a farm's commands; see commands.h. */
#include "apps/farm/commands/commands.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/io/file.h"

enum {
    HEAD_BYTES = 29, /* the length of the first line */
    BUFFER_BYTES = 1 << 16,
    EVERY = 64, /* the index has one offset for so many subtasks */
    PER_DIRECTORY = 1000
};

static const char head_format[] = "onward-commands 1 %10u\n";

struct commands_writer {
    FILE *file;
    uint32_t count;
};

int commands_begin(struct commands_writer **writer, struct error *error)
{
    *writer = calloc(1, sizeof **writer);
    if (*writer && ((*writer)->file = tmpfile()) != NULL &&
        fprintf((*writer)->file, head_format, 0u) == HEAD_BYTES)
        return ONWARD_OK;
    int problem = errno;
    commands_discard(*writer);
    *writer = NULL;
    return error_set_errno(error, ONWARD_ERR_IO, problem, "a temporary file for the commands");
}

static int fail_write(struct error *error)
{
    return error_set_errno(error, ONWARD_ERR_IO, errno, "the temporary file of the commands");
}

int commands_add(struct commands_writer *writer, const char *command, size_t length,
                 struct error *error)
{
    if (length >= COMMANDS_MAX_BYTES)
        return error_set(error, ONWARD_ERR_INPUT,
                         "a command of %zu bytes: expected at most %d, which is what can be run",
                         length, COMMANDS_MAX_BYTES - 1);
    if (writer->count == COMMANDS_MAX_COUNT)
        return error_set(error, ONWARD_ERR_INPUT, "more than %d commands", COMMANDS_MAX_COUNT);
    if (fwrite(command, 1, length, writer->file) != length || putc('\0', writer->file) == EOF)
        return fail_write(error);
    writer->count++;
    return ONWARD_OK;
}

uint32_t commands_added(const struct commands_writer *writer)
{
    return writer->count;
}

int commands_print(struct commands_writer *writer, FILE *to, struct error *error)
{
    int c;
    if (fseek(writer->file, HEAD_BYTES, SEEK_SET) != 0)
        return fail_write(error);
    while ((c = getc(writer->file)) != EOF)
        putc(c ? c : '\n', to);
    return ferror(writer->file) ? fail_write(error) : ONWARD_OK;
}

void commands_beginning(struct commands_writer *writer, char *text, size_t text_bytes)
{
    fflush(writer->file); /* A failure stays with the file, and commands_publish reports it. */
    ssize_t size = pread(fileno(writer->file), text, text_bytes - 1, HEAD_BYTES);
    ssize_t end = 0;
    for (ssize_t i = 0; i < size; i++)
        if (text[i] == '\0') {
            text[i] = '\n';
            end = i + 1;
        }
    text[end] = '\0';
}

void commands_discard(struct commands_writer *writer)
{
    if (writer && writer->file)
        fclose(writer->file);
    free(writer);
}

int commands_copy(FILE *from, uint64_t *size, FILE *to, const char *path, struct error *error)
{
    static char bytes[BUFFER_BYTES];
    for (size_t got = 1; *size > 0 && got > 0; *size -= got) {
        got = fread(bytes, 1, *size < sizeof bytes ? *size : sizeof bytes, from);
        if (ferror(from) || fwrite(bytes, 1, got, to) != got)
            return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    }
    return ONWARD_OK;
}

static int compare_with(FILE *ours, const char *path, struct error *error)
{
    int byte, their_byte;
    FILE *theirs = fopen(path, "re");
    if (!theirs)
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
    do {
        byte = getc(ours);
        their_byte = getc(theirs);
    } while (byte == their_byte && byte != EOF);
    fclose(theirs);
    if (ferror(ours))
        return fail_write(error);
    if (byte != their_byte)
        return error_set(error, ONWARD_ERR_OTHER_TASK,
                         "%s: this task has other commands: expected another --task, or "
                         "`onward resume' to go on with those",
                         path);
    return ONWARD_OK;
}

int commands_publish(struct commands_writer *writer, const char *path, struct error *error)
{
    struct file_stream stream;
    uint64_t all = UINT64_MAX;
    if (fseek(writer->file, 0, SEEK_SET) != 0 ||
        fprintf(writer->file, head_format, writer->count) != HEAD_BYTES ||
        fseek(writer->file, 0, SEEK_SET) != 0 || ferror(writer->file))
        return fail_write(error);
    if (access(path, F_OK) == 0)
        return compare_with(writer->file, path, error);
    int code = file_stream_open(&stream, path, error);
    if (code != ONWARD_OK)
        return code;
    code = commands_copy(writer->file, &all, stream.file, path, error);
    return file_stream_finish(code, &stream, error);
}

struct commands {
    FILE *file;
    uint32_t count;
    off_t *index;  /* the offset of every EVERYth command, or NULL */
    uint32_t next; /* the subtask at the file's position; `count` if there is none */
    char *line;    /* for getdelim */
    size_t line_room;
    char path[4096];
};

/* Moves behind the command at the file's position, and sets *length to that of the command. */
static int skip_one(struct commands *commands, uint32_t *length, struct error *error)
{
    clearerr(commands->file);
    ssize_t got = getdelim(&commands->line, &commands->line_room, '\0', commands->file);
    if (ferror(commands->file))
        return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", commands->path);
    if (got <= 0 || got > COMMANDS_MAX_BYTES || commands->line[got - 1] != '\0')
        return error_set(error, ONWARD_ERR_CORRUPT, "%s: expected %u commands that end in NUL",
                         commands->path, commands->count);
    *length = (uint32_t)got - 1;
    return ONWARD_OK;
}

static int build_index(struct commands *commands, struct error *error)
{
    commands->index = malloc((commands->count / EVERY + 1) * sizeof *commands->index);
    if (!commands->index)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", commands->path);
    for (uint32_t length; commands->next < commands->count; commands->next++) {
        if (commands->next % EVERY == 0)
            commands->index[commands->next / EVERY] = ftello(commands->file);
        int code = skip_one(commands, &length, error);
        if (code != ONWARD_OK)
            return code;
    }
    if (getc(commands->file) != EOF)
        return error_set(error, ONWARD_ERR_CORRUPT,
                         "%s: more than the %u commands of its first line", commands->path,
                         commands->count);
    return ONWARD_OK;
}

static int read_head(struct commands *commands, struct error *error)
{
    char head[HEAD_BYTES + 1] = "", expected[HEAD_BYTES + 1];
    if (fread(head, 1, HEAD_BYTES, commands->file) != HEAD_BYTES ||
        sscanf(head, "onward-commands 1 %10u", &commands->count) != 1 ||
        snprintf(expected, sizeof expected, head_format, commands->count) != HEAD_BYTES ||
        strcmp(head, expected) != 0)
        return error_set(error, ONWARD_ERR_CORRUPT, "%s: expected the commands of a farm",
                         commands->path);
    return ONWARD_OK;
}

int commands_open(const char *run, const char *name, bool with_index, struct commands **result,
                  struct error *error)
{
    struct commands *commands = calloc(1, sizeof *commands);
    *result = NULL;
    if (!commands)
        return error_set(error, ONWARD_ERR_MEMORY, "%s: out of memory", name);
    int code = file_join(commands->path, sizeof commands->path, run, name, error);
    if (code == ONWARD_OK && !(commands->file = fopen(commands->path, "re")))
        code = error_set_errno(error, errno == ENOENT ? ONWARD_ERR_NOT_FOUND : ONWARD_ERR_IO, errno,
                               "%s", commands->path);
    if (code == ONWARD_OK)
        code = read_head(commands, error);
    if (code == ONWARD_OK && with_index)
        code = build_index(commands, error);
    if (code == ONWARD_OK)
        *result = commands;
    else
        commands_close(commands);
    return code;
}

void commands_close(struct commands *commands)
{
    if (!commands)
        return;
    if (commands->file)
        fclose(commands->file);
    free(commands->index);
    free(commands->line);
    free(commands);
}

uint32_t commands_count(const struct commands *commands)
{
    return commands->count;
}

int commands_find(struct commands *commands, uint32_t subtask, uint64_t *offset, uint32_t *length,
                  struct error *error)
{
    int code = ONWARD_OK;
    if (!commands->index || subtask >= commands->count)
        return error_set(error, ONWARD_ERR_ARGUMENT, "%s: command %u of %u", commands->path,
                         subtask, commands->count);
    uint32_t at = commands->next;
    if (subtask < at || subtask - at >= EVERY) { /* too far to scan from the last lookup */
        at = subtask / EVERY * EVERY;
        if (fseeko(commands->file, commands->index[subtask / EVERY], SEEK_SET) != 0)
            code = error_set_errno(error, ONWARD_ERR_IO, errno, "%s", commands->path);
    }
    for (; at <= subtask && code == ONWARD_OK; at++) {
        *offset = (uint64_t)ftello(commands->file);
        code = skip_one(commands, length, error);
    }
    commands->next = code == ONWARD_OK ? at : commands->count;
    return code;
}

int commands_read(const struct commands *commands, uint64_t offset, uint32_t length, char *text,
                  struct error *error)
{
    int code = file_read_at(fileno(commands->file), text, (size_t)length + 1, offset,
                            commands->path, error);
    if (code == ONWARD_OK && (text[length] != '\0' || strlen(text) != length))
        code = error_set(error, ONWARD_ERR_CORRUPT, "%s: no command of %u bytes at %llu",
                         commands->path, length, (unsigned long long)offset);
    return code;
}

int commands_text(struct commands *commands, uint32_t subtask, char *text, struct error *error)
{
    uint64_t offset = 0;
    uint32_t length = 0;
    int code = commands_find(commands, subtask, &offset, &length, error);
    if (code == ONWARD_OK)
        code = commands_read(commands, offset, length, text, error);
    if (code != ONWARD_OK)
        text[0] = '\0';
    return code;
}

void commands_output_path(const char *run, uint32_t subtask, const char *kind, char *path,
                          size_t path_bytes)
{
    snprintf(path, path_bytes, "%s/logs/%u/%u.%s", run, subtask / PER_DIRECTORY, subtask, kind);
}
