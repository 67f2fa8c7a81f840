/* test_links.c - which links are bad, and which hosts go for them. */
#include "core/links.h"
#include "run_suite.h"

enum { HOSTS = 6, PAIRS = HOSTS * (HOSTS - 1) / 2 };

static unsigned choose(const struct link_pair *pairs, uint32_t count, struct link_host hosts[HOSTS])
{
    unsigned chosen = 0;
    links_choose(pairs, count, hosts, HOSTS);
    for (int i = 0; i < HOSTS; i++)
        chosen |= (unsigned)hosts[i].is_chosen << i;
    return chosen;
}

static bool covers(unsigned hosts, const struct link_pair *pairs, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (!((hosts >> pairs[i].hosts[0] | hosts >> pairs[i].hosts[1]) & 1))
            return false;
    return true;
}

START_TEST(chooses_the_fewest_in_every_graph_of_six_hosts)
{
    for (unsigned graph = 0; graph < 1 << PAIRS; graph++) {
        struct link_pair pairs[PAIRS];
        uint32_t count = 0, bit = 0;
        for (uint32_t a = 0; a < HOSTS; a++)
            for (uint32_t b = 0; b < a; b++)
                if (graph >> bit++ & 1)
                    pairs[count++] = (struct link_pair){{a, b}};
        unsigned chosen = choose(pairs, count, (struct link_host[HOSTS]){{0}});
        bool is_best = covers(chosen, pairs, count);
        for (unsigned other = 0; other < 1 << HOSTS; other++)
            is_best &= __builtin_popcount(other) >= __builtin_popcount(chosen) ||
                       !covers(other, pairs, count);
        if (!is_best)
            ck_abort_msg("graph %#x: hosts %#x", graph, chosen);
    }
}
END_TEST

/* The first host stays, and the second goes. */
static const struct link_host ties[][2] = {
    {{.workers = 8}, {.workers = 4}},
    {{.workers = 4, .has_launcher = true}, {.workers = 8}},
    {{.suspicion = 5}, {.suspicion = 9, .has_launcher = true}},
    {{.holders = 1, .suspicion = 9}, {.has_launcher = true}}};

START_TEST(breaks_a_tie)
{
    struct link_pair pair = {{0, 1}};
    ck_assert_uint_eq(choose(&pair, 1, (struct link_host[HOSTS]){ties[_i][0], ties[_i][1]}), 2);
    ck_assert_uint_eq(choose(&pair, 1, (struct link_host[HOSTS]){ties[_i][1], ties[_i][0]}), 1);
}
END_TEST

START_TEST(ends_its_search_among_many_links)
{
    static struct link_pair pairs[200];
    static struct link_host hosts[400];
    for (uint32_t i = 0; i < 200; i++)
        pairs[i] = (struct link_pair){{2 * i, 2 * i + 1}};
    ck_assert_uint_eq(links_choose(pairs, 200, hosts, 400), 200);
}
END_TEST

START_TEST(grades_a_link)
{
    struct link_traffic sum = {.packets = 1000,
                               .lost_packets = 100,
                               .bytes = 1e6,
                               .busy_s = 10,
                               .surveys = 15,
                               .lossy_surveys = 2};
    ck_assert_int_eq(links_grade(&sum, 1e9), LINK_GOOD); /* one short outage */
    sum.lossy_surveys = 10;
    ck_assert_int_eq(links_grade(&sum, 1e9), LINK_LOSSY);
    sum.lost_packets = 10;
    ck_assert_int_eq(links_grade(&sum, 1e9), LINK_GOOD);
    sum.queued_surveys = 12;
    ck_assert_int_eq(links_grade(&sum, 1e9), LINK_SLOW);
    ck_assert_int_eq(links_grade(&sum, 2e5), LINK_GOOD); /* all links are like that */
}
END_TEST

START_TEST(removes_only_for_a_shorter_step)
{
    struct link_pace pace = {.step_s = 1.4, .calm_step_s = 1, .workers = 4};
    ck_assert(links_hold_up(LINK_LOSSY, &pace) && !links_hold_up(LINK_SLOW, &pace));
    ck_assert(!links_removal_pays(&pace, 1));
    pace.breaks_mpirun = true;
    ck_assert(links_removal_pays(&pace, 1));
    pace.breaks_mpirun = false;
    pace.step_s = 1.6;
    ck_assert(links_removal_pays(&pace, 1) && !links_removal_pays(&pace, 2));
    pace.calm_step_s = 0;
    ck_assert(!links_removal_pays(&pace, 1));
    pace.waiting_share = 0.8;
    ck_assert(links_removal_pays(&pace, 1) && !links_removal_pays(&pace, 4));
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("links");
    TCase *test = tcase_create("all");
    tcase_add_test(test, chooses_the_fewest_in_every_graph_of_six_hosts);
    tcase_add_loop_test(test, breaks_a_tie, 0, sizeof ties / sizeof *ties);
    tcase_add_test(test, ends_its_search_among_many_links);
    tcase_add_test(test, grades_a_link);
    tcase_add_test(test, removes_only_for_a_shorter_step);
    suite_add_tcase(suite, test);
    return run_suite(suite);
}
