/* doctor_hosts.c - checks other hosts: access through the agent, the shared directory with its
 * file system and locks, a start of mpirun, and heartbeats.
 *
 * The checks use the launcher's own code, with a temporary directory as the run directory. The
 * directory's name serves as the task ID, by which leftover processes are found and killed. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "base/words.h"
#include "cli/doctor/doctor.h"
#include "host/keeper/facts.h"
#include "launch/batch/batch.h"
#include "launch/detect/beats.h"
#include "launch/detect/listen.h"
#include "launch/hosts/allot.h"
#include "launch/hosts/keepers.h"
#include "launch/hosts/mpi_probe.h"
#include "launch/programs/find.h"

static const double answer_limit_s = 10, start_limit_s = 60;

struct trip {
    struct doctor *doctor;
    struct allotment allotment;
    struct listener listener;
    char keeper[PATH_MAX], directory[PATH_MAX + 32], lock[PATH_MAX + 40];
    int lock_fd;
};

static int open_directory(struct trip *trip, struct error *error)
{
    if (!trip->doctor->base[0])
        return error_set(error, ONWARD_ERR_INPUT, "there is no place for run directories");
    snprintf(trip->directory, sizeof trip->directory, "%s/onward-doctor.XXXXXX",
             trip->doctor->base);
    if (!mkdtemp(trip->directory)) {
        trip->directory[0] = '\0';
        return error_set(error, ONWARD_ERR_IO, "no directory can be made in %.200s",
                         trip->doctor->base);
    }
    return ONWARD_OK;
}

/* Takes the same kind of lock as the launcher takes on a run directory. */
static void take_lock(struct trip *trip)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    snprintf(trip->lock, sizeof trip->lock, "%s/lock", trip->directory);
    trip->lock_fd = open(trip->lock, O_RDWR | O_CREAT | O_CLOEXEC, 0666);
    if (trip->lock_fd >= 0)
        fcntl(trip->lock_fd, F_OFD_SETLK, &lock); /* The hosts report whether the lock works. */
}

static int open_trip(struct trip *trip, struct error *error)
{
    const struct doctor *doctor = trip->doctor;
    struct hosts hosts = {.list = NULL};
    int code = find_own("onward-keeper", "ONWARD_KEEPER", trip->keeper, sizeof trip->keeper, error);
    if (code == ONWARD_OK)
        code = open_directory(trip, error);
    if (code == ONWARD_OK)
        take_lock(trip);
    if (code == ONWARD_OK) /* the option parser has validated the list */
        code = hosts_parse_list(doctor->host_list, "--hosts", &hosts, error);
    if (code != ONWARD_OK)
        return code;
    for (uint32_t i = 0; i < hosts.count; i++)
        hosts.list[i].slots = 1;
    trip->allotment = (struct allotment){.places = {.agent = doctor->agent,
                                                    .keeper = trip->keeper,
                                                    .task = strrchr(trip->directory, '/') + 1,
                                                    .base = doctor->base,
                                                    .local_directory = "/dev/shm"},
                                         .command = doctor->command,
                                         .member_count = hosts.count,
                                         .most_members = hosts.count,
                                         .min_workers = 1,
                                         .core_count = facts_core_count(),
                                         .detect_s = 5};
    command_keepalive_prefix(doctor->mpirun.path, trip->allotment.keepalive,
                             sizeof trip->allotment.keepalive);
    code = places_open(&trip->allotment.places, &hosts, error);
    hosts_clear(&hosts);
    if (code == ONWARD_OK)
        code = places_find_agent(&trip->allotment.places, error);
    return code;
}

/* Kills leftover processes on all hosts, and removes the temporary directory. */
static void close_trip(struct trip *trip)
{
    listen_close(&trip->listener);
    if (trip->allotment.argv)
        keepers_visit(&trip->allotment.places, true, answer_limit_s, NULL);
    allot_clear(&trip->allotment);
    if (trip->lock_fd >= 0) {
        unlink(trip->lock);
        close(trip->lock_fd);
    }
    if (trip->directory[0])
        rmdir(trip->directory);
}

/* Returns how many hosts can be used. */
static uint32_t ask_hosts(struct trip *trip)
{
    const struct places *places = &trip->allotment.places;
    double begin_s = clock_now_s();
    bool has_asked =
        keepers_visit(&trip->allotment.places, false, answer_limit_s, NULL) == ONWARD_OK;
    uint32_t usable = has_asked ? places_count_usable(places) : 0, told = 0;
    for (uint32_t i = 0; i < places->count; i++)
        hiding_add(&trip->doctor->hiding, HIDDEN_HOST, places->list[i].own_name);
    doctor_check(trip->doctor, "hosts", usable == 0, usable == places->count,
                 "see the lines below; the others are used",
                 "%u of %u answer and see the run directory in %.80s, asked in %.2g s", usable,
                 places->count, places->base, clock_now_s() - begin_s);
    for (uint32_t i = 0; i < places->count && told < DOCTOR_MAX_HOSTS_TOLD; i++)
        if (!places->list[i].usable) {
            doctor_check(trip->doctor, "host", false, false, "", "%s", places->list[i].reason);
            told++;
        }
    return usable;
}

static void check_locks(const struct trip *trip, uint32_t usable)
{
    const struct places *places = &trip->allotment.places;
    uint32_t seen = 0;
    for (uint32_t i = 0; i < places->count; i++)
        seen += places->list[i].usable && places->list[i].sees_lock;
    doctor_check(trip->doctor, "locks", false, seen == usable,
                 "mount it with locks for all hosts (Lustre: flock; NFS: without nolock); else the "
                 "death of a launcher is seen elsewhere after a minute",
                 "on files there are seen by %u of %u hosts", seen, usable);
}

/* Runs a program once on each usable host, and returns the seconds it took. */
static double run_on_hosts(struct trip *trip, const char *const *program, uint32_t word_count,
                           struct captured_result *result, struct error *error)
{
    double begin_s = clock_now_s();
    trip->allotment.command.program = program;
    trip->allotment.command.program_count = word_count;
    /* No keeper starts these daemons, so mpirun must bring the address for the heartbeats. */
    static const char *const beat[] = {"-x", "ONWARD_BEAT"};
    trip->allotment.command.mpirun_arguments = beat;
    trip->allotment.command.mpirun_argument_count =
        getenv(beat[1]) && !trip->doctor->command.dialect->is_hydra ? 2 : 0;
    result->output[0] = '\0';
    if (allot_command(&trip->allotment, 1, error) == ONWARD_OK)
        mpi_probe_run(trip->allotment.argv, start_limit_s, result, error);
    return clock_now_s() - begin_s;
}

static bool check_start(struct trip *trip, uint32_t usable)
{
    static struct captured_result result;
    struct error error = {.text = ""};
    char detail[160];
    const char *const probe[] = {trip->doctor->probe, "start"};
    double seconds = run_on_hosts(trip, probe, 2, &result, &error);
    bool starts = mpi_probe_says(result.output, "start", detail, sizeof detail);
    if (starts)
        snprintf(detail, sizeof detail,
                 "mpirun starts a program on %u host%s and ends it in %.2g s", usable,
                 usable == 1 ? "" : "s", seconds);
    else if (!result.output[0])
        snprintf(detail, sizeof detail, "%.150s", error.text);
    doctor_check(trip->doctor, "start", true, starts,
                 "see that each host reaches the others and this one by its name", "%s", detail);
    return starts;
}

/* Each host may mount the directory in its own way. mpirun may end all hosts' checks at the first
 * that fails. */
static void check_files(struct trip *trip, uint32_t usable)
{
    static struct captured_result result;
    struct error error = {.text = "a host gave no answer"};
    char self[PATH_MAX], detail[256];
    const char *const check[] = {self, "doctor", "--files", "--dir", trip->doctor->base};
    if (realpath("/proc/self/exe", self))
        run_on_hosts(trip, check, sizeof check / sizeof *check, &result, &error);
    else
        error_set_errno(&error, ONWARD_ERR_IO, errno, "/proc/self/exe");
    bool has_lack = strstr(result.output, "files no ") != NULL;
    bool works = mpi_probe_says(has_lack ? strstr(result.output, "files no ") : result.output,
                                "files", detail, sizeof detail) &&
                 result.exit_status == 0;
    if (works)
        doctor_check(trip->doctor, "files", true, true, "",
                     "work as a task needs them on %u host%s", usable, usable == 1 ? "" : "s");
    else
        doctor_check(trip->doctor, "files", true, false, "", "%.250s",
                     has_lack ? detail : error.text);
}

/* Reads the heartbeats that queued up in the socket while the probe ran. */
static struct beats *hear_probe(struct trip *trip)
{
    struct beat beat;
    int budget = BEATS_MAX_MEMBERS;
    struct beats *beats = beats_create(&(struct beats_settings){.detect_s = 5, .host = ""});
    if (!beats)
        return NULL;
    beats_begin(beats, 1);
    while (listen_take(&trip->listener, &budget, &beat))
        beats_take(beats, &beat, clock_now_s());
    return beats;
}

static void check_heartbeats(struct trip *trip, uint32_t usable)
{
    char names[128];
    struct words words = words_start(names, sizeof names);
    const struct places *places = &trip->allotment.places;
    struct beats *beats = hear_probe(trip);
    uint32_t unheard = 0;
    for (uint32_t i = 0; beats && i < places->count; i++) {
        const struct place *place = &places->list[i];
        if (place->usable && !beats_heard(beats, place->host.name) &&
            !beats_heard(beats, place->own_name))
            words_add(&words, "%s%.63s", unheard++ == 0 ? ", but not from " : ", ",
                      place->host.name);
    }
    doctor_check(
        trip->doctor, "heartbeats", false, beats && unheard == 0,
        "let UDP through from the hosts to this one; a process that stops there is not found",
        "come from %u of %u hosts%s", usable - unheard, usable, names);
    beats_destroy(beats);
}

void doctor_check_hosts(struct doctor *doctor)
{
    struct trip *trip = calloc(1, sizeof *trip);
    struct error error;
    if (!trip) {
        doctor_check(doctor, "hosts", true, false, "", "out of memory");
        return;
    }
    trip->doctor = doctor;
    trip->listener.fd = trip->lock_fd = -1;
    if (open_trip(trip, &error) != ONWARD_OK) {
        doctor_check(doctor, "hosts", true, false, "", "%.240s", error.text);
    } else {
        uint32_t usable = ask_hosts(trip);
        if (usable > 0)
            check_locks(trip, usable);
        bool listens =
            listen_open(&trip->listener, places_peer(&trip->allotment.places), &error) == ONWARD_OK;
        bool starts = usable > 0 && doctor->probe[0] && check_start(trip, usable);
        if (starts && listens)
            check_heartbeats(trip, usable);
        if (starts)
            check_files(trip, usable);
    }
    close_trip(trip);
    free(trip);
}
