/* output_files.c - see output_files.h. */
#include "cli/drill/output_files.h"

#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/path_traits.h"
#include "base/sandbox.h"
#include "cli/drill/masked_text.h"
#include "store/io/file.h"

enum {
    SHOWN_FILES = 8,
    NAMED_FILES = 4,
    SNIFFED_BYTES = 4096,
    NEARBY_BYTES = 8, /* of a time stamp or a checksum, not all need differ in the twin */
    LONG_PATH = 2 * PATH_MAX
};

struct walk {
    const struct sandbox *expected, *twin, *got;
    FILE *report;
    struct output_files found;
    long unsteady_names;
};

struct content {
    char path[LONG_PATH];
    bool exists, is_written;
    const char *bytes;
    size_t size;
};

static void open_content(struct content *content, const struct sandbox *sandbox, const char *name)
{
    struct stat status;
    *content = (struct content){.bytes = ""};
    if (!sandbox)
        return;
    snprintf(content->path, sizeof content->path, "%s%s", sandbox->path, name);
    int fd = open(content->path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    content->exists = fd >= 0 && fstat(fd, &status) == 0 && S_ISREG(status.st_mode);
    content->is_written = content->exists && status.st_mtime >= sandbox->made;
    if (content->exists && status.st_size > 0) {
        void *bytes = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
        content->exists = bytes != MAP_FAILED;
        content->bytes = content->exists ? bytes : "";
        content->size = content->exists ? (size_t)status.st_size : 0;
    }
    if (fd >= 0)
        close(fd);
}

static void close_content(struct content *content)
{
    if (content->size > 0)
        munmap((void *)content->bytes, content->size);
}

/* Returns the name by which the user knows the file. */
static const char *shown_name(const struct walk *walk, const char *name)
{
    const char *directory = strstr(walk->expected->directory, "/sandbox" SANDBOX_INSIDE);
    directory = directory ? directory + strlen("/sandbox") : SANDBOX_INSIDE;
    size_t length = strlen(directory);
    const char *rest = strchr(name + 1, '/');
    return !strncmp(name, directory, length) && name[length] == '/' ? name + length + 1
           : rest                                                   ? rest
                                                                    : name;
}

__attribute__((format(printf, 4, 5))) static void tell(struct walk *walk, long *count,
                                                       const char *name, const char *format, ...)
{
    va_list arguments;
    if (++*count > SHOWN_FILES || !walk->report)
        return;
    fprintf(walk->report, "    %s ", shown_name(walk, name));
    va_start(arguments, format);
    vfprintf(walk->report, format, arguments);
    va_end(arguments);
    fputc('\n', walk->report);
}

static bool is_unsteady_near(const struct content *expected, const struct content *twin, size_t at)
{
    size_t from = at < NEARBY_BYTES ? 0 : at - NEARBY_BYTES, to = at + NEARBY_BYTES;
    to = to < expected->size ? to : expected->size;
    return twin->exists && memcmp(expected->bytes + from, twin->bytes + from, to - from) != 0;
}

static void compare_bytes(struct walk *walk, const char *name, const struct content *expected,
                          const struct content *twin, const struct content *got)
{
    size_t at = 0;
    if (twin->exists && twin->size != expected->size) {
        tell(walk, &walk->found.unjudged, name, "has another size in each run, and is not judged");
        return;
    }
    if (got->size != expected->size) {
        tell(walk, &walk->found.different, name, "has %zu bytes, expected %zu", got->size,
             expected->size);
        return;
    }
    while (at < got->size &&
           (got->bytes[at] == expected->bytes[at] || is_unsteady_near(expected, twin, at)))
        at++;
    if (at < got->size)
        tell(walk, &walk->found.different, name, "differs from byte %zu on", at);
}

static void compare_texts(struct walk *walk, const char *name, const struct content *expected,
                          const struct content *twin, const struct content *got)
{
    const char *twin_path = twin->exists ? twin->path : NULL;
    struct text_difference found = masked_text_compare(expected->path, twin_path, got->path, false);
    if (found.missing + found.extra == 0)
        return;
    struct text_difference own = {0};
    if (twin_path)
        own = masked_text_compare(expected->path, twin_path, twin_path, false);
    if (own.missing + own.extra > 0)
        tell(walk, &walk->found.unjudged, name, "has other lines in each run, and is not judged");
    else
        tell(walk, &walk->found.different, name, "lacks %ld lines and has %ld others, such as: %s",
             found.missing, found.extra, found.line);
}

static void note_written(struct walk *walk, const char *name)
{
    char *names = walk->found.names;
    size_t length = strlen(names);
    if (++walk->found.written <= NAMED_FILES)
        snprintf(names + length, sizeof walk->found.names - length, "%s%s", length ? ", " : "",
                 shown_name(walk, name));
    else if (walk->found.written == NAMED_FILES + 1)
        snprintf(names + length, sizeof walk->found.names - length, " and more");
}

static void visit_expected(struct walk *walk, const char *name)
{
    struct content expected, twin, got;
    open_content(&expected, walk->expected, name);
    open_content(&twin, walk->twin, name);
    open_content(&got, walk->got, name);
    if (expected.is_written && expected.size > 0)
        note_written(walk, name);
    size_t sniffed = expected.size < SNIFFED_BYTES ? expected.size : SNIFFED_BYTES;
    if (!expected.exists || (got.exists && !expected.is_written && !got.is_written) ||
        (got.exists && got.size == expected.size && !memcmp(got.bytes, expected.bytes, got.size)))
        ; /* The files are unreadable, inputs, or equal. */
    else if (walk->twin && !twin.exists) {
        walk->unsteady_names++;
        tell(walk, &walk->found.unjudged, name, "has another name in each run, and is not judged");
    } else if (!got.exists)
        tell(walk, &walk->found.different, name, "is missing");
    else if (memchr(expected.bytes, '\0', sniffed))
        compare_bytes(walk, name, &expected, &twin, &got);
    else
        compare_texts(walk, name, &expected, &twin, &got);
    close_content(&expected);
    close_content(&twin);
    close_content(&got);
}

/* Each file whose name is made up anew accounts for one file that is not expected. */
static void visit_got(struct walk *walk, const char *name)
{
    char path[LONG_PATH];
    snprintf(path, sizeof path, "%s%s", walk->expected->path, name);
    if (access(path, F_OK) != 0 && walk->unsteady_names-- <= 0)
        tell(walk, &walk->found.different, name, "is one file too many");
}

/* The length of a path bounds the depth. Lock files stay behind when a rank is killed. */
static void each_file(struct walk *walk, const struct sandbox *sandbox, const char *folder,
                      void (*visit)(struct walk *, const char *))
{
    char path[LONG_PATH], name[PATH_MAX];
    struct stat status;
    snprintf(path, sizeof path, "%s%s", sandbox->path, folder);
    DIR *directory = opendir(path);
    for (const struct dirent *entry; directory && (entry = file_next_entry(directory));) {
        if (snprintf(name, sizeof name, "%s/%s", folder, entry->d_name) >= (int)sizeof name ||
            !strcmp(entry->d_name, ".") || !strcmp(entry->d_name, "..") ||
            path_is(name, PATH_BYTECODE | PATH_OF_LIBRARY) ||
            fstatat(dirfd(directory), entry->d_name, &status, AT_SYMLINK_NOFOLLOW) != 0)
            continue;
        if (S_ISDIR(status.st_mode))
            each_file(walk, sandbox, name, visit);
        else if (S_ISREG(status.st_mode))
            visit(walk, name);
    }
    if (directory)
        closedir(directory);
}

struct output_files output_files_compare(const struct sandbox *expected, const struct sandbox *twin,
                                         const struct sandbox *got, FILE *report)
{
    struct walk walk = {.expected = expected, .twin = twin, .got = got, .report = report};
    each_file(&walk, expected, "", visit_expected);
    each_file(&walk, got, "", visit_got);
    return walk.found;
}
