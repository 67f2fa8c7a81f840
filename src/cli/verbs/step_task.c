/* step_task.c - see step_task.h. */
#include "cli/verbs/step_task.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "base/job_step.h"
#include "cli/base/options.h"
#include "cli/verbs/new_task.h"
#include "launch/job_step/step_line.h"
#include "launch/recipe/recipe_find.h"

enum { KEY_RECIPE = 0x7100, KEY_NO_RECIPE };

static const struct argp_option recipe_table[] = {
    {"recipe", KEY_RECIPE, "NAME", 0,
     "how the code stops and resumes from its own restart files: a recipe's name or file", 0},
    {"no-recipe", KEY_NO_RECIPE, NULL, 0, "use no recipe, even if one fits the command", 0},
    {NULL, 0, NULL, 0, NULL, 0}};

static error_t parse_recipe(int key, char *text, struct argp_state *state)
{
    (void)state;
    if (key != KEY_RECIPE && key != KEY_NO_RECIPE)
        return ARGP_ERR_UNKNOWN;
    if (key == KEY_RECIPE && !*text)
        options_refuse("--recipe: expected a recipe's name or file");
    if (setenv(RECIPE_VARIABLE, key == KEY_RECIPE ? text : RECIPE_NONE, 1) != 0)
        options_refuse("--recipe: out of memory");
    return 0;
}

const struct argp recipe_argp = {.options = recipe_table, .parser = parse_recipe};

/* A task is named after its script, which may stand inside of a shell's command. */
static const char *find_name(const struct site_launcher *launcher, const struct texts *line)
{
    static char name[PATH_MAX];
    uint32_t command = step_line_find_command(launcher, line);
    for (uint32_t at = command; at < line->count; at++) {
        const char *word = line->at[at], *end = strstr(word, ".py"), *begin = end;
        while (begin && begin > word && !strchr(" \t\n\"'", begin[-1]))
            begin--;
        if (begin && snprintf(name, sizeof name, "%.*s", (int)(end - begin), begin) > 0)
            return name;
    }
    return line->at[command < line->count ? command : 0];
}

struct task_record step_task(const struct launch_options *options, const char *row,
                             const struct texts *line)
{
    static struct texts arguments;
    const char *const before[] = {"--gang-restarts", "0", JOB_STEP_OPTION, row, "--", NULL};
    texts_clear(&arguments);
    texts_add_all(&arguments, (char *const *)before);
    texts_add_all(&arguments, line->at);
    if (line->lacks_memory || arguments.lacks_memory)
        options_refuse("%s: out of memory", row);
    struct task_record record =
        new_task(options, "torchrun", find_name(site_launcher_find(row), line));
    record.arguments = arguments.at;
    record.argument_count = arguments.count;
    record.recovery = (char *)"world";
    record.workers = record.min_workers = 1;
    return record;
}
