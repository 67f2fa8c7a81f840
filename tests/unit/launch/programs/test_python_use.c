/* test_python_use.c - which commands run a Python program that imports onward. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launch/programs/python_use.h"
#include "run_suite.h"

static char directory[] = "/tmp/onward-test-python.XXXXXX";

static const struct {
    const char *path, *text;
} files[] = {
    {"yes.py", "import os\nimport onward\n"},
    {"from.py", "\"\"\"Trains.\"\"\"\n\tfrom onward import Task\n"},
    {"many.py", "import torch, onward as o\n"},
    {"part.py", "import onward.data\n"},
    {"no.py", "import torch\n# import onward\nimport onwards\nfrom forward import onward\n"},
    {"script", "#!/usr/bin/env python3\nimport onward\n"},
    {"shell", "#!/bin/sh\nimport onward\n"},
    {"tools/train.py", "import onward\n"},
    {"far.py", "import os; from tools import near\n"},
    {"tools/near.py", "from .train import main\n"},
    {"tools/beside.py", "import train\n"},
    {"circle.py", "import circle, no  # not yes\n"},
    {"words.py", "import onward  # no mpi4py\ntask.commit(a.common, b.comm_size)\n"},
    {"comm.py", "import onward\ntask.comm.Barrier()\n"},
    {"late.py", "import onward\nfrom tools import ranks\n"},
    {"tools/ranks.py", "rank = os.environ['OMPI_COMM_WORLD_RANK']\n"},
    {"mpi.py", "from mpi4py import MPI\nimport yes\n"},
};

static const struct {
    const char *words[5], *found;
} commands[] = {
    {{"python3", "yes.py"}, "yes.py"},
    {{"python3", "-u", "from.py", "no.py"}, "from.py"},
    {{"env", "python3", "many.py"}, "many.py"},
    {{"python3", "part.py"}, "part.py"},
    {{"python3", "no.py", "yes.py"}, NULL},
    {{"script", "--fast"}, "script"},
    {{"python3", "far.py"}, "far.py"},
    {{"python3", "tools/beside.py"}, "tools/beside.py"},
    {{"python3", "-m", "tools.beside"}, NULL},
    {{"python3", "circle.py"}, NULL},
    {{"shell"}, NULL},
    {{"python3", "-m", "tools.train"}, "tools.train"},
    {{"python3", "-m", "tools.other"}, NULL},
    {{"python3", "missing.py"}, NULL},
};

START_TEST(commands_are_told_apart)
{
    char *words[5];
    uint32_t count = 0;
    for (; count < 5 && commands[_i].words[count]; count++)
        words[count] = (char *)commands[_i].words[count];
    const char *found = python_program(words, count);
    if (commands[_i].found)
        ck_assert_str_eq(found ? found : "nothing", commands[_i].found);
    else
        ck_assert_ptr_null(found);
}
END_TEST

START_TEST(programs_without_mpi_are_resident)
{
    unsetenv("ONWARD_RELAY");
    ck_assert(python_is_resident((char *[]){"python3", "far.py"}, 2));
    ck_assert(python_is_resident((char *[]){"python3", "words.py"}, 2));
    ck_assert(!python_is_resident((char *[]){"python3", "no.py"}, 2));
    ck_assert(!python_is_resident((char *[]){"python3", "comm.py"}, 2));
    ck_assert(!python_is_resident((char *[]){"python3", "late.py"}, 2));
    ck_assert(!python_is_resident((char *[]){"python3", "mpi.py"}, 2));
    ck_assert(!python_is_resident((char *[]){"python3", "-m", "mpi4py", "yes.py"}, 4));
    setenv("ONWARD_RELAY", "no", 1);
    ck_assert(!python_is_resident((char *[]){"python3", "far.py"}, 2));
}
END_TEST

START_TEST(threads_are_limited_where_nobody_chose)
{
    char *with[] = {"python3", "yes.py"}, *without[] = {"python3", "no.py"};
    unsetenv("OMP_NUM_THREADS");
    python_prepare(without, 2, true);
    python_prepare(with, 2, false);
    ck_assert_ptr_null(getenv("OMP_NUM_THREADS"));
    python_prepare(with, 2, true);
    ck_assert_str_eq(getenv("OMP_NUM_THREADS"), "1");
    setenv("OMP_NUM_THREADS", "3", 1);
    python_prepare(with, 2, true);
    ck_assert_str_eq(getenv("OMP_NUM_THREADS"), "3");
}
END_TEST

static void make_files(void)
{
    if (!mkdtemp(directory) || chdir(directory) != 0 || mkdir("tools", 0755) != 0)
        abort();
    for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
        FILE *file = fopen(files[i].path, "w");
        if (!file || fputs(files[i].text, file) < 0 || fclose(file) != 0)
            abort();
    }
}

static void remove_files(void)
{
    for (size_t i = 0; i < sizeof files / sizeof *files; i++)
        unlink(files[i].path);
    rmdir("tools");
    rmdir(directory);
}

int main(void)
{
    make_files();
    Suite *suite = suite_create("launch python");
    TCase *tests = tcase_create("python");
    tcase_add_loop_test(tests, commands_are_told_apart, 0,
                        (int)(sizeof commands / sizeof *commands));
    tcase_add_test(tests, programs_without_mpi_are_resident);
    tcase_add_test(tests, threads_are_limited_where_nobody_chose);
    suite_add_tcase(suite, tests);
    int failed = run_suite(suite);
    remove_files();
    return failed;
}
