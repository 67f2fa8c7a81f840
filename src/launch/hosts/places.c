/* places.c - see places.h. */
#include "launch/hosts/places.h"

#include <arpa/inet.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/message.h"
#include "launch/programs/find.h"

enum { MAX_BITS = 32 };

bool places_is_local(const char *host)
{
    char own[HOSTS_NAME_BYTES] = "";
    const char *node = getenv("SLURMD_NODENAME"); /* Slurm's name may differ from the kernel's. */
    if (!strcmp(host, "localhost") || !strncmp(host, "127.", 4) || (node && !strcmp(node, host)))
        return true;
    gethostname(own, sizeof own - 1);
    size_t shorter = strcspn(own, "."), given = strcspn(host, ".");
    bool one_is_short = !own[shorter] || !host[given];
    return !strcmp(own, host) || (one_is_short && shorter == given && !strncmp(own, host, given));
}

static struct place make_place(const struct host *host)
{
    return (struct place){.host = *host,
                          .listed_slots = host->slots,
                          .is_local = places_is_local(host->name),
                          .usable = true,
                          .share = host->slots};
}

int places_open(struct places *places, const struct hosts *hosts, struct error *error)
{
    /* Nobody can type a password, so ssh must fail at once if a key is missing. */
    if (places->agent && !strcmp(places->agent, "ssh"))
        places->agent = "ssh -o BatchMode=yes";
    places->list = calloc(hosts->count ? hosts->count : 1, sizeof *places->list);
    if (!places->list)
        return error_set(error, ONWARD_ERR_MEMORY, "hosts: out of memory");
    places->count = hosts->count;
    for (uint32_t i = 0; i < hosts->count; i++)
        places->list[i] = make_place(&hosts->list[i]);
    places_settle_names(places);
    return ONWARD_OK;
}

int places_find_agent(const struct places *places, struct error *error)
{
    for (uint32_t i = 0; i < places->count; i++)
        if (!places->list[i].is_local)
            return find_agent(places->agent, error);
    return ONWARD_OK;
}

void places_close(struct places *places)
{
    free(places->list);
    places->list = NULL;
    places->count = 0;
    place_index_clear(&places->index);
}

int places_add(struct places *places, const struct host *host, struct error *error)
{
    struct place *list = NULL;
    if (places->count < HOSTS_MAX)
        list = realloc(places->list, (places->count + 1) * sizeof *list);
    if (!list)
        return error_set(error, ONWARD_ERR_LIMIT, "host %.80s: expected at most %d hosts",
                         host->name, HOSTS_MAX);
    list[places->count] = make_place(host);
    list[places->count++].usable = false;
    places->list = list;
    place_index_add(&places->index, host->name, "");
    return ONWARD_OK;
}

void places_take_addresses(struct place *place, const char *text)
{
    place->address_count = 0;
    while (text && *text && place->address_count < PLACES_ADDRESSES) {
        char name[INET_ADDRSTRLEN];
        struct in_addr address;
        unsigned bits;
        if (sscanf(text, "%15[0-9.]/%2u", name, &bits) == 2 && bits >= 1 && bits <= MAX_BITS &&
            inet_pton(AF_INET, name, &address) == 1)
            place->addresses[place->address_count++] = (struct place_address){
                ntohl(address.s_addr), (uint32_t)(0xffffffffU << (MAX_BITS - bits))};
        text = strchr(text, ' ');
        text = text ? text + 1 : NULL;
    }
}

struct place *places_find_address(const struct places *places, const char *text)
{
    struct in_addr address;
    struct place *found = NULL;
    uint32_t count = 0;
    if (inet_pton(AF_INET, text, &address) != 1)
        return NULL;
    for (struct place *place = places->list; place < places->list + places->count; place++)
        for (uint32_t i = 0; i < place->address_count; i++)
            if (place->addresses[i].address == ntohl(address.s_addr) && place != found) {
                found = place;
                count++;
            }
    return count == 1 ? found : NULL;
}

void places_refuse(struct place *place, const char *subject, const char *format, ...)
{
    char text[160];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    snprintf(place->reason, sizeof place->reason, "host %.80s: %s", place->host.name, text);
    snprintf(place->clause, sizeof place->clause, "%s%s", subject ? subject : "",
             subject ? text : "");
}

static void take_gpus(struct place *place, const char *numbers)
{
    place->gpus = 0;
    for (char *end; numbers && *numbers; numbers = *end == ',' ? end + 1 : NULL) {
        unsigned long number = strtoul(numbers, &end, 10);
        place->gpus |= end > numbers && number < 64 ? UINT64_C(1) << number : 0;
    }
}

static void take_own_name(struct place *place, const char *name)
{
    if (!name || strlen(name) >= sizeof place->own_name || !*name || strpbrk(name, "=,:"))
        return;
    strcpy(place->own_name, strcmp(place->host.name, name) != 0 ? name : "");
}

bool places_take_facts(const struct places *places, struct place *place, const json_t *facts,
                       bool checks_directory)
{
    json_int_t cores = json_integer_value(json_object_get(facts, "cores"));
    take_own_name(place, json_string_value(json_object_get(facts, "host")));
    take_gpus(place, json_string_value(json_object_get(facts, "gpus")));
    places_take_addresses(place, json_string_value(json_object_get(facts, "addresses")));
    place->cores = cores > 0 ? (uint32_t)cores : 1;
    place->is_unknown = false;
    place->is_blind = checks_directory && !json_is_true(json_object_get(facts, "visible"));
    place->sees_lock = json_is_true(json_object_get(facts, "locked"));
    place->reason[0] = '\0';
    if (place->is_blind)
        places_refuse(place, "it ",
                      "does not see the run directory in %.90s: expected a shared directory",
                      places->base);
    else if (checks_directory && !json_is_true(json_object_get(facts, "writable")))
        places_refuse(place, "it ", "cannot write into the run directory in %.90s", places->base);
    else if (!json_is_true(json_object_get(facts, "clean")))
        places_refuse(place, "", "%s", message_text(MESSAGE_OLD_PROCESSES));
    return !place->reason[0];
}

const char *places_peer(const struct places *places)
{
    if (places->is_alone)
        return NULL;
    const struct place *last = &places->list[places->count - 1];
    return (last->is_local ? places->list : last)->host.name;
}

uint32_t places_count_usable(const struct places *places)
{
    uint32_t usable = 0;
    for (uint32_t i = 0; i < places->count; i++)
        usable += places->list[i].usable ? 1 : 0;
    return usable;
}

/* Returns whether the host has an address in this network. If two hosts have the same address, as
 * on a container bridge, the network does not connect them. */
static bool is_in(const struct place *place, struct place_address network, bool same_allowed)
{
    for (uint32_t i = 0; i < place->address_count; i++) {
        struct place_address own = place->addresses[i];
        if (own.mask == network.mask &&
            (own.address & own.mask) == (network.address & network.mask))
            return same_allowed || own.address != network.address;
    }
    return false;
}

static bool is_shared(const struct places *places, const struct place *first,
                      struct place_address network)
{
    for (uint32_t i = 0; i < places->count; i++)
        if (places->list[i].usable && !is_in(&places->list[i], network, &places->list[i] == first))
            return false;
    return true;
}

static bool is_private(const struct places *places, const struct place *first,
                       struct place_address network)
{
    for (const struct place *place = first + 1; place < places->list + places->count; place++)
        if (place->usable && is_in(place, network, true) && !is_in(place, network, false))
            return true;
    return false;
}

/* Lists those networks of the first usable host that are meant. */
static void list_subnets(const struct places *places,
                         bool (*is_meant)(const struct places *, const struct place *,
                                          struct place_address),
                         char *text, size_t text_bytes)
{
    const struct place *first = NULL;
    size_t used = 0;
    text[0] = '\0';
    for (uint32_t i = 0; i < places->count && !first; i++)
        if (places->list[i].usable)
            first = &places->list[i];
    for (uint32_t i = 0; first && i < first->address_count; i++) {
        struct place_address network = first->addresses[i];
        char name[INET_ADDRSTRLEN];
        struct in_addr address = {htonl(network.address & network.mask)};
        if (!is_meant(places, first, network) || used + INET_ADDRSTRLEN + 4 >= text_bytes)
            continue;
        inet_ntop(AF_INET, &address, name, sizeof name);
        used += (size_t)snprintf(text + used, text_bytes - used, "%s%s/%d", used ? "," : "", name,
                                 __builtin_popcount(network.mask));
    }
}

void places_subnets(const struct places *places, char *text, size_t text_bytes)
{
    list_subnets(places, is_shared, text, text_bytes);
}

static bool is_own(const struct places *places, const struct place *first,
                   struct place_address network)
{
    return !is_private(places, first, network);
}

/* One machine that is listed under two names has no other networks, and must keep these. */
void places_private_subnets(const struct places *places, char *text, size_t text_bytes)
{
    list_subnets(places, is_own, text, text_bytes);
    if (*text)
        list_subnets(places, is_private, text, text_bytes);
}
