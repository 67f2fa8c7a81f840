/* job_outputs.c - see job_outputs.h. */
#include "launch/job/job_outputs.h"

#include <errno.h>
#include <math.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/guess.h"
#include "base/job_step.h"
#include "base/match.h"
#include "base/process.h"
#include "base/process/captured_command.h"
#include "base/process/child.h"
#include "base/quote.h"
#include "base/sandbox.h"
#include "base/say.h"
#include "host/keeper/channel.h"
#include "launch/batch/batch.h"
#include "launch/batch/job_end.h"
#include "launch/batch/line_match.h"
#include "launch/follow/event.h"
#include "launch/outputs/folder_names.h"
#include "launch/outputs/line_files.h"
#include "launch/outputs/transcript.h"
#include "launch/programs/find.h"
#include "launch/recipe/recipe_run.h"
#include "store/checkpoint/checkpoint.h"
#include "store/inputs/inputs.h"
#include "store/rundir/run_file.h"
#include "store/rundir/rundir_completion.h"

enum { KEEP_PAUSE_FACTOR = 100 };

/* Without word from the batch system, the script's top is taken to last at most ten minutes. */
static const double top_s = 600, trap_s = 5, least_keep_pause_s = 5, node_limit_s = 3600;

static struct {
    const struct job_line *line;
    const struct rundir *rundir; /* NULL: closed */
    char run[PATH_MAX];          /* "": nothing is kept */
    struct line_call call;
    bool has_restart_files, has_transcript, is_successor;
    struct child keeper;
} outputs;

/* ---- the facts ---- */

static bool find_script_job(struct batch_job *job)
{
    *job = (struct batch_job){.id = ""};
    return batch_now() && batch_now()->find_job(job) && !job->is_interactive;
}

double job_outputs_begin_s(void)
{
    struct batch_job job;
    return !find_script_job(&job) ? clock_since_1970_s()
           : job.begin_s > 0      ? job.begin_s
                                  : clock_since_1970_s() - top_s;
}

/* A file that was written just before sbatch may have the allocation's first second as its time. */
static double find_script_begin_s(void)
{
    double begin_s = job_outputs_begin_s(), now_s = clock_since_1970_s();
    struct batch_job job;
    double age_s = find_script_job(&job) && job.script_pid > 0 ? process_age_s(job.script_pid) : -1;
    return age_s < 0 ? begin_s : fmax(begin_s, fmin(now_s - age_s, begin_s + 1));
}

const char *job_outputs_nodes(void)
{
    static char *text;
    size_t size;
    struct hosts hosts = {.list = NULL};
    FILE *stream = text || !batch_now() ? NULL : open_memstream(&text, &size);
    if (stream && batch_now()->hosts(false, &hosts, &(struct error){0}) == ONWARD_OK)
        for (uint32_t i = 0; i < hosts.count; i++)
            fprintf(stream, "%s,", hosts.list[i].name);
    hosts_clear(&hosts);
    return (stream && fclose(stream) != 0) || !text ? "" : text;
}

/* The batch system rounds its times down. */
static double find_left_s(const struct job_book *book)
{
    static double left_s;
    struct batch_job job;
    if (left_s > 0 || !book->continues || !find_script_job(&job))
        return left_s;
    left_s = job.restarts > 0 && batch_now()->requeue_time_s ? batch_now()->requeue_time_s() : 0;
    double noted_s = job_book_last_change_s(book, job_outputs_begin_s());
    return left_s = left_s > 0 && left_s + 1 >= noted_s ? left_s + 1
                    : noted_s > 0                       ? noted_s + trap_s
                                                        : 0;
}

static bool has_recipe(const char *run)
{
    char path[PATH_MAX];
    return file_join(path, sizeof path, run, RECIPE_FOLDER, NULL) == 0 && access(path, F_OK) == 0;
}

static bool is_complete(const struct rundir *rundir)
{
    bool complete = false;
    rundir_read_completion(rundir, &(struct run_completion){0}, &complete, NULL);
    return complete;
}

static struct line_call describe(const struct launch_options *options, const struct job_book *book,
                                 const char *run)
{
    const char *rule = options->inputs.if_changed;
    rule = rule ? rule : getenv(INPUTS_RULE_VARIABLE);
    folder_names_pass_on(book->path, run);
    return (struct line_call){.run_directory = run,
                              .has_own_restart = has_recipe(run),
                              .takes_new_inputs = rule && !strcmp(rule, "go-on"),
                              .nodes = job_outputs_nodes(),
                              .begin_s = job_outputs_begin_s(),
                              .script_begin_s = find_script_begin_s(),
                              .left_s = find_left_s(book)};
}

static void ignore(void *context, const char *text)
{
    (void)context, (void)text;
}

bool job_outputs_hold(const struct launch_options *options, const struct job_book *book,
                      bool keeps_made_inputs, const struct rundir *rundir, struct error *reason)
{
    struct line_call call = describe(options, book, rundir_path(rundir));
    call.action = LINE_CHECK;
    call.keeps_made_inputs = keeps_made_inputs;
    call.tell = ignore;
    return line_files_call(call, reason) != ONWARD_ERR_INPUT; /* The start reports other errors. */
}

/* ---- names ---- */

struct label {
    const char *was, *is;
    json_t *paths;
};

/* A program may put a name such as that of --run-name below a folder of its own choice. */
static void find_label(void *context, const char *path)
{
    struct label *label = context;
    char head[PATH_MAX];
    const char *at = strstr(path, label->was);
    size_t length = strlen(label->was);
    if (!at || at == path || at[-1] != '/')
        return;
    snprintf(head, sizeof head, "%.*s", (int)(at - path + length + strcspn(at + length, "/")),
             path);
    json_object_set_new_nocheck(label->paths, head, json_integer(at - path));
}

static void join_outputs(const struct folder_change *change, struct label *label)
{
    char new[2 * PATH_MAX];
    const char *old;
    json_t *offset;
    label->paths = json_object();
    line_files_try((struct line_call){
        .action = LINE_LIST, .run_directory = outputs.run, .tell = find_label, .context = label});
    json_object_foreach(label->paths, old, offset)
    {
        int at = (int)json_integer_value(offset);
        snprintf(new, sizeof new, "%.*s%s%s", at, old, label->is, old + at + strlen(label->was));
        folder_names_join(change, old, new);
    }
    json_decref(label->paths);
}

void job_outputs_follow_names(const struct job_line *line, bool has_ended)
{
    const char *name;
    json_t *kept, *entries = json_object_size(line->labels) ? job_book_list(&line->book) : NULL;
    struct folder_change change = {.book = line->book.path,
                                   .first_begin_s =
                                       (double)event_number(json_array_get(entries, 0), "begin_s"),
                                   .begin_s = job_outputs_begin_s(),
                                   .has_ended = has_ended};
    json_decref(entries);
    json_object_foreach(line->labels, name, kept)
    {
        json_t *new = json_string(name);
        char *was = channel_decode(kept, NULL), *is = channel_decode(new, NULL);
        if (was && is)
            folder_names_join(&change, was, is);
        if (was && is && has_ended && !strchr(was, '/'))
            join_outputs(&change, &(struct label){was, is, NULL});
        json_decref(new);
        free(was);
        free(is);
    }
}

/* ---- the beginning ---- */

static void note_node(void *is_needed, const char *index)
{
    ((bool *)is_needed)[(unsigned)atoi(index) % HOSTS_MAX] = true;
}

static int restore_on_node(const char *agent, const char *host, int index, struct error *error)
{
    char helper[PATH_MAX], *command = NULL;
    size_t size;
    struct captured_result result;
    int code = find_own("onward-host", "ONWARD_HOST", helper, sizeof helper, error);
    FILE *stream = code == ONWARD_OK ? open_memstream(&command, &size) : NULL;
    if (!stream)
        return code ? code : error_set(error, ONWARD_ERR_MEMORY, "out of memory");
    quote_word(stream, helper);
    fprintf(stream, " outputs %d ", index);
    quote_word(stream, outputs.run);
    /* The agent is a command of several words. */
    code = fclose(stream) != 0
               ? error_set(error, ONWARD_ERR_MEMORY, "out of memory")
               : captured_run((char *const *)(const char *[]){"sh", "-fc", "exec $0 \"$@\"", agent,
                                                              host, command, NULL},
                              node_limit_s, &result, error);
    free(command);
    if (code == ONWARD_OK && result.exit_status != 0)
        return error_set(error, ONWARD_ERR_IO,
                         "the command's outputs cannot be put back on %.80s: %s", host,
                         result.error_line);
    if (code == ONWARD_OK)
        fputs(result.output, stderr);
    return code;
}

/* No rank runs for a complete line, so a helper fills the other nodes' own disks. */
static int restore_on_nodes(const char *agent, struct error *error)
{
    char host[HOSTS_NAME_BYTES];
    bool is_needed[HOSTS_MAX] = {false};
    const char *next = outputs.call.nodes;
    int code = line_files_call((struct line_call){.action = LINE_LIST_NODES,
                                                  .run_directory = outputs.run,
                                                  .tell = note_node,
                                                  .context = is_needed},
                               error);
    for (int index = 0; *next && code == ONWARD_OK; index++, next = strchr(next, ',') + 1) {
        snprintf(host, sizeof host, "%.*s", (int)strcspn(next, ","), next);
        if (index > 0 && is_needed[index])
            code = restore_on_node(agent, host, index, error);
    }
    return code;
}

/* No library of onward sees the files of such a program, so its arguments have to tell. */
static void list_named_paths(const struct task_record *record)
{
    char path[PATH_MAX], real[PATH_MAX], here[PATH_MAX];
    FILE *list = getcwd(here, sizeof here)
                     ? fopen(line_files_path(path, outputs.run, JOB_FILES_WRITTEN), "we")
                     : NULL;
    for (uint32_t i = 0; list && i < record->argument_count; i++) {
        const char *word = record->arguments[i];
        word = strchr(word, '=') ? strchr(word, '=') + 1 : word;
        if (*word && *word != '-' && !(realpath(word, real) && begins_with(here, real)))
            fprintf(list, "%c%s/%s%c", WRITTEN_AMONG, *word == '/' ? "" : here, word, 0);
    }
    if (!list || (fprintf(list, "%c%s%c", WRITTEN_PERHAPS, here, 0) < 0) + (fclose(list) != 0))
        say("warning: the command's outputs are not kept for the next allocation: %s",
            strerror(errno));
}

static bool has_checkpoint(const char *task)
{
    struct checkpoint_entry *entries = NULL;
    size_t count = 0;
    bool has_one = checkpoint_list(outputs.run, task, &entries, &count, NULL) == ONWARD_OK &&
                   count > 0 && entries[0].id.step > 0;
    free(entries);
    return has_one;
}

static int begin(const struct task_record *record, struct error *error)
{
    char path[PATH_MAX];
    struct line_call *call = &outputs.call;
    const char *book = outputs.line->book.path;
    if (*book) {
        unlink(line_files_path(path, outputs.run, "book"));
        if (symlink(book, path) != 0 && errno != EPERM && errno != EOPNOTSUPP)
            return error_set_errno(error, ONWARD_ERR_IO, errno, "%.500s", path);
    }
    bool goes_on = call->is_complete || has_recipe(outputs.run) || has_checkpoint(record->task) ||
                   (record->plain.restart_file && *record->plain.restart_file);
    /* A program with the block leaves out the lines that a log has, also if it begins anew. */
    bool has_block = access(line_files_path(path, outputs.run, "shown.0"), F_OK) == 0;
    if (outputs.has_transcript && (goes_on || has_block))
        transcript_replay(outputs.run, batch_job());
    else if (outputs.has_transcript)
        transcript_forget(outputs.run);
    if (!task_record_has_fixed_ranks(record))
        list_named_paths(record);
    call->begins_anew = !goes_on;
    call->action = LINE_BEGIN;
    int code = line_files_call(*call, error);
    return code == ONWARD_OK && call->is_complete ? restore_on_nodes(record->agent, error) : code;
}

/* A complete task that a new job names is only reported. */
int job_outputs_open(const struct launch_options *options, const struct task_record *record,
                     const struct job_line *line, const struct rundir *rundir, bool is_successor,
                     bool keeps_first_versions, struct error *error)
{
    char path[PATH_MAX];
    struct batch_job job;
    const char *run = rundir_path(rundir), *wanted = getenv("ONWARD_FILES");
    bool is_in_job =
        find_script_job(&job) && !options->supervise.job.nodes.most && !options->detaches;
    bool was_in_job = access(line_files_path(path, run, ""), F_OK) == 0;
    if (!task_kind_of(record)->has_user_program || getenv(SANDBOX_VARIABLE) ||
        (!was_in_job && (!is_in_job || is_successor || (wanted && !strcmp(wanted, "off")))) ||
        (is_complete(rundir) && !line->book.continues))
        return ONWARD_OK;
    int code = line_files_make_folder(run, error);
    if (code != ONWARD_OK)
        return code;
    snprintf(outputs.run, sizeof outputs.run, "%s", run);
    outputs.line = line;
    outputs.is_successor = is_successor;
    outputs.has_restart_files = !task_record_has_fixed_ranks(record);
    outputs.has_transcript = is_successor
                                 ? access(line_files_path(path, run, "stream.1.json"), F_OK) == 0
                                 : is_in_job && !job.is_in_step && !options->json;
    outputs.call = describe(options, &line->book, outputs.run);
    outputs.call.is_complete = is_complete(rundir);
    outputs.call.keeps_made_inputs = keeps_first_versions && !line->has_equals;
    code = is_successor ? ONWARD_OK : begin(record, error);
    outputs.rundir = code == ONWARD_OK ? rundir : NULL;
    return code;
}

/* The loss of this node would leave no time to keep the outputs at the line's end. */
_Noreturn static void keep_while_running(void)
{
    outputs.call.action = LINE_KEEP;
    outputs.call.is_complete = false;
    outputs.call.tell = ignore;
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    prctl(PR_SET_NAME, "onward-outputs");
    child_detach(outputs.keeper.input);
    for (double took_s = 0;;) {
        sleep_s(least_keep_pause_s + KEEP_PAUSE_FACTOR * took_s);
        double begin_s = clock_now_s();
        if (line_files_call(outputs.call, &(struct error){0}) != ONWARD_OK)
            _exit(0);
        took_s = clock_now_s() - begin_s;
    }
}

/* The lines of a job step pass through the script's node. A first rank on another node has gone on
 * printing after that node was lost. */
static void look_for_gap(void)
{
    json_t *layout = run_file_load(outputs.run, JOB_STEP_FOLDER "/layout.json");
    const char *first = json_string_value(json_array_get(json_object_get(layout, "nodes"), 0));
    if (first &&
        !(begins_with(job_outputs_nodes(), first) && job_outputs_nodes()[strlen(first)] == ','))
        transcript_note_gap();
    json_decref(layout);
}

void job_outputs_run(void)
{
    if (outputs.rundir && child_fork(&outputs.keeper) == 0)
        keep_while_running();
    if (outputs.rundir && outputs.has_transcript)
        transcript_begin(outputs.run, batch_job() ? batch_job() : "", outputs.is_successor);
    if (outputs.rundir && outputs.has_transcript && outputs.is_successor)
        look_for_gap();
}

/* ---- the end ---- */

static void call_for_complete_tasks(enum line_action action)
{
    bool complete;
    json_t *entries = job_book_list(&outputs.line->book);
    for (size_t i = 0; i < json_array_size(entries); i++) {
        struct rundir *rundir = job_book_open_task(json_array_get(entries, i), &complete);
        if (complete)
            line_files_try(
                (struct line_call){.action = action, .run_directory = rundir_path(rundir)});
        rundir_close(rundir);
    }
    json_decref(entries);
}

void job_outputs_close(bool has_moved)
{
    static const char *const compressors[] = {"gzip", "gunzip", "bzip2", "bunzip2", "xz ", NULL};
    struct line_call *call = &outputs.call;
    if (!outputs.rundir)
        return;
    if (outputs.keeper.pid > 0 && !child_await(&outputs.keeper, 0) &&
        kill(outputs.keeper.pid, SIGKILL) == 0)
        child_await(&outputs.keeper, trap_s);
    transcript_end();
    const char *script =
        batch_now() && batch_now()->script_text ? batch_now()->script_text() : NULL;
    call->action = LINE_END;
    call->is_complete = is_complete(outputs.rundir);
    call->has_own_restart = outputs.has_restart_files || has_recipe(outputs.run);
    call->avoids_links =
        script && contains_any(script, compressors) && guess(GUESS_COMPRESSOR, "the job script");
    outputs.rundir = NULL;
    if (has_moved)
        return;
    line_files_try(*call);
    if (call->is_complete)
        job_outputs_follow_names(outputs.line, true);
    else
        call_for_complete_tasks(LINE_LINK);
}

static void note_written(void *has_written, const char *path)
{
    (void)path;
    *(bool *)has_written = true;
}

bool job_outputs_see_writes(bool *has_written)
{
    *has_written = false;
    return *outputs.run && !outputs.has_restart_files &&
           line_files_call((struct line_call){.action = LINE_LIST_NEW,
                                              .run_directory = outputs.run,
                                              .tell = note_written,
                                              .context = has_written},
                           &(struct error){0}) == ONWARD_OK;
}

bool job_outputs_are_refused(void)
{
    char path[PATH_MAX];
    return *outputs.run &&
           lstat(line_files_path(path, outputs.run, JOB_FILES_REFUSED), &(struct stat){0}) == 0;
}

static void discard(void)
{
    if (job_book_has_ended(&outputs.line->book) && batch_now()->ends_for_good &&
        batch_now()->ends_for_good())
        call_for_complete_tasks(LINE_DISCARD);
}

void job_outputs_leave(void)
{
    struct batch_job job;
    if (!*outputs.run || outputs.is_successor)
        return;
    if (!*outputs.line->book.path && outputs.call.is_complete &&
        !job_outputs_are_needed(outputs.run))
        line_files_try((struct line_call){.action = LINE_DISCARD, .run_directory = outputs.run});
    if (!*outputs.line->book.path || !find_script_job(&job) || job.script_pid <= 1)
        return;
    if (job.script_pid == getpid())
        discard();
    else if (job_book_has_ended(&outputs.line->book))
        job_end_watch(job.script_pid, discard);
}

bool job_outputs_are_needed(const char *run)
{
    char path[PATH_MAX];
    struct job_book book = {.path = ""};
    return realpath(line_files_path(path, run, "book"), book.path) &&
           job_book_has_unfinished_task(&book);
}
