/* message.c - see message.h. */
#include "base/message.h"

#include <stdlib.h>
#include <string.h>

#include "base/words.h"

static const struct row {
    const char *name, *text, *for_ranks;
    enum message_use use;
} rows[] = {
    {"", "$1", NULL, USE_WARNING},
#define ROW(id, use, text, for_ranks) {#id, text, for_ranks, USE_##use},
#include "base/message_table.h"
#undef ROW
};

const char *message_text(enum message_id id)
{
    return rows[id].for_ranks && getenv("ONWARD_FIXED_RANKS") ? rows[id].for_ranks : rows[id].text;
}

const struct user_message *message_make(struct user_message *message, enum message_id id,
                                        const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    *message = (struct user_message){.id = id};
    for (const char *at = format;
         message->field_count < MESSAGE_MOST_FIELDS && (at = strchr(at, '%')); at++) {
        struct words field =
            words_start(message->fields[message->field_count++], MESSAGE_FIELD_BYTES);
        char kind = at[1 + strspn(at + 1, ".0123456789")];
        if (kind == 's')
            words_add(&field, "%.*s", at[1] == '.' ? atoi(at + 2) : -1,
                      va_arg(arguments, const char *));
        else if (kind == 'f' || kind == 'g')
            words_add(&field, kind == 'f' ? "%.0f" : "%g", va_arg(arguments, double));
        else if (kind == 'l')
            words_add(&field, "%lld", va_arg(arguments, long long));
        else
            words_add(&field, kind == 'u' ? "%u" : "%d", va_arg(arguments, int));
    }
    va_end(arguments);
    struct words text = words_start(message->text, sizeof message->text);
    for (const char *at = message_text(id); *at; at++)
        if (*at == '$')
            words_add(&text, "%s", message->fields[*++at - '1']);
        else
            words_add(&text, "%c", *at);
    return message;
}

enum message_use message_use(enum message_id id)
{
    return rows[id].use;
}

const char *message_name(enum message_id id)
{
    return rows[id].name;
}

enum message_id message_find(const char *name)
{
    int id = MESSAGE_ID_COUNT - 1;
    while (id > MESSAGE_NONE && strcmp(rows[id].name, name) != 0)
        id--;
    return (enum message_id)id;
}
