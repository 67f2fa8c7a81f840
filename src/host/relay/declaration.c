/* declaration.c - see declaration.h. */
#include "host/relay/declaration.h"

#include <stdlib.h>
#include <string.h>

#include "runtime/state/refusals.h"
#include "store/io/file.h"

struct entry {
    const char *kind, *name, *value;
    size_t end; /* where the next entry begins */
};

struct array {
    uint64_t place, bytes, type, extents[ONWARD_MAX_DIMS + 1]; /* The library refuses one more. */
    int extent_count;
};

void declaration_take(struct declaration *declaration, const struct wire_message *message)
{
    declaration->size = message->size;
    memcpy(declaration->bytes, message->bytes, message->size);
}

/* Advances to the next entry. The first call needs an entry of zeros. */
static bool next_entry(const struct declaration *declaration, struct entry *entry)
{
    const char **words[] = {&entry->kind, &entry->name, &entry->value};
    for (int i = 0; i < 3; i++) {
        const char *word = declaration->bytes + entry->end;
        const char *nul = memchr(word, '\0', declaration->size - entry->end);
        if (!nul)
            return false;
        *words[i] = word;
        entry->end += (size_t)(nul - word) + 1;
    }
    return true;
}

static bool is_array(const struct entry *entry)
{
    return strcmp(entry->kind, "array") == 0;
}

static struct array parse_array(const struct entry *entry)
{
    struct array array = {0};
    char *rest;
    array.place = strtoull(entry->value, &rest, 10);
    array.bytes = strtoull(rest, &rest, 10);
    array.type = strtoull(rest, &rest, 10);
    while (*rest && array.extent_count <= ONWARD_MAX_DIMS)
        array.extents[array.extent_count++] = strtoull(rest, &rest, 10);
    return array;
}

int declaration_set_options(const struct declaration *declaration, struct onward_options *options)
{
    int code = ONWARD_OK;
    for (struct entry entry = {0}; code == ONWARD_OK && next_entry(declaration, &entry);)
        if (strcmp(entry.kind, "set") == 0 && strcmp(entry.name, "verify") == 0)
            setenv("ONWARD_VERIFY", entry.value, 1); /* struct onward_options has no such field */
        else if (strcmp(entry.kind, "set") == 0)
            code = onward_set(options, entry.name, entry.value);
    return code;
}

bool declaration_keeps(const struct declaration *declaration)
{
    for (struct entry entry = {0}; next_entry(declaration, &entry);)
        if (strcmp(entry.kind, "keeps") == 0)
            return true;
    return false;
}

int declaration_allocate(const struct declaration *declaration, struct onward *ow)
{
    int count = 0, number;
    for (struct entry entry = {0}; next_entry(declaration, &entry);) {
        if (strcmp(entry.kind, "gave_up") == 0)
            refusals_note_end(ow, entry.value);
        if (!is_array(&entry))
            continue;
        struct array array = parse_array(&entry);
        if (onward_alloc(ow, entry.name, (enum onward_type)array.type, array.extent_count,
                         array.extents, ONWARD_REPLICATED, &number) != ONWARD_OK)
            break;
        count++;
    }
    return count;
}

bool declaration_read_initial(const struct declaration *declaration, int fd, struct onward *ow)
{
    int number = 0;
    for (struct entry entry = {0}; next_entry(declaration, &entry);) {
        char *values = is_array(&entry) ? onward_write(ow, number++) : NULL;
        if (!values)
            continue;
        struct array array = parse_array(&entry);
        if (file_read_at(fd, values, array.bytes, array.place, entry.name, NULL) != ONWARD_OK)
            return false;
    }
    return true;
}

static bool next_binding(const struct declaration *declaration, struct entry *entry)
{
    while (next_entry(declaration, entry))
        if (is_array(entry) || strcmp(entry->kind, "keeps") == 0 ||
            strcmp(entry->name, "subtask_count") == 0)
            return true;
    return false;
}

bool declaration_fits(const struct declaration *one, const struct declaration *other)
{
    for (struct entry a = {0}, b = {0};;) {
        bool has_a = next_binding(one, &a), has_b = next_binding(other, &b);
        if (!has_a || !has_b)
            return has_a == has_b;
        if (strcmp(a.name, b.name) != 0 || strcmp(a.value, b.value) != 0)
            return false;
    }
}
