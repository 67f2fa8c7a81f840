/* test_local_ranks.c - the local ranks by which fixed ranks choose their GPUs. */
#include "run_suite.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "host/setup/local_ranks.h"

/* This host has 2 slots, and 4 processes. Each case is of the last process. */
static const struct {
    const char *before, *after; /* this host in the list; NULL: it is not listed */
    const char *rank, *local_rank, *local_size;
} cases[] = {
    {"", "", "6", "0", "3"},           /* the controller's host, with ranks mapped by node */
    {"other 2 ", "", "9", "1", "4"},   /* a host that has taken a lost host's ranks */
    {"other 2 ", NULL, "9", "3", "4"}, /* any other host */
    {"", "other 1 ", "3", "0", "3"},
};

START_TEST(local_ranks_leave_the_controller_out_and_stay_within_the_slots)
{
    char host[256] = "", list[512];
    ck_assert_int_eq(gethostname(host, sizeof host - 1), 0);
    snprintf(list, sizeof list, "%s%s 2 %s", cases[_i].before, cases[_i].after ? host : "third",
             cases[_i].after ? cases[_i].after : "");
    setenv(LOCAL_RANKS_VARIABLE, list, 1);
    setenv("ONWARD_FIXED_RANKS", "9", 1);
    setenv("OMPI_COMM_WORLD_RANK", cases[_i].rank, 1);
    setenv("OMPI_COMM_WORLD_LOCAL_RANK", "3", 1);
    setenv("OMPI_COMM_WORLD_LOCAL_SIZE", "4", 1);
    local_ranks_renumber();
    ck_assert_str_eq(getenv("OMPI_COMM_WORLD_LOCAL_RANK"), cases[_i].local_rank);
    ck_assert_str_eq(getenv("OMPI_COMM_WORLD_LOCAL_SIZE"), cases[_i].local_size);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("host_local_ranks");
    TCase *tcase = tcase_create("local_ranks");
    tcase_add_loop_test(tcase, local_ranks_leave_the_controller_out_and_stay_within_the_slots, 0,
                        sizeof cases / sizeof *cases);
    suite_add_tcase(suite, tcase);
    return run_suite(suite);
}
