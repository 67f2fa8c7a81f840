/* farm_again.c - see farm_again.h.
 *
 * Outputs that were joined in order are first split into one file per command, because the task
 * joins them again at its end. */
#include "cli/farm/farm_again.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <sys/stat.h>
#include <unistd.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/journal/farm_print.h"
#include "apps/farm/journal/journal_again.h"
#include "apps/farm/journal/journal_tally.h"
#include "base/say.h"
#include "store/io/file.h"

enum { PIECE_BYTES = 1 << 18 };

static int copy_piece(int from, uint64_t at, uint64_t size, const char *path, struct error *error)
{
    static char bytes[PIECE_BYTES];
    char temporary[PATH_MAX];
    int fd;
    int code = file_temporary(path, temporary, sizeof temporary, &fd, error);
    if (code != ONWARD_OK)
        return code;
    for (uint64_t done = 0, part; done < size && code == ONWARD_OK; done += part) {
        part = size - done < sizeof bytes ? size - done : sizeof bytes;
        code = file_read_at(from, bytes, part, at + done, path, error);
        if (code == ONWARD_OK)
            code = file_write_at(fd, bytes, part, done, path, error);
    }
    return file_finish(code, fd, temporary, path, NULL, error);
}

/* Splits a joined output into one file per command. If the file is missing, there is nothing to
 * split. */
static int take_apart(const char *run, const char *name, const char *ending, const uint64_t *bytes,
                      uint32_t count, struct error *error)
{
    char path[PATH_MAX];
    int fd;
    uint64_t at = 0;
    int code = file_join(path, sizeof path, run, name, error);
    if (code == ONWARD_OK)
        code = file_open(path, &fd, error);
    if (code != ONWARD_OK)
        return code == ONWARD_ERR_NOT_FOUND ? ONWARD_OK : code;
    for (uint32_t i = 0; i < count && code == ONWARD_OK; at += bytes[i++]) {
        commands_output_path(run, i + 1, ending, path, sizeof path);
        if (bytes[i] > 0)
            code = copy_piece(fd, at, bytes[i], path, error);
    }
    close(fd);
    return code;
}

static int remove_named(const char *run, const char *name, struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, run, name, error);
    if (code != ONWARD_OK || unlink(path) == 0 || errno == ENOENT)
        return code;
    return error_set_errno(error, ONWARD_ERR_IO, errno, "%s", path);
}

static int reopen(const char *run, const char *journal, const struct journal_tally *tally,
                  uint32_t count, struct error *error)
{
    /* The completion record is removed first. Joined outputs are removed only after being split. */
    static const char *const ended[] = {"complete.json", "status.json", "summary.json", "stdout",
                                        "stderr"};
    uint32_t dropped, settled = 0;
    int code = take_apart(run, "stdout", "out", tally->sizes[0], count, error);
    if (code == ONWARD_OK)
        code = take_apart(run, "stderr", "err", tally->sizes[1], count, error);
    for (size_t i = 0; i < sizeof ended / sizeof *ended && code == ONWARD_OK; i++)
        code = remove_named(run, ended[i], error);
    if (code == ONWARD_OK)
        code = journal_reopen_failed(journal, count, &dropped, &settled, error);
    return code == ONWARD_OK ? farm_print_skip(run, settled, error) : code;
}

int farm_reopen_failed(void *task_record, const char *run, struct error *error)
{
    const struct task_record *record = task_record;
    uint32_t count = record->subtask_count;
    char path[PATH_MAX];
    struct journal_tally tally = {.kinds = NULL};
    int code = file_join(path, sizeof path, run, "journal", error);
    if (code == ONWARD_OK)
        code = journal_tally_read(&tally, path, count, error);
    if (code == ONWARD_OK && tally.failed == 0)
        say("no command of task %s has failed", record->task);
    else if (code == ONWARD_OK)
        code = reopen(run, path, &tally, count, error);
    journal_tally_clear(&tally);
    return code;
}
