/* place.c - new members go to the host with the most free slots. The first host wins a tie. */
#include "core/place.h"

#include <stdlib.h>
#include <string.h>

#include "core/place_index.h"

enum { NUMBER_BYTES = 12, MAX_SLOTS = 4096, LEAST_ENTRY_BYTES = 3 };

struct slots {
    char name[PLACE_NAME_BYTES];
    uint32_t free;
};

static bool is_address(const char *name)
{
    return strchr(name, '.') && name[strspn(name, "0123456789.")] == '\0';
}

bool place_same_host(const char *a, const char *b)
{
    if (is_address(a) || is_address(b))
        return strcmp(a, b) == 0;
    size_t length = strcspn(a, ".");
    return length == strcspn(b, ".") && memcmp(a, b, length) == 0;
}

const char *place_key(const char *host, char *key)
{
    size_t length = is_address(host) ? strlen(host) : strcspn(host, ".");
    length = length < PLACE_NAME_BYTES ? length : PLACE_NAME_BYTES - 1;
    memcpy(key, host, length);
    key[length] = '\0';
    return key;
}

/* FNV-1a */
uint32_t place_hash(const char *name)
{
    uint32_t number = 2166136261u;
    for (const char *c = name; *c; c++)
        number = (number ^ (unsigned char)*c) * 16777619u;
    return number;
}

/* Copies the text before the first of `ends` into name. Fails if it is empty or too long. */
static bool take_name(const char **text, const char *ends, char *name)
{
    size_t length = strcspn(*text, ends);
    if (length == 0 || length >= PLACE_NAME_BYTES)
        return false;
    memcpy(name, *text, length);
    name[length] = '\0';
    *text += length;
    return true;
}

bool place_next_name(const char **names, char *name, char *own)
{
    const char *text = *names;
    if (!take_name(&text, "=,", name) || *text++ != '=' || !take_name(&text, ",", own))
        return false;
    *names = *text ? text + 1 : text;
    return true;
}

const char *place_own_name(const char *names, const char *name, char *own)
{
    char called[PLACE_NAME_BYTES];
    for (const char *rest = names; place_next_name(&rest, called, own);)
        if (strcmp(called, name) == 0)
            return own;
    while (place_next_name(&names, called, own))
        if (place_same_host(called, name))
            return own;
    return name;
}

const char *place_listed_name(const char *names, const char *host, char *name)
{
    char own[PLACE_NAME_BYTES];
    while (place_next_name(&names, name, own))
        if (place_same_host(own, host) && !place_is_loopback(name))
            return name;
    return host;
}

bool place_is_one(const char *names, const char *a, const char *b)
{
    char own_a[PLACE_NAME_BYTES], own_b[PLACE_NAME_BYTES];
    return place_same_host(place_own_name(names, a, own_a), place_own_name(names, b, own_b));
}

bool place_is_loopback(const char *name)
{
    return strcmp(name, "localhost") == 0 || strncmp(name, "127.", 4) == 0;
}

/* Parses NAME:SLOTS, and advances *text past the entry and its comma. */
static bool read_host(const char **text, struct slots *host)
{
    const char *at = *text;
    char *end;
    if (!take_name(&at, ":,", host->name) || *at != ':')
        return false;
    unsigned long slots = strtoul(at + 1, &end, 10);
    if (end == at + 1 || slots > MAX_SLOTS || (*end != '\0' && *end != ','))
        return false;
    host->free = (uint32_t)slots;
    *text = *end == ',' ? end + 1 : end;
    return true;
}

bool place_next_host(const char **hosts, char *name, uint32_t *slots)
{
    struct slots host;
    if (!read_host(hosts, &host))
        return false;
    strcpy(name, host.name);
    *slots = host.free;
    return true;
}

static char *put_number(char *at, uint32_t number)
{
    char digits[NUMBER_BYTES];
    int length = 0;
    do
        digits[length++] = (char)('0' + number % 10);
    while (number /= 10);
    while (length > 0)
        *at++ = digits[--length];
    return at;
}

static char *put_host(char *begin, char *at, const char *name, uint32_t slots)
{
    size_t length = strlen(name);
    if (at > begin)
        *at++ = ',';
    memcpy(at, name, length);
    at[length] = ':';
    return put_number(at + length + 1, slots);
}

bool place_choose(const char *hosts, uint32_t wanted,
                  uint32_t (*count_free)(const void *context, const char *name, uint32_t slots),
                  const void *context, char *chosen, uint32_t *count)
{
    struct slots host;
    char *end = chosen;
    *count = *hosts ? 0 : wanted;
    for (*end = '\0'; *hosts && *count < wanted; *end = '\0') {
        if (!read_host(&hosts, &host))
            return false;
        uint32_t taken = count_free(context, host.name, host.free);
        taken = taken < wanted - *count ? taken : wanted - *count;
        end = taken > 0 ? put_host(chosen, end, host.name, taken) : end;
        *count += taken;
    }
    return true;
}

/* The entries of a comma-separated list, with an index of their names. */
struct table {
    struct place_index index;
    uint32_t count;
    const char *entries[]; /* where each entry begins in the text */
};

/* Has room for all entries of a text of this length. Returns NULL if out of memory. */
static struct table *new_table(size_t text_bytes)
{
    return calloc(1, sizeof(struct table) + text_bytes / LEAST_ENTRY_BYTES * sizeof(char *));
}

static void add_entry(struct table *table, const char *entry, const char *name, const char *alias)
{
    table->entries[table->count++] = entry;
    place_index_add(&table->index, name, alias);
}

/* Works like place_own_name(). */
static const char *own_name(const struct table *names, const char *name, char *own)
{
    char listed[PLACE_NAME_BYTES];
    const char *similar = "";
    struct place_search search = place_search(&names->index, names->count, name);
    for (uint32_t i; place_search_next(&search, &i);) {
        const char *entry = names->entries[i];
        place_next_name(&entry, listed, own);
        if (strcmp(listed, name) == 0)
            return own;
        if (!*similar && place_same_host(listed, name))
            similar = names->entries[i];
    }
    return place_next_name(&similar, listed, own) ? own : name;
}

static struct slots host_at(const struct table *hosts, uint32_t position)
{
    struct slots host = {.free = 0};
    const char *entry = hosts->entries[position];
    read_host(&entry, &host);
    return host;
}

/* Returns the position of the first host with this listed name or the same own name. Returns
 * hosts->count if there is none. */
static uint32_t find_host(const struct table *hosts, const struct table *names, const char *name)
{
    char own[PLACE_NAME_BYTES], other[PLACE_NAME_BYTES];
    const char *called = own_name(names, name, own);
    uint32_t first = hosts->count;
    for (int pass = 0; pass < 2; pass++) {
        struct place_search search = place_search(&hosts->index, first, pass ? called : name);
        for (uint32_t i; place_search_next(&search, &i) && i < first;) {
            struct slots host = host_at(hosts, i);
            if (place_same_host(host.name, name) ||
                place_same_host(own_name(names, host.name, other), called))
                first = i;
        }
    }
    return first;
}

static bool is_list(const char *hosts)
{
    struct slots host;
    while (*hosts)
        if (!read_host(&hosts, &host))
            return false;
    return true;
}

struct merge {
    struct table *names, *changes, *merged;
    char *begin, *end; /* of the merged text */
    uint32_t added, total;
};

static void index_input(struct merge *merge, const char *names, const char *changes)
{
    struct slots host;
    char own[PLACE_NAME_BYTES];
    for (const char *entry = names; place_next_name(&names, host.name, own); entry = names)
        add_entry(merge->names, entry, host.name, "");
    for (const char *entry = changes; read_host(&changes, &host); entry = changes)
        add_entry(merge->changes, entry, host.name, own_name(merge->names, host.name, own));
}

static void append_host(struct merge *merge, const char *name, uint32_t before, uint32_t slots)
{
    char own[PLACE_NAME_BYTES];
    const char *entry = merge->end > merge->begin ? merge->end + 1 : merge->end;
    merge->end = put_host(merge->begin, merge->end, name, slots);
    *merge->end = '\0';
    add_entry(merge->merged, entry, name, own_name(merge->names, name, own));
    merge->added += slots - before;
    merge->total += slots;
}

static void apply_changes(struct merge *merge, const char *hosts, const char *new_hosts)
{
    struct slots host;
    *merge->end = '\0';
    while (read_host(&hosts, &host)) {
        uint32_t i = find_host(merge->changes, merge->names, host.name);
        uint32_t slots = i < merge->changes->count ? host_at(merge->changes, i).free : host.free;
        if (slots > 0)
            append_host(merge, host.name, host.free, slots > host.free ? slots : host.free);
    }
    while (read_host(&new_hosts, &host))
        if (host.free > 0 &&
            find_host(merge->merged, merge->names, host.name) == merge->merged->count)
            append_host(merge, host.name, 0, host.free);
}

bool place_merge(const char *hosts, const char *changes, const char *names, bool grows,
                 char *merged, uint32_t *added, uint32_t *total)
{
    struct merge merge = {.names = new_table(strlen(names)),
                          .changes = new_table(strlen(changes)),
                          .merged = new_table(strlen(hosts) + strlen(changes))};
    bool works = merge.names && merge.changes && merge.merged && is_list(hosts) && is_list(changes);
    if (works) {
        merge.begin = merge.end = merged;
        index_input(&merge, names, changes);
        apply_changes(&merge, hosts, grows ? changes : "");
        *added = merge.added;
        *total = merge.total;
    }
    free(merge.names);
    free(merge.changes);
    free(merge.merged);
    return works;
}
