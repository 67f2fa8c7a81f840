/* mappings.c - see mappings.h. */
#include "files/mappings.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

void mappings_visit(void (*visit)(struct mapping *))
{
    char *line = NULL, *path, access[5];
    size_t room = 0;
    void *begin, *end;
    unsigned long long offset;
    FILE *maps = fopen("/proc/self/maps", "re");
    while (maps && getline(&line, &room, maps) > 0) {
        line[strcspn(line, "\n")] = '\0';
        if (sscanf(line, "%p-%p %4s %llx", &begin, &end, access, &offset) != 4 ||
            strcmp(access, "rw-s") != 0 || !(path = strchr(line, '/')) || !path_exists(path))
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
