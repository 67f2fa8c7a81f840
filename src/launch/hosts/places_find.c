/* places_find.c - finds places by their listed names and their own names. */
#include <string.h>

#include "core/place.h"
#include "launch/hosts/places.h"

bool places_is(const struct place *place, const char *name)
{
    return place_same_host(place->host.name, name) ||
           (place->own_name[0] && place_same_host(place->own_name, name));
}

static void places_index(struct places *places)
{
    place_index_clear(&places->index);
    for (uint32_t i = 0; i < places->count; i++)
        place_index_add(&places->index, places->list[i].host.name, places->list[i].own_name);
}

struct places_matches places_match(const struct places *places, const char *name)
{
    return (struct places_matches){places, name, place_search(&places->index, places->count, name)};
}

struct place *places_next(struct places_matches *matches)
{
    for (uint32_t i; place_search_next(&matches->search, &i);)
        if (places_is(&matches->places->list[i], matches->name))
            return &matches->places->list[i];
    return NULL;
}

struct place *places_find(const struct places *places, const char *host)
{
    struct place *similar = NULL;
    struct places_matches matches = places_match(places, host);
    for (struct place *place; (place = places_next(&matches));) {
        if (!strcmp(place->host.name, host) || !strcmp(place->own_name, host))
            return place;
        similar = similar ? similar : place;
    }
    return similar;
}

static bool has_host(const struct hosts *hosts, const struct place_index *index, const char *name)
{
    struct place_search search = place_search(index, hosts->count, name);
    for (uint32_t i; place_search_next(&search, &i);)
        if (place_same_host(hosts->list[i].name, name))
            return true;
    return false;
}

bool places_is_among(const struct place *place, const struct hosts *hosts,
                     const struct place_index *index)
{
    return has_host(hosts, index, place->host.name) ||
           (place->own_name[0] && has_host(hosts, index, place->own_name));
}

static void drop_if_ambiguous(struct places *places, struct place *place)
{
    bool is_ambiguous = false;
    struct places_matches matches = places_match(places, place->own_name);
    for (struct place *other; (other = places_next(&matches));) {
        if (other == place)
            continue;
        is_ambiguous = true;
        if (!strcmp(other->own_name, place->own_name))
            other->own_name[0] = '\0';
    }
    if (is_ambiguous)
        place->own_name[0] = '\0';
}

void places_settle_names(struct places *places)
{
    places_index(places);
    for (uint32_t i = 0; i < places->count; i++)
        if (places->list[i].own_name[0])
            drop_if_ambiguous(places, &places->list[i]);
    places_index(places); /* A name that many hosts shared would slow later searches. */
}
