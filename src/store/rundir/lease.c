/* lease.c - see lease.h. */
#include "store/rundir/lease.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { RECORD_BYTES = 64, PATH_BYTES = PATH_MAX + 128, MAX_DIGITS = 15 };

static const char *locate(const char *run, const char *name, char path[PATH_BYTES])
{
    snprintf(path, PATH_BYTES, "%s/lease/%s", run, name);
    return path;
}

static int open_term(const char *run, int64_t term, int flags)
{
    char path[PATH_BYTES], name[32];
    snprintf(name, sizeof name, "%" PRId64, term);
    return open(locate(run, name, path), flags | O_CLOEXEC, 0644);
}

/* Returns -1 if the directory cannot be listed. */
static int64_t find_newest_term(const char *run)
{
    char path[PATH_BYTES];
    int64_t newest = 0;
    DIR *list = opendir(locate(run, "", path));
    if (!list)
        return errno == ENOENT ? 0 : -1;
    errno = 0;
    for (const struct dirent *entry; (entry = readdir(list));) {
        size_t digits = strspn(entry->d_name, "0123456789");
        bool is_term = digits <= MAX_DIGITS && !entry->d_name[digits];
        int64_t term = is_term ? strtoll(entry->d_name, NULL, 10) : 0;
        newest = term > newest ? term : newest;
    }
    newest = errno ? -1 : newest;
    closedir(list);
    return newest;
}

/* A file without a whole record belongs to a winner that has not written it yet. */
bool lease_read(const char *run, struct lease *lease)
{
    char text[RECORD_BYTES] = "";
    unsigned state, only_saves = 0;
    *lease = (struct lease){.term = find_newest_term(run), .state = LEASE_OVER};
    if (lease->term <= 0)
        return lease->term == 0;
    int fd = open_term(run, lease->term, O_RDONLY);
    if (fd < 0)
        return false;
    ssize_t got = read(fd, text, sizeof text - 1);
    close(fd);
    if (sscanf(text, "%15" SCNd64 " %15" SCNd64 " %1u %1u", &lease->lineage, &lease->renewals,
               &state, &only_saves) == 4 &&
        state <= LEASE_OVER)
        lease->state = (enum lease_state)state;
    else
        *lease = (struct lease){.term = lease->term, .state = LEASE_STARTING};
    lease->only_saves = only_saves != 0;
    return got >= 0;
}

static bool write_term(const char *run, struct lease *lease, int flags)
{
    char text[RECORD_BYTES];
    int fd = open_term(run, lease->term, O_WRONLY | flags);
    if (fd < 0)
        return false;
    int size = snprintf(text, sizeof text, "%15" PRId64 " %15" PRId64 " %d %d\n", lease->lineage,
                        ++lease->renewals, (int)lease->state, lease->only_saves);
    bool is_written = write(fd, text, (size_t)size) == size;
    return close(fd) == 0 && is_written;
}

bool lease_take(const char *run, struct lease *lease)
{
    char path[PATH_BYTES];
    return (mkdir(locate(run, "", path), 0700) == 0 || errno == EEXIST) &&
           (mkdir(locate(run, "orphans", path), 0755) == 0 || errno == EEXIST) &&
           write_term(run, lease, O_CREAT | O_EXCL);
}

bool lease_renew(const char *run, struct lease *lease)
{
    return write_term(run, lease, 0);
}

/* An orphan that cannot write is not counted, and could not lead either. O_TRUNC makes this a write
 * even if the file exists. The orphan then hangs on a frozen file system, as the launcher does, and
 * does not take the lease's standstill for a death. */
void lease_show_orphan(const char *run, const char *name)
{
    char path[PATH_BYTES], entry[96];
    snprintf(entry, sizeof entry, "orphans/%.80s", name);
    int fd = open(locate(run, entry, path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd >= 0)
        close(fd);
}

uint32_t lease_count_orphans(const char *run)
{
    char path[PATH_BYTES];
    uint32_t count = 0;
    DIR *list = opendir(locate(run, "orphans", path));
    if (!list)
        return 0;
    for (const struct dirent *entry; (entry = readdir(list));)
        count += entry->d_name[0] != '.' && unlinkat(dirfd(list), entry->d_name, 0) == 0;
    closedir(list);
    return count;
}
