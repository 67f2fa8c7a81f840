/* ask.c - see ask.h. */
#include "cli/top/ask.h"

#include <ctype.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/say.h"
#include "cli/top/terminal.h"

struct ask_kind {
    int key;
    const char *verb;
    const char *wanted; /* the prompt for the value, or NULL if none is needed */
    const char *sure;   /* the confirmation prompt, formatted with the task and the value */
};

static const struct ask_kind kinds[] = {
    {'s', "stop", NULL, "Stop task %s, with a checkpoint to resume from? y/n"},
    {'c', "checkpoint", NULL, "Take a checkpoint of task %s now? y/n"},
    {'n', "scale", "How many workers for task %s? ", "Let task %s go on with %s workers? y/n"},
    {'d', "drain", "Which host or ID of task %s is to leave? ",
     "Let task %s go on without %s? y/n"}};

/* The time that a verb needs at most to put its request into the run directory. */
static const double put_s = 1;

static void ask_value(struct ask *ask)
{
    char question[128];
    snprintf(question, sizeof question, ask->kind->wanted, ask->task);
    snprintf(ask->line, sizeof ask->line, "%s%s_", question, ask->value);
    ask->stage = ASK_VALUE;
}

static void ask_sure(struct ask *ask)
{
    snprintf(ask->line, sizeof ask->line, ask->kind->sure, ask->task, ask->value);
    ask->stage = ASK_SURE;
}

bool ask_begin(struct ask *ask, int key, const char *task)
{
    for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++) {
        if (kinds[i].key != key)
            continue;
        if (ask->child.pid) /* The previous request is not answered yet. */
            return true;
        ask->kind = &kinds[i];
        ask->value[0] = '\0';
        snprintf(ask->task, sizeof ask->task, "%s", task);
        if (kinds[i].wanted)
            ask_value(ask);
        else
            ask_sure(ask);
        return true;
    }
    return false;
}

static void run_verb(struct ask *ask, const char *base)
{
    struct error error;
    char *const command[] = {(char *)"/proc/self/exe",
                             (char *)ask->kind->verb,
                             (char *)"--dir",
                             (char *)base,
                             (char *)"--",
                             ask->task,
                             ask->value[0] ? ask->value : NULL,
                             NULL};
    ask->stage = ASK_NOTHING;
    ask->asked_s = clock_now_s();
    if (child_start(&ask->child, command, &error) == ONWARD_OK) {
        snprintf(ask->line, sizeof ask->line, "%s: asked task %s, which has not answered yet",
                 ask->kind->verb, ask->task);
    } else {
        snprintf(ask->line, sizeof ask->line, "%.500s", error.text);
    }
}

static void edit_value(struct ask *ask, int key)
{
    size_t length = strlen(ask->value);
    if (key == TERMINAL_ERASE && length > 0)
        ask->value[length - 1] = '\0';
    else if (key > ' ' && key < 127 && length + 1 < sizeof ask->value)
        snprintf(ask->value + length, 2, "%c", key);
    ask_value(ask);
}

void ask_key(struct ask *ask, int key, const char *base)
{
    bool refuses = key == TERMINAL_ESCAPE || (ask->stage == ASK_SURE && tolower(key) == 'n');
    if (refuses) {
        ask->stage = ASK_NOTHING;
        ask->line[0] = '\0';
    } else if (ask->stage == ASK_SURE && tolower(key) == 'y') {
        run_verb(ask, base);
    } else if (ask->stage == ASK_VALUE && key == TERMINAL_ENTER && ask->value[0]) {
        ask_sure(ask);
    } else if (ask->stage == ASK_VALUE) {
        edit_value(ask, key);
    }
}

/* Reads the verb's pending output and keeps the last non-empty line. */
static void take_line(int fd, char *line, size_t line_bytes)
{
    char text[512];
    ssize_t got = read(fd, text, sizeof text - 1);
    while (got > 0 && text[got - 1] == '\n')
        got--;
    if (got <= 0)
        return;
    text[got] = '\0';
    const char *last = strrchr(text, '\n');
    last = last ? last + 1 : text;
    snprintf(line, line_bytes, "%s", strncmp(last, "onward: ", 8) ? last : last + 8);
}

void ask_look(struct ask *ask)
{
    if (!ask->child.pid)
        return;
    if (!child_await(&ask->child, 0))
        return;
    take_line(ask->child.output, ask->line, sizeof ask->line);
    take_line(ask->child.error_output, ask->line, sizeof ask->line);
    child_close(&ask->child);
    ask->child.pid = 0;
}

void ask_end(struct ask *ask)
{
    double deadline_s = ask->asked_s + put_s;
    while (ask->child.pid && clock_now_s() < deadline_s) {
        sleep_s(0.02);
        ask_look(ask);
    }
    if (ask->child.pid)
        kill(ask->child.pid, SIGTERM);
}
