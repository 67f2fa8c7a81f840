/* test_quoting.c - a value stays text: random values go through random quoting and real shells.
 *
 * Each random template is built together with the output that it must print. ONWARD_TEST_ROUNDS
 * sets the number of templates, and ONWARD_TEST_SHELL names one more shell to try. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "apps/farm/commands/farm_template.h"
#include "run_suite.h"

/* While a template is built, the bytes 1 to VALUES stand for its placeholders. */
enum { VALUES = 3, VALUE_BYTES = 96, ROUNDS = 400, DEPTH = 3 };

#define ONE_OF(LIST) (LIST)[pick(sizeof(LIST) / sizeof *(LIST))]

static char directory[] = "/tmp/onward-test-quoting.XXXXXX";
static char values[VALUES][VALUE_BYTES];
static unsigned short seed[3];
static struct farm_text printed; /* what the template must print */
static bool has_document;

static unsigned pick(size_t count)
{
    return (unsigned)((size_t)nrand48(seed) % count);
}

static void add_bytes(struct farm_text *text, const char *bytes, size_t count)
{
    farm_text_add(text, bytes, count);
    if (text->lacks_memory)
        abort();
}

static void add(struct farm_text *text, const char *words)
{
    add_bytes(text, words, strlen(words));
}

static void draw_values(void)
{
    static const char *const parts[] = {
        "'",  "\"",    "\\",      "$",      "`",      " ",        "\t",      "\n",  ";",
        "&",  "|",     "(",       ")",      "<",      ">",        "*",       "?",   "#",
        "~",  "!",     "{",       "}",      "[",      "]",        "=",       ",",   "..",
        "-",  "a",     "2",       "\xff",   "\r",     "%s",       "$x",      "\\n", "A=1",
        "{}", "'\\''", "$(>ran)", "`>ran`", ";>ran;", "\n>ran\n", "\xc3\xa9"};
    for (int i = 0; i < VALUES; i++) {
        values[i][0] = '\0';
        for (unsigned count = pick(7); count > 0; count--)
            strcat(values[i], ONE_OF(parts));
    }
}

/* Adds a form, with a placeholder in place of each @. The form prints before, value, after. */
static void add_form(struct farm_text *code, const char *const form[3])
{
    unsigned value = pick(VALUES);
    for (const char *at = form[0]; *at; at++)
        add_bytes(code, *at == '@' ? (const char[]){(char)(value + 1)} : at, 1);
    add(&printed, form[1]);
    add(&printed, values[value]);
    add(&printed, form[2]);
}

static void add_escaped(struct farm_text *code, const char *text, size_t count, const char *special)
{
    for (size_t i = 0; i < count; i++) {
        add(code, strchr(special, text[i]) ? "\\" : "");
        add_bytes(code, text + i, 1);
    }
}

/* Adds text as one word, whose pieces are quoted in different ways. */
static void add_as_word(struct farm_text *code, const char *text)
{
    while (*text) {
        size_t count = 1 + pick(2 * strlen(text));
        count = count < strlen(text) ? count : strlen(text);
        unsigned way = pick(3);
        if (way == 0 && !memchr(text, '\n', count)) {
            add_escaped(code, text, count, " \t\"'\\$`|&;<>()*?[]#~{}!=,");
        } else if (way == 1) {
            add(code, "\"");
            add_escaped(code, text, count, "\"\\$`");
            add(code, "\"");
        } else {
            add(code, "'");
            for (size_t i = 0; i < count; i++)
                add(code, text[i] == '\'' ? "'\\''" : (const char[]){text[i], '\0'});
            add(code, "'");
        }
        text += count;
    }
}

static void add_script(struct farm_text *code, int depth, bool is_bash);

static void add_backquotes(struct farm_text *code, int depth, bool is_bash, bool in_double)
{
    struct farm_text inner = {.bytes = NULL};
    add_script(&inner, depth, is_bash);
    add(code, "`");
    add_escaped(code, inner.bytes, inner.length, in_double ? "`\\$\"" : "`\\");
    add(code, "`");
    farm_text_clear(&inner);
}

/* The last two forms are bash's. x is X, and u is not set. */
static void add_piece(struct farm_text *code, int depth, bool is_bash)
{
    static const char *const forms[][3] = {{"@", "", ""},
                                           {"'@'", "", ""},
                                           {"\"@\"", "", ""},
                                           {"'\"@\"'", "\"", "\""},
                                           {"\"'@'\"", "'", "'"},
                                           {"\"\\\" @ \\\\\"", "\" ", " \\"},
                                           {"\\'@\\\"", "'", "\""},
                                           {"'$@`#'", "$", "`#"},
                                           {"$x@", "X", ""},
                                           {"\"$x@a\"", "X", "a"},
                                           {"\"$((1+(1)))@\"", "2", ""},
                                           {"${u:-@}", "", ""},
                                           {"\"${u:-a@}\"", "a", ""},
                                           {"\"${u-\"@\"}\"", "", ""},
                                           {"$'\\t@'", "\t", ""},
                                           {"$\"@\"", "", ""}};
    unsigned way = depth > 0 ? pick(8) : 2;
    if (way == 0) {
        add(code, "\"$( ");
        add_script(code, depth - 1, is_bash);
        add(code, ")\"");
    } else if (way == 1) {
        add(code, "\"");
        add_backquotes(code, depth - 1, is_bash, true);
        add(code, "\"");
    } else {
        add_form(code, forms[pick(sizeof forms / sizeof *forms - (is_bash ? 0 : 2))]);
    }
}

static void add_print(struct farm_text *code, int depth, bool is_bash)
{
    add(code, "printf '<%s>'");
    for (unsigned words = 1 + pick(2); words > 0; words--) {
        add(code, " ");
        add(&printed, "<");
        for (unsigned pieces = 1 + pick(2); pieces > 0; pieces--)
            add_piece(code, depth, is_bash);
        add(&printed, ">");
    }
}

static void add_second_shell(struct farm_text *code, int depth, bool is_bash)
{
    static const char *const starts[] = {"eval ",
                                         "bash -c ",
                                         "sh -c ",
                                         "/bin/sh -e -c ",
                                         "env A=1 sh -ec ",
                                         "2>&1 sh -c ",
                                         "./ssh host ",
                                         "A=1 ./ssh -p 22 host ",
                                         "bash -o pipefail -c "};
    struct farm_text inner = {.bytes = NULL};
    const char *start = ONE_OF(starts);
    add_script(&inner, depth, strstr(start, "bash") || (is_bash && strstr(start, "eval")));
    add(code, start);
    add_as_word(code, inner.bytes);
    farm_text_clear(&inner);
}

static void add_document(struct farm_text *code)
{
    static const char *const forms[][3] = {{"cat <<E\n\"@'$x\nE\nprintf .", "\"", "'X\n."},
                                           {"cat <<-E\n\t$x@\n\tE\nprintf .", "X", "\n."},
                                           {"cat <<'E'\n@\nE\nprintf .", "", "\n."},
                                           {"sh <<E\nprintf '%s.' \"@\"\nE\n:", "", "."},
                                           {"sh <<\\E\nprintf %s. @\nE\n:", "", "."}};
    has_document = true;
    add_form(code, ONE_OF(forms));
}

static void add_script(struct farm_text *code, int depth, bool is_bash)
{
    static const char *const frames[][2] = {{"case a in b) ;; a) ", ";; esac"},
                                            {"( ", " )"},
                                            {"if :; then ", "; fi"},
                                            {": # it's \1\n", ""},
                                            {": case \")\" && ", " | cat"}};
    unsigned way = depth > 0 ? pick(12) : 11;
    if (way < 4) {
        add_second_shell(code, depth - 1, is_bash);
    } else if (way < 6) {
        const char *const *frame = ONE_OF(frames);
        add(code, frame[0]);
        add_script(code, depth - 1, is_bash);
        add(code, frame[1]);
    } else if (way == 6) {
        add(code, "y=");
        add_backquotes(code, depth - 1, is_bash, false);
        add(code, "; printf %s \"$y\"");
    } else if (way == 7) {
        add_document(code);
    } else {
        add_print(code, depth, is_bash);
    }
}

static int expand(const char *template, const char *const *list, uint32_t count, bool repeats,
                  struct farm_text *command, struct error *error)
{
    const struct farm_row row = {list, count, false, 1, "here", repeats};
    struct farm_template *made;
    ck_assert_msg(farm_template_create(template, NULL, NULL, 0, &made, error) == ONWARD_OK,
                  "%s: %s", template, error->text);
    int code = farm_template_expand(made, &row, command, error);
    farm_template_destroy(made);
    return code;
}

static void check_output(const char *shell, const char *template, const char *command,
                         const char *expected)
{
    static char output[1 << 16];
    setenv("TRIED_SHELL", shell, 1);
    setenv("TRIED", command, 1);
    FILE *pipe = popen("exec $TRIED_SHELL -c \"$TRIED\" 2>&1 </dev/null", "r");
    ck_assert_ptr_nonnull(pipe);
    output[fread(output, 1, sizeof output - 1, pipe)] = '\0';
    pclose(pipe);
    bool ran = unlink("ran") == 0, is_right = !ran && !strcmp(output, expected);
    if (!is_right)
        fprintf(stderr, "template: %s\ncommand:  %s\nprinted:  %s\nexpected: %s\n", template,
                command, output, expected);
    ck_assert_msg(is_right, "%s: %s", shell, ran ? "a value was run" : "a value was changed");
}

static void try_one(const char *shell, unsigned round)
{
    const char *const list[VALUES] = {values[0], values[1], values[2]};
    struct farm_text code = {.bytes = NULL}, template = code, command = code;
    struct error error;
    memcpy(seed, (unsigned short[]){1, (unsigned short)round, (unsigned short)(round >> 16)},
           sizeof seed);
    has_document = false;
    draw_values();
    add_script(&code, DEPTH, !strcmp(shell, "bash"));
    for (const char *at = code.bytes; *at; at++)
        add(&template, (unsigned char)*at > VALUES
                           ? (const char[]){*at, '\0'}
                           : (const char[]){'{', (char)('0' + *at), '}', 0});
    if (expand(template.bytes, list, VALUES, false, &command, &error) == ONWARD_OK)
        check_output(shell, template.bytes, command.bytes, printed.bytes);
    else
        ck_assert_msg((has_document && strstr(error.text, "here-document")) ||
                          strstr(error.text, "in \"${...}\""),
                      "%.2000s: %s", template.bytes, error.text);
    farm_text_clear(&code);
    farm_text_clear(&template);
    farm_text_clear(&command);
    farm_text_clear(&printed);
}

START_TEST(random_values_stay_text)
{
    const char *const shells[] = {"sh", "bash", getenv("ONWARD_TEST_SHELL")};
    const char *given = getenv("ONWARD_TEST_ROUNDS");
    unsigned rounds = given ? (unsigned)strtoul(given, NULL, 10) : ROUNDS;
    for (unsigned round = 0; shells[_i] && round < rounds; round++)
        try_one(shells[_i], 3 * round + (unsigned)_i);
}
END_TEST

/* A case without `printed` is refused. */
static const struct {
    const char *template, *value, *printed;
} cases[] = {{"echo \"{}\"", "$(>ran)", "$(>ran)\n"},
             {"sh -c 'echo {}'", "a;>ran", "a;>ran\n"},
             {"echo a # {}", "\n>ran", "a\n"},
             {"sh -c 'echo \"$1\"' sh {}", "a  b", "a  b\n"},
             {"echo 1 | xargs -I % sh -c 'echo % {}'", "a;b", "1 a;b\n"},
             {"./ssh host echo {} 2>&1 {}", "a;b", "a;b a;b\n"},
             {"trap 'echo {}' EXIT", "a;>ran", "a;>ran\n"},
             {"sh <<<'echo {}'", "a;>ran", "a;>ran\n"},
             {"echo ssh host sh -c 'x {}'", "a b", "ssh host sh -c x a b\n"},
             {"echo {}>&1", "2", "2\n"},
             {"echo {a,{}}", "b,c", "a b,c\n"},
             {"echo {1..{}}", "3", "1 2 3\n"},
             {"cat <(echo {})", "a)", "a)\n"},
             {"y=a*b; echo \"${y#{}}\" ${y/{}/c}", "a*", "b cb\n"},
             {"sh -c {}", "echo a; echo b", "a\nb\n"},
             {"eval \"$(echo {})\"", "echo a", "a\n"},
             {"echo $(( {} * 2 ))", "-21", "-42\n"},
             {"echo $(( {} ))", "a[$(>ran)]", NULL},
             {"(( {} ))", "a[$(>ran)]", NULL},
             {"[[ 1 && {} -eq 1 ]]", "a[$(>ran)]", NULL},
             {"echo ${x:{}}", "a[$(>ran)]", NULL},
             {"echo \"${}\"", "(>ran)", NULL},
             {"sh -c 'echo \\{}'", ";>ran", NULL},
             {"sh -c \"echo $(echo {})\"", ";>ran", NULL},
             {"cat <<E\n{}\nE", "E", NULL},
             {"cat <<E\n{}\nE", "\nE\n>ran", NULL}};

START_TEST(known_cases_stay_text)
{
    struct farm_text command = {.bytes = NULL};
    struct error error;
    int code = expand(cases[_i].template, &cases[_i].value, 1, false, &command, &error);
    ck_assert_int_eq(code, cases[_i].printed ? ONWARD_OK : ONWARD_ERR_INPUT);
    if (cases[_i].printed)
        check_output("bash", cases[_i].template, command.bytes, cases[_i].printed);
    else
        ck_assert_ptr_nonnull(strstr(error.text, "cannot stay text"));
    farm_text_clear(&command);
}
END_TEST

/* The repeated word opens a quote of the second shell each time. */
START_TEST(repeated_words_stay_text)
{
    static const char template[] = "sh -c 'echo \"{} x'";
    static const char *const list[] = {"a;>ran", "b;>ran"};
    struct farm_text command = {.bytes = NULL};
    struct error error;
    ck_assert_int_eq(expand(template, list, 2, true, &command, &error), ONWARD_OK);
    check_output("sh", template, command.bytes, "a;>ran b;>ran x\n");
    farm_text_clear(&command);
}
END_TEST

/* This ssh joins its words for a shell, as the real one does. */
static bool prepare(void)
{
    FILE *ssh = mkdtemp(directory) && chdir(directory) == 0 ? fopen("ssh", "w") : NULL;
    if (!ssh)
        return false;
    fputs("#!/bin/sh\n[ \"$1\" != -p ] || shift 2\nshift\nexec sh -c \"$*\"\n", ssh);
    return fclose(ssh) == 0 && chmod("ssh", 0700) == 0 && setenv("x", "X", 1) == 0 &&
           setenv("LC_ALL", "C", 1) == 0 && unsetenv("u") == 0 && unsetenv("BASH_ENV") == 0;
}

int main(void)
{
    char remove[64];
    if (!prepare())
        return 1;
    Suite *suite = suite_create("quoting");
    TCase *tests = tcase_create("quoting");
    tcase_set_timeout(tests, 600);
    tcase_add_loop_test(tests, random_values_stay_text, 0, 3);
    tcase_add_loop_test(tests, known_cases_stay_text, 0, sizeof cases / sizeof *cases);
    tcase_add_test(tests, repeated_words_stay_text);
    suite_add_tcase(suite, tests);
    int failed = run_suite(suite);
    snprintf(remove, sizeof remove, "rm -r %s", directory);
    return failed || system(remove) != 0;
}
