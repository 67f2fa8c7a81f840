/* test_command.c - the command line of mpirun, and the places and networks that it names. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "launch/hosts/command.h"
#include "launch/hosts/host_order.h"
#include "launch/hosts/places.h"
#include "run_suite.h"

static void build(const struct command_settings *settings, char *text, size_t text_bytes)
{
    char **command;
    struct error error;
    size_t used = 0;
    ck_assert_int_eq(command_build(settings, &command, &error), ONWARD_OK);
    for (int i = 0; command[i]; i++)
        used += (size_t)snprintf(text + used, text_bytes - used, "%s%s", i ? " " : "", command[i]);
    free(command);
}

#define COMMON                                                                                     \
    "--with-ft ulfm --mca pml ob1 --mca coll ^han,hcoll,cuda,accelerator,portals4,ucc --mca "      \
    "async_mpi_finalize 1 "                                                                        \
    "--prtemca state_base_recoverable 1 --prtemca state_base_notify_errors 1 --bind-to none "      \
    "--map-by :OVERSUBSCRIBE --mca btl_tcp_if_include lo"

#define UNIQUE "--mca shmem_mmap_relocate_backing_file -1 "

START_TEST(builds_the_command)
{
    const char *program[] = {"prog", "-x", NULL};
    const char *more[] = {"--display", "map", "mpi_yield_when_idle"};
    char text[1024];
    struct command_settings settings = {
        .mpirun = "/m", .rank_count = 4, .core_count = 4, .program = program, .program_count = 2};
    build(&settings, text, sizeof text);
    ck_assert_str_eq(text, "/m -n 4 " COMMON " --mca mpi_yield_when_idle 1 " UNIQUE "prog -x");
    settings.is_root = true;
    settings.mpirun_arguments = more;
    settings.mpirun_argument_count = 2;
    build(&settings, text, sizeof text);
    ck_assert_str_eq(text, "/m -n 4 " COMMON " --mca mpi_yield_when_idle 1 " UNIQUE
                           "--allow-run-as-root --display map prog -x");
    settings.mpirun_argument_count = 3;
    build(&settings, text, sizeof text);
    ck_assert_str_eq(text, "/m -n 4 " COMMON " " UNIQUE
                           "--allow-run-as-root --display map mpi_yield_when_idle prog -x");
    more[2] = "btl_sm_backing_directory";
    build(&settings, text, sizeof text);
    ck_assert_ptr_null(strstr(text, UNIQUE));
    settings.mpirun_argument_count = 0;
    setenv("OMPI_MCA_btl_sm_backing_directory", "/fast", 1);
    build(&settings, text, sizeof text);
    unsetenv("OMPI_MCA_btl_sm_backing_directory");
    ck_assert_ptr_null(strstr(text, UNIQUE));
    settings.restarts = true;
    build(&settings, text, sizeof text);
    ck_assert_ptr_null(strstr(text, "--mca pml"));
    settings.needs_only_tcp = true;
    build(&settings, text, sizeof text);
    ck_assert_ptr_nonnull(strstr(text, " --mca pml ob1 --mca btl ^ofi,uct "));
}
END_TEST

START_TEST(a_program_without_the_library_yields_on_too_few_cores)
{
    const char *program[] = {"prog", NULL};
    char text[1024];
    struct command_settings settings = {.mpirun = "/m",
                                        .rank_count = 4,
                                        .core_count = 4,
                                        .is_plain = true,
                                        .program = program,
                                        .program_count = 1};
    build(&settings, text, sizeof text);
    ck_assert_ptr_null(strstr(text, "yield"));
    settings.core_count = 3;
    build(&settings, text, sizeof text);
    ck_assert_ptr_nonnull(strstr(text, " --mca mpi_yield_when_idle 1 "));
}
END_TEST

START_TEST(leaves_to_the_user_what_the_user_has_given)
{
    const char *program[] = {"a", ":", "-n", "1", "b"};
    const char *given[] = {"--map-by", "node", "--mca", "btl_tcp_if_exclude", "ib0"};
    char text[1024];
    struct command_settings settings = {.mpirun = "/m",
                                        .rank_count = 3,
                                        .later_ranks = 1,
                                        .core_count = 4,
                                        .is_plain = true,
                                        .binding = BINDING_DEFAULT,
                                        .program = program,
                                        .program_count = 5};
    build(&settings, text, sizeof text);
    ck_assert_str_eq(text, "/m -n 2 --mca btl_tcp_if_include lo a : -n 1 b");
    settings.core_count = 2;
    build(&settings, text, sizeof text);
    ck_assert_ptr_nonnull(strstr(text, " --bind-to none --map-by :OVERSUBSCRIBE "));
    settings.binding = BINDING_AS_GIVEN;
    settings.mpirun_arguments = given;
    settings.mpirun_argument_count = 5;
    build(&settings, text, sizeof text);
    ck_assert_str_eq(text, "/m -n 2 --host localhost:3 --mca mpi_yield_when_idle 1 --map-by node "
                           "--mca btl_tcp_if_exclude ib0 a : -n 1 b");
}
END_TEST

START_TEST(builds_the_command_over_hosts)
{
    const char *program[] = {"prog", NULL};
    char text[2048];
    struct hosts hosts = {.list = NULL};
    struct command_hosts over = {.hosts = &hosts,
                                 .agent = "ssh -q",
                                 .subnets = "10.1.0.0/24",
                                 .task = "t",
                                 .base = "/a b",
                                 .incarnation = 3,
                                 .detect_s = 5,
                                 .keepalive = "oob_tcp"};
    struct command_settings settings = {.mpirun = "/m",
                                        .rank_count = 5,
                                        .core_count = 5,
                                        .program = program,
                                        .program_count = 1,
                                        .over = &over};
    ck_assert_int_eq(hosts_parse_list("n0:3,n1:1", "--hosts", &hosts, NULL), ONWARD_OK);
    clearenv();
    setenv("ONWARD_TASK", "t", 1);
    setenv("PATH", "/bin", 1);
    build(&settings, text, sizeof text);
    ck_assert_str_eq(
        text, "/m -n 5 --with-ft ulfm --mca pml ob1 --mca coll "
              "^han,hcoll,cuda,accelerator,portals4,ucc --mca "
              "async_mpi_finalize 1 "
              "--prtemca state_base_recoverable 1 --prtemca state_base_notify_errors 1 "
              "--bind-to none --host n0:4,n1:1 --map-by slot:OVERSUBSCRIBE --mca "
              "btl_tcp_if_include 10.1.0.0/24 --mca mpi_add_procs_cutoff 1000000 --prtemca plm ssh "
              "--prtemca plm_ssh_agent ssh -q "
              "--prtemca plm_ssh_no_tree_spawn 1 --prtemca oob_tcp_keepalive_time 1 --prtemca "
              "oob_tcp_keepalive_intvl 1 --prtemca oob_tcp_keepalive_probes 3 --prtemca "
              "prte_launch_agent env ONWARD_TASK=t 'ONWARD_DIR=/a b' ONWARD_INCARNATION=3 prted "
              "--mca mpi_yield_when_idle 1 " UNIQUE "prog");
    over.subnets = over.keepalive = "";
    over.base = "/it's  a";
    build(&settings, text, sizeof text);
    ck_assert_ptr_null(strstr(text, "btl_tcp_if_include"));
    ck_assert_ptr_null(strstr(text, "keepalive"));
    ck_assert_ptr_nonnull(strstr(text, " 'ONWARD_DIR=/it'\\''s '' a' "));
    settings.mpirun = "/my wheel/bin/mpirun";
    settings.dialect = dialect_of_wheel();
    build(&settings, text, sizeof text);
    ck_assert_ptr_nonnull(strstr(text, " ONWARD_INCARNATION=3 '/my wheel/bin/prted' "));
    ck_assert_ptr_nonnull(strstr(text, " oob_tcp_keepalive_time 1 "));
    hosts_clear(&hosts);
}
END_TEST

static long find_keepalive(const char *text, const char *name)
{
    ck_assert_ptr_nonnull(strstr(text, name));
    return strtol(strstr(text, name) + strlen(name), NULL, 10);
}

START_TEST(breaks_a_silent_connection_in_the_second_half_of_detect)
{
    static const char *const program[] = {"prog"};
    char text[4096];
    struct hosts hosts = {.list = NULL};
    struct command_hosts over = {.hosts = &hosts,
                                 .agent = "ssh",
                                 .subnets = "",
                                 .task = "t",
                                 .base = "/",
                                 .keepalive = "prte"};
    struct command_settings settings = {
        .mpirun = "/m", .rank_count = 2, .program = program, .program_count = 1, .over = &over};
    ck_assert_int_eq(hosts_parse_list("n0:1,n1:1", "--hosts", &hosts, NULL), ONWARD_OK);
    for (int detect_s = 3; detect_s <= 600; detect_s++) {
        over.detect_s = detect_s;
        build(&settings, text, sizeof text);
        long probes_s =
            find_keepalive(text, "keepalive_intvl") * find_keepalive(text, "keepalive_probes");
        ck_assert_int_ge(2 * probes_s, detect_s);
        ck_assert_int_le(find_keepalive(text, "keepalive_time") + probes_s, detect_s);
    }
    hosts_clear(&hosts);
}
END_TEST

/* Each as the program says it of itself, and what it is then asked for. */
static const struct {
    const char *version, *command;
} other_versions[] = {
    {"mpirun (Open MPI) 4.1.4",
     "-n 3 --bind-to none --host n0:3,n1:1 --map-by slot:OVERSUBSCRIBE --mca plm rsh --mca "
     "plm_rsh_agent ssh --mca plm_rsh_no_tree_spawn 1 --mca oob_tcp_keepalive_time 1 --mca "
     "oob_tcp_keepalive_intvl 1 --mca oob_tcp_keepalive_probes 3 --mca orte_launch_agent env "
     "ONWARD_TASK=t 'ONWARD_DIR=/a' ONWARD_INCARNATION=0 orted --mca mpi_yield_when_idle 1 " UNIQUE
     "prog"},
    {"HYDRA build details:", "-n 3 -hosts n0:2,n1:1 -launcher rsh -launcher-exec ssh prog"},
    {"Intel(R) MPI Library for Linux* OS, Version 2021.6 Build 20220227 (id: 28877f3f32)",
     "-n 3 -hosts n0:2,n1:1 -launcher rsh -launcher-exec ssh prog"},
};

/* A program that says this of its version. */
static void write_mpirun(char *path, const char *version)
{
    int file = mkstemp(path);
    ck_assert_int_ge(file, 0);
    dprintf(file, "#!/bin/sh\necho '%s'\n", version);
    ck_assert_int_eq(fchmod(file, 0700), 0);
    close(file);
}

START_TEST(speaks_as_other_versions_of_mpirun_expect)
{
    char text[2048], path[] = "/tmp/onward-mpirun.XXXXXX";
    write_mpirun(path, other_versions[_i].version);
    const char *program[] = {"prog", NULL};
    struct hosts hosts = {.list = NULL};
    struct command_hosts over = {.hosts = &hosts,
                                 .agent = "ssh",
                                 .subnets = "",
                                 .task = "t",
                                 .base = "/a",
                                 .detect_s = 5,
                                 .keepalive = ""};
    struct command_settings settings = {.mpirun = path,
                                        .dialect = dialect_ask(path),
                                        .rank_count = 3,
                                        .program = program,
                                        .program_count = 1,
                                        .over = &over};
    ck_assert_int_eq(hosts_parse_list("n0:2,n1:1", "--hosts", &hosts, NULL), ONWARD_OK);
    clearenv();
    setenv("PATH", "/bin", 1);
    build(&settings, text, sizeof text);
    ck_assert_str_eq(text + strlen(path) + 1, other_versions[_i].command);
    hosts_clear(&hosts);
    unlink(path);
}
END_TEST

START_TEST(lets_mpirun_run_an_agent_for_each_host)
{
    static struct host list[200];
    char text[4096];
    struct hosts hosts = {.list = list, .count = 200};
    struct command_hosts over = {
        .hosts = &hosts, .agent = "ssh", .subnets = "", .task = "t", .base = "/", .keepalive = ""};
    build(&(struct command_settings){.mpirun = "/m", .over = &over}, text, sizeof text);
    ck_assert_ptr_nonnull(strstr(text, " --prtemca plm_ssh_num_concurrent 200 "));
}
END_TEST

static const struct {
    uint32_t ranks;
    const char *before, *listed, *ordered;
} restarts[] = {
    {6, "a:2,b:2,c:2,d:2", "a:2,c:2,d:2", "a:2,d:2,c:2"},
    {3, "a:1,b:1,c:1,d:1,e:1", "c:1,d:1,e:1", "d:1,e:1,c:1"},
    {3, "a:1,d:1,c:1", "a:1,b:1,c:1,d:1", "a:1,d:1,c:1,b:1"}, /* b is back */
    {4, "a:2,b:2", "b:2,c:4,d:1,e:1", "d:1,e:1,b:2,c:4"},
    {3, "a:1,b:1,c:1", "a:2,c:1", "a:2,c:1"}, /* no spare */
    {3, "a:2,c:1", "a:1,b:1,c:1", "a:1,b:1,c:1"},
};

START_TEST(fixed_ranks_keep_their_hosts)
{
    struct hosts before = {.list = NULL}, hosts = {.list = NULL};
    ck_assert_int_eq(hosts_parse_list(restarts[_i].before, "", &before, NULL), ONWARD_OK);
    ck_assert_int_eq(hosts_parse_list(restarts[_i].listed, "", &hosts, NULL), ONWARD_OK);
    host_order_keep_ranks(&hosts, &before, restarts[_i].ranks);
    char *text = hosts_text(&hosts);
    ck_assert_str_eq(text, restarts[_i].ordered);
    free(text);
    hosts_clear(&before);
    hosts_clear(&hosts);
}
END_TEST

START_TEST(the_command_outlives_the_subnets)
{
    char subnets[] = "10.1.0.0/24", **command;
    const char *program[] = {"prog", NULL};
    struct hosts hosts = {.list = NULL};
    struct command_hosts over = {.hosts = &hosts,
                                 .agent = "ssh",
                                 .subnets = subnets,
                                 .task = "t",
                                 .base = "/a",
                                 .keepalive = ""};
    struct command_settings settings = {
        .mpirun = "/m", .rank_count = 1, .program = program, .program_count = 1, .over = &over};
    bool found = false;
    ck_assert_int_eq(hosts_parse_list("n0:1", "--hosts", &hosts, NULL), ONWARD_OK);
    ck_assert_int_eq(command_build(&settings, &command, NULL), ONWARD_OK);
    memset(subnets, 'x', sizeof subnets - 1);
    for (char **argument = command; *argument; argument++)
        found |= !strcmp(*argument, "10.1.0.0/24");
    ck_assert(found);
    free(command);
    hosts_clear(&hosts);
}
END_TEST

static const struct {
    const char *addresses[3], *expected; /* of each host, with blanks between */
} networks[] = {
    {{"10.1.0.1/24", "10.1.0.2/24", "10.1.0.3/24"}, "10.1.0.0/24"},
    {{"10.1.0.1/24 172.17.0.1/16", "172.17.0.1/16 10.1.0.2/24", "10.1.0.3/24 172.17.0.1/16"},
     "10.1.0.0/24"},
    {{"10.1.0.1/24 10.2.0.1/16", "10.1.0.2/24 10.2.0.2/16", "10.1.0.3/24 10.2.0.3/16"},
     "10.1.0.0/24,10.2.0.0/16"},
    {{"10.1.0.1/24", "10.1.1.2/24", "10.1.0.3/24"}, ""},
    {{"10.1.0.1/24", "10.1.0.2/16", "10.1.0.3/24"}, ""},
    {{"10.1.0.1/24", "", "10.1.0.3/24"}, ""},
};

START_TEST(finds_shared_networks)
{
    struct hosts hosts = {.list = NULL};
    struct places places = {.count = 0};
    char text[PLACES_SUBNETS_BYTES];
    ck_assert_int_eq(hosts_parse_list("a,b,c", "--hosts", &hosts, NULL), ONWARD_OK);
    ck_assert_int_eq(places_open(&places, &hosts, NULL), ONWARD_OK);
    for (uint32_t i = 0; i < 3; i++)
        places_take_addresses(&places.list[i], networks[_i].addresses[i]);
    places_subnets(&places, text, sizeof text);
    ck_assert_str_eq(text, networks[_i].expected);
    places_close(&places);
    hosts_clear(&hosts);
}
END_TEST

static void open_places(struct places *places, const char *list)
{
    struct hosts hosts = {.list = NULL};
    *places = (struct places){.count = 0};
    ck_assert_int_eq(hosts_parse_list(list, "--hosts", &hosts, NULL), ONWARD_OK);
    ck_assert_int_eq(places_open(places, &hosts, NULL), ONWARD_OK);
    hosts_clear(&hosts);
}

START_TEST(finds_a_place_by_another_name)
{
    struct places places;
    open_places(&places, "n1.cluster:2,n2:2,10.0.0.1:2,10.0.0.2:2");
    ck_assert_ptr_eq(places_find(&places, "n1"), &places.list[0]);
    ck_assert_ptr_eq(places_find(&places, "n2.cluster"), &places.list[1]);
    ck_assert_ptr_eq(places_find(&places, "10.0.0.2"), &places.list[3]);
    ck_assert_ptr_null(places_find(&places, "10.0.0.3"));
    strcpy(places.list[2].own_name, "n7");
    strcpy(places.list[0].own_name, "twin");
    strcpy(places.list[1].own_name, "twin");
    strcpy(places.list[3].own_name, "n2.other");
    places_settle_names(&places);
    ck_assert_ptr_eq(places_find(&places, "n7.cluster"), &places.list[2]);
    char *names = places_names(&places);
    ck_assert_str_eq(names, "10.0.0.1=n7");
    free(names);
    places.list[0].drained = places.list[3].drained = true;
    names = places_drained(&places, 1);
    ck_assert_str_eq(names, "n1.cluster:1,10.0.0.2:1");
    free(names);
    places.list[0].drained = false;
    names = places_drained(&places, 0);
    ck_assert_str_eq(names, "10.0.0.2:0");
    free(names);
    ck_assert_int_eq(places_add(&places, &(struct host){.name = "n8"}, NULL), ONWARD_OK);
    ck_assert_ptr_eq(places_find(&places, "n7"), &places.list[2]);
    ck_assert_ptr_eq(places_find(&places, "n8.cluster"), &places.list[4]);
    places_close(&places);
}
END_TEST

#define LOOP(tests, test, table)                                                                   \
    tcase_add_loop_test(tests, test, 0, (int)(sizeof table / sizeof *table))

int main(void)
{
    Suite *suite = suite_create("command");
    TCase *tests = tcase_create("command");
    tcase_add_test(tests, builds_the_command);
    tcase_add_test(tests, a_program_without_the_library_yields_on_too_few_cores);
    tcase_add_test(tests, leaves_to_the_user_what_the_user_has_given);
    tcase_add_test(tests, builds_the_command_over_hosts);
    tcase_add_loop_test(tests, speaks_as_other_versions_of_mpirun_expect, 0,
                        sizeof other_versions / sizeof *other_versions);
    tcase_add_test(tests, the_command_outlives_the_subnets);
    tcase_add_test(tests, lets_mpirun_run_an_agent_for_each_host);
    LOOP(tests, fixed_ranks_keep_their_hosts, restarts);
    LOOP(tests, finds_shared_networks, networks);
    tcase_add_test(tests, finds_a_place_by_another_name);
    tcase_add_test(tests, breaks_a_silent_connection_in_the_second_half_of_detect);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
