/* stream_files.c - see stream_files.h. libonward-files contains this file too. */
#include "base/stream_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/file_head.h"

enum { NAME_BYTES = 64, TEXT_BYTES = 128, MOST_TEES = 4, MOST_ARGUMENT_BYTES = 16384 };
enum { PSEUDOTERMINAL_MAJOR = 136 };

static size_t read_fact(pid_t pid, const char *fact, char *text, size_t text_bytes)
{
    char name[2 * NAME_BYTES];
    snprintf(name, sizeof name, "/proc/%d/%s", (int)pid, fact);
    return file_head(name, text, text_bytes);
}

static const char *name_descriptor(char name[NAME_BYTES], pid_t pid, int fd)
{
    snprintf(name, NAME_BYTES, "/proc/%d/fd/%d", (int)pid, fd);
    return name;
}

static bool is_same(const char *path, const struct stat *known)
{
    struct stat status;
    return stat(path, &status) == 0 && status.st_ino == known->st_ino &&
           status.st_dev == known->st_dev;
}

static pid_t find_tee(const struct stat *pipe)
{
    char text[TEXT_BYTES];
    pid_t found = 0;
    DIR *processes = opendir("/proc");
    for (const struct dirent *entry; processes && !found && (entry = readdir(processes));) {
        pid_t pid = atoi(entry->d_name);
        if (pid > 0 && read_fact(pid, "comm", text, sizeof text) && !strcmp(text, "tee\n") &&
            is_same(name_descriptor(text, pid, STDIN_FILENO), pipe))
            found = pid;
    }
    if (processes)
        closedir(processes);
    return found;
}

/* tee inherits descriptors to which it writes nothing, so only the files of its arguments count. */
static bool is_argument(pid_t tee, int fd)
{
    char words[MOST_ARGUMENT_BYTES], name[NAME_BYTES], path[PATH_MAX + NAME_BYTES];
    struct stat status;
    if (stat(name_descriptor(name, tee, fd), &status) != 0)
        return false;
    size_t size = read_fact(tee, "cmdline", words, sizeof words);
    for (const char *word = words + strlen(words) + 1; word < words + size;
         word += strlen(word) + 1) {
        snprintf(path, sizeof path, "/proc/%d/cwd/%.4000s", (int)tee, word);
        if (is_same(*word == '/' ? word : path, &status))
            return true;
    }
    return false;
}

static void add_file(pid_t pid, int fd, struct stream_files *files)
{
    char name[NAME_BYTES], text[TEXT_BYTES];
    struct stream_file *file = &files->at[files->count];
    *file = (struct stream_file){.pid = pid, .fd = fd};
    files->count += readlink(name_descriptor(name, pid, fd), file->path, PATH_MAX - 1) > 0;
    snprintf(name, sizeof name, "fdinfo/%d", fd);
    read_fact(pid, name, text, sizeof text);
    const char *flags = strstr(text, "flags:");
    file->appends = flags && (strtol(flags + strlen("flags:"), NULL, 8) & O_APPEND);
}

static void follow(pid_t pid, int fd, int depth, struct stream_files *files)
{
    char name[NAME_BYTES];
    struct stat status;
    if (stat(name_descriptor(name, pid, fd), &status) != 0)
        return;
    if (S_ISREG(status.st_mode) && files->count < STREAM_MOST_FILES)
        add_file(pid, fd, files);
    /* srun --unbuffered reads a rank's output from a pseudoterminal. */
    files->has_reader |= S_ISCHR(status.st_mode) && major(status.st_rdev) == PSEUDOTERMINAL_MAJOR;
    if (!S_ISFIFO(status.st_mode) && !S_ISSOCK(status.st_mode))
        return;
    pid_t tee = depth < MOST_TEES ? find_tee(&status) : 0;
    files->has_reader |= !tee;
    for (int each = STDOUT_FILENO; tee && each < 4 * STREAM_MOST_FILES; each++)
        if (each == STDOUT_FILENO || (each > STDERR_FILENO && is_argument(tee, each)))
            follow(tee, each, depth + 1, files);
}

void stream_files_find(int fd, struct stream_files *files)
{
    files->count = 0;
    files->has_reader = false;
    follow(getpid(), fd, 0, files);
}
