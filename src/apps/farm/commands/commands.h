/* commands.h - the file `commands' in a farm's run directory. With this copy, a task can resume
 * even if the user's input has changed or is gone.
 *
 *     onward-commands 1 COUNT\n     COUNT right-aligned to 10 columns
 *     COMMAND\0 COMMAND\0 ...
 *
 * A command holds any bytes but NUL (newlines too). Subtask k, from 0, follows the first k NULs.
 * The controller sends workers a command's offset instead of its text, to keep messages short. */
#ifndef FARM_COMMANDS_H
#define FARM_COMMANDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "base/error.h"

enum { COMMANDS_MAX_COUNT = 1 << 28 };
enum { COMMANDS_MAX_BYTES = 131071 }; /* includes the NUL; the limit of execve(2) */

/* A writer fills an anonymous file first, so that bad input leaves nothing behind. */
struct commands_writer;
int commands_begin(struct commands_writer **writer, struct error *error);
/* Appends one command of length bytes, which may not hold NUL. ERR_INPUT when it is too long. */
int commands_add(struct commands_writer *writer, const char *command, size_t length,
                 struct error *error);
uint32_t commands_added(const struct commands_writer *writer);
/* Stores the commands at path, atomically. An existing file is never replaced; if it differs, the
 * result is ERR_OTHER_TASK. */
int commands_publish(struct commands_writer *writer, const char *path, struct error *error);
/* Prints each command, followed by a newline. */
int commands_print(struct commands_writer *writer, FILE *to, struct error *error);
/* Copies the first commands that fit into text, each followed by a newline. */
void commands_beginning(struct commands_writer *writer, char *text, size_t text_bytes);
void commands_discard(struct commands_writer *writer); /* NULL is allowed */

/* Builds the path RUN/logs/T/N.KIND of a subtask's output. N is the subtask, counted from 1 here,
 * and T is N / 1000. KIND is out or err. */
void commands_output_path(const char *run, uint32_t subtask, const char *kind, char *path,
                          size_t path_bytes);
/* Copies *size bytes, or up to the end of `from`, and leaves in *size how many were not there.
 * `path` is for the message. */
int commands_copy(FILE *from, uint64_t *size, FILE *to, const char *path, struct error *error);

struct commands;
/* commands_find and commands_text need with_index. The index costs one pass over the file, and 8
 * bytes per 64 commands. */
int commands_open(const char *run, const char *name, bool with_index, struct commands **commands,
                  struct error *error);
void commands_close(struct commands *commands); /* NULL is allowed */
uint32_t commands_count(const struct commands *commands);
/* Where the command of a subtask is, and its length without the NUL. */
int commands_find(struct commands *commands, uint32_t subtask, uint64_t *offset, uint32_t *length,
                  struct error *error);
/* Reads a command into text (length + 1 bytes). */
int commands_read(const struct commands *commands, uint64_t offset, uint32_t length, char *text,
                  struct error *error);

/* Finds and reads a subtask's command. text needs room for the command and its NUL, and is "" after
 * a failure. */
int commands_text(struct commands *commands, uint32_t subtask, char *text, struct error *error);

#endif
