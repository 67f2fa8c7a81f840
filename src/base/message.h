/* message.h - a message as data: an ID and fields, from which message_table.h makes the text.
 *
 * A message needs a row there if code acts on it, or if it has one of onward's inner words. The
 * user of fixed ranks knows ranks, hosts and steps, but no members, workers or lineups. Each
 * process of such a task has ONWARD_FIXED_RANKS, and so chooses that user's words. */
#ifndef BASE_MESSAGE_H
#define BASE_MESSAGE_H

enum message_id {
    MESSAGE_NONE,
#define ROW(id, use, text, for_ranks) MESSAGE_##id,
#include "base/message_table.h"
#undef ROW
    MESSAGE_ID_COUNT
};

/* How the user of fixed ranks gets a message. */
enum message_use {
    USE_WARNING, /* The user can do something about it. */
    USE_NEWS,    /* It asks for nothing, and is shown without the word "warning". */
    USE_REMARK,  /* It is about a restart, and joins the line of the failure. */
    USE_WAIT,    /* A warning that the task stands still for a long time. */
    USE_LOG_ONLY
};

enum { MESSAGE_MOST_FIELDS = 5, MESSAGE_FIELD_BYTES = 512, MESSAGE_TEXT_BYTES = 1024 };

struct user_message {
    enum message_id id;
    int field_count;
    char fields[MESSAGE_MOST_FIELDS][MESSAGE_FIELD_BYTES];
    char text[MESSAGE_TEXT_BYTES];
};

/* Returns a message that lives to the end of the caller's block, as in
 * MESSAGE(MPIRUN, "%d %s", pid, host). Each word of the format is a field, and is one of %d, %u,
 * %lld, %g, %.0f, %s and %.Ns. */
#define MESSAGE(id, ...) message_make(&(struct user_message){0}, MESSAGE_##id, __VA_ARGS__)
const struct user_message *message_make(struct user_message *message, enum message_id id,
                                        const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Returns the text of a message without fields. */
const char *message_text(enum message_id id);
enum message_use message_use(enum message_id id);

/* An event stores the ID by this name. An unknown name gives MESSAGE_NONE. */
const char *message_name(enum message_id id);
enum message_id message_find(const char *name);

#endif
