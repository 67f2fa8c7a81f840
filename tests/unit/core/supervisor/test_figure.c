/* test_figure.c - doc/developers/supervisor-states.svg shows every state. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "core/supervisor/supervisor.h"
#include "run_suite.h"

static void assert_shown(const char *part, const char *name)
{
    char label[64];
    snprintf(label, sizeof label, ">%s</text>", name);
    ck_assert_msg(strstr(part, label), "the figure lacks the state \"%s\"", name);
}

START_TEST(the_figure_names_every_state)
{
    static char figure[1 << 16];
    char path[4096];
    const char *source = getenv("ONWARD_SOURCE");
    snprintf(path, sizeof path, "%s/doc/developers/supervisor-states.svg", source ? source : "..");
    FILE *file = fopen(path, "r");
    ck_assert_msg(file, "%s cannot be read", path);
    ck_assert_uint_gt(fread(figure, 1, sizeof figure - 1, file), 0);
    fclose(file);
    char *hosts = strstr(figure, "<g id=\"host\"");
    ck_assert_ptr_nonnull(hosts);
    *hosts++ = '\0';
    for (enum task_state state = 0; state < TASK_STATE_COUNT; state++)
        assert_shown(figure, supervisor_state_name(state));
    for (enum host_state state = 0; state < HOST_STATE_COUNT; state++)
        assert_shown(hosts, supervisor_host_state_name(state));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("figure");
    TCase *tests = tcase_create("figure");
    tcase_add_test(tests, the_figure_names_every_state);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
