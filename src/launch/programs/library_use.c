/* library_use.c - searches a program's file for the name libonward, and asks the dynamic linker for
 * the program's libraries. No code of the program runs. */
#include "launch/programs/library_use.h"

#include <elf.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/process/captured_command.h"

static const double list_limit_s = 10;

/* Returns the path of an ELF file's dynamic linker, pointing into `bytes`, or NULL. */
static const char *linker_of(const unsigned char *bytes, size_t size)
{
    Elf64_Ehdr head;
    Elf64_Phdr part;
    if (size < sizeof head || memcmp(bytes, ELFMAG, SELFMAG) != 0 || bytes[EI_CLASS] != ELFCLASS64)
        return NULL;
    memcpy(&head, bytes, sizeof head);
    for (unsigned i = 0; i < head.e_phnum; i++) {
        uint64_t at = head.e_phoff + (uint64_t)i * sizeof part;
        if (at > size || size - at < sizeof part)
            return NULL;
        memcpy(&part, bytes + at, sizeof part);
        bool fits = part.p_offset <= size && part.p_filesz <= size - part.p_offset;
        if (part.p_type == PT_INTERP && fits && part.p_filesz > 0 &&
            bytes[part.p_offset + part.p_filesz - 1] == '\0')
            return (const char *)bytes + part.p_offset;
    }
    return NULL;
}

static bool is_among_libraries(const char *linker, const char *path, const char *library)
{
    static struct captured_result result;
    char *const command[] = {(char *)linker, (char *)"--list", (char *)path, NULL};
    return captured_run(command, list_limit_s, &result, NULL) == ONWARD_OK &&
           strstr(result.output, library) != NULL;
}

static bool uses(const char *path, const char *library)
{
    struct stat status;
    bool is_used = false;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return false;
    void *bytes = MAP_FAILED;
    if (fstat(fd, &status) == 0 && status.st_size > 0)
        bytes = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    close(fd);
    if (bytes == MAP_FAILED)
        return false;
    size_t size = (size_t)status.st_size;
    const char *linker = linker_of(bytes, size);
    is_used = memmem(bytes, size, library, strlen(library)) ||
              (linker && is_among_libraries(linker, path, library));
    munmap(bytes, size);
    return is_used;
}

bool library_is_used(const char *path)
{
    return uses(path, "libonward");
}

bool library_of_world_is_used(const char *path)
{
    return uses(path, "libonward-world.so");
}

bool library_keep_is_used(const char *path)
{
    return uses(path, "onward_keep");
}
