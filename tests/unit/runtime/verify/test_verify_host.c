/* test_verify_host.c - two processors are of one kind where all lines that tell the kind are the
 * same. */
#include <check.h>
#include <stdio.h>
#include <unistd.h>

#include "run_suite.h"
#include "runtime/verify/verify_host.h"

static int64_t kind_of(const char *text)
{
    char path[] = "/tmp/onward-cpuinfo.XXXXXX";
    int fd = mkstemp(path);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_gt(dprintf(fd, "%s", text), 0);
    close(fd);
    int64_t kind = verify_processor(path);
    unlink(path);
    return kind;
}

START_TEST(tells_kinds)
{
    int64_t one = kind_of("processor\t: 0\nmodel name\t: A\ncpu MHz\t: 2000\nflags\t: fpu avx2\n\n"
                          "processor\t: 1\nflags\t: other\n");
    ck_assert_int_gt(one, 0);
    ck_assert_int_eq(one, kind_of("processor\t: 4\nmodel name\t: A\ncpu MHz\t: 900\n"
                                  "flags\t: fpu avx2\n"));
    ck_assert_int_ne(one, kind_of("model name\t: A\nflags\t: fpu avx2 avx512f\n"));
    ck_assert_int_ne(one, kind_of("model name\t: B\nflags\t: fpu avx2\n"));
    ck_assert_int_eq(verify_processor("/no/such/file"), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("verify_host");
    TCase *tests = tcase_create("processor");
    tcase_add_test(tests, tells_kinds);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
