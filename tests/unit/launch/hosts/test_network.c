/* test_network.c - which devices count as a fast network, and what is said of them. */
#include "launch/hosts/network.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "run_suite.h"

static const char slow[] = "TCP, not the fast network (see --recovery)";
static const struct {
    const char *device, *component, *selection, *in_place, *devices, *transports;
} hosts[] = {
    {"", "tcp", "", "TCP", "", NULL},
    {"", "uct", "", "TCP", "", "self,sm,tcp"},
    {"infiniband/mlx5_0", "uct", "", slow, "mlx5_0", "self,sm,tcp"},
    {"infiniband/mlx5_0", "tcp", "", slow, "mlx5_0", NULL},
    {"infiniband/mlx5_0", "uct", "^uct,openib,ofi", slow, "mlx5_0", NULL},
    {"infiniband/mlx5_0", "uct", "self", slow, "mlx5_0", "self,sm,tcp"},
    {"infiniband/mlx5_0", "uct", "^sm,tcp", slow, "mlx5_0", "self,sm,tcp"},
    {"infiniband/mlx5_0", "uct", "tcp,self", slow, "mlx5_0", NULL},
    {"infiniband/hfi1_0", "tcp", "", slow, "hfi1_0", NULL},
    {"cxi/cxi0", "tcp", "", slow, "cxi0", NULL},
};

static void write_ompi_info(const char *directory, const char *component, const char *selection)
{
    char path[64];
    snprintf(path, sizeof path, "%s/ompi_info", directory);
    FILE *file = fopen(path, "w");
    ck_assert_ptr_nonnull(file);
    fprintf(file, "#!/bin/sh\necho mca:btl:%s:version:mca:2.1.0\n", component);
    fprintf(file, "echo 'mca:btl:base:param:btl:value:%s'\n", selection);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_int_eq(chmod(path, 0700), 0);
}

START_TEST(names_the_network)
{
    char root[] = "/tmp/onward-network.XXXXXX", path[64], devices[64];
    ck_assert_ptr_nonnull(mkdtemp(root));
    for (const char *end = hosts[_i].device; *end; end++)
        if (end[1] == '/' || end[1] == '\0') {
            snprintf(path, sizeof path, "%s/%.*s", root, (int)(end + 1 - hosts[_i].device),
                     hosts[_i].device);
            ck_assert_int_eq(mkdir(path, 0700), 0);
        }
    network_find(root, devices, sizeof devices);
    ck_assert_str_eq(devices, hosts[_i].devices);
    write_ompi_info(root, hosts[_i].component, hosts[_i].selection);
    snprintf(path, sizeof path, "%s/mpirun", root);
    struct command_settings command = {.mpirun = path};
    ck_assert_str_eq(network_text(devices, &command, false), hosts[_i].in_place);
    ck_assert_str_eq(network_text(devices, &command, true),
                     *devices ? "the fast network that MPI chooses" : "TCP");
    ck_assert_pstr_eq(network_choose_transports(path), hosts[_i].transports);
    command.dialect = dialect_of_wheel();
    ck_assert_int_eq(strncmp(network_text(devices, &command, true), "TCP", 3), 0);
    ck_assert_int_eq(strncmp(network_text(devices, &command, false), "TCP", 3), 0);
    snprintf(path, sizeof path, "rm -r %s", root);
    ck_assert_int_eq(system(path), 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("network");
    TCase *tests = tcase_create("network");
    tcase_set_timeout(tests, 60);
    tcase_add_loop_test(tests, names_the_network, 0, sizeof hosts / sizeof *hosts);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
