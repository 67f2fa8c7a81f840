/* await.c - see await.h. */
#include "preload/files/await.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/keeper_call.h"
#include "preload/files/files.h"

enum { PATIENCE_S = 600, SHORTEST_SLEEP_S = 10 };
static const double first_nap_s = 0.0005, longest_nap_s = 0.05;

static char keeper_address[128];

void onward_files_use_keeper(const char *address)
{
    snprintf(keeper_address, sizeof keeper_address, "%s", address);
}

static const char *keeper(void)
{
    return *keeper_address ? keeper_address : NULL;
}

static const char *key_of(const char *name, char key[NAME_MAX])
{
    snprintf(key, NAME_MAX, "files/%lld/%s", (long long)files.start, name);
    return key;
}

/* An announcement can be lost with its launcher, so a sleeping rank still looks now and then. Up to
 * 600 ranks together look less than once a second. */
static double longest_sleep_s(void)
{
    return SHORTEST_SLEEP_S + (files.ranks < PATIENCE_S ? files.ranks : PATIENCE_S);
}

/* Returns the sum of the sizes in this start's directory, which changes while rank 0 works. */
static int64_t look_around(void)
{
    int64_t sum = 0;
    struct stat status;
    DIR *directory = opendir(files.own);
    for (struct dirent *entry; directory && (entry = readdir(directory));)
        if (fstatat(dirfd(directory), entry->d_name, &status, 0) == 0)
            sum += status.st_size;
    if (directory)
        closedir(directory);
    return sum;
}

/* Sleeps in *call for as long as that is open. */
static int await(const char *name, int *call, struct entries *entries, const char *expected)
{
    char path[PATH_MAX], parent[PATH_MAX];
    int64_t seen = -1;
    double nap_s = first_nap_s, idle_s = 0;
    if (!path_format(path, "%s/%s", files.own, name) || !path_join(parent, path, ""))
        return error_set_errno(&files.error, ONWARD_ERR_IO, errno, "%.500s", files.own);
    path_go_up(parent);
    while (!path_exists(path)) {
        if (idle_s > PATIENCE_S)
            return error_set(&files.error, ONWARD_ERR_TIMEOUT,
                             "%.500s is missing after %d s: expected %s", path, PATIENCE_S,
                             expected);
        if (*call >= 0)
            free(keeper_call_await(call, longest_sleep_s()));
        else
            sleep_s(nap_s);
        double slept_s = *call >= 0 ? longest_sleep_s() : nap_s;
        DIR *directory = opendir(parent); /* This makes NFS forget that the file was missing. */
        if (directory)
            closedir(directory);
        int64_t sum = slept_s < longest_nap_s ? seen : look_around();
        idle_s = sum == seen ? idle_s + slept_s : 0;
        seen = sum;
        nap_s += slept_s < longest_nap_s ? nap_s / 4 : 0;
    }
    return entries_read(entries, path);
}

int await_file(const char *name, struct entries *entries, const char *expected)
{
    return await(name, &(int){-1}, entries, expected);
}

int await_announced(const char *name, struct entries *entries)
{
    char key[NAME_MAX];
    int call = files.rank > 0 ? keeper_call_expect(keeper(), key_of(name, key)) : -1;
    int code = await(name, &call, entries, "rank 0 to put the files back");
    keeper_call_end(&call);
    return code;
}

void await_announce(const char *name)
{
    char key[NAME_MAX];
    if (files.ranks > 1)
        keeper_call_announce(keeper(), key_of(name, key), "published");
}
