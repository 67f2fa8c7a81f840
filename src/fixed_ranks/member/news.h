/* news.h - passes a script's warnings and wishes on to the launcher
 * (launch/supervise/script_news.h). */
#ifndef FIXED_RANKS_NEWS_H
#define FIXED_RANKS_NEWS_H

#include <stdbool.h>

#include "base/message.h"
#include "fixed_ranks/member/protocol.h"
#include "fixed_ranks/member/rank_process.h"
#include "onward.h"

/* `what` is "warning", "unsaved", "restart" or "end". Waits a moment for the launcher's answer, so
 * that the text is known there before this member ends. */
void news_tell(struct onward *ow, const char *what, const char *text);

/* The same for a rank's text, unless another rank of this member has had it already. */
void news_tell_once(struct onward *ow, const char *what, const char *text);
/* Lets the launcher log the message as a warning. */
void news_tell_message(struct onward *ow, const struct user_message *message);
/* A rank has given up waiting for another one. */
void news_tell_timeout(struct onward *ow, double waited_s);
/* Names the ranks' processes, for `onward stacks`. The heartbeats have room for only one. */
void news_tell_processes(struct onward *ow, const struct rank_processes *all);

enum news_verdict {
    NEWS_BLAME,   /* The error counts as a failure of the script or its host. */
    NEWS_RESTART, /* The restore is tried once more. */
    NEWS_END      /* The restore has failed. */
};

/* Tells of an exception that has ended the script, and returns what the launcher makes of it. */
enum news_verdict news_tell_error(struct onward *ow, int32_t rank, const char *text,
                                  enum script_stage stage, int64_t restored_step, int errno_value);

/* How a rank has failed. */
struct news_end {
    int32_t rank;
    const char *ended; /* like "SIGSEGV", or "" if that is unknown */
    const char *error, *raised;
    int cause;     /* the field b of SCRIPT_FAILS */
    bool is_early; /* The task has passed that place before. */
};
void news_tell_end(struct onward *ow, const struct news_end *end);

#endif
