/* board.c - see board.h. */
#include "launch/hosts/board.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/match.h"
#include "launch/follow/event.h"
#include "store/io/file.h"
#include "store/rundir/run_file.h"

#define RECORDS "trainer"

/* The whole board has to fit into one message of a channel. */
enum { MOST_BYTES = 24 << 20, ENTRY_BYTES = 64 };

static size_t weigh(const char *key, const json_t *value)
{
    return value ? strlen(key) + json_string_length(value) + ENTRY_BYTES : 0;
}

/* Notes the change in `changes`, for publish(). The key may belong to the entry. */
static void change(struct board *board, json_t *changes, const char *key, json_t *value)
{
    char *own = strdup(key);
    if (!own)
        return;
    board->bytes += weigh(own, value) - weigh(own, json_object_get(board->entries, own));
    json_object_set(changes, own, value ? value : json_null());
    json_object_del(board->held, own);
    if (json_is_object(value))
        json_object_set(board->held, own, value);
    if (value)
        json_object_set(board->entries, own, value);
    else
        json_object_del(board->entries, own);
    free(own);
}

static void publish(const struct board *board, json_t *changes)
{
    if (json_object_size(changes) > 0)
        keepers_tell_all(board->keepers,
                         json_pack("{s:s, s:O}", "order", "board", "entries", changes));
    json_decref(changes);
}

void board_set(struct board *board, const char *key, json_t *value)
{
    json_t *changes = json_object();
    change(board, changes, key, value);
    publish(board, changes);
    json_decref(value);
}

static bool is_record(const char *key)
{
    const char *name = begins_with(key, RECORDS "/") ? key + sizeof RECORDS : NULL;
    return name && *name != '.' && !strchr(name, '/') && ends_with(name, ".json");
}

static int store(const struct board *board, const char *key, const json_t *text,
                 struct error *error)
{
    char path[PATH_MAX];
    int code = file_join(path, sizeof path, board->run_directory, RECORDS, error);
    if (code == ONWARD_OK)
        code = file_make_directories(path, error);
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, board->run_directory, key, error);
    return code == ONWARD_OK
               ? file_replace(path, json_string_value(text), json_string_length(text), error)
               : code;
}

/* A call without a value only asks. */
static void put(struct board *board, struct keepers_call call, const json_t *message)
{
    struct error error;
    const char *key = event_text(message, "key");
    json_t *value = json_object_get(message, "value");
    bool is_new = (json_is_string(value) || json_is_object(value)) &&
                  (!json_object_get(board->entries, key) ||
                   json_is_true(json_object_get(message, "replaces")));
    int code = ONWARD_OK;
    if (is_new && board->bytes + weigh(key, value) > MOST_BYTES)
        code = error_set(&error, ONWARD_ERR_LIMIT,
                         "the workers have shared %d MiB outside of their steps; expected less",
                         MOST_BYTES >> 20);
    else if (is_new && is_record(key) && json_is_string(value))
        code = store(board, key, value, &error);
    if (code != ONWARD_OK) {
        keepers_refuse(board->keepers, call, run_file_mend_text(error.text));
        return;
    }
    if (is_new)
        board_set(board, key, json_incref(value));
    keepers_reply(board->keepers, call, json_incref(json_object_get(board->entries, key)));
}

bool board_take(struct board *board, struct keepers_call call, const json_t *message)
{
    const char *kind = event_text(message, "kind"), *key = event_text(message, "key"), *each;
    json_t *changes = json_object(), *replica = json_object_get(message, "entries"), *value;
    void *next;
    bool is_taken = true;
    if (!strcmp(kind, "put")) {
        put(board, call, message);
    } else if (!strcmp(kind, "release")) {
        if (json_equal(json_object_get(board->held, key), json_object_get(message, "value")))
            change(board, changes, key, NULL);
    } else if (!strcmp(kind, "forget")) {
        json_object_foreach_safe(board->entries, next, each, value)
        {
            if (begins_with(each, key) && !begins_with(each, event_text(message, "except")))
                change(board, changes, each, NULL);
        }
    } else if (!strcmp(kind, "replica")) {
        json_object_foreach(replica, each, value)
        {
            if (!json_object_get(board->entries, each))
                change(board, changes, each, value);
        }
    } else {
        is_taken = false;
    }
    publish(board, changes);
    return is_taken;
}

void board_send(struct board *board, uint32_t host)
{
    struct link *link = board->keepers->links[host];
    if (!link->has_board && !link->is_parting)
        link_send(link, json_pack("{s:s, s:b, s:O}", "order", "board", "whole", true, "entries",
                                  board->entries));
    link->has_board = true;
}

static bool is_linked(const struct keepers *keepers, const char *token)
{
    for (uint32_t i = 0; i < keepers->places->count; i++)
        if (keepers->links[i] && !keepers->links[i]->has_failed &&
            !strcmp(keepers->links[i]->token, token))
            return true;
    return false;
}

void board_release_lost(struct board *board)
{
    const char *key;
    json_t *holder;
    void *next;
    json_object_foreach_safe(board->held, next, key, holder)
    {
        if (!is_linked(board->keepers, event_text(holder, "keeper")))
            board_set(board, key, NULL);
    }
}

/* A damaged record is passed on as it is, and the program that reads it reports that. */
static void load(struct board *board, const char *key)
{
    char path[PATH_MAX], *text = NULL;
    size_t room = 0;
    FILE *file = file_join(path, sizeof path, board->run_directory, key, NULL) == ONWARD_OK
                     ? fopen(path, "re")
                     : NULL;
    if (!file)
        return;
    json_t *value =
        json_string(getdelim(&text, &room, '\0', file) > 0 ? run_file_mend_text(text) : "");
    change(board, NULL, key, value);
    json_decref(value);
    free(text);
    fclose(file);
}

void board_open(struct board *board, struct keepers *keepers, const char *run_directory)
{
    char path[PATH_MAX], key[sizeof RECORDS + NAME_MAX + 1];
    *board = (struct board){keepers, run_directory, json_object(), json_object(), 0};
    DIR *folder = file_join(path, sizeof path, run_directory, RECORDS, NULL) == ONWARD_OK
                      ? opendir(path)
                      : NULL;
    for (const struct dirent *entry; folder && (entry = file_next_entry(folder));) {
        snprintf(key, sizeof key, RECORDS "/%s", entry->d_name);
        if (is_record(key))
            load(board, key);
    }
    if (folder)
        closedir(folder);
}

void board_close(struct board *board)
{
    json_decref(board->entries);
    json_decref(board->held);
}
