/* mirror_index.c - see mirror_index.h. */
#include "preload/files/mirror_index.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "preload/files/job.h"

static struct {
    char path[PATH_MAX]; /* "": this process has written nothing yet */
    struct bytes queue;
    int64_t time_ns;
} own;

static void enqueue(struct entry_head head, const char *path, const char *text)
{
    int64_t now_ns = read_clock_ns(CLOCK_REALTIME);
    if (!*own.path && own.queue.size == 0)
        entries_begin(&own.queue);
    head.time_ns = own.time_ns = now_ns > own.time_ns ? now_ns : own.time_ns + 1;
    entry_encode(&own.queue, head, path, text);
}

void mirror_index_add(const char *path, const struct output *output)
{
    char text[4 * MIRROR_NAME_BYTES];
    struct entry_head head = entry_head(ENTRY_KEPT, output->size);
    head.host = output->host;
    head.rank = output->rank;
    snprintf(text, sizeof text, "%u %o %" PRIu64 " %" PRId64 " %s %s", output->flags, output->mode,
             output->inode, output->modified_ns, output->link, output->copy);
    enqueue(head, path, text);
}

void mirror_index_add_base(void)
{
    enqueue(entry_head(ENTRY_BASE, 0), files.run, "");
}

void mirror_index_flush(void)
{
    if (own.queue.size == 0)
        return;
    int fd = *own.path || job_path(own.path, "index.%d.%ld.%" PRId64, files.rank, (long)getpid(),
                                   own.time_ns)
                 ? open(own.path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600)
                 : -1;
    bool is_written = fd >= 0 && !own.queue.has_failed &&
                      write_all(fd, own.queue.data, own.queue.size) &&
                      (!files.is_run_on_network || fdatasync(fd) == 0);
    if (fd < 0 || close(fd) != 0 || !is_written) {
        files_warn(own.path, "cannot be written, so a requeue may lose outputs: %s",
                   strerror(errno));
        *own.path = '\0'; /* No entry may follow a torn one. */
    }
    own.queue.size = 0;
}

void mirror_index_close(void)
{
    mirror_index_flush();
    *own.path = '\0';
}

static int read_all(struct entries *entries, struct index_choice choice, bool *has_ranks)
{
    char path[PATH_MAX];
    int code = ONWARD_OK, rank;
    DIR *folder = job_path(path, ".") ? opendir(path) : NULL;
    for (const struct dirent *file; folder && code == ONWARD_OK && (file = readdir(folder));) {
        if (sscanf(file->d_name, "index.%d.", &rank) != 1 || !job_path(path, "%s", file->d_name))
            continue;
        *has_ranks |= rank != LAUNCHER_RANK;
        if (rank <= 0 || !choice.has_rank || choice.has_rank(choice.context, rank))
            code = entries_read(entries, path);
    }
    if (folder)
        closedir(folder);
    return code;
}

/* The entries come newest first, so `ended` has the paths that have been removed later. */
static bool take(struct table *outputs, struct table *ended, const struct entry *entry)
{
    struct output output = {
        .rank = entry->head.rank, .host = entry->head.host, .size = entry->head.number};
    if (sscanf(entry->other, "%u %o %" SCNu64 " %" SCNd64 " %63s %63s", &output.flags, &output.mode,
               &output.inode, &output.modified_ns, output.link, output.copy) != 6 ||
        table_find_above(ended, entry->path))
        return true;
    if (output.mode == 0 && !table_add(ended, entry->path))
        return false;
    if (table_find(outputs, entry->path) || (output.mode == 0 && !(output.flags & OUTPUT_REMOVED)))
        return true;
    struct output *stored = table_make(outputs, entry->path, sizeof *stored);
    if (stored)
        *stored = output;
    return stored != NULL;
}

int mirror_index_load(struct mirror_index *index, struct index_choice choice)
{
    struct entries entries = {0};
    struct table ended = {0};
    int64_t base = 0;
    *index = (struct mirror_index){.has_ranks = false};
    int code = read_all(&entries, choice, &index->has_ranks);
    entries_sort(&entries);
    index->newest_start = entries.count > 0 ? entries.at[entries.count - 1].head.start : 0;
    for (size_t i = entries.count; code == ONWARD_OK && i-- > 0;) {
        const struct entry *entry = &entries.at[i];
        if (entry->head.kind == ENTRY_BASE && base == 0)
            base = entry->head.start;
        if (entry->head.kind == ENTRY_KEPT && entry->head.start >= base &&
            choice.takes(choice.context, entry, index->newest_start) &&
            !take(&index->outputs, &ended, entry))
            code = error_set(&files.error, ONWARD_ERR_MEMORY, "no memory for the task's outputs");
    }
    table_clear(&ended);
    entries_free(&entries);
    return code;
}
