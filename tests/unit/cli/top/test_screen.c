/* test_screen.c - what a text can put on the terminal: characters that take room, within its
 * limits, and nothing else. */
#include <check.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>

#include "cli/top/screen.h"
#include "run_suite.h"

enum { ROWS = 2, COLUMNS = 10 };

/* The picture after text was written from a column of the first row on. */
static const char *shown(const char *text, int column, int limit)
{
    static char *picture;
    static size_t size;
    struct screen screen = {.cells = NULL};
    ck_assert_ptr_nonnull(setlocale(LC_CTYPE, "C.UTF-8"));
    screen_start(&screen, ROWS, COLUMNS);
    screen_text(&screen, 0, column, limit, STYLE_PLAIN, text);
    free(picture);
    FILE *out = open_memstream(&picture, &size);
    screen_write(&screen, out);
    fclose(out);
    free(screen.cells);
    return picture;
}

START_TEST(cuts_at_the_edge)
{
    ck_assert_str_eq(shown("0123456789abc", 0, 0), "0123456789\n");
    ck_assert_str_eq(shown("0123456789", 2, 3), "  012\n");
    ck_assert_str_eq(shown("abc", 12, 0), "");
    ck_assert_str_eq(shown("\xe4\xb8\xad\xe4\xb8\xad", 7, 0), "       \xe4\xb8\xad\n"); /* 2 wide */
}
END_TEST

START_TEST(shows_no_control_characters)
{
    ck_assert_str_eq(shown("a\033[2Jb\r\nc", 0, 0), "a?[2Jb??c\n");
    ck_assert_str_eq(shown("\xc2\x9b"
                           "31m",
                           0, 0),
                     "?31m\n");                          /* CSI in one character */
    ck_assert_str_eq(shown("a\xff\xc3", 0, 0), "a??\n"); /* no UTF-8, and half a character */
    ck_assert_str_eq(shown("a\xe2\x80\xae"
                           "b",
                           0, 0),
                     "ab\n"); /* would turn the text round */
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("screen");
    TCase *tests = tcase_create("screen");
    tcase_add_test(tests, cuts_at_the_edge);
    tcase_add_test(tests, shows_no_control_characters);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
