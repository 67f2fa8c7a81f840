/* rank_logs.c - see rank_logs.h. */
#include "fixed_ranks/command/rank_logs.h"

#include <unistd.h>

#include "base/match.h"
#include "base/say.h"
#include "base/words.h"
#include "fixed_ranks/command/rank_streams.h"
#include "store/io/file.h"

static bool is_chosen(const char *streams, const struct rank_order *order, enum rank_log log)
{
    return rank_streams_of(streams, order->local_rank) &
           (log == RANK_LOG_OUT ? RANK_OUT : RANK_ERR);
}

void rank_log_path(const struct rank_settings *settings, const struct rank_order *order,
                   enum rank_log log, char *path, size_t path_bytes)
{
    static const char *const ours[] = {"out", "err", "error.json"};
    static const char *const theirs[] = {"stdout.log", "stderr.log", "error.json"};
    bool is_redirected = log == RANK_LOG_ERROR_FILE || is_chosen(settings->redirects, order, log) ||
                         is_chosen(settings->tees, order, log);
    if (settings->log_directory && is_redirected)
        snprintf(path, path_bytes, "%s/%s_%s-%u/attempt_%u/%u/%s", settings->log_directory,
                 settings->run_id ? settings->run_id : "none", settings->task, order->group_rank,
                 order->restarts, order->local_rank, theirs[log]);
    else
        snprintf(path, path_bytes, "%s/logs/rank-%u.%s", settings->run, order->name.id, ours[log]);
}

void rank_fill_names(const struct rank_settings *settings, const struct rank_order *order,
                     const char *template, bool all, char *text, size_t text_bytes)
{
    char host[RANK_ADDRESS_BYTES] = "";
    struct words words = words_start(text, text_bytes);
    gethostname(host, sizeof host - 1);
    for (const char *at = template; *at; at++) {
        if (begins_with(at, "${local_rank}")) {
            words_add(&words, "%u", order->local_rank);
        } else if (all && begins_with(at, "${rank}")) {
            words_add(&words, "%u", order->name.id);
        } else if (all && begins_with(at, "${group_rank}")) {
            words_add(&words, "%u", order->group_rank);
        } else if (all && begins_with(at, "${group_world_size}")) {
            words_add(&words, "%u", order->group_world_size);
        } else if (all && (begins_with(at, "${role_name}") || begins_with(at, "${hostname}"))) {
            words_add(&words, "%s", at[2] == 'r' ? settings->role : host);
        } else {
            words_add(&words, "%c", *at);
            continue;
        }
        at = strchr(at, '}');
    }
}

static bool is_listed(const char *list, uint32_t number)
{
    for (; list; list = strchr(list, ','), list += list != NULL)
        if (strtoul(list, NULL, 10) == number)
            return true;
    return false;
}

/* If a stream is shown, prefix receives the text before each line, or "". */
static bool is_shown(const struct rank_settings *settings, const struct rank_order *order,
                     enum rank_log log, char *prefix, size_t prefix_bytes)
{
    bool is_teed = is_chosen(settings->tees, order, log);
    const char *template = settings->tags_lines ? "[${rank}] "
                           : !is_teed           ? ""
                           : settings->prefix   ? settings->prefix
                                                : "[${role_name}${local_rank}]:";
    rank_fill_names(settings, order, template, true, prefix, prefix_bytes);
    return (is_teed || !is_chosen(settings->redirects, order, log)) &&
           (!settings->shown_ranks || is_listed(settings->shown_ranks, order->local_rank));
}

/* The directory of the error file is that of all the rank's files under --log-dir. */
void rank_logs_follow(const struct rank_settings *settings, const struct rank_order *order,
                      struct rank_tee tees[2])
{
    char path[RUNNER_PATH_BYTES], directory[RUNNER_PATH_BYTES], prefix[RANK_PREFIX_BYTES];
    struct error error;
    rank_log_path(settings, order, RANK_LOG_ERROR_FILE, path, sizeof path);
    if (settings->log_directory &&
        (file_parent(directory, sizeof directory, path, &error) != ONWARD_OK ||
         file_make_user_directories(directory, &error) != ONWARD_OK))
        say("--log-dir: %s", error.text);
    for (enum rank_log log = RANK_LOG_OUT; log <= RANK_LOG_ERR; log++) {
        rank_tee_close(&tees[log]);
        rank_log_path(settings, order, log, path, sizeof path);
        if (is_shown(settings, order, log, prefix, sizeof prefix))
            rank_tee_begin(&tees[log], path, prefix,
                           log == RANK_LOG_OUT ? STDOUT_FILENO : STDERR_FILENO);
    }
}
