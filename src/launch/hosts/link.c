/* link.c - see link.h. */
#include "launch/hosts/link.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/wait.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/quote.h"
#include "base/shield.h"
#include "host/keeper/succession.h"
#include "host/leftovers.h"

enum { MAX_AGENT_WORDS = 64, NOT_EXECUTED = 127, SSH_FAILED = 255, VARIABLE_BYTES = 4200 };

/* An agent closes its output just before it exits. */
static const double exit_s = 0.05;

/* These parts of ssh's messages tell an unknown host name from a temporary DNS failure. */
static const char unresolved[] = "Could not resolve hostname", for_now[] = "Temporary failure";

struct link *link_create(int64_t incarnation, bool checks_job)
{
    unsigned long long token;
    struct link *link = calloc(1, sizeof *link);
    if (!link)
        return NULL;
    if (getrandom(&token, sizeof token, 0) != (ssize_t)sizeof token)
        token = (unsigned long long)clock_ns();
    snprintf(link->token, sizeof link->token, "%016llx", token);
    link->agent = (struct child){.input = -1, .output = -1, .error_output = -1};
    channel_open(&link->channel, -1, -1);
    channel_open(&link->complaints, -1, -1);
    link->incarnation = incarnation;
    link->checks_job = checks_job;
    return link;
}

void link_destroy(struct link *link, bool kills_agent)
{
    if (!link)
        return;
    /* The kill takes srun's clean-up child too. The job step thus stays, for a later adoption. */
    if (kills_agent)
        child_signal(&link->agent, SIGKILL);
    child_close(&link->agent);
    channel_close(&link->channel);
    channel_close(&link->complaints);
    json_decref(link->unsent);
    json_decref(link->repeatable);
    free(link);
}

void link_mark(const struct link *link, const struct place *place, char *text, size_t text_bytes)
{
    snprintf(text, text_bytes, LEFTOVERS_MARK "=%s/%s", place->host.name, link->token);
}

/* Quotes every word for the remote shell, which the keeper replaces. Returns NULL if out of
 * memory. */
static char *write_command(char *const *words)
{
    char *text = NULL;
    size_t size;
    FILE *stream = open_memstream(&text, &size);
    if (!stream)
        return NULL;
    fputs("exec", stream);
    for (; *words; words++) {
        fputc(' ', stream);
        quote_word(stream, *words);
    }
    if (fclose(stream) == 0)
        return text;
    free(text);
    return NULL;
}

/* The agent has its own session, so that Ctrl-C reaches only the launcher. It outlives the launcher
 * to pass the end of its input on, which makes the keeper clean up. */
static int launch(struct link *link, char *const *arguments, struct error *error)
{
    struct child_plan plan = {.arguments = arguments,
                              .input = CHILD_PIPE,
                              .output = CHILD_PIPE,
                              .error_output = CHILD_PIPE,
                              .own_session = true,
                              .outlives_parent = true,
                              .ignores_warnings = getenv(SHIELD_VARIABLE) != NULL};
    if (link->checks_job)
        setenv(LINK_CHECKS_JOB, "1", 1);
    int code = child_launch(&link->agent, &plan, error);
    unsetenv(LINK_CHECKS_JOB);
    return code;
}

static int launch_agent(struct link *link, const char *agent, const char *host, char *const *keeper,
                        struct error *error)
{
    char *arguments[MAX_AGENT_WORDS + 3], *rest = NULL;
    char *words = strdup(agent), *command = write_command(keeper);
    int count = 0;
    for (char *word = words ? strtok_r(words, " ", &rest) : NULL; word && count < MAX_AGENT_WORDS;
         word = strtok_r(NULL, " ", &rest))
        arguments[count++] = word;
    arguments[count++] = (char *)host;
    arguments[count++] = command;
    arguments[count] = NULL;
    int code = words && command ? launch(link, arguments, error)
                                : error_set(error, ONWARD_ERR_MEMORY, "out of memory");
    free(words);
    free(command);
    return code;
}

bool link_start(struct link *link, const struct places *places, struct place *place,
                double detect_s)
{
    char task[VARIABLE_BYTES], base[VARIABLE_BYTES], mark[VARIABLE_BYTES];
    char incarnation[64], detect[32], lease[128];
    struct error error = {.errno_value = 0};
    snprintf(task, sizeof task, "ONWARD_TASK=%s", places->task);
    snprintf(base, sizeof base, "ONWARD_DIR=%s", places->base);
    snprintf(incarnation, sizeof incarnation, "ONWARD_INCARNATION=%lld",
             (long long)link->incarnation);
    snprintf(detect, sizeof detect, "%g", detect_s);
    snprintf(lease, sizeof lease, LEASE_VARIABLE "=%s", places->lease);
    link_mark(link, place, mark, sizeof mark);
    const char *keeper[] = {"env",
                            task,
                            base,
                            incarnation,
                            mark,
                            lease,
                            places->keeper,
                            places->local_directory,
                            detect,
                            place->is_local ? "local" : NULL,
                            NULL};
    int code =
        place->is_local && !places->reaches_own_host
            ? launch(link, (char *const *)keeper, &error)
            : launch_agent(link, places->agent, place->host.name, (char *const *)keeper, &error);
    if (code != ONWARD_OK) {
        places_refuse(place, "it ", "cannot be reached: %.120s", error.text);
        return child_may_start_later(&error);
    }
    child_spare(link->agent.pid);
    channel_open(&link->channel, link->agent.output, link->agent.input);
    channel_open(&link->complaints, link->agent.error_output, -1);
    if (link->unsent)
        channel_send(&link->channel, link->unsent);
    link->unsent = NULL;
    return true;
}

void link_send(struct link *link, json_t *message)
{
    if (link->agent.pid > 0) {
        channel_send(&link->channel, message);
        return;
    }
    json_decref(link->unsent);
    link->unsent = message;
}

bool link_lacks_keeper(const struct link *link)
{
    return link->agent.ended && child_exit_code(link->agent.status) == NOT_EXECUTED;
}

void link_explain(struct link *link, struct place *place)
{
    char *line = link->last_line;
    child_await(&link->agent, link->has_spoken ? 0 : exit_s);
    channel_receive(&link->complaints);
    for (json_t *other; (other = channel_take(&link->complaints, line, sizeof link->last_line));)
        json_decref(other);
    line[strcspn(line, "\r")] = '\0';
    place->is_unknown = strstr(line, unresolved) && !strstr(line, for_now);
    if (link_lacks_keeper(link))
        places_refuse(place, "", "%s: expected onward to be installed there as it is here",
                      *line ? line : "onward-keeper was not found");
    else if (link->agent.ended && WIFSIGNALED(link->agent.status) && !link->has_spoken && !*line)
        places_refuse(place, "it ", "cannot be reached: %s",
                      MESSAGE(KEEPER_KILLED, "%d", WTERMSIG(link->agent.status))->text);
    else if (*line)
        places_refuse(place, "it ", "cannot be reached: %s", line);
    else
        places_refuse(place, link->has_spoken ? "" : "it ",
                      link->has_spoken ? "its connection has closed"
                                       : "cannot be reached: the agent failed and said nothing");
}

/* srun and shells pass a kill on as an exit status. ssh exits with 255, and says nothing. */
bool link_was_killed(struct link *link)
{
    child_await(&link->agent, 0);
    int status = link->agent.status;
    if (!link->agent.ended || WEXITSTATUS(status) == SSH_FAILED)
        return !link->last_line[0];
    return WIFSIGNALED(status) || WEXITSTATUS(status) == 128 + SIGKILL;
}
