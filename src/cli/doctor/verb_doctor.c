/* verb_doctor.c - onward doctor: checks whether training with recovery works here. Each check
 * prints one line with its finding, and advice if it failed. */
#include <net/if.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "cli/base/options.h"
#include "cli/doctor/doctor.h"
#include "cli/doctor/rehearsal.h"
#include "cli/options/launch_options.h"
#include "cli/start/start.h"
#include "cli/verbs/verb.h"
#include "host/keeper/facts.h"
#include "launch/batch/batch.h"
#include "launch/hosts/hosts.h"
#include "launch/hosts/network.h"
#include "launch/programs/find.h"
#include "store/rundir/rundir.h"

enum { KEY_HOSTS = 256, KEY_AGENT, KEY_GPUS };

static void check_hosts_given(const struct doctor *doctor)
{
    struct hosts hosts = {.list = NULL};
    struct error error;
    if (doctor->host_list &&
        hosts_parse_list(doctor->host_list, "--hosts", &hosts, &error) != ONWARD_OK)
        options_refuse("doctor: %s", error.text);
    hosts_clear(&hosts);
}

static error_t parse_doctor(int key, char *text, struct argp_state *state)
{
    struct doctor *doctor = state->input;
    switch (key) {
    case 'd':
        doctor->directory = text;
        return 0;
    case 'j':
        doctor->json = true;
        return 0;
    case KEY_HOSTS:
        doctor->host_list = text;
        check_hosts_given(doctor);
        return 0;
    case KEY_AGENT:
        doctor->agent = launch_check_agent(text);
        return 0;
    case KEY_GPUS:
        doctor->tries_gpus = true;
        return 0;
    case ARGP_KEY_ARG:
        options_refuse("doctor: %s: expected no argument", text);
    default:
        return ARGP_ERR_UNKNOWN;
    }
}

static const struct argp_option table[] = {
    {"dir", 'd', "DIR", 0, "where run directories will be (default $ONWARD_DIR or ./onward-runs)",
     0},
    {"json", 'j', NULL, 0, "print JSON", 0},
    {"hosts", KEY_HOSTS, "LIST", 0, "try these hosts too: NAME,... as onward run has them", 0},
    {"agent", KEY_AGENT, "CMD", 0, "what reaches another host (default ssh)", 0},
    {"gpus", KEY_GPUS, NULL, 0, "instead train on the GPUs with PyTorch, through faults", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static const struct argp doctor_argp = {
    .options = table,
    .parser = parse_doctor,
    .doc = "Checks whether training with recovery works here, by short trials. Exit status 0 if it "
           "does, else 1.",
};

static void check_directory(struct doctor *doctor, const char *name, const char *path,
                            const char *advice)
{
    struct statvfs space;
    if (statvfs(path, &space) != 0 || access(path, W_OK | X_OK) != 0) {
        doctor_check(doctor, name, true, false, advice, "%.200s cannot be written to", path);
        return;
    }
    double free_gib = (double)space.f_bavail * (double)space.f_frsize / (1024.0 * 1024 * 1024);
    doctor_check(doctor, name, true, free_gib >= 0.1, "free some space there",
                 "%.200s, %.1f GiB free", path, free_gib);
}

/* DIR may not exist yet, so its nearest existing ancestor is checked. */
static void check_run_directory(struct doctor *doctor)
{
    char *base = doctor->base, *slash;
    struct error error;
    if (rundir_base(doctor->directory, base, sizeof doctor->base, &error) != ONWARD_OK) {
        base[0] = '\0';
        doctor_check(doctor, "runs", true, false, "name another directory by --dir", "%.200s",
                     error.text);
        return;
    }
    while (access(base, F_OK) != 0 && (slash = strrchr(base, '/')) != NULL && slash != base)
        *slash = '\0';
    check_directory(doctor, "runs", base, "name another directory by --dir or $ONWARD_DIR");
}

static void check_network(struct doctor *doctor)
{
    char devices[160];
    network_find("/sys/class", devices, sizeof devices);
    const char *way = network_text(devices, doctor->mpirun, !doctor->recovers);
    bool is_used = !*devices || strncmp(way, "TCP", 3) != 0;
    doctor_check(doctor, "network", false, is_used, "--recovery restart lets MPI use the fast one",
                 "%s%smessages between hosts go over %s", devices, *devices ? "; " : "", way);
}

static void check_machine(struct doctor *doctor)
{
    char path[PATH_MAX];
    struct error error;
    doctor_check(doctor, "cores", true, true, "", "%u", facts_core_count());
    bool has_loopback = if_nametoindex("lo") != 0;
    doctor_check(doctor, "interface", true, has_loopback, "bring up the loopback interface",
                 has_loopback ? "lo, for tasks on this host" : "there is no lo");
    bool has_train =
        find_own("onward-train", "ONWARD_TRAIN", path, sizeof path, &error) == ONWARD_OK;
    doctor_check(doctor, "train", false, has_train, "build with BLAS to have onward train",
                 "%.200s", has_train ? path : error.text);
    check_network(doctor);
    check_directory(doctor, "local", "/dev/shm", "mount a tmpfs on /dev/shm");
    check_run_directory(doctor);
}

static void check_rungs(struct doctor *doctor, bool has_mpirun, bool spawns)
{
    bool recovers = doctor->recovers;
    doctor_check(doctor, "rung 1", false, recovers, "see ulfm and recovery above",
                 "go on with the workers that are left");
    doctor_check(doctor, "rung 2", false, recovers, "see ulfm and recovery above",
                 recovers && spawns ? "a spare or a new process takes the place of a lost worker"
                                    : "a spare takes the place of a lost worker");
    doctor_check(doctor, "rung 3", false, has_mpirun, "see mpirun above",
                 "start mpirun again from the newest local copy or checkpoint");
    doctor_check(doctor, "rung 4", false, has_mpirun, "see mpirun above",
                 "resume later from the newest checkpoint");
}

static int try_gpus(struct doctor *doctor)
{
    struct error error;
    if (doctor->json)
        options_refuse("doctor: --gpus prints a text; expected no --json");
    if (rundir_base(doctor->directory, doctor->base, sizeof doctor->base, &error) != ONWARD_OK)
        options_refuse("doctor: %s", error.text);
    const char *job = batch_job();
    return rehearsal_run("doctor", (const char *[]){doctor->base, job ? job : "",
                                                    doctor->host_list ? doctor->host_list : "",
                                                    doctor->agent});
}

static int doctor_main(int argc, char **argv)
{
    static struct doctor doctor = {.agent = "ssh"};
    options_parse(&doctor_argp, "onward doctor", argc, argv, &doctor);
    if (doctor.tries_gpus)
        return try_gpus(&doctor);
    bool has_mpirun = doctor_check_mpirun(&doctor);
    doctor.recovers = has_mpirun && doctor_check_recovery(&doctor);
    bool spawns = doctor.recovers && doctor_check_spawn(&doctor);
    check_machine(&doctor);
    if (doctor.host_list && has_mpirun)
        doctor_check_hosts(&doctor);
    check_rungs(&doctor, has_mpirun, spawns);
    return doctor_report(&doctor);
}

const struct verb verb_doctor = {"doctor", "check whether training with recovery works here",
                                 doctor_main};
