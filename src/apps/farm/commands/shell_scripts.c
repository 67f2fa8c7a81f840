/* shell_scripts.c - see shell_scripts.h. */
#include "apps/farm/commands/shell_scripts.h"

#include <string.h>

enum { NAME_BYTES = 24 };

/* The scanner leaves the name of a variable in place of its value, so $SHELL is SHELL here. */
static const char shells[] = " sh bash dash ash ksh mksh zsh SHELL BASH ";
static const char keywords[] = " ! { if then elif else while until do ";
static const char wrappers[] = " builtin command env exec ionice nice nohup setsid srun sshpass "
                               "stdbuf sudo taskset time timeout ";
static const char ssh_options_with_value[] = "BbcDEeFIiJLlmOoPpQRSWw";

static const struct shell_span nothing = {NULL, NULL};

bool shell_word_is(struct shell_span word, const char *list)
{
    char name[NAME_BYTES] = " ";
    size_t length = (size_t)(word.end - word.begin);
    if (length == 0 || length + 3 > sizeof name)
        return false;
    for (size_t i = 0; i < length; i++)
        name[i + 1] = word.begin[i] > ' ' && word.begin[i] < 0x80 ? (char)word.begin[i] : '?';
    name[length + 1] = ' ';
    return strstr(list, name) != NULL;
}

static bool is_program(struct shell_span word, const char *list)
{
    const shell_unit *name = word.end;
    while (name > word.begin && name[-1] != '/')
        name--;
    return shell_word_is((struct shell_span){name, word.end}, list);
}

static bool has(struct shell_span word, char byte)
{
    while (word.begin < word.end && *word.begin != (shell_unit)byte)
        word.begin++;
    return word.begin < word.end;
}

static bool is_option(struct shell_span word)
{
    return word.end - word.begin > 1 && (*word.begin == '-' || *word.begin == '+');
}

/* In these functions words[0] is the program. */
static struct shell_span of_shell(const struct shell_span *words, uint32_t count, bool *reads_input)
{
    bool has_script = false, takes_input = false;
    uint32_t i = 1;
    for (; i < count && is_option(words[i]); i++) {
        bool is_long = words[i].begin[1] == '-';
        has_script |= !is_long && has(words[i], 'c');
        takes_input |= !is_long && has(words[i], 's');
        i += is_long ? shell_word_is(words[i], " --rcfile --init-file ")
                     : has(words[i], 'o') || has(words[i], 'O');
    }
    *reads_input = !has_script && (takes_input || i >= count);
    return has_script && i < count ? words[i] : nothing;
}

static bool takes_next_word(struct shell_span option)
{
    for (const shell_unit *letter = option.begin + 1; letter < option.end; letter++)
        if (*letter < 0x80 && strchr(ssh_options_with_value, (int)*letter))
            return letter + 1 == option.end;
    return false;
}

/* ssh joins the words behind the host. Options may stand on both sides of the host. */
static struct shell_span of_ssh(const struct shell_span *words, uint32_t count, bool *reads_input)
{
    uint32_t i = 1;
    for (bool has_host = false; i < count && (is_option(words[i]) || !has_host); i++)
        if (is_option(words[i]))
            i += takes_next_word(words[i]);
        else
            has_host = true;
    *reads_input = i >= count;
    if (i >= count)
        return nothing;
    if (is_program(words[i], shells))
        of_shell(words + i, count - i, reads_input);
    return (struct shell_span){words[i].begin, words[count - 1].end};
}

/* Returns the value of one of the options, as in --wrap CODE or --wrap=CODE. */
static struct shell_span of_option(const struct shell_span *words, uint32_t count,
                                   const char *options)
{
    for (uint32_t i = 1; i < count; i++) {
        struct shell_span name = {words[i].begin, words[i].begin};
        while (name.end < words[i].end && *name.end != '=')
            name.end++;
        if (shell_word_is(name, options))
            return name.end < words[i].end ? (struct shell_span){name.end + 1, words[i].end}
                   : i + 1 < count         ? words[i + 1]
                                           : nothing;
    }
    return nothing;
}

static struct shell_span of_program(const struct shell_span *words, uint32_t count,
                                    bool *reads_input)
{
    if (is_program(words[0], " ssh "))
        return of_ssh(words, count, reads_input);
    if (count < 2)
        return nothing;
    if (shell_word_is(words[0], " eval "))
        return (struct shell_span){words[1].begin, words[count - 1].end};
    if (shell_word_is(words[0], " trap "))
        return words[count > 2 && shell_word_is(words[1], " -- ") ? 2 : 1];
    if (is_program(words[0], " su runuser sg flock script "))
        return of_option(words, count, " -c -lc -qc -qec --command ");
    return is_program(words[0], " sbatch ") ? of_option(words, count, " --wrap ") : nothing;
}

/* `sh -c' counts anywhere in a command, as behind docker, find or xargs. The other names count only
 * as the program, or behind a wrapper, because `grep ssh' and `rsync -e ssh' start no shell. */
struct shell_span shell_find_script(const struct shell_span *words, uint32_t count,
                                    bool *reads_input)
{
    uint32_t first = 0;
    *reads_input = false;
    while (first < count && (shell_word_is(words[first], keywords) || has(words[first], '=')))
        first++;
    if (first == count || is_program(words[first], " echo printf "))
        return nothing;
    bool is_wrapped = is_program(words[first], wrappers);
    for (uint32_t i = first; i < count && !*reads_input; i++) {
        struct shell_span script = nothing;
        if (is_program(words[i], shells))
            script = of_shell(words + i, count - i, reads_input);
        else if (i == first || is_wrapped)
            script = of_program(words + i, count - i, reads_input);
        if (script.begin)
            return script;
    }
    return nothing;
}
