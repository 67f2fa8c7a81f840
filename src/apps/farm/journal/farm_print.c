/* farm_print.c - see farm_print.h.
 *
 * The output of a command is in a file of its own (logs/T/N.out). Once a task with --keep-order has
 * ended, all outputs are in the joined files instead. */
#include "apps/farm/journal/farm_print.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "apps/farm/commands/commands.h"
#include "apps/farm/commands/farm_template.h"
#include "apps/farm/journal/journal_tally.h"
#include "base/grow.h"
#include "base/private_mode.h"
#include "base/write_all.h"
#include "store/io/file.h"

enum { KINDS = 2, PIECE_BYTES = 1 << 16, PIPE_BYTES = 4096, TAG_BYTES = 1024 };

static const char *const endings[KINDS] = {"out", "err"};
static const char *const joined_names[KINDS] = {"stdout", "stderr"};

/* The content of the file `printed', which describes the piece of output being written. */
struct position {
    uint64_t skipped; /* the journal's first `skipped` settled commands are not printed */
    /* the command's index: in command order with in_order, else in ending order */
    uint64_t place;
    uint64_t from; /* the offset of the piece in the command's output */
    uint32_t kind, length;
    /* These describe the destination before the write. Inode 0 means it is not a regular file. */
    uint64_t device, inode, size;
};

struct farm_print {
    struct farm_print_settings settings;
    char run[PATH_MAX];
    int file; /* the descriptor of the file `printed' */
    bool was_cut;
    struct position last; /* the position that an earlier launcher saved */
    struct journal_tally tally;
    bool *is_skipped; /* for each command: it was printed before `resume --failed` */
    uint32_t *ended;  /* the commands in the order they ended; unused with in_order */
    uint32_t ended_count;
    uint64_t joined[KINDS]; /* where the outputs of the next command begin in the joined files */
    uint32_t place, kind;
    uint64_t from, landed; /* landed: bytes of the next piece that are printed already */
    int piece;             /* the descriptor of the output being printed, or -1 */
    uint64_t piece_begin;
    struct commands *tags;
    struct farm_text text;
};

/* ---- the saved position ---------------------------------------------------------------------- */

static struct position describe_output(int fd)
{
    struct stat status;
    struct position position = {.inode = 0};
    if (fstat(fd, &status) != 0 || !S_ISREG(status.st_mode))
        return position;
    bool appends = fcntl(fd, F_GETFL) & O_APPEND;
    position.device = status.st_dev;
    position.inode = status.st_ino;
    position.size = (uint64_t)(appends ? status.st_size : lseek(fd, 0, SEEK_CUR));
    return position;
}

/* Finds how much of an interrupted write arrived, from the size of the output file. A terminal or
 * pipe is assumed to have all of it. A truncated file gets all output again. */
static void take_position(struct farm_print *print)
{
    struct position *last = &print->last;
    struct position here = describe_output(last->kind == 0 ? STDOUT_FILENO : STDERR_FILENO);
    bool is_same = here.inode && here.inode == last->inode && here.device == last->device;
    if (is_same && here.size < last->size)
        last->place = last->from = last->kind = last->length = 0;
    else if (is_same && here.size - last->size < last->length)
        last->length = (uint32_t)(here.size - last->size);
}

static void open_position(struct farm_print *print)
{
    char path[PATH_MAX];
    print->file = -1;
    if (file_join(path, sizeof path, print->run, "printed", NULL) != ONWARD_OK)
        return;
    print->file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, private_mode(path, 0644));
    struct position *last = &print->last;
    print->was_cut = print->file >= 0 &&
                     pread(print->file, last, sizeof *last, 0) == (ssize_t)sizeof *last &&
                     last->kind < KINDS;
    if (print->was_cut) {
        take_position(print);
        return;
    }
    *last = (struct position){.place = 0};
    /* Reserve space for the position now, because outputs may fill the disk before any is printed.
     * If this fails, a restart after a kill may repeat some output. */
    if (print->file >= 0)
        (void)fallocate(print->file, FALLOC_FL_KEEP_SIZE, 0, sizeof *last);
}

int farm_print_skip(const char *run, uint32_t settled, struct error *error)
{
    char path[PATH_MAX];
    const struct position position = {.skipped = settled};
    int code = file_join(path, sizeof path, run, "printed", error);
    return code == ONWARD_OK ? file_replace(path, &position, sizeof position, error) : code;
}

void farm_print_end(struct farm_print *print)
{
    char path[PATH_MAX];
    if (file_join(path, sizeof path, print->run, "printed", NULL) == ONWARD_OK)
        unlink(path);
}

bool farm_print_was_cut(const struct farm_print *print)
{
    return print->was_cut;
}

/* ---- which command is next ----------------------------------------------------------------------
 */

/* Continues printing where an earlier launcher was interrupted. */
static void go_on(struct farm_print *print)
{
    print->kind = print->last.kind;
    print->from = print->last.from;
    print->landed = print->last.length;
}

struct farm_print *farm_print_create(const struct farm_print_settings *settings)
{
    struct farm_print *print = calloc(1, sizeof *print);
    if (!print)
        return NULL;
    size_t count = settings->count ? settings->count : 1;
    print->settings = *settings;
    print->piece = print->file = -1;
    snprintf(print->run, sizeof print->run, "%s", settings->run);
    print->is_skipped = calloc(count, sizeof *print->is_skipped);
    if (!print->is_skipped || !journal_tally_start(&print->tally, settings->count)) {
        farm_print_destroy(print);
        return NULL;
    }
    if (settings->has_tags)
        commands_open(print->run, "tags", true, &print->tags,
                      NULL); /* on failure, lines get no tags */
    open_position(print);
    if (print->last.place == 0)
        go_on(print);
    return print;
}

static void close_piece(struct farm_print *print)
{
    if (print->piece >= 0)
        close(print->piece);
    print->piece = -1;
}

void farm_print_destroy(struct farm_print *print)
{
    if (!print)
        return;
    close_piece(print);
    if (print->file >= 0)
        close(print->file);
    commands_close(print->tags);
    farm_text_clear(&print->text);
    journal_tally_clear(&print->tally);
    free(print->is_skipped);
    free(print->ended);
    free(print);
}

static void add_ended(struct farm_print *print, uint32_t subtask)
{
    uint32_t *ended = grow_by_one(print->ended, print->ended_count, sizeof *ended);
    if (!ended)
        return; /* the command's output stays in logs/ */
    print->ended = ended;
    print->ended[print->ended_count++] = subtask;
}

void farm_print_take(struct farm_print *print, const struct journal_record *record)
{
    if (!journal_tally_take(&print->tally, record))
        return;
    bool is_skipped = print->tally.done + print->tally.failed <= print->last.skipped;
    print->is_skipped[record->subtask] = is_skipped;
    if (!is_skipped && !print->settings.in_order)
        add_ended(print, record->subtask);
}

static void advance(struct farm_print *print, uint32_t subtask)
{
    for (int kind = 0; kind < KINDS; kind++)
        print->joined[kind] += print->tally.sizes[kind][subtask];
    close_piece(print);
    print->place++;
    print->kind = 0;
    print->from = print->landed = 0;
    if (print->place == print->last.place)
        go_on(print);
}

static bool find_next(struct farm_print *print, uint32_t *subtask)
{
    uint32_t count = print->settings.in_order ? print->settings.count : print->ended_count;
    for (; print->place < count; advance(print, *subtask)) {
        *subtask = print->settings.in_order ? print->place : print->ended[print->place];
        if (!print->tally.kinds[*subtask])
            return false;
        if (!print->is_skipped[*subtask] && print->place >= print->last.place)
            return true;
    }
    return false;
}

bool farm_print_has_next(struct farm_print *print)
{
    uint32_t subtask;
    return find_next(print, &subtask);
}

/* ---- printing a command's output ------------------------------------------------------------- */

static bool open_piece(struct farm_print *print, uint32_t subtask)
{
    char path[PATH_MAX + 64];
    if (print->piece >= 0)
        return true;
    commands_output_path(print->run, subtask + 1, endings[print->kind], path, sizeof path);
    print->piece = open(path, O_RDONLY | O_CLOEXEC);
    print->piece_begin = 0;
    if (print->piece >= 0 || !print->settings.in_order)
        return print->piece >= 0;
    snprintf(path, sizeof path, "%s/%s", print->run, joined_names[print->kind]);
    print->piece = open(path, O_RDONLY | O_CLOEXEC);
    print->piece_begin = print->joined[print->kind];
    return print->piece >= 0;
}

/* Appends the bytes to print->text, with the command's tag before each line. */
static int add_tags(struct farm_print *print, uint32_t subtask, const char *bytes, size_t count)
{
    static char tag[COMMANDS_MAX_BYTES + 1];
    char before = '\n';
    struct error error;
    int code = commands_text(print->tags, subtask, tag, &error);
    if (code == ONWARD_OK && print->from > 0 &&
        pread(print->piece, &before, 1, (off_t)(print->piece_begin + print->from - 1)) != 1)
        code = ONWARD_ERR_IO;
    tag[TAG_BYTES] = '\0';
    for (size_t at = 0, end; at < count && code == ONWARD_OK; at = end) {
        const char *newline = memchr(bytes + at, '\n', count - at);
        end = newline ? (size_t)(newline - bytes) + 1 : count;
        if (before == '\n') {
            farm_text_add(&print->text, tag, strlen(tag));
            farm_text_add(&print->text, "\t", 1);
        }
        farm_text_add(&print->text, bytes + at, end - at);
        before = bytes[end - 1];
    }
    return code;
}

static void save_position(struct farm_print *print, const struct position *position)
{
    if (print->file < 0 ||
        pwrite(print->file, position, sizeof *position, 0) == (ssize_t)sizeof *position)
        return;
    close(print->file); /* a restart after a kill will now repeat some output */
    print->file = -1;
}

/* Saves the position before writing, so that a restart can tell how much arrived. Returns false if
 * the write was incomplete. */
static bool write_text(struct farm_print *print)
{
    int fd = print->kind == 0 ? STDOUT_FILENO : STDERR_FILENO;
    size_t size = print->text.length, landed = print->landed < size ? print->landed : size;
    struct position position = describe_output(fd);
    position.skipped = print->last.skipped;
    position.place = print->place;
    position.from = print->from;
    position.kind = print->kind;
    position.length = (uint32_t)size;
    position.size -= position.size < landed ? position.size : landed;
    save_position(print, &position);
    size_t written = write_counted(fd, print->text.bytes + landed, size - landed);
    bool is_whole = written == size - landed || fd == STDERR_FILENO;
    print->landed = is_whole ? print->landed - landed : landed + written;
    if (is_whole)
        return true;
    int problem = errno;
    position.length = (uint32_t)print->landed;
    save_position(print, &position);
    errno = problem;
    return false;
}

/* Polls the destination and limits the write, so that a stalled reader cannot block the
 * launcher. */
static bool is_ready(int fd, size_t *most)
{
    struct stat status;
    struct pollfd output = {fd, POLLOUT, 0};
    if (fstat(fd, &status) == 0 && S_ISREG(status.st_mode))
        return true;
    *most = PIPE_BYTES;
    return poll(&output, 1, 0) != 0;
}

static enum farm_print_verdict print_piece(struct farm_print *print, uint32_t subtask, size_t *done)
{
    static char bytes[PIECE_BYTES];
    uint64_t left = print->tally.sizes[print->kind][subtask] - print->from;
    size_t most = sizeof bytes;
    if (!is_ready(print->kind == 0 ? STDOUT_FILENO : STDERR_FILENO, &most))
        return PRINT_WAITS;
    if (!open_piece(print, subtask))
        return PRINT_MISSING;
    ssize_t got = pread(print->piece, bytes, left < most ? left : most,
                        (off_t)(print->piece_begin + print->from));
    if (got <= 0)
        return PRINT_MISSING;
    print->text.length = 0;
    if (!print->tags)
        farm_text_add(&print->text, bytes, (size_t)got);
    if ((print->tags && add_tags(print, subtask, bytes, (size_t)got) != ONWARD_OK) ||
        print->text.lacks_memory)
        return PRINT_MISSING;
    if (!write_text(print))
        return errno == EPIPE ? PRINT_GONE : PRINT_MISSING;
    *done += (size_t)got;
    print->from += (uint64_t)got;
    return PRINT_DONE;
}

enum farm_print_verdict farm_print_some(struct farm_print *print, size_t bytes)
{
    enum farm_print_verdict verdict = PRINT_DONE;
    uint32_t subtask;
    size_t done = 0;
    while (verdict == PRINT_DONE && done < bytes && find_next(print, &subtask)) {
        if (print->from < print->tally.sizes[print->kind][subtask]) {
            verdict = print_piece(print, subtask, &done);
        } else if (print->kind + 1 < KINDS) {
            close_piece(print);
            print->kind++;
            print->from = 0;
        } else {
            advance(print, subtask);
        }
    }
    return verdict;
}
