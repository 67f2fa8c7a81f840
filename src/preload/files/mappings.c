/* mappings.c - see mappings.h. */
#include "preload/files/mappings.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "preload/files/doubts.h"
#include "preload/files/kept.h"
#include "preload/files/scratch.h"

static struct table made_private; /* by "/ADDRESS/PATH" */
static struct {
    char place[PATH_MAX];
    const char *path;
} wanted;

static void visit_all(const char *kind, void (*visit)(struct mapping *))
{
    char *line = NULL, *path, access[5];
    size_t room = 0;
    void *begin, *end;
    unsigned long long offset;
    FILE *maps = fopen("/proc/self/maps", "re");
    while (maps && getline(&line, &room, maps) > 0) {
        line[strcspn(line, "\n")] = '\0';
        if (sscanf(line, "%p-%p %4s %llx", &begin, &end, access, &offset) != 4 ||
            strcmp(access, kind) != 0 || !(path = strchr(line, '/')) || !path_exists(path))
            continue;
        struct mapping mapping = {begin, (size_t)((char *)end - (char *)begin), (int64_t)offset,
                                  ""};
        if (path_join(mapping.path, path, ""))
            visit(&mapping);
    }
    if (maps)
        fclose(maps);
    free(line);
}

void mappings_visit(void (*visit)(struct mapping *))
{
    visit_all("rw-s", visit);
}

bool mapping_move(const struct mapping *mapping, const char *place, bool is_shared)
{
    struct stat status;
    int fd = open(place, O_RDWR | O_CLOEXEC);
    int flags = MAP_FIXED | (is_shared ? MAP_SHARED : MAP_PRIVATE | MAP_NORESERVE);
    bool is_done =
        fd >= 0 && fstat(fd, &status) == 0 &&
        status.st_size + sysconf(_SC_PAGESIZE) > mapping->offset + (int64_t)mapping->length &&
        mmap(mapping->begin, mapping->length, PROT_READ | PROT_WRITE, flags, fd, mapping->offset) ==
            mapping->begin;
    if (fd >= 0)
        close(fd);
    return is_done;
}

void mapping_protect(const struct mapping *mapping, const char *path)
{
    char place[PATH_MAX];
    struct stat status;
    static int64_t copied_bytes; /* A script may map a thousand shards of its data. */
    if (stat(mapping->path, &status) != 0 ||
        (status.st_size <= KEPT_MOST_COPIED &&
         (copied_bytes += status.st_size) <= 4 * KEPT_MOST_COPIED &&
         scratch_change(path, 0, place) && mapping_move(mapping, place, true)))
        return;
    if (!mapping_move(mapping, mapping->path, false))
        files_warn(path, "is mapped into memory, and may get writes that are repeated");
    else if (path_format(place, "/%p%s", (void *)mapping->begin, mapping->path))
        table_add_text(&made_private, place, path);
}

static void protect_wanted(struct mapping *mapping)
{
    if (!strcmp(mapping->path, wanted.place))
        mapping_protect(mapping, wanted.path);
}

void mappings_protect(int fd, const char *path)
{
    wanted.path = path;
    if (path_of_descriptor(fd, wanted.place) && !path_below(wanted.place, files.scratch))
        mappings_visit(protect_wanted);
}

static void share_again(struct mapping *mapping)
{
    char key[PATH_MAX];
    const struct row *row = path_format(key, "/%p%s", (void *)mapping->begin, mapping->path)
                                ? table_find(&made_private, key)
                                : NULL;
    if (row && !mapping_move(mapping, row->value, true))
        doubts_add(row->value, "is mapped into memory, and what the program writes there is lost");
}

void mappings_share_again(void)
{
    if (made_private.count > 0)
        visit_all("rw-p", share_again);
    table_clear(&made_private);
}
