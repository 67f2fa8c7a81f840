/* test_setup.c - a repeated setup sees what the first one saw, and has no effect. */
#include "starts.h"

#include <dirent.h>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/un.h>

START_TEST(the_setup_sees_the_files_of_the_first_start)
{
    put("stale", "w", "old");
    put("state", "w", "initial");
    for (int start = 1; start <= 3; start++) {
        START (start, start == 1 ? FRESH : start - 1) {
            ck_assert_str_eq(matching("[os]*"), "stale state ");
            HOLDS("state", "initial");
            HOLDS("stale", "old");
            DO(unlink("stale"));
            IS_MISSING("stale");
            DO(mkdir("out", 0777));
            ck_assert(mkdir("out", 0777) != 0 && errno == EEXIST);
            FILE *log = fopen("out/log", "wx");
            fputs("head ", log);
            ck_assert_str_eq(matching("out/*"), "out/log ");
            DO(onward_files_end_setup());
            ck_assert_str_eq(matching("out/*"), start == 1 ? "out/log " : "out/log out/model ");
            put("out/model", "w", "dropped");
            DO(onward_files_arrive());
            HOLDS("out/model", start == 1 ? "dropped" : "trained");
            put("out/model", "w", "trained");
            put("state", "w", "later");
            fprintf(log, "%d", start);
            ck_assert_int_eq(ftell(log), 5 + start);
            note(start);
            fputs("lost", log);
            fflush(log);
        }
    }
    HOLDS("out/log", "head 123lost");
}
END_TEST

START_TEST(the_setup_changes_nothing_of_the_users)
{
    struct stat status;
    ck_assert(mkdir("data", 0777) == 0 && symlink("data", "link") == 0);
    put("data/a", "w", "a");
    put("data/b", "w", "b");
    put("data/c", "w", "c");
    DO(chmod("data/c", 0644));
    START (1, FRESH) {
        note(1);
    }
    START (2, 1) {
        struct dirent **names;
        int fd = open("data/c", O_RDWR), data = open("data", O_RDONLY);
        put("link/a", "a", "+");
        HOLDS("data/a", "a+");
        DO(renameat(data, "b", data, "d"));
        DO(chmod("data/c", 0600));
        DO(write(fd, "X", 1));
        ck_assert(rmdir("data") != 0 && errno == ENOTEMPTY);
        ck_assert_int_eq(scandir("data", &names, NULL, alphasort), 5);
        ck_assert_str_eq(names[4]->d_name, "d");
        DO(unlinkat(data, "a", 0));
        DO(remove("data/c"));
        DO(unlink("data/d"));
        DO(rmdir("data"));
        IS_MISSING("data");
    }
    ck_assert_str_eq(matching("data/*"), "data/a data/b data/c ");
    HOLDS("data/a", "a");
    HOLDS("data/c", "c");
    ck_assert(stat("data/c", &status) == 0 && (status.st_mode & 0777) == 0644);
}
END_TEST

START_TEST(names_from_the_clock_continue_the_first_ones)
{
    int made[2];
    DO(pipe(made));
    for (int start = 1; start <= 3; start++) {
        RANKS (start, start == 1 ? FRESH : start - 1, 2) {
            char folder[32], path[64], text[] = {(char)('0' + start), '\0'};
            snprintf(folder, sizeof folder, "2030-01-0%d", start);
            snprintf(path, sizeof path, "%s/events.%d00%d", folder, start, rank);
            if (rank == 0) {
                DO(mkdir(folder, 0777));
                give(made);
            } else
                take(made);
            FILE *events = fopen(path, "w");
            arrive();
            fputs(text, events);
            fclose(events);
            put(path, "a", rank ? "b" : "a");
            note(start);
        }
    }
    ck_assert_str_eq(matching("2030*/*"), "2030-01-01/events.1000 2030-01-01/events.1001 ");
    HOLDS("2030-01-01/events.1000", "1a2a3a");
    HOLDS("2030-01-01/events.1001", "1b2b3b");
}
END_TEST

START_TEST(other_new_names_keep_working)
{
    START (1, FRESH) {
        note(1);
    }
    START (2, 1) {
        char name[] = "settings-XXXXXX";
        DO(write(mkstemp(name), "read later", 10));
        put("closed", "w", "read later");
        DO(mkdir("new", 0777));
        FILE *log = fopen("new/log", "w");
        fputs("dropped", log);
        arrive();
        fputs("kept", log);
        HOLDS("closed", "read later");
        note(2);
    }
    HOLDS("new/log", "kept");
    IS_MISSING("closed");
}
END_TEST

START_TEST(directory_duplicates_and_mappings_arrive)
{
    for (int start = 1; start <= 2; start++) {
        START (start, start == 1 ? FRESH : 1) {
            char path[PATH_MAX];
            ck_assert(mkdir("out", 0777) == 0 && chdir("out") == 0 && getcwd(path, sizeof path));
            ck_assert_str_eq(path_below(path, home), "/out");
            int fd = creat("log", 0666), twin = dup(fd),
                table = open("map", O_RDWR | O_CREAT, 0666);
            DO(ftruncate(table, 2));
            char *map = mmap(NULL, 2, PROT_READ | PROT_WRITE, MAP_SHARED, table, 0);
            arrive();
            DO(write(fd, "a", 1));
            DO(write(twin, "b", 1));
            map[start - 1] = 'm';
            ck_assert_int_eq(system("printf x >>child"), 0);
            note(start);
        }
    }
    HOLDS("out/log", "abab");
    HOLDS("out/map", "mm");
    HOLDS("out/child", "xx");
}
END_TEST

START_TEST(an_open_hdf5_file_is_named_and_never_mixed)
{
    for (int start = 1; start <= 2; start++) {
        START (start, start == 1 ? FRESH : 1) {
            int fd = open("fields", O_RDWR | O_CREAT | O_TRUNC, 0666);
            DO(write(fd, "\211HDF", 4));
            arrive();
            DO(write(fd, start == 1 ? "1" : "2", 1));
            note(start);
            ck_assert_ptr_nonnull(strstr(onward_files_warning(), "/fields: "));
        }
    }
    HOLDS("fields", "\211HDF2");
    HOLDS("run/files/2/cut/fields.0.1", "\211HDF1");
}
END_TEST

static const char *written(void)
{
    const void *list;
    size_t size;
    DO(onward_files_written(&list, &size));
    ck_assert(size == 0 || size == strlen(list) + 1);
    return size > 0 ? list : "";
}

START_TEST(a_detached_start_sees_its_writes_and_changes_nothing)
{
    START (1, FRESH) {
        FILE *log = fopen("log", "w");
        int table = open("map", O_RDWR | O_CREAT, 0666), large = creat("large", 0666);
        ck_assert(write(table, "a", 1) == 1 && ftruncate(large, 1 << 30) == 0);
        char *map = mmap(NULL, 1, PROT_READ | PROT_WRITE, MAP_SHARED, table, 0);
        put("old", "w", "old");
        fputs("12", log);
        note(1);
        DO(onward_files_written(&(const void *){0}, &(size_t){0}));
        DO(onward_files_detach());
        ck_assert_str_eq(written(), "");
        fputs("3", log);
        ck_assert_int_eq(atoi(written()), 2);
        put("new", "w", "new");
        ck_assert_str_eq(strrchr(written(), '/'), "/new");
        *map = 'b';
        ck_assert(write(large, "x", 1) == 1 && unlink("old") == 0);
        HOLDS("log", "123");
        HOLDS("map", "b");
        ck_assert_str_eq(matching("[no]*"), "new ");
    }
    HOLDS("log", "12");
    HOLDS("map", "a");
    HOLDS("large", "");
    ck_assert_str_eq(matching("[no]*"), "old ");
}
END_TEST

#define FAILS(call, reason)                                                                        \
    ck_assert_msg((call) < 0 && errno == (reason), "%s: %s", #call, strerror(errno))

/* Both ends meet in the setup, and again after the arrival. */
START_TEST(pipes_and_sockets_are_made_again)
{
    struct sockaddr_un address = {AF_UNIX, "out/socket"};
    const struct sockaddr *name = (const struct sockaddr *)&address;
    for (int start = 1; start <= 3; start++) {
        START (start, start == 1 ? FRESH : 1) {
            int server = socket(AF_UNIX, SOCK_STREAM, 0);
            DO(mkdir("out", 0777));
            DO(mkdir("gone", 0700) + mkfifo("gone/pipe", 0600) + unlink("gone/pipe"));
            DO(rmdir("gone") + mkfifo("gone", 0600) + unlink("gone"));
            DO(mkfifo("out/pipe", 0600));
            FAILS(mkfifo("out/pipe", 0600), EEXIST);
            DO(bind(server, name, sizeof address) + listen(server, 2));
            FAILS(bind(socket(AF_UNIX, SOCK_STREAM, 0), name, sizeof address), EADDRINUSE);
            ck_assert_str_eq(matching("[go]*/*"), "out/pipe out/socket ");
            int reader = open("out/pipe", O_RDONLY | O_NONBLOCK);
            for (int has_arrived = 0; has_arrived < 2; has_arrived++) {
                DO(connect(socket(AF_UNIX, SOCK_STREAM, 0), name, sizeof address));
                DO(write(open("out/pipe", O_WRONLY | O_NONBLOCK), "x", 1));
                ck_assert_int_eq(read(reader, (char[2]){0}, 2), 1);
                if (!has_arrived)
                    arrive();
            }
            if (start == 1)
                note(1);
            DO(mkfifo("later", 0600));
        }
        IS_MISSING("gone");
    }
}
END_TEST

/* A new node's disk lacks the folder that the first setup has made. */
START_TEST(a_lock_or_a_cache_is_made_in_a_folder_of_the_repeated_setup)
{
    for (int start = 1; start <= 2; start++) {
        START (start, start == 1 ? FRESH : 1) {
            DO(mkdir("local", 0777) + mkdir("local/sets", 0777) + mkdir("local/logs", 0777));
            DO(close(open("local/sets/builder.lock", O_CREAT | O_RDWR, 0666)));
            DO(mkdir("local/logs/wandb", 0777));
            FAILS(open("nowhere/builder.lock", O_CREAT | O_RDWR, 0666), ENOENT);
            put("local/sets/staged", "w", "data");
            HOLDS("local/sets/staged", "data");
            if (start == 1) {
                arrive();
                note(1);
            }
        }
        IS_MISSING("nowhere");
        DO(system("rm -rf local"));
    }
}
END_TEST

START_TEST(a_wrong_path_fails_as_it_did_the_first_time)
{
    put("input", "w", "");
    for (int start = 1; start <= 2; start++) {
        START (start, start == 1 ? FRESH : 1) {
            DO(symlink("loop", "loop"));
            FAILS(open("loop", O_RDONLY), ELOOP);
            FAILS(opendir("loop") ? 0 : -1, ELOOP);
            FAILS(open("missing/", O_WRONLY | O_CREAT, 0600), EISDIR);
            FAILS(access("missing/../input", F_OK), ENOENT);
            FAILS(access("input/", F_OK), ENOTDIR);
            FAILS(access("input/below", F_OK), ENOTDIR);
            FAILS(mkdir("input/below", 0777), ENOTDIR);
            FAILS(mkdir("input/", 0777), EEXIST);
            FAILS(unlink("input/"), ENOTDIR);
            FAILS(rename("input", "missing/"), ENOTDIR);
            DO(mkdir("folder/", 0777) + rename("folder/", "other/") + rmdir("other/"));
            arrive();
            note(start);
        }
    }
}
END_TEST

START_TEST(the_kernel_and_a_spawn_write_no_real_file_either)
{
    posix_spawn_file_actions_t actions;
    pid_t child;
    put("source", "w", "new");
    START (1, FRESH) {
        arrive();
        put("sent", "w", "old");
        put("copied", "w", "old");
        put("spawned", "w", "old");
        note(1);
    }
    START (2, 1) {
        DO(onward_files_end_setup());
        DO(sendfile(open("sent", O_RDWR), open("source", O_RDONLY), NULL, 3));
        DO(copy_file_range(open("source", O_RDONLY), NULL, open("copied", O_RDWR), NULL, 3, 0));
        ck_assert(
            !posix_spawn_file_actions_init(&actions) &&
            !posix_spawn_file_actions_addopen(&actions, 1, "spawned", O_WRONLY | O_TRUNC, 0) &&
            !posix_spawnp(&child, "true", &actions, NULL, (char *[]){(char[]){"true"}, NULL},
                          environ));
        await_child(child);
        HOLDS("sent", "new");
        HOLDS("copied", "new");
        HOLDS("spawned", "");
    }
    HOLDS("sent", "old");
    HOLDS("copied", "old");
    HOLDS("spawned", "old");
}
END_TEST

int main(void)
{
    const TTest *tests[] = {the_setup_sees_the_files_of_the_first_start,
                            the_setup_changes_nothing_of_the_users,
                            names_from_the_clock_continue_the_first_ones,
                            other_new_names_keep_working,
                            directory_duplicates_and_mappings_arrive,
                            an_open_hdf5_file_is_named_and_never_mixed,
                            a_detached_start_sees_its_writes_and_changes_nothing,
                            pipes_and_sockets_are_made_again,
                            a_lock_or_a_cache_is_made_in_a_folder_of_the_repeated_setup,
                            a_wrong_path_fails_as_it_did_the_first_time,
                            the_kernel_and_a_spawn_write_no_real_file_either};
    return run_tests("setup", tests, sizeof tests / sizeof *tests);
}
