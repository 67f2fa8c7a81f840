/* option_list.c - flattens the tables of argp, and finds out what is wrong with an option. */
#include "cli/base/option_list.h"

#include <string.h>

#include "base/words.h"
#include "cli/base/nearest.h"

enum { NAME_BYTES = 64 };

static bool is_end(const struct argp_option *option)
{
    return !option->name && !option->key && !option->doc && !option->group;
}

/* Returns the position of name in the blank-separated names, counted from 1, or 0 if it is
 * absent. */
static int place_of(const char *names, const char *name)
{
    size_t length = strlen(name);
    int place = 1;
    for (const char *at = names; *at; place++) {
        size_t size = strcspn(at, " ");
        if (size == length && !strncmp(at, name, size))
            return place;
        at += size + strspn(at + size, " ");
    }
    return 0;
}

static void take_table(struct option_list *list, const struct argp_option *table)
{
    for (const struct argp_option *option = table; option && !is_end(option); option++)
        if (!(option->flags & (OPTION_ALIAS | OPTION_DOC)) && list->count < OPTION_LIST_MAX)
            list->entries[list->count++] = (struct option_entry){
                .option = option,
                .hidden = (option->flags & OPTION_HIDDEN) != 0,
                .letter = option->key > ' ' && option->key < 127 ? (char)option->key : '\0'};
}

static void take_all(struct option_list *list, const struct argp *argp)
{
    take_table(list, argp->options);
    for (const struct argp_child *child = argp->children; child && child->argp; child++)
        take_all(list, child->argp);
}

static void mark(struct option_list *list, const struct argp_option *table)
{
    for (const struct argp_option *note = table; note && !is_end(note); note++) {
        if (!(note->flags & OPTION_DOC))
            continue;
        for (int i = 0; i < list->count; i++) {
            struct option_entry *entry = &list->entries[i];
            int place = place_of(note->name, entry->option->name);
            if (place && !strcmp(note->doc, "first")) {
                entry->first = place;
            } else if (place) {
                entry->hidden = true;
                entry->expected = note->arg;
            } else if (place_of(note->name, (const char[]){'-', entry->letter, '\0'})) {
                entry->letter = '\0';
            }
        }
    }
}

/* The sort key of help: the most needed options first, then the others by group. */
static int rank_of(const struct option_entry *entry)
{
    return entry->first ? entry->first : 1000 * (entry->option->group + 1);
}

/* Insertion sort keeps the tables' order within a group, which qsort does not guarantee. */
static void sort(struct option_list *list)
{
    for (int i = 1; i < list->count; i++) {
        struct option_entry moved = list->entries[i];
        int at = i;
        for (; at > 0 && rank_of(&list->entries[at - 1]) > rank_of(&moved); at--)
            list->entries[at] = list->entries[at - 1];
        list->entries[at] = moved;
    }
}

void option_list_make(struct option_list *list, const struct argp *argp)
{
    list->count = 0;
    take_all(list, argp);
    mark(list, argp->options);
    sort(list);
}

static bool begins_with(const struct argp_option *option, const char *name)
{
    const struct argp_option *alias = option;
    do
        if (alias->name && !strncmp(alias->name, name, strlen(name)))
            return true;
    while ((++alias)->flags & OPTION_ALIAS);
    return false;
}

static bool is_called(const struct argp_option *option, const char *name)
{
    return option->name && !strcmp(option->name, name);
}

static void name_nearest(const struct option_list *list, const char *name, struct words *words)
{
    struct nearest nearest = nearest_start(name);
    for (int i = 0; i < list->count; i++)
        if (!list->entries[i].hidden)
            nearest_look(&nearest, list->entries[i].option->name);
    nearest_look(&nearest, "help");
    if (nearest.found)
        words_add(words, "; the nearest is --%s", nearest.found);
}

static bool explain_long(const struct option_list *list, const char *word, struct words *words)
{
    char name[NAME_BYTES];
    const struct argp_option *found = NULL, *exact = NULL;
    int count = 0;
    bool has_value = strchr(word, '=') != NULL;
    snprintf(name, sizeof name, "%.*s", (int)strcspn(word + 2, "="), word + 2);
    for (int i = 0; i < list->count; i++) {
        const struct argp_option *option = list->entries[i].option;
        if (!begins_with(option, name))
            continue;
        found = option;
        count++;
        if (is_called(option, name))
            exact = option;
    }
    if (exact)
        found = exact;
    if (count == 0) {
        words_add(words, "--%s: no such option", name);
        name_nearest(list, name, words);
    } else if (!exact && count > 1) {
        words_add(words, "--%s: expected one of", name);
        for (int i = 0; i < list->count; i++)
            if (begins_with(list->entries[i].option, name))
                words_add(words, " --%s", list->entries[i].option->name);
    } else if (found->arg && !has_value) {
        words_add(words, "--%s: expected %s behind it", found->name, found->arg);
    } else if (!found->arg && has_value) {
        words_add(words, "--%s: expected no value", found->name);
    }
    return words->used > 0;
}

static bool explain_short(const struct option_list *list, const char *word, struct words *words)
{
    for (const char *letter = word + 1; *letter; letter++) {
        const struct argp_option *found = NULL;
        for (int i = 0; i < list->count && !found; i++)
            if (list->entries[i].option->key == *letter)
                found = list->entries[i].option;
        if (!found)
            words_add(words, "-%c: no such option", *letter);
        else if (found->arg && !letter[1])
            words_add(words, "-%c: expected %s behind it", *letter, found->arg);
        if (!found || found->arg)
            break;
    }
    return words->used > 0;
}

bool option_list_explain(const struct option_list *list, const char *word, char *text,
                         size_t text_bytes)
{
    struct words words = words_start(text, text_bytes);
    if (word[0] != '-' || !word[1])
        return false;
    return word[1] == '-' ? explain_long(list, word, &words) : explain_short(list, word, &words);
}

/* Returns how many words the option at `word` takes, or 0 if the list has no such option. */
static int measure_option(const struct option_list *list, const char *word)
{
    size_t length = strcspn(word, "=");
    if (!strcmp(word, "--help") || !strcmp(word, "-h") || !strcmp(word, "--usage"))
        return 1;
    for (int i = 0; i < list->count && word[0] == '-' && word[1]; i++) {
        const struct argp_option *option = list->entries[i].option;
        bool is_named = word[1] == '-' ? option->name && strlen(option->name) == length - 2 &&
                                             !strncmp(option->name, word + 2, length - 2)
                                       : word[1] == list->entries[i].letter && !word[2];
        if (!list->entries[i].hidden && is_named)
            return option->arg && !(option->flags & OPTION_ARG_OPTIONAL) && !word[length] ? 2 : 1;
    }
    return 0;
}

int option_list_count_leading(const struct argp *argp, int argc, char **argv)
{
    struct option_list list;
    int own = 1;
    option_list_make(&list, argp);
    for (int words; own < argc && (words = measure_option(&list, argv[own])) > 0;)
        own = own + words < argc ? own + words : argc;
    return own;
}
