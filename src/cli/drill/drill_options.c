/* drill_options.c - the options of onward drill. */
#include "cli/drill/drill_options.h"
#include "base/match.h"
#include "cli/base/option_list.h"
#include "cli/base/options.h"
#include "cli/drill/script_drill.h"
#include "cli/verbs/verb.h"

#include <string.h>
#include <time.h>

enum {
    KEY_MTBF = 256,
    KEY_KIND,
    KEY_SEED,
    KEY_FOR,
    KEY_COUNT,
    KEY_AGENT,
    KEY_HOST_COMMAND,
    KEY_REHEARSE,
    KEY_STEPS,
    KEY_RESTORE,
    MAX_FAULTS = 1000000
};

static const double max_mtbf_s = 1e7;

static void add_kind(struct drill_input *input, const char *name, size_t length)
{
    for (int kind = 0; kind < DRILL_KINDS; kind++) {
        const char *known = drill_kind_name((enum drill_kind)kind);
        bool lasts = kind >= DRILL_ERROR && length > 0 && name[length - 1] == '+';
        if (strlen(known) + lasts != length || strncmp(known, name, length - lasts) != 0)
            continue;
        if (input->kind_count == DRILL_KINDS)
            options_refuse("drill: --kind: expected each kind once");
        input->lasts[input->kind_count] = lasts;
        input->kinds[input->kind_count++] = (enum drill_kind)kind;
        return;
    }
    options_refuse("drill: --kind %.*s: expected process, host, stop, cut, error, hang or wrong, "
                   "several separated by commas",
                   (int)length, name);
}

static void parse_kinds(struct drill_input *input, const char *text)
{
    input->kind_count = 0;
    for (;; text++) {
        size_t length = strcspn(text, ",");
        add_kind(input, text, length);
        text += length;
        if (!*text)
            return;
    }
}

static bool wants(const struct drill_input *input, enum drill_kind kind)
{
    for (uint32_t i = 0; i < input->kind_count; i++)
        if (input->kinds[i] == kind)
            return true;
    return false;
}

static void check_input(const struct drill_input *input)
{
    if (input->rehearsed && (input->task.task || input->mtbf_s > 0 || input->task.json))
        options_refuse("drill: --rehearse runs a task of its own; expected no TASK, and no other "
                       "option");
    if (input->restored && (!*input->restored || input->rehearsed || input->task.task ||
                            input->mtbf_s > 0 || input->task.json))
        options_refuse("drill: --restore: expected the options and the program of `onward run' "
                       "behind it, and only --dir before it");
    if (input->script && (input->rehearsed || input->task.task || input->task.json))
        options_refuse("drill: %s: expected only --dir and --steps before it", input->script[0]);
    if (input->steps && !input->script && !input->restored)
        options_refuse("drill: --steps: expected a command behind it, such as torchrun or srun");
    if (!input->rehearsed && !input->restored && !input->script && !(input->mtbf_s > 0))
        options_refuse("drill: expected --mtbf SECONDS, the mean time between faults");
    if (wants(input, DRILL_CUT) && !input->strike.host_command)
        options_refuse(
            "drill: --kind cut: expected --host-command, which cuts a host's network and "
            "heals it");
}

/* A task may be called torchrun too, and then comes with --mtbf. */
static bool begins_command(const struct drill_input *input, char *const *words)
{
    static const char *const verbs[] = {"torchrun", "accelerate", "deepspeed", "mpirun",
                                        "mpiexec",  "exec",       "run",       NULL};
    extern const struct verb verb_python;
    bool is_command =
        (is_one_of(words[0], verbs) || verb_is(&verb_python, words[0]) || verb_of_site(words[0])) &&
        words[1] && !(input->mtbf_s > 0);
    for (; is_command && *words; words++)
        is_command = !begins_with(*words, "--mtbf");
    return is_command;
}

static error_t parse_drill(int key, char *text, struct argp_state *state)
{
    struct drill_input *input = state->input;
    switch (key) {
    case KEY_MTBF:
        input->mtbf_s = options_seconds("--mtbf", text, max_mtbf_s);
        return 0;
    case KEY_KIND:
        parse_kinds(input, text);
        return 0;
    case KEY_SEED:
        input->seed = (uint64_t)options_number("--seed", text, 0, INT64_MAX);
        return 0;
    case KEY_FOR:
        input->for_s = options_seconds("--for", text, max_mtbf_s);
        return 0;
    case KEY_COUNT:
        input->count = options_number("--count", text, 1, MAX_FAULTS);
        return 0;
    case KEY_AGENT:
        input->strike.agent = text;
        return 0;
    case KEY_HOST_COMMAND:
        input->strike.host_command = text;
        return 0;
    case KEY_REHEARSE:
        if (strcmp(text, "nccl") != 0 && strcmp(text, "gloo") != 0)
            options_refuse("drill: --rehearse %s: expected nccl or gloo", text);
        input->rehearsed = text;
        return 0;
    case KEY_RESTORE:
        input->restored = state->argv + state->next;
        state->next = state->argc;
        return 0;
    case KEY_STEPS:
        input->steps = options_number("--steps", text, SCRIPT_DRILL_LEAST_STEPS, INT32_MAX);
        return 0;
    case 'y':
        input->yes = true;
        return 0;
    default:
        if (key == ARGP_KEY_ARG && begins_command(input, state->argv + state->next - 1)) {
            if ((!strcmp(text, "mpirun") || !strcmp(text, "mpiexec")) && !verb_of_site(text))
                input->restored = state->argv + state->next;
            else
                input->script = state->argv + state->next - 1;
            state->next = state->argc;
            return 0;
        }
        if (key == ARGP_KEY_SUCCESS && (input->rehearsed || input->restored || input->script))
            return 0;
        return task_parse_one("drill", key, text, state, &input->task);
    }
}

static const struct argp_option table[] = {
    {"mtbf", KEY_MTBF, "SECONDS", 0, "mean time between faults", 0},
    {"kind", KEY_KIND, "KINDS", 0,
     "process (SIGKILL, default), stop (SIGSTOP), host, cut; in Python also error, hang, wrong, "
     "which last with a +; several separated by commas",
     0},
    {"seed", KEY_SEED, "N", 0, "of the draws (default: from the time, and told)", 0},
    {"for", KEY_FOR, "SECONDS", 0, "end after so long (default: when the task ends)", 0},
    {"count", KEY_COUNT, "N", 0, "end after so many faults", 0},
    {"agent", KEY_AGENT, "CMD", 0, "what reaches another host (default ssh)", GROUP_HOSTS},
    {"host-command", KEY_HOST_COMMAND, "CMD", 0,
     "what takes a host down and up: CMD kill|boot|cut|heal HOST", GROUP_HOSTS},
    {"yes", 'y', NULL, 0, "do not ask before it begins", 0},
    {"rehearse", KEY_REHEARSE, "BACKEND", 0,
     "instead, lose workers of a small PyTorch task: nccl (two GPUs) or gloo", 0},
    {"restore", KEY_RESTORE, NULL, 0,
     "instead, find a variable that a program with onward_world.h does not keep; the arguments of "
     "`onward run' follow",
     0},
    {"steps", KEY_STEPS, "N", 0, "with a command: how many steps of its program to run at most",
     GROUP_STEPS},
    {NULL, 0, NULL, 0, NULL, 0}};
static const struct argp_child children[] = {{.argp = &task_argp}, {.argp = NULL}};
static const struct argp drill_argp = {
    .options = table,
    .parser = parse_drill,
    .args_doc = "TASK\nVERB ARGUMENT...",
    .doc = "Lets random faults happen to a running TASK, and says what each of them cost. With "
           "a VERB such as srun, mpirun, python, torchrun or run, shows whether that program comes "
           "back right.",
    .children = children,
};

void drill_options_parse(int argc, char **argv, struct drill_input *input)
{
    *input = (struct drill_input){.kinds = {DRILL_PROCESS},
                                  .kind_count = 1,
                                  .strike = {.agent = "ssh"},
                                  .seed = (uint64_t)time(NULL)};
    options_parse(&drill_argp, "onward drill", argc, argv, input);
    check_input(input);
    input->strike.task = input->task.task;
}
