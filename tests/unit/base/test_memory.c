/* test_memory.c - the memory that a process can take, by what a made-up /proc and /sys say. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/memory.h"
#include "run_suite.h"

static char root[] = "/tmp/onward-memory.XXXXXX";

/* path begins with "/"; its folders are made. */
static void put(const char *path, const char *text)
{
    char whole[512];
    snprintf(whole, sizeof whole, "%s%s", root, path);
    for (char *end = whole + sizeof root; *end; end++) {
        if (*end != '/')
            continue;
        *end = '\0';
        mkdir(whole, 0700);
        *end = '/';
    }
    FILE *file = fopen(whole, "w");
    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    fclose(file);
}

static void make_host(void)
{
    snprintf(root, sizeof root, "/tmp/onward-memory.XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(root));
    put("/proc/meminfo", "MemTotal:  9000 kB\nMemFree:  10 kB\nMemAvailable:  8000 kB\n");
}

static void remove_host(void)
{
    char command[600];
    snprintf(command, sizeof command, "rm -r '%s'", root);
    ck_assert_int_eq(system(command), 0);
}

START_TEST(without_groups_the_host_decides)
{
    ck_assert_uint_eq(memory_available_bytes(root), 8000 * 1024);
}
END_TEST

START_TEST(a_host_that_says_nothing_has_no_bound)
{
    put("/proc/meminfo", "");
    ck_assert_uint_eq(memory_available_bytes(root), UINT64_MAX);
}
END_TEST

START_TEST(the_limit_of_a_job_holds)
{
    put("/proc/self/cgroup", "0::/job_7/step_0\n");
    put("/sys/fs/cgroup/job_7/step_0/memory.max", "max\n");
    put("/sys/fs/cgroup/job_7/step_0/memory.current", "100\n");
    put("/sys/fs/cgroup/job_7/memory.max", "5000\n");
    put("/sys/fs/cgroup/job_7/memory.current", "3000\n");
    put("/sys/fs/cgroup/job_7/memory.stat", "anon 2000\ninactive_file 700\nactive_file 300\n");
    ck_assert_uint_eq(memory_available_bytes(root), 3000);
}
END_TEST

/* Slurm sets memory.high to --mem, and memory.max above it if the site allows that. */
START_TEST(the_limit_at_which_the_kernel_throttles_holds)
{
    put("/proc/self/cgroup", "0::/job_7\n");
    put("/sys/fs/cgroup/job_7/memory.current", "3000\n");
    put("/sys/fs/cgroup/job_7/memory.high", "4000\n");
    put("/sys/fs/cgroup/job_7/memory.max", "max\n");
    ck_assert_uint_eq(memory_available_bytes(root), 1000);
    put("/sys/fs/cgroup/job_7/memory.max", "6000\n");
    ck_assert_uint_eq(memory_look(root, 0).limit_bytes, 4000);
    put("/sys/fs/cgroup/job_7/memory.high", "max\n");
    ck_assert_uint_eq(memory_look(root, 0).limit_bytes, 6000);
}
END_TEST

START_TEST(the_limit_of_the_older_groups_holds)
{
    put("/proc/self/cgroup", "5:cpu:/elsewhere\n4:memory:/slurm/job_7\n0::/\n");
    put("/sys/fs/cgroup/memory/slurm/job_7/memory.limit_in_bytes", "5000\n");
    put("/sys/fs/cgroup/memory/slurm/job_7/memory.usage_in_bytes", "6000\n");
    put("/sys/fs/cgroup/memory/slurm/job_7/memory.stat",
        "inactive_file 1\ntotal_inactive_file 500\n");
    ck_assert_uint_eq(memory_available_bytes(root), 0);
    put("/sys/fs/cgroup/memory/slurm/job_7/memory.usage_in_bytes", "4000\n");
    ck_assert_uint_eq(memory_available_bytes(root), 1500);
}
END_TEST

START_TEST(another_process_has_its_own_groups)
{
    put("/proc/self/cgroup", "0::/job_7/step_0\n");
    put("/proc/42/cgroup", "0::/job_7/step_1\n");
    put("/sys/fs/cgroup/job_7/memory.max", "9000\n");
    put("/sys/fs/cgroup/job_7/memory.current", "8500\n");
    put("/sys/fs/cgroup/job_7/memory.stat", "anon 8000\nshmem 500\n");
    put("/sys/fs/cgroup/job_7/step_1/memory.max", "5000\n");
    put("/sys/fs/cgroup/job_7/step_1/memory.current", "3000\n");
    put("/sys/fs/cgroup/job_7/step_1/memory.stat", "anon 2900\nshmem 100\n");
    struct memory_use use = memory_look(root, 42);
    ck_assert_uint_eq(use.available_bytes, 500);
    ck_assert_uint_eq(use.limit_bytes, 5000);
    ck_assert_uint_eq(use.private_bytes, 2900);
    ck_assert_uint_eq(use.shared_bytes, 100);
    ck_assert_uint_eq(memory_look(root, 43).limit_bytes, 9000);
}
END_TEST

START_TEST(only_the_jobs_own_shortages_count)
{
    put("/proc/self/cgroup", "0::/job_7/step_0\n");
    put("/sys/fs/cgroup/memory.events", "oom_kill 100\n");
    put("/sys/fs/cgroup/job_7/memory.max", "5000\n");
    put("/sys/fs/cgroup/job_7/memory.current", "3000\n");
    ck_assert_uint_eq(memory_look(root, 0).shortages, 0);
    put("/sys/fs/cgroup/job_7/memory.events", "max 9\noom 2\noom_kill 1\n");
    ck_assert_uint_eq(memory_look(root, 0).shortages, 1);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("memory");
    TCase *tests = tcase_create("memory");
    tcase_add_checked_fixture(tests, make_host, remove_host);
    tcase_add_test(tests, without_groups_the_host_decides);
    tcase_add_test(tests, only_the_jobs_own_shortages_count);
    tcase_add_test(tests, a_host_that_says_nothing_has_no_bound);
    tcase_add_test(tests, the_limit_of_a_job_holds);
    tcase_add_test(tests, the_limit_at_which_the_kernel_throttles_holds);
    tcase_add_test(tests, the_limit_of_the_older_groups_holds);
    tcase_add_test(tests, another_process_has_its_own_groups);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
