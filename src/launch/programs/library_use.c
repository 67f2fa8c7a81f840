/* library_use.c - searches a program's file for the name libonward, and asks the dynamic linker for
 * the program's libraries. No code of the program runs. */
#include "launch/programs/library_use.h"

#include <ctype.h>
#include <elf.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/match.h"
#include "base/path_traits.h"
#include "base/process/captured_command.h"
#include "launch/programs/find.h"

static const double list_limit_s = 10;

/* Finds an ELF file's segment of that type, which then lies within the bytes. */
static bool find_segment(const unsigned char *bytes, size_t size, uint32_t type, Elf64_Phdr *part)
{
    Elf64_Ehdr head;
    if (size < sizeof head || memcmp(bytes, ELFMAG, SELFMAG) != 0 || bytes[EI_CLASS] != ELFCLASS64)
        return false;
    memcpy(&head, bytes, sizeof head);
    for (unsigned i = 0; i < head.e_phnum; i++) {
        uint64_t at = head.e_phoff + (uint64_t)i * sizeof *part;
        if (at > size || size - at < sizeof *part)
            return false;
        memcpy(part, bytes + at, sizeof *part);
        if (part->p_type == type)
            return part->p_offset <= size && part->p_filesz <= size - part->p_offset;
    }
    return false;
}

/* Returns the path of an ELF file's dynamic linker, pointing into `bytes`, or NULL. */
static const char *linker_of(const unsigned char *bytes, size_t size)
{
    Elf64_Phdr part;
    return find_segment(bytes, size, PT_INTERP, &part) && part.p_filesz > 0 &&
                   bytes[part.p_offset + part.p_filesz - 1] == '\0'
               ? (const char *)bytes + part.p_offset
               : NULL;
}

/* Returns the dynamic linker's list of the program's libraries, or "". A start asks several times.
 */
static const char *list_libraries(const char *linker, const char *path)
{
    static struct captured_result result;
    static char listed[PATH_MAX];
    char real[PATH_MAX];
    char *const command[] = {(char *)linker, (char *)"--list", (char *)path, NULL};
    if (!linker || !realpath(path, real))
        return "";
    if (strcmp(listed, real) != 0)
        strcpy(listed, captured_run(command, list_limit_s, &result, NULL) == ONWARD_OK ? real : "");
    return *listed ? result.output : "";
}

/* Returns MAP_FAILED for a file that cannot be read. */
static void *map_file(const char *path, size_t *size)
{
    struct stat status;
    void *bytes = MAP_FAILED;
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return bytes;
    if (fstat(fd, &status) == 0 && (*size = (size_t)status.st_size) > 0)
        bytes = mmap(NULL, *size, PROT_READ, MAP_PRIVATE, fd, 0);
    close(fd);
    return bytes;
}

static bool uses(const char *path, const char *library)
{
    size_t size = 0;
    void *bytes = map_file(path, &size);
    if (bytes == MAP_FAILED)
        return false;
    bool is_used = memmem(bytes, size, library, strlen(library)) ||
                   strstr(list_libraries(linker_of(bytes, size), path), library);
    munmap(bytes, size);
    return is_used;
}

bool library_is_linked_statically(const char *path)
{
    size_t size = 0;
    void *bytes = map_file(path, &size);
    if (bytes == MAP_FAILED)
        return false;
    bool is_static = size >= SELFMAG && !memcmp(bytes, ELFMAG, SELFMAG) && !linker_of(bytes, size);
    munmap(bytes, size);
    return is_static;
}

/* The lines have the form "\tNAME => PATH (ADDRESS)". */
void library_visit(const char *path, library_visitor *visit, void *context)
{
    size_t size = 0;
    struct stat status;
    bool is_program =
        stat(path, &status) == 0 && S_ISREG(status.st_mode) && access(path, X_OK) == 0;
    void *bytes = is_program ? map_file(path, &size) : MAP_FAILED;
    if (bytes == MAP_FAILED)
        return;
    char *lines = strdup(list_libraries(linker_of(bytes, size), path)), *rest;
    munmap(bytes, size);
    for (char *line = lines ? strtok_r(lines, "\t\n", &rest) : NULL; line;
         line = strtok_r(NULL, "\t\n", &rest)) {
        char *arrow = strstr(line, " => "), *address = arrow ? strstr(arrow, " (0x") : NULL;
        if (!address || address < arrow + 4)
            continue;
        *arrow = *address = '\0';
        visit(context, line, arrow + 4);
    }
    free(lines);
}

/* Returns the offset of the file's DT_RPATH, or 0. A DT_RUNPATH beside it has the say. */
static off_t find_rpath(const char *path)
{
    size_t size = 0;
    off_t found = 0;
    Elf64_Phdr part;
    Elf64_Dyn entry = {.d_tag = DT_NULL};
    unsigned char *bytes = map_file(path, &size);
    if (bytes == MAP_FAILED)
        return 0;
    bool is_dynamic = find_segment(bytes, size, PT_DYNAMIC, &part);
    for (size_t at = 0;
         is_dynamic && at + sizeof entry <= part.p_filesz && entry.d_tag != DT_RUNPATH;
         at += sizeof entry) {
        memcpy(&entry, bytes + part.p_offset + at, sizeof entry);
        found = entry.d_tag == DT_RPATH ? (off_t)(part.p_offset + at) : found;
    }
    munmap(bytes, size);
    return entry.d_tag == DT_RUNPATH ? 0 : found;
}

bool library_demote_rpath(const char *path)
{
    const Elf64_Sxword tag = DT_RUNPATH;
    struct stat status;
    off_t at = find_rpath(path);
    int fd = at > 0 && stat(path, &status) == 0 && chmod(path, status.st_mode | S_IWUSR) == 0
                 ? open(path, O_WRONLY | O_CLOEXEC)
                 : -1;
    if (fd < 0)
        return false;
    bool is_done = pwrite(fd, &tag, sizeof tag, at) == sizeof tag &&
                   futimens(fd, (struct timespec[]){status.st_atim, status.st_mtim}) == 0;
    return close(fd) == 0 && is_done;
}

bool library_is_users(const char *path)
{
    struct stat status;
    return !path_is(path, PATH_SYSTEM_LIBRARY) && !strstr(path, "/libonward") &&
           !strstr(path, "-onward.so") && stat(path, &status) == 0 && status.st_uid == geteuid();
}

struct search {
    const char *const *beginnings;
    bool is_found;
};

static void compare(void *context, const char *name, const char *path)
{
    struct search *search = context;
    (void)path;
    search->is_found |= begins_with_any(name, search->beginnings);
}

static bool loads_one_like(const char *path, const char *const *beginnings)
{
    struct search search = {.beginnings = beginnings};
    library_visit(path, compare, &search);
    return search.is_found;
}

bool library_of_mpi_is_used(const char *path)
{
    return loads_one_like(path, (const char *const[]){"libmpi", NULL});
}

bool library_of_sanitizer_is_used(const char *path)
{
    return uses(path, "__asan_init") || uses(path, "__tsan_init");
}

bool library_of_own_mpi_is_used(const char *path)
{
    return loads_one_like(path, (const char *const[]){"libmpi-onward.so", NULL});
}

bool library_is_used(const char *path)
{
    return uses(path, "libonward");
}

bool library_of_world_is_used(const char *path)
{
    return uses(path, "libonward-world.so") || uses(path, "libonward-block.so");
}

static const char *const block_names[] = {"libonward-block.so", "libonward-world.so", NULL};
/* The library of MPICH's ABI has the number 12. Debian and Cray give it names of their own. */
static const char *const mpich_names[] = {"libmpi.so.12", "libmpich",     "libmpi_cray",
                                          "libmpi_gnu",   "libmpi_intel", NULL};

/* Most words name other programs, and listing their libraries would take a process each. */
static bool may_use_mpi(const char *path)
{
    size_t size = 0;
    void *bytes = map_file(path, &size);
    if (bytes == MAP_FAILED)
        return false;
    bool is_named = memmem(bytes, size, "libmpi", strlen("libmpi")) ||
                    memmem(bytes, size, "libonward", strlen("libonward"));
    munmap(bytes, size);
    return is_named;
}

/* runtime/open.c has the mark: the library's name, a blank, and its version. */
static bool has_mark(const char *path)
{
    static const char mark[] = "libonward ";
    size_t size = 0, length = strlen(mark);
    const char *bytes = map_file(path, &size), *at = bytes;
    if (bytes == MAP_FAILED)
        return false;
    while ((at = memmem(at, size - 1 - (size_t)(at - bytes), mark, length)) &&
           !isdigit((unsigned char)at[length]))
        at += length;
    bool is_marked = at && !memcmp(bytes, ELFMAG, SELFMAG);
    munmap((void *)bytes, size);
    return is_marked;
}

bool library_reranks(const char *path)
{
    const char *file = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    return !begins_with(file, "onward-") &&
           (loads_one_like(path, (const char *const[]){"libonward.so", NULL}) || has_mark(path)) &&
           !library_of_world_is_used(path);
}

static bool loads(const char *word, const char *const *beginnings)
{
    char path[PATH_MAX];
    return *word != '-' && find_program(word, path, sizeof path, NULL) == ONWARD_OK &&
           may_use_mpi(path) && loads_one_like(path, beginnings);
}

char *const *library_find_block(char *const *words)
{
    while (*words && !loads(*words, block_names))
        words++;
    return *words ? words : NULL;
}

char *const *library_find_mpich_block(char *const *words)
{
    char *const *found = library_find_block(words);
    return found && loads(*found, mpich_names) ? found : NULL;
}

bool library_keep_is_used(const char *path)
{
    return uses(path, "onward_keep");
}
