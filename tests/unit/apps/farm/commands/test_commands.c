/* test_commands.c - the commands of a farm: templates, values, rows of tables, and bad input. */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "apps/farm/commands/farm_input.h"
#include "apps/farm/commands/farm_template.h"
#include "run_suite.h"

static char directory[] = "/tmp/onward-test-farm.XXXXXX";
static char *const no_values[] = {NULL};

static const char *in_directory(const char *name)
{
    static char path[4][128];
    static int next;
    char *made = path[next++ % 4];
    snprintf(made, sizeof path[0], "%s/%s", directory, name);
    return made;
}

static const char *put_file(const char *name, const char *bytes, size_t size)
{
    const char *path = in_directory(name);
    FILE *file = fopen(path, "w");
    ck_assert_ptr_nonnull(file);
    ck_assert_uint_eq(fwrite(bytes, 1, size, file), size);
    ck_assert_int_eq(fclose(file), 0);
    return path;
}

/* All commands, each with a | behind, in a text that stays until the next call; else the error. */
static const char *expand(const struct farm_input *input)
{
    static char text[4096];
    static struct error error;
    struct commands_writer *writer;
    struct commands *commands;
    const char *path = in_directory("commands");
    unlink(path);
    ck_assert_int_eq(commands_begin(&writer, &error), ONWARD_OK);
    int code = farm_input_read(input, writer, &error);
    if (code == ONWARD_OK)
        code = commands_publish(writer, path, &error);
    commands_discard(writer);
    if (code != ONWARD_OK)
        return error.text;
    ck_assert_int_eq(commands_open(directory, "commands", true, &commands, &error), ONWARD_OK);
    text[0] = '\0';
    for (uint32_t i = 0; i < commands_count(commands); i++) {
        uint64_t offset;
        uint32_t length;
        size_t used = strlen(text);
        ck_assert_int_eq(commands_find(commands, i, &offset, &length, &error), ONWARD_OK);
        ck_assert_int_eq(commands_read(commands, offset, length, text + used, &error), ONWARD_OK);
        strcat(text, "|");
    }
    commands_close(commands);
    return text;
}

static void check_values(const char *template, char *const *values, const char *expected)
{
    uint32_t count = 0;
    while (values[count])
        count++;
    struct farm_input input = {.template = template, .values = values, .value_count = count};
    ck_assert_str_eq(expand(&input), expected);
}

START_TEST(values_fill_a_template)
{
    char *const two[] = {(char *)"a", (char *)"b c", NULL};
    char *const odd[] = {(char *)"it's", (char *)"", (char *)"x\ny", (char *)"\xff", NULL};
    char *const groups[] = {
        (char *)"a", (char *)"b", (char *)":::", (char *)"1", (char *)"two", NULL};
    check_values("echo {}", two, "echo a|echo 'b c'|");
    check_values("echo", two, "echo a|echo 'b c'|");
    check_values("f {#} {1}.x {1}", two, "f 1 a.x a|f 2 'b c'.x 'b c'|");
    check_values("f {#}", two, "f 1|f 2|");
    check_values("f {} {#}", odd, "f 'it'\\''s' 1|f '' 2|f 'x\ny' 3|f '\xff' 4|");
    check_values("f {1}-{2}", groups, "f a-1|f a-two|f b-1|f b-two|");
    check_values("f {}", groups, "f a 1|f a two|f b 1|f b two|");
    /* what is not ours stays */
    check_values("awk '{print}' {} ${x} {{}} {0} {a b}", two,
                 "awk '{print}' a ${x} {a} {0} {a b}|awk '{print}' 'b c' ${x} {'b c'} {0} {a b}|");
}
END_TEST

/* As GNU parallel takes paths apart. */
START_TEST(places_take_paths_apart)
{
    char *const paths[] = {(char *)"a/b c.tar.gz", (char *)"x",  (char *)"d.e/f",
                           (char *)"/g/",          (char *)".h", NULL};
    char *const groups[] = {(char *)"a.b", (char *)":::", (char *)"c/d.e", NULL};
    check_values("f {.}", paths, "f 'a/b c.tar'|f x|f d.e/f|f /g/|f ''|");
    check_values("f {/}", paths, "f 'b c.tar.gz'|f x|f f|f ''|f .h|");
    check_values("f {//}", paths, "f a|f .|f d.e|f /|f .|");
    check_values("f {/.} {#}", paths, "f 'b c.tar' 1|f x 2|f f 3|f '' 4|f '' 5|");
    check_values("f {1.} {2/.} {-1//} {-2}", groups, "f a d c a.b|");
    check_values("f {/}", groups, "f a.b d.e|");
    check_values("f {%} '{%}' \"{%}\" {1}", groups,
                 "f ${ONWARD_SLOT} ''\"$ONWARD_SLOT\"'' \"${ONWARD_SLOT}\" a.b|");
}
END_TEST

START_TEST(unknown_words_are_refused)
{
    static const char *const templates[] = {"f {name}", "f '{name}.log' {}", "f {1name}.{nme}",
                                            "f {##} {}", "f {= s/a/b/ =}"};
    static const char *const kept[] = {
        "awk '{print}' a", "sed -n '/x/{p}' a",       "f ${HOME} a",
        "f '{{name}}' a",  "f {a,b} {1..3} { x; } a", "f {'name'} a"};
    char *const value[] = {(char *)"a", NULL};
    for (size_t i = 0; i < sizeof templates / sizeof *templates; i++) {
        struct farm_input input = {.template = templates[i], .values = value, .value_count = 1};
        ck_assert_msg(strstr(expand(&input), ": expected {} {1}") != NULL, "%s", templates[i]);
    }
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++) {
        char template[64], expected[64];
        snprintf(template, sizeof template, "%.*s{}", (int)strlen(kept[i]) - 1, kept[i]);
        snprintf(expected, sizeof expected, "%s|", kept[i]);
        check_values(template, value, expected);
    }
}
END_TEST

START_TEST(linked_values_move_together)
{
    char *const linked[] = {(char *)"a", (char *)"b",   (char *)":::+", (char *)"1", (char *)"2",
                            (char *)"3", (char *)":::", (char *)"x",    (char *)"y", NULL};
    check_values("f {1}{2}{3}", linked, "f a1x|f a1y|f b2x|f b2y|");
}
END_TEST

/* The examples of GNU parallel's tutorial. */
START_TEST(groups_come_from_files_too)
{
    const char *abc = put_file("abc", "A\nB\nC\n", 6), *def = put_file("def", "D\nE\nF\n", 6);
    char *const linked[] = {(char *)"::::", (char *)abc, (char *)":::+",
                            (char *)"G",    (char *)"H", (char *)"I",
                            (char *)"::::", (char *)def, NULL};
    char *const two_files[] = {(char *)"::::", (char *)abc, (char *)def, NULL};
    check_values("f", linked,
                 "f A G D|f A G E|f A G F|f B H D|f B H E|f B H F|f C I D|f C I E|"
                 "f C I F|");
    check_values("f", two_files, "f A D|f A E|f A F|f B D|f B E|f B F|f C D|f C E|f C F|");
}
END_TEST

START_TEST(options_shape_the_values)
{
    char *const wraps[] = {
        (char *)"A", (char *)"B", (char *)"C", (char *)":::", (char *)"F", (char *)"G", NULL};
    char *const columns[] = {(char *)"a - b", (char *)"c-d", NULL};
    struct farm_input input = {
        .template = "f", .values = wraps, .value_count = 6, .is_linked = true};
    ck_assert_str_eq(expand(&input), "f A F|f B G|f C F|");
    input.is_linked = false;
    input.header = true;
    input.template = "f {F}{A}";
    ck_assert_str_eq(expand(&input), "f GB|f GC|");
    input = (struct farm_input){
        .template = "f {2} {1}", .values = columns, .value_count = 2, .column_pattern = "-"};
    ck_assert_str_eq(expand(&input), "f b a|f d c|");
    input = (struct farm_input){
        .template = "f {2} {1}", .values = wraps, .value_count = 3, .max_values = 2};
    ck_assert_str_eq(expand(&input), "f B A|f  C|");
    input.template = "f ,, {}";
    input.replaced = ",,";
    ck_assert_str_eq(expand(&input), "f A B {}|f C {}|");
    input = (struct farm_input){.values = columns, .value_count = 2};
    ck_assert_str_eq(expand(&input), "a - b|c-d|");
}
END_TEST

START_TEST(lines_are_commands_or_values)
{
    struct farm_input input = {.values = no_values};
    input.file = put_file("lines", "one\n\ntwo {} {#}\nlast", 20);
    ck_assert_str_eq(expand(&input), "one|two {} {#}|last|");
    input.template = "run {} {#}";
    ck_assert_str_eq(expand(&input), "run one 1|run 'two {} {#}' 2|run last 3|");
}
END_TEST

START_TEST(rows_have_columns)
{
    static const char table[] = "name,size\r\n\"x, \"\"y\"\"\",3\r\n\"two\nlines\",\n";
    struct farm_input input = {.template = "f {size} {1}", .separator = ',', .header = true};
    input.file = put_file("table", table, sizeof table - 1);
    ck_assert_str_eq(expand(&input), "f 3 'x, \"y\"'|f '' 'two\nlines'|");
    input.header = false;
    input.template = "{2}";
    ck_assert_str_eq(expand(&input), "size|3|''|");
    input.separator = '\t';
    input.template = "{1}";
    input.file = put_file("tabs", "a b\tc\n", 6);
    ck_assert_str_eq(expand(&input), "'a b'|");
}
END_TEST

/* Semicolons or tabs for commas, and rows of separators alone at the end. */
START_TEST(sheets_are_read_as_they_are_saved)
{
    static const char *const sheets[] = {"name;rate\n\"a; b\";0,1\n;\n;\n",
                                         "name\trate\na; b\t0,1\n\t\n",
                                         "name,rate\na; b,\"0,1\"\n,\n"};
    struct farm_input input = {.template = "f {name} {rate}", .separator = ',', .header = true};
    for (size_t i = 0; i < sizeof sheets / sizeof *sheets; i++) {
        input.file = put_file("sheet", sheets[i], strlen(sheets[i]));
        ck_assert_str_eq(expand(&input), "f 'a; b' 0,1|");
    }
}
END_TEST

/* A byte-order mark, case and blanks are no reason not to find a column. */
START_TEST(columns_are_found_by_name)
{
    static const char table[] = "\xef\xbb\xbfName, Learning Rate ,x,X\r\nann,0.1,3,4\r\n";
    struct farm_input input = {.separator = ',', .header = true};
    input.file = put_file("marked", table, sizeof table - 1);
    input.template = "f {name} {Name} {learning rate} {x} {X} {name/.}";
    ck_assert_str_eq(expand(&input), "f ann ann 0.1 3 4 ann|");
    input.template = "f {nmae}";
    ck_assert_str_eq(
        expand(&input),
        "{nmae}: is no column: expected one of the columns: Name, Learning Rate, x, X");
    static const char twice[] = "Size,size \n1,2\n";
    input.file = put_file("twice", twice, sizeof twice - 1);
    input.template = "f {SIZE}";
    ck_assert_ptr_nonnull(strstr(expand(&input), "{SIZE}: is more than one column"));
}
END_TEST

START_TEST(files_of_windows_are_read)
{
    static const char lines[] = "\xef\xbb\xbf"
                                "echo a\r\necho b\r\n";
    static const char wide[] = "\xff\xfe"
                               "e\0c\0";
    struct farm_input input = {.file = put_file("dos", lines, sizeof lines - 1)};
    ck_assert_str_eq(expand(&input), "echo a|echo b|");
    input.file = put_file("wide", wide, sizeof wide - 1);
    ck_assert_ptr_nonnull(strstr(expand(&input), "is in UTF-16: expected UTF-8"));
    input.file = put_file("arabic", "\xef\xbb\x81\n\xef\n", 6);
    ck_assert_str_eq(expand(&input), "\xef\xbb\x81|\xef|");
}
END_TEST

START_TEST(lines_may_end_with_nul)
{
    struct farm_input input = {.template = "f", .ends_with_nul = true};
    input.file = put_file("nuls", "a\nb\0\0c\0", 7);
    ck_assert_str_eq(expand(&input), "f 'a\nb'|f c|");
}
END_TEST

START_TEST(bad_input_names_file_and_line)
{
    char expected[512];
    struct farm_input input = {.template = "f {3}", .separator = ','};
    input.file = put_file("short", "a,b,c\na,b\n", 10);
    snprintf(expected, sizeof expected, "%s: line 2: 2 columns, expected at least 3, for {3}",
             input.file);
    ck_assert_str_eq(expand(&input), expected);
    input.file = put_file("open", "a,\"b\n", 5);
    snprintf(expected, sizeof expected, "%s: line 1: a value in quotes has no end", input.file);
    ck_assert_str_eq(expand(&input), expected);
    input = (struct farm_input){.file = put_file("nul", "a\nb\0c\n", 6)};
    snprintf(expected, sizeof expected, "%s: line 2: a NUL byte, which no command can hold",
             input.file);
    ck_assert_str_eq(expand(&input), expected);
    input.file = put_file("empty", "\n\n", 2);
    snprintf(expected, sizeof expected, "%s: no commands, expected at least one", input.file);
    ck_assert_str_eq(expand(&input), expected);
    char *const missing[] = {(char *)"a", (char *)":::", NULL};
    input = (struct farm_input){.template = "f", .values = missing, .value_count = 2};
    ck_assert_str_eq(expand(&input), "::: expected values behind it");
    char *pairs[99];
    for (int i = 0; i < 99; i++)
        pairs[i] = (char *)(i % 3 ? "a" : ":::");
    input = (struct farm_input){.template = "f", .values = pairs, .value_count = 99};
    ck_assert_str_eq(expand(&input), "::: 8589934592 combinations, expected at most 268435456");
    input.is_linked = true;
    ck_assert_ptr_null(strstr(expand(&input), "combinations"));
}
END_TEST

START_TEST(a_command_is_as_long_as_can_be_run)
{
    static char line[COMMANDS_MAX_BYTES + 8];
    struct commands_writer *writer;
    struct error error;
    memset(line, 'x', sizeof line);
    ck_assert_int_eq(commands_begin(&writer, &error), ONWARD_OK);
    ck_assert_int_eq(commands_add(writer, line, COMMANDS_MAX_BYTES - 1, &error), ONWARD_OK);
    ck_assert_int_eq(commands_add(writer, line, COMMANDS_MAX_BYTES, &error), ONWARD_ERR_INPUT);
    commands_discard(writer);
}
END_TEST

int main(void)
{
    if (!mkdtemp(directory))
        return 1;
    Suite *suite = suite_create("launch farm");
    TCase *cases = tcase_create("farm");
    tcase_set_timeout(cases, 60);
    tcase_add_test(cases, values_fill_a_template);
    tcase_add_test(cases, places_take_paths_apart);
    tcase_add_test(cases, unknown_words_are_refused);
    tcase_add_test(cases, linked_values_move_together);
    tcase_add_test(cases, groups_come_from_files_too);
    tcase_add_test(cases, options_shape_the_values);
    tcase_add_test(cases, columns_are_found_by_name);
    tcase_add_test(cases, sheets_are_read_as_they_are_saved);
    tcase_add_test(cases, files_of_windows_are_read);
    tcase_add_test(cases, lines_may_end_with_nul);
    tcase_add_test(cases, lines_are_commands_or_values);
    tcase_add_test(cases, rows_have_columns);
    tcase_add_test(cases, bad_input_names_file_and_line);
    tcase_add_test(cases, a_command_is_as_long_as_can_be_run);
    suite_add_tcase(suite, cases);
    int failed = run_suite(suite);
    char remove[64];
    snprintf(remove, sizeof remove, "rm -r %s", directory);
    return failed || system(remove) != 0;
}
