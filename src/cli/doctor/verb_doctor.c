/* verb_doctor.c - onward doctor: checks whether training with recovery works here. Each check
 * prints one line with its finding, and advice if it failed. */
#include "config.h"

#include <errno.h>
#include <mntent.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/interfaces.h"
#include "base/say.h"
#include "base/words.h"
#include "cli/base/options.h"
#include "cli/doctor/doctor.h"
#include "cli/doctor/rehearsal.h"
#include "cli/options/launch_options.h"
#include "cli/start/start.h"
#include "cli/verbs/app.h"
#include "cli/verbs/verb.h"
#include "host/keeper/facts.h"
#include "launch/batch/batch.h"
#include "launch/hosts/hosts.h"
#include "launch/hosts/network.h"
#include "launch/programs/find.h"
#include "store/io/file_system.h"
#include "store/rundir/rundir.h"

enum { KEY_HOSTS = 256, KEY_AGENT, KEY_GPUS, KEY_FILES, KEY_REPORT };

/* The list is kept without ranges. */
static void take_hosts(struct doctor *doctor, const char *text)
{
    struct hosts hosts = {.list = NULL};
    struct error error;
    if (hosts_parse_list(text, "--hosts", &hosts, &error) != ONWARD_OK)
        options_refuse("doctor: %s", error.text);
    free(doctor->host_list);
    doctor->host_list = hosts_text(&hosts);
    hosts_clear(&hosts);
    if (!doctor->host_list)
        options_refuse("doctor: --hosts: out of memory");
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
        take_hosts(doctor, text);
        return 0;
    case KEY_AGENT:
        doctor->agent = launch_check_agent(text);
        return 0;
    case KEY_GPUS:
        doctor->tries_gpus = true;
        return 0;
    case KEY_FILES:
        doctor->tries_files = true;
        return 0;
    case KEY_REPORT:
        doctor->hides = true;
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
    {"hosts", KEY_HOSTS, "LIST", 0,
     "try these hosts too: NAME,... (default: those of the batch job)", 0},
    {"agent", KEY_AGENT, "CMD", 0, "what reaches another host (default ssh)", 0},
    {"gpus", KEY_GPUS, NULL, 0, "instead train on the GPUs with PyTorch, through faults", 0},
    {"files", KEY_FILES, NULL, 0, "instead try only the file system of DIR, from this host", 0},
    {"report", KEY_REPORT, NULL, 0,
     "hide names and secrets, for a report that you send; with --gpus make all checks", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static const struct argp doctor_argp = {
    .options = table,
    .parser = parse_doctor,
    .doc = "Checks whether training with recovery works here, by short trials. Exit status 0 if it "
           "does, else 1.",
};

/* The last mount at the longest beginning of the path is the one that holds it. */
static void find_file_system(const char *path, char *type, size_t type_bytes)
{
    char real[PATH_MAX];
    size_t longest = 0;
    FILE *mounts = realpath(path, real) ? setmntent("/proc/self/mounts", "re") : NULL;
    snprintf(type, type_bytes, "an unknown file system");
    for (const struct mntent *mount; mounts && (mount = getmntent(mounts));) {
        size_t length = strcmp(mount->mnt_dir, "/") ? strlen(mount->mnt_dir) : 0;
        if (length < longest || strncmp(real, mount->mnt_dir, length) != 0 ||
            (real[length] && real[length] != '/'))
            continue;
        longest = length;
        snprintf(type, type_bytes, "%s", mount->mnt_type);
    }
    if (mounts)
        endmntent(mounts);
}

static bool check_directory(struct doctor *doctor, const char *name, const char *path,
                            const char *advice)
{
    struct statvfs space;
    char type[32];
    if (statvfs(path, &space) != 0 || access(path, W_OK | X_OK) != 0) {
        doctor_check(doctor, name, true, false, advice, "%.200s cannot be written to", path);
        return false;
    }
    find_file_system(path, type, sizeof type);
    double free_gib = (double)space.f_bavail * (double)space.f_frsize / (1024.0 * 1024 * 1024);
    doctor_check(doctor, name, true, free_gib >= 0.1, "free some space there",
                 "%.200s, on %s, %.1f GiB free", path, type, free_gib);
    return true;
}

/* DIR may not exist yet, so its nearest existing ancestor is checked. */
static int find_base(struct doctor *doctor, struct error *error)
{
    char *base = doctor->base, *slash;
    int code = rundir_base(doctor->directory, base, sizeof doctor->base, error);
    if (code != ONWARD_OK)
        base[0] = '\0';
    while (access(base, F_OK) != 0 && (slash = strrchr(base, '/')) != NULL && slash != base)
        *slash = '\0';
    return code;
}

static void check_run_directory(struct doctor *doctor)
{
    static const char advice[] = "name another directory by --dir or $ONWARD_DIR";
    struct error error;
    if (find_base(doctor, &error) != ONWARD_OK) {
        doctor_check(doctor, "runs", true, false, advice, "%.200s", error.text);
    } else if (check_directory(doctor, "runs", doctor->base, advice)) {
        bool works = file_system_check(doctor->base, &error) == ONWARD_OK;
        doctor_check(doctor, "files", true, works, "", "%.250s",
                     works ? "there can be created, changed and renamed as a task needs"
                           : error.text);
    }
}

static void check_system(struct doctor *doctor)
{
    struct utsname system = {.release = ""};
    const struct batch_system *batch = batch_now();
    uname(&system);
    doctor_check(doctor, "system", false, true, "", "onward %s, Linux %s, %s%s%s", PACKAGE_VERSION,
                 system.release, system.machine, batch ? ", in a job of " : "",
                 batch ? batch->name : "");
}

static void check_network(struct doctor *doctor)
{
    char devices[160];
    network_find("/sys/class", devices, sizeof devices);
    const char *way = network_text(devices, &doctor->command, !doctor->recovers);
    bool is_of_wheel = doctor->command.dialect && doctor->command.dialect->is_of_wheel;
    bool is_used = !*devices || strncmp(way, "TCP", 3) != 0;
    doctor_check(doctor, "network", false, is_used,
                 is_of_wheel ? "NCCL and your own MPI programs use it all the same"
                             : "--recovery restart lets MPI use the fast one",
                 "%s%smessages between hosts go over %s", devices, *devices ? "; " : "", way);
}

static void check_interfaces(struct doctor *doctor)
{
    char text[200];
    struct words words = words_start(text, sizeof text);
    struct interface list[INTERFACES_MAX];
    const char *preferred = getenv(INTERFACES_VARIABLE);
    uint32_t count = interfaces_find(list);
    for (uint32_t i = 0; i < count; i++) {
        if (!strncmp(list[i].name, "enx", 3) ||
            !strncmp(list[i].name, "wlx", 3)) /* with a MAC address */
            hiding_add(&doctor->hiding, HIDDEN_NAME, list[i].name);
        words_add(&words, "%s%s", i ? ", " : "", list[i].name);
        if (list[i].megabits_per_s > 0)
            words_add(&words, " (%g Gbit/s)", list[i].megabits_per_s / 1e3);
    }
    doctor_check(doctor, "copies", false,
                 !preferred || !*preferred ||
                     (count > 0 && interfaces_is_preferred(list->name, preferred)),
                 "name one of these in " INTERFACES_VARIABLE,
                 "reach this host by the first that works of: %s", count > 0 ? text : "lo");
}

static void check_machine(struct doctor *doctor)
{
    char path[PATH_MAX];
    struct error error;
    doctor_check(doctor, "cores", true, true, "", "%u", facts_core_count());
    bool has_loopback = if_nametoindex("lo") != 0;
    doctor_check(doctor, "interface", true, has_loopback, "bring up the loopback interface",
                 has_loopback ? "lo, for tasks on this host" : "there is no lo");
    for (const struct app *const *app = apps; *app; app++) {
        const struct task_kind *kind = (*app)->kind;
        if (!(*app)->advice_if_absent)
            continue;
        bool is_there =
            find_own(kind->member, kind->member_variable, path, sizeof path, &error) == ONWARD_OK;
        doctor_check(doctor, kind->name, false, is_there, (*app)->advice_if_absent, "%.200s",
                     is_there ? path : error.text);
    }
    check_network(doctor);
    check_interfaces(doctor);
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

/* Checks this host's view of the directory, and answers as onward-probe does. */
static int try_files(struct doctor *doctor)
{
    char host[HOSTS_NAME_BYTES] = "";
    struct error error;
    int code = find_base(doctor, &error);
    if (code == ONWARD_OK && access(doctor->base, W_OK | X_OK) != 0)
        code = error_set_errno(&error, ONWARD_ERR_IO, errno, "%.200s", doctor->base);
    if (code == ONWARD_OK)
        code = file_system_check(doctor->base, &error);
    gethostname(host, sizeof host - 1);
    if (code == ONWARD_OK)
        puts("files yes");
    else
        printf("files no on host %s: %s\n", host, error.text);
    return finish_output(code != ONWARD_OK);
}

static int try_gpus(const struct doctor *doctor)
{
    static struct captured_result result;
    struct error error;
    char base[PATH_MAX];
    const char *const arguments[] = {base, doctor->job_agent ? "job" : "",
                                     doctor->host_list ? doctor->host_list : "", doctor->agent};
    if (rundir_base(doctor->directory, base, sizeof base, &error) != ONWARD_OK)
        options_refuse("doctor: %s", error.text);
    if (!doctor->hides)
        return rehearsal_run("doctor", arguments);
    int code = rehearsal_capture("doctor", arguments, &result, &error);
    doctor_print(doctor, result.output);
    if (code == ONWARD_OK && result.exit_status == 0)
        return finish_output(0);
    doctor_print(doctor, code == ONWARD_OK ? result.error_line : error.text);
    puts("\ntraining with recovery does not work on these GPUs");
    return finish_output(1);
}

/* Without --hosts, a batch job gives the hosts and the way to them, as it does for a task. */
static void find_hosts(struct doctor *doctor)
{
    char helper[PATH_MAX];
    struct error error;
    if (!doctor->host_list && batch_now() &&
        (find_own("onward-host", "ONWARD_HOST", helper, sizeof helper, &error) != ONWARD_OK ||
         batch_place(helper, false, &doctor->host_list, &doctor->job_agent, &error) != ONWARD_OK))
        doctor_check(doctor, "job", true, false, "name the hosts by --hosts", "%.240s", error.text);
    if (!doctor->agent)
        doctor->agent = doctor->job_agent ? doctor->job_agent : "ssh";
}

/* The arguments of an agent may name a login, a jump host or a password. */
static void hide_given(struct doctor *doctor)
{
    char agent[PATH_MAX], *rest;
    struct hosts hosts = {.list = NULL};
    hiding_add_own(&doctor->hiding);
    if (doctor->host_list && hosts_parse_list(doctor->host_list, "", &hosts, NULL) != ONWARD_OK)
        doctor->hiding.lacks_memory = true; /* The list was parsed before. */
    for (uint32_t i = 0; i < hosts.count; i++)
        hiding_add(&doctor->hiding, HIDDEN_HOST, hosts.list[i].name);
    hosts_clear(&hosts);
    snprintf(agent, sizeof agent, "%s", doctor->job_agent == doctor->agent ? "" : doctor->agent);
    const char *program = strtok_r(agent, " ", &rest); /* Only its arguments may be names. */
    for (const char *word; program && (word = strtok_r(NULL, " ", &rest)) != NULL;)
        hiding_add(&doctor->hiding, HIDDEN_NAME, *word == '-' ? NULL : word);
}

static int check_all(struct doctor *doctor)
{
    check_system(doctor);
    bool has_mpirun = doctor_check_mpirun(doctor);
    doctor->recovers = has_mpirun && doctor_check_recovery(doctor);
    bool spawns = doctor->recovers && doctor_check_spawn(doctor);
    check_machine(doctor);
    if (doctor->host_list && has_mpirun)
        doctor_check_hosts(doctor);
    if (doctor->job_agent && has_mpirun)
        doctor_check_job(doctor);
    check_rungs(doctor, has_mpirun, spawns);
    hiding_add(&doctor->hiding, HIDDEN_PATH, doctor->base);
    return doctor_report(doctor);
}

static int doctor_main(int argc, char **argv)
{
    static struct doctor doctor;
    options_parse(&doctor_argp, "onward doctor", argc, argv, &doctor);
    if (doctor.tries_gpus && doctor.json)
        options_refuse("doctor: --gpus prints a text; expected no --json");
    if (doctor.tries_files &&
        (doctor.tries_gpus || doctor.json || doctor.hides || doctor.host_list))
        options_refuse("doctor: --files: expected no other option but --dir");
    if (doctor.tries_files)
        return try_files(&doctor);
    find_hosts(&doctor);
    if (doctor.hides)
        hide_given(&doctor);
    int exit_code =
        doctor.tries_gpus && !doctor.hides && doctor.count == 0 ? 0 : check_all(&doctor);
    if (doctor.tries_gpus && try_gpus(&doctor) != 0)
        exit_code = 1;
    hiding_clear(&doctor.hiding);
    free(doctor.host_list);
    free(doctor.job_agent);
    return exit_code;
}

const struct verb verb_doctor = {"doctor", "check whether training with recovery works here",
                                 doctor_main};
