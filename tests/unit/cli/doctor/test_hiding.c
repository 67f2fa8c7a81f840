/* test_hiding.c - a report loses planted names and secrets, and keeps what a developer needs. */
#include <check.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/doctor/hiding.h"
#include "run_suite.h"

static const struct {
    const char *text, *shown; /* NULL: the text stays */
} cases[] = {
    {"host n1: cannot reach n10.hpc, or n1", "host <host1>: cannot reach <host2>, or <host1>"},
    {"n100 and an1", NULL},
    {"alice@login: Permission denied", "<address> Permission denied"},
    {"no account chem-42 for alice", "no account <name> for <name>"},
    {"/scratch/chem/runs: Read-only, as '~/x y'", "<path>: Read-only, as '<path> y'"},
    {"in /home/Alice Smith/my_idea, 3 GiB free", "in <path>, 3 GiB free"},
    {"/dev/shm/alice and /usr/bin/mpirun", "/dev/shm/<name> and /usr/bin/mpirun"},
    {"NCCL_COMM_ID=10.1.2.3:4000 to [fe80::1:2]", "NCCL_COMM_ID=<address>:4000 to [<address>]"},
    {"card 0c:42:a1:00:ff:01 of gate.uni.example", "card <address> of <address>"},
    {"URL=https://bob:pw@db/x failed", "URL=<address> failed"},
    {"bad key:Xhf_abc-1234567Y", "bad key:X<secret>Y"},
    {"cut short in hf_abc-123", "cut short in <secret>"},
    {"'open sesame' is wrong", "'<secret>' is wrong"},
    {"from a file: QmFzZTY0QmFzZTY0QmFzZTY0QmFzZTY0", "from a file: <secret>"},
    {"Open MPI 5.0.7, Linux 6.1.0-13-amd64, NCCL_SOCKET_IFNAME=ib0, 2 GPUs, false", NULL},
    {"torch.OutOfMemoryError in DistributedDataParallel, c10::Error, 1/64 (af1253a1e58788c8)",
     NULL}};

START_TEST(hides_names_and_secrets)
{
    static const char *planted[] = {"USER=alice",
                                    "SLURM_JOB_ACCOUNT=chem-42",
                                    "HOME=/home/Alice Smith",
                                    "HF_TOKEN=hf_abc-1234567",
                                    "db_password=open sesame",
                                    "TOKENIZERS_PARALLELISM=false",
                                    "SLURM_JOB_NUM_NODES=2",
                                    "SSH_ASKPASS=/usr/bin/ssh-askpass",
                                    NULL};
    struct hiding hiding = {.list = NULL};
    char **before = environ;
    hiding_add(&hiding, HIDDEN_HOST, "n1.cluster");
    hiding_add(&hiding, HIDDEN_HOST, "n10");
    environ = (char **)planted;
    hiding_add_own(&hiding);
    environ = before;
    char *shown = hiding_apply(&hiding, cases[_i].text);
    ck_assert_str_eq(shown, cases[_i].shown ? cases[_i].shown : cases[_i].text);
    free(shown);
    hiding_clear(&hiding);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("hiding");
    TCase *tests = tcase_create("hiding");
    tcase_add_loop_test(tests, hides_names_and_secrets, 0, sizeof cases / sizeof *cases);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
