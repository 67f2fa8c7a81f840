/* test_rank_story.c - which lines the user of fixed ranks reads, and when. */
#include <check.h>
#include <string.h>

#include "base/words.h"
#include "cli/view/rank_story.h"
#include "launch/follow/event.h"
#include "run_suite.h"

/* A "status" stands for the status file. Single quotes become double ones. */
#define START(incarnation, step, lost)                                                             \
    "{'event':'epoch','workers':2,'incarnation':" #incarnation ",'resume_step':" #step             \
    ",'steps_lost':" #lost "}"
#define STEP(incarnation, step) "{'event':'status','incarnation':" #incarnation ",'step':" #step "}"
#define FAILS(step)                                                                                \
    "{'event':'relaunch','cause':'mpirun went down (x)','told':'rank 1 died','step':" #step "}"
#define WARNS(id, text) "{'event':'warning','message':'" #id "','text':'" text "'}"
#define LATE "{'event':'warning','late':true,'text':'no worker has come back'}"
#define IDLE "{}"

static const struct {
    struct {
        double at_s;
        const char *event;
    } news[8]; /* They follow a start, and step 120 at 10 s. The task ends after the last. */
    const char *lines; /* each with its time */
} stories[] = {
    /* The pause lasts until the first new step, and an old status does not end it. */
    {{{11, FAILS(120)},
      {11, WARNS(STEPS_LOST, "56 complete steps are done again, from step 64")},
      {12, START (2, 64, 56)},
      {12, STEP(1, 120)},
      {13, STEP(2, 64)},
      {41, STEP(2, 65)},
      {42, STEP(2, 66)}},
     "41 onward: rank 1 died; going on from step 64 after 31 s, 56 steps lost\n"},
    {{{11, FAILS(120)},
      {12, START (2, 119, 1)},
      {130, IDLE},
      {132, IDLE},
      {150, IDLE},
      {190, STEP(2, 120)}},
     "132 onward: rank 1 died; going back to step 119, 1 step lost\n"
     "190 onward: going on from step 119 after 3 min 0 s, 1 step lost\n"},
    /* The task never comes back. */
    {{{11, FAILS(120)}, {12, START (2, 64, 56)}, {20, FAILS(64)}, {21, IDLE}},
     "20 onward: rank 1 died; going back to step 64, 56 steps lost\n"
     "21 onward: rank 1 died; starting again\n"},
    /* The second failure comes before a status has shown the new steps. */
    {{{11, FAILS(120)},
      {12, START (2, 64, 56)},
      {14, FAILS(70)},
      {15, START (3, 64, 6)},
      {17, STEP(3, 65)}},
     "14 onward: rank 1 died; going on from step 64 after 4.0 s, 56 steps lost\n"
     "17 onward: rank 1 died; going on from step 64 after 3.0 s, 6 steps lost\n"},
    {{{11, FAILS(120)},
      {12, START (2, 64, 56)},
      {13, "{'event':'relaunch','own':true,'cause':'onward starts the script again','step':64}"},
      {14, START (3, 50, 14)},
      {15, STEP(3, 51)}},
     "13 onward starts the script again\n"
     "15 onward: rank 1 died; going on from step 50 after 5.0 s, 70 steps lost\n"},
    {{{11, FAILS(120)},
      {12, START (2, 120, 0)},
      {13, WARNS(WAITING_FOR_SPARE, "too few hosts are left for the ranks: the task saves")}},
     "13 onward: rank 1 died; going back to step 120, 0 steps lost\n"
     "13 ! warning: too few hosts are left for the ranks: the task saves\n"},
    {{{11, FAILS(120)},
      {12, START (2, 120, 0)},
      {13, WARNS(RESTORE_UNCHECKED, "this restore is not checked")},
      {14, STEP(2, 121)},
      {15, FAILS(121)}},
     "14 ! onward: rank 1 died; going on from step 120 after 4.0 s, 0 steps lost; this restore is "
     "not checked\n"
     "15 onward: rank 1 died; starting again\n"},
    /* An earlier release has logged no words for the user. */
    {{{11, "{'event':'relaunch','cause':'the controller was silent for 60 s','step':120}"}},
     "11 onward: the controller was silent for 60 s; starting again\n"},
    /* A slow exit or evaluation is no news, but a standstill is. */
    {{{20, LATE}, {69, IDLE}}, ""},
    {{{20, LATE}, {30, STEP(1, 121)}, {200, IDLE}}, ""},
    {{{20, LATE}, {71, IDLE}, {200, IDLE}},
     "71 ! warning: no step has ended for 1 min 1 s, since step 120. If the ranks hang, `onward "
     "stacks' shows where. onward restarts ranks that stay idle (--hang)\n"},
    {{{11, "{'event':'warning','text':'worker 1 was killed','end':{}}"},
      {11, "{'event':'lost','rank':1}"},
      {12, "{'event':'request','request':'restart','by':'onward, because n1 leaves'}"},
      {13, "{'event':'request','request':'stop','by':'ann'}"}},
     "13 onward: stop was asked for by ann\n"},
};

static struct words heard;
static double now_s;

static void hear(void *context, const char *line, bool is_urgent)
{
    (void)context;
    words_add(&heard, "%g %s%s\n", now_s, is_urgent ? "! " : "", line);
}

static void feed(struct rank_story *story, double at_s, const char *news)
{
    char text[256];
    snprintf(text, sizeof text, "%s", news);
    for (char *quote; (quote = strchr(text, '\''));)
        *quote = '"';
    json_t *event = json_loads(text, 0, NULL);
    ck_assert_ptr_nonnull(event);
    struct run_status status = {.incarnation = event_number(event, "incarnation"),
                                .epoch = 1,
                                .step = event_number(event, "step")};
    now_s = at_s;
    if (!strcmp(event_text(event, "event"), "status"))
        rank_story_status(story, &status, now_s);
    else
        rank_story_event(story, event, now_s);
    rank_story_look(story, now_s);
    json_decref(event);
}

START_TEST(tells_each_failure_once)
{
    char lines[1024];
    struct rank_story story = {.tell = hear, .patience_s = 120, .is_job_step = true};
    heard = words_start(lines, sizeof lines);
    feed(&story, 1, START (1, 0, 0));
    feed(&story, 10, STEP(1, 120));
    for (int k = 0; stories[_i].news[k].event; k++)
        feed(&story, stories[_i].news[k].at_s, stories[_i].news[k].event);
    rank_story_end(&story);
    ck_assert_str_eq(lines, stories[_i].lines);
}
END_TEST

/* The members of a job step start twice if they have guessed their hosts wrong. */
START_TEST(tells_a_resume_once)
{
    char lines[256];
    struct rank_story story = {.tell = hear, .patience_s = 120, .is_job_step = _i};
    heard = words_start(lines, sizeof lines);
    feed(&story, 1, START (4, 100, 21));
    feed(&story, 2, START (5, 100, 0));
    ck_assert_str_eq(lines, _i ? "1 onward: going on from step 100, 21 steps lost\n"
                               : "1 onward: 2 ranks going on from step 100, 21 steps lost\n");
}
END_TEST

START_TEST(waits_for_no_step_of_a_code_without_steps)
{
    char lines[256];
    struct rank_story story = {.tell = hear, .patience_s = 120, .is_job_step = true};
    heard = words_start(lines, sizeof lines);
    feed(&story, 1, START (1, 0, 0));
    rank_story_line(&story, "gmx has left no whole restart, so it begins anew", USE_REMARK);
    feed(&story, 50, FAILS(0));
    rank_story_line(&story, "gmx goes on from md.cpt", USE_REMARK);
    feed(&story, 51, START (2, 0, 0));
    feed(&story, 500, IDLE);
    ck_assert_str_eq(lines, "1 ! onward: gmx has left no whole restart, so it begins anew\n"
                            "51 ! onward: rank 1 died; starting again; gmx goes on from md.cpt\n");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("rank story");
    TCase *tests = tcase_create("story");
    tcase_add_loop_test(tests, tells_each_failure_once, 0, (int)(sizeof stories / sizeof *stories));
    tcase_add_test(tests, waits_for_no_step_of_a_code_without_steps);
    tcase_add_loop_test(tests, tells_a_resume_once, 0, 2);
    suite_add_tcase(suite, tests);
    return run_suite(suite);
}
