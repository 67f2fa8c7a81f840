/* open.c - opens a member's handle, and closes it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/job_step.h"
#include "base/message.h"
#include "base/resident.h"
#include "base/say.h"
#include "base/slurm_step.h"
#include "runtime/controller/control.h"
#include "runtime/member/deferred_signals.h"
#include "runtime/member/fault.h"
#include "runtime/member/marks.h"
#include "runtime/member/mpirun_status.h"
#include "runtime/member/options.h"
#include "runtime/member/watchdog.h"
#include "runtime/state/kept.h"
#include "runtime/state/refusals.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"
#include "runtime/verify/verify.h"
#include "runtime/worker/leave.h"
#include "runtime/worker/worker.h"

enum { NEWS_LIMIT_S = 30 };

struct error *open_error(void)
{
    static struct error error;
    return &error;
}

const char *onward_text(const struct onward *ow)
{
    return ow ? ow->error.text : open_error()->text;
}

const char *onward_version(void)
{
    return ONWARD_VERSION;
}

const char *onward_run_directory(const struct onward *ow)
{
    return ow->run.path;
}

bool onward_is_controller(const struct onward *ow)
{
    return ow->dedicated;
}

/* The launcher recognizes a program that contains the library by this string
 * (src/launch/programs/library_use.h). */
static const char mark[] __attribute__((used)) = "libonward " ONWARD_VERSION;

static int exchange_news(struct onward *ow, struct open_news *news)
{
    int rank, size;
    if (ow->spawned)
        return transport_take_news(news, sizeof *news);
    int code = transport_await_first(ow->transport, CLAIM_LIMIT_S + NEWS_LIMIT_S);
    if (code != ONWARD_OK)
        return code;
    transport_candidate(ow->transport, true, &rank, &size);
    return transport_broadcast(ow->transport, news, sizeof *news);
}

/* Gives every member, including newcomers, the controller's result of opening the run directory. */
static int share_news(struct onward *ow, int code)
{
    struct open_news *news = calloc(1, sizeof *news);
    if (!news)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory to open");
    *news = (struct open_news){code, ow->run, ow->error};
    int sent = exchange_news(ow, news);
    if (sent != ONWARD_OK) {
        free(news);
        return error_set(&ow->error, sent, "%s", message_text(MESSAGE_NO_ANSWER_AT_OPEN));
    }
    code = news->code;
    ow->run = news->run;
    ow->error = news->error;
    free(news);
    if (!(ow->options.end_time_s > 0))
        ow->options.end_time_s = ow->run.job_end_s;
    if (code == ONWARD_OK && !*ow->options.task) /* The controller has chosen the name. */
        code = options_name_task(&ow->options, strrchr(ow->run.path, '/') + 1, &ow->error);
    return code;
}

/* Returns how to start a program that srun has started directly, or NULL for any other start. */
static const char *advise_against_srun(void)
{
    if (!slurm_is_in_step() || getenv("OMPI_COMM_WORLD_SIZE"))
        return NULL;
    return getenv(JOB_STEP_VARIABLE)
               ? "onward srun has not seen this program behind its wrapper: expected `onward srun "
                 "--elastic'"
               : "srun cannot start a program with onward.h: expected `onward srun', with the same "
                 "arguments";
}

static int check_start(struct onward *ow)
{
    struct error *error = &ow->error;
    const char *advice = advise_against_srun();
    if (!ow->spawned && transport_size(ow->transport) < 2)
        return error_set(
            error, ONWARD_ERR_INPUT, "%s",
            advice ? advice
                   : "1 process was started, expected at least 2: rank 0 is the controller, "
                     "the others are workers (mpirun -n 2 or more)");
    bool is_launched = getenv("ONWARD_INCARNATION") != NULL; /* a launcher can restart the task */
    if (ow->options.wants_ft && !is_launched && !transport_has_fault_tolerance(ow->transport))
        return error_set(
            error, ONWARD_ERR_NO_FAULT_TOLERANCE, "%s",
            advice ? advice : "MPI runs without fault tolerance; start with mpirun --with-ft ulfm");
    int code = fault_open(ow);
    if (code == ONWARD_OK)
        code = control_check_pace(error);
    return code == ONWARD_OK && *ow->options.task ? rundir_check_task(ow->options.task, error)
                                                  : code;
}

/* Makes Open MPI look up every peer's address now, by sending each a message. A later look-up would
 * hang if the peer had died. Under the launcher, Open MPI has all addresses from the start. */
static void learn_addresses(struct onward *ow)
{
    bool are_known = getenv("ONWARD_INCARNATION") || getenv("OMPI_MCA_mpi_add_procs_cutoff");
    if (!are_known && !ow->spawned && transport_has_fault_tolerance(ow->transport))
        transport_connect_all(ow->transport);
}

static void ask_restart(const void *ow)
{
    marks_ask_launcher(ow, NOTICE_RESTART, 0);
}

static struct watchdog *create_watchdog(const struct onward *ow)
{
    char path[sizeof ow->run.path + 32];
    snprintf(path, sizeof path, "%s/logs/busy.%lld", ow->run.path, (long long)ow->run.incarnation);
    return watchdog_create(&(struct watchdog_busy){marks_busy_until(ow), path,
                                                   ow->options.reform_limit_s, ask_restart, ow});
}

static int open_on_rank(struct onward *ow)
{
    int code = check_start(ow);
    ow->dedicated = !ow->spawned && transport_rank(ow->transport) == 0;
    ow->role.rank = -1;
    mark_place(ow, BEAT_INSIDE);
    if (code == ONWARD_OK && ow->dedicated)
        code = control_create(ow);
    code = share_news(ow, code);
    if (code != ONWARD_OK)
        return code;
    learn_addresses(ow);
    bell_open(&ow->worker->bell, ow->run.number, (uint32_t)getpid());
    ow->marks.watchdog = create_watchdog(ow);
    if (!sums_create(ow) || !ow->marks.watchdog)
        return error_set(&ow->error, ONWARD_ERR_MEMORY, "no memory or thread to open");
    code = verify_create(ow);
    if (code == ONWARD_OK && transport_has_fault_tolerance(ow->transport))
        code =
            lost_hosts_begin(ow->run.incarnation, &ow->worker->bell, &ow->lost_hosts, &ow->error);
    return code == ONWARD_OK ? marks_begin(ow) : code;
}

/* Initializes the parts of the handle that need no MPI call. */
static int prepare(struct onward *ow, const struct onward_options *options, size_t size)
{
    int code = options_take(&ow->options, options, size, &ow->error);
    if (code == ONWARD_OK)
        code = options_own(&ow->options, &ow->error);
    ow->complete_step = -1;
    ow->end.step_limit = ow->options.step_count;
    gethostname(ow->host, sizeof ow->host - 1);
    ow->spawned = getenv("ONWARD_SPAWNED") != NULL;
    return code;
}

static void release(struct onward *ow)
{
    mpirun_status_close();
    step_errors_close();
    worker_checkpoint_release(ow); /* may block, so the watchdog must still exist */
    control_destroy(ow);
    lost_hosts_end(ow->lost_hosts);
    transport_finish(ow->transport);
    marks_end(ow); /* heartbeats must continue while MPI shuts down, which can be slow */
    partner_stop(flight_partner(ow));
    watchdog_destroy(ow->marks.watchdog);
    bell_close(&ow->worker->bell);
    verify_release(ow);
    pieces_end(ow);
    deal_forget(ow);
    sums_release(ow);
    marks_close_trace(ow);
    slots_release(ow);
    kept_release(ow);
    unread_forget(ow);
    own_state_release(ow);
    copies_files_release(ow);
    shards_release(ow);
    refusals_release(ow);
    free(ow->faults);
    free(ow->seats.list);
    free(ow->heritage.core);
    free(ow->heritage.hosts);
    options_release(&ow->options);
    leave_forget_handle();
    deferred_signals_close();
    free(ow);
}

/* Allocates the handle and its parts in one block, so freeing the handle frees them all. */
static struct onward *create(void)
{
    struct whole {
        struct onward handle;
        struct epoch epoch;
        struct state state;
        struct worker worker;
    } *whole = calloc(1, sizeof *whole);
    if (!whole)
        return NULL;
    whole->handle.epoch = &whole->epoch;
    whole->handle.state = &whole->state;
    whole->handle.worker = &whole->worker;
    return &whole->handle;
}

/* A restarted controller reads the newest checkpoint while all workers poll for its decision. On
 * shared cores they slow it down, so the controller loads HDF5 before the ranks meet. */
static void load_hdf5_early(const struct onward *ow)
{
    const char *rank = getenv("PMIX_RANK"), *start = getenv("ONWARD_START");
    if (start && strcmp(start, "1") != 0 && rank && !strcmp(rank, "0") && !ow->spawned &&
        !ow->options.service)
        (void)checkpoint_may_thread(); /* any call of HDF5 loads it */
}

/* Only a task on several hosts can lose one. The refusal ends the task before its first step. */
static void guard_mpirun(struct onward *ow)
{
    const char *here = getenv("OMPI_COMM_WORLD_LOCAL_SIZE"), *all = getenv("OMPI_COMM_WORLD_SIZE");
    if (mpirun_status_guard() || !transport_has_fault_tolerance(ow->transport) || !here || !all ||
        !strcmp(here, all))
        return;
    error_set(&ow->error, ONWARD_ERR_INPUT,
              "this mpirun would end with status 0 if a host is lost, and onward cannot prevent "
              "that on host %s: expected `onward mpirun', with the same arguments",
              ow->host);
    say("%s", ow->error.text);
    refusals_note(ow, REFUSED_ARRAY, "", ONWARD_ERR_INPUT);
}

int onward_open_sized(MPI_Comm base, const struct onward_options *options, size_t size,
                      struct onward **result)
{
    *result = NULL;
    if (getenv(PROGRAM_VARIABLE))
        _exit(EXIT_NEEDS_MPI);
    struct onward *ow = create();
    if (!ow)
        return error_set(open_error(), ONWARD_ERR_MEMORY, "no memory to open");
    int code = prepare(ow, options, size);
    if (code != ONWARD_OK) {
        *open_error() = ow->error;
        free(ow);
        return code;
    }
    deferred_signals_open();
    load_hdf5_early(ow);
    code = transport_start(base, ow->spawned, &ow->transport, &ow->error);
    if (code == ONWARD_OK)
        code = open_on_rank(ow);
    if (code != ONWARD_OK) {
        *open_error() = ow->error;
        release(ow);
        return code;
    }
    if (!getenv("ONWARD_INCARNATION")) {
        guard_mpirun(ow);
        deferred_signals_catch_stop();
    }
    leave_watch_finalize(ow);
    step_errors_open(ow);
    if (!ow->spawned && transport_has_fault_tolerance(ow->transport))
        leave_guard(ow);
    *result = ow;
    return ONWARD_OK;
}

int onward_start(const struct onward_options *options, struct onward **result)
{
    *result = NULL;
    if (!options || options->size < offsetof(struct onward_options, size))
        return error_set(open_error(), ONWARD_ERR_ARGUMENT,
                         "onward_start: expected options of onward_options_create or "
                         "onward_options_init");
    return onward_open_sized(MPI_COMM_NULL, options, options->size, result);
}

int onward_close(struct onward *ow)
{
    if (!ow)
        return ONWARD_OK;
    int code = leave_task(ow, "onward_close");
    release(ow);
    return code;
}
