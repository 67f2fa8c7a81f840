/* state.c - protected arrays: their registration, and how a program reads and writes those that the
 * library allocated. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/memory.h"
#include "runtime/state/refusals.h"
#include "runtime/state/shards.h"
#include "runtime/state/state.h"

enum { ALIGNMENT_BYTES = 64 };

/* Size in bytes, or 0 when a description is out of range. */
static uint64_t array_bytes(enum onward_type type, int ndims, const uint64_t *dims)
{
    uint64_t bytes = handle_type_bytes(type);
    if (ndims < 1 || ndims > ONWARD_MAX_DIMS || !dims)
        return 0;
    for (int i = 0; i < ndims; i++)
        if (dims[i] == 0 || __builtin_mul_overflow(bytes, dims[i], &bytes))
            return 0;
    return bytes;
}

static int check_name(struct onward *ow, const char *call, const char *name)
{
    if (!name || !*name || strlen(name) >= ONWARD_MAX_NAME_BYTES)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT, "%s: the name has to have 1 to %d bytes",
                         call, ONWARD_MAX_NAME_BYTES - 1);
    for (uint32_t i = 0; i < ONWARD_MAX_ARRAYS; i++)
        if (strcmp(ow->arrays[i].name, name) == 0)
            return error_set(&ow->error, ONWARD_ERR_ARGUMENT, "%s: '%s' is protected already", call,
                             name);
    return ONWARD_OK;
}

static int check_array(struct onward *ow, const char *call, const char *name, uint64_t bytes)
{
    if (ow->role.epoch > 0)
        return error_set(&ow->error, ONWARD_ERR_ORDER, "%s: '%s' comes after the first onward_next",
                         call, name ? name : "(null)");
    if (ow->array_count == read_only_first(ow))
        return error_set(&ow->error, ONWARD_ERR_LIMIT, "%s: more than %d arrays", call,
                         ONWARD_MAX_ARRAYS);
    if (bytes == 0)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "%s: '%s': expected memory that is not NULL, a type of enum onward_type, "
                         "and 1 to %d dims, none of them 0",
                         call, name ? name : "(null)", ONWARD_MAX_DIMS);
    return check_name(ow, call, name);
}

static void set_array(struct checkpoint_array *array, const char *name, void *data,
                      enum onward_type type, int ndims, const uint64_t *dims)
{
    memset(array, 0, sizeof *array);
    strcpy(array->name, name);
    array->type = type;
    array->ndims = ndims;
    memcpy(array->dims, dims, (size_t)ndims * sizeof *dims);
    array->data = data;
}

static int protect(struct onward *ow, const char *name, void *data, enum onward_type type,
                   int ndims, const uint64_t *dims, unsigned flags)
{
    uint64_t bytes = array_bytes(type, ndims, dims);
    const void *pointer = flags & ONWARD_BY_POINTER ? data : NULL;
    if (pointer)
        memcpy(&data, pointer, sizeof data);
    flags &= ~(unsigned)ONWARD_BY_POINTER;
    int code = check_array(ow, "onward_protect", name, data ? bytes : 0);
    if (code != ONWARD_OK)
        return code;
    if (flags != ONWARD_REPLICATED && flags != (ONWARD_REPLICATED | ONWARD_ATOMIC))
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_protect: '%s': flags 0x%x, expected ONWARD_REPLICATED with or "
                         "without ONWARD_ATOMIC",
                         name, flags);
    ow->state->protected[ow->array_count] =
        (struct protected_array){.bytes = bytes, .flags = flags, .pointer = pointer};
    set_array(&ow->arrays[ow->array_count++], name, data, type, ndims, dims);
    return ONWARD_OK;
}

void state_follow_pointers(struct onward *ow)
{
    for (uint32_t i = 0; i < ow->array_count; i++)
        if (ow->state->protected[i].pointer)
            memcpy(&ow->arrays[i].data, ow->state->protected[i].pointer, sizeof(void *));
}

/* Returns whether exactly this array is already protected. Protecting it again returns an error,
 * but does not end the task. */
static bool is_protected(const struct onward *ow, const char *name, const void *data,
                         enum onward_type type, int ndims, const uint64_t *dims, unsigned flags)
{
    for (uint32_t i = 0; i < ow->array_count && name; i++) {
        const struct checkpoint_array *array = &ow->arrays[i];
        if (strcmp(array->name, name) == 0)
            return array->data == data && array->type == (int)type && array->ndims == ndims &&
                   dims && memcmp(array->dims, dims, (size_t)ndims * sizeof *dims) == 0 &&
                   ow->state->protected[i].flags == flags;
    }
    return false;
}

int onward_protect(struct onward *ow, const char *name, void *data, enum onward_type type,
                   int ndims, const uint64_t *dims, unsigned flags)
{
    bool is_there = is_protected(ow, name, data, type, ndims, dims, flags);
    int code = protect(ow, name, data, type, ndims, dims, flags);
    return is_there ? code : refusals_note(ow, REFUSED_ARRAY, name, code);
}

/* Gives the array zeroed initial values. Returns false if memory is short. */
static bool make_initial(const struct onward *ow, struct protected_array *array)
{
    if (ow->occupant.is_relay) {
        if (pages_file_create(&array->initial_file, array->bytes))
            array->initial = array->initial_file.base;
    } else if (posix_memalign(&array->initial, ALIGNMENT_BYTES, array->bytes) == 0) {
        memset(array->initial, 0, array->bytes);
    }
    return array->initial != NULL;
}

void state_free_initial(struct protected_array *array)
{
    if (array->initial_file.base)
        pages_file_close(&array->initial_file);
    else
        free(array->initial);
    array->initial = NULL;
}

struct pages_file state_find_file(const struct onward *ow, const void *address)
{
    struct pages_file slots = slots_file(ow);
    if (pages_file_holds(&slots, address))
        return slots;
    for (uint32_t i = 0; i < ow->array_count; i++)
        if (pages_file_holds(&ow->state->protected[i].initial_file, address))
            return ow->state->protected[i].initial_file;
    return (struct pages_file){0};
}

static int allocate(struct onward *ow, const char *name, enum onward_type type, int ndims,
                    const uint64_t *dims, unsigned flags, int *array)
{
    uint64_t bytes = array_bytes(type, ndims, dims);
    struct protected_array made = {.bytes = bytes, .flags = flags, .is_ours = true};
    int code = check_array(ow, "onward_alloc", name, array ? bytes : 0);
    if (code != ONWARD_OK)
        return code;
    if (flags != ONWARD_REPLICATED)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_alloc: '%s': flags 0x%x, expected ONWARD_REPLICATED", name, flags);
    if (!make_initial(ow, &made))
        return error_set(&ow->error, ONWARD_ERR_MEMORY,
                         "onward_alloc: no memory for the %llu bytes of '%s'",
                         (unsigned long long)bytes, name);
    *array = (int)ow->array_count;
    ow->state->protected[ow->array_count] = made;
    set_array(&ow->arrays[ow->array_count++], name, made.initial, type, ndims, dims);
    return ONWARD_OK;
}

int onward_alloc(struct onward *ow, const char *name, enum onward_type type, int ndims,
                 const uint64_t *dims, unsigned flags, int *array)
{
    return refusals_note(ow, REFUSED_ARRAY, name,
                         allocate(ow, name, type, ndims, dims, flags, array));
}

static int shard(struct onward *ow, bool is_read_only, const char *name, enum onward_type type,
                 int ndims, const uint64_t *dims, onward_layout *layout, void *context, int *array)
{
    const char *call = is_read_only ? "onward_shard_read_only" : "onward_shard";
    uint64_t bytes = array_bytes(type, ndims, dims);
    int code = check_array(ow, call, name, array && layout ? bytes : 0);
    if (code != ONWARD_OK)
        return code;
    if (is_read_only && (ow->kept || ow->options.service))
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "%s: '%s': expected a task without onward_keep or a service", call, name);
    *array =
        (int)(is_read_only ? ONWARD_MAX_ARRAYS - ++ow->state->read_only.count : ow->array_count++);
    ow->state->protected[*array] = (struct protected_array){.bytes = is_read_only ? bytes : 0,
                                                            .flags = ONWARD_SHARDED,
                                                            .layout = layout,
                                                            .context = context};
    set_array(&ow->arrays[*array], name, NULL, type, ndims, dims);
    ow->arrays[*array].sharded = true;
    return ONWARD_OK;
}

int onward_shard(struct onward *ow, const char *name, enum onward_type type, int ndims,
                 const uint64_t *dims, onward_layout *layout, void *context, int *array)
{
    return refusals_note(ow, REFUSED_ARRAY, name,
                         shard(ow, false, name, type, ndims, dims, layout, context, array));
}

int onward_shard_read_only(struct onward *ow, const char *name, enum onward_type type, int ndims,
                           const uint64_t *dims, onward_layout *layout, void *context, int *array)
{
    return refusals_note(ow, REFUSED_ARRAY, name,
                         shard(ow, true, name, type, ndims, dims, layout, context, array));
}

void onward_prefer_sizes(struct onward *ow, bool (*is_good)(void *context, int size), void *context)
{
    ow->state->avoided_sizes = (struct lineup_sizes){0};
    for (uint32_t size = 1; size <= LINEUP_MOST_LISTED && size <= ow->options.subtask_count; size++)
        if (is_good && !is_good(context, (int)size))
            lineup_sizes_add(&ow->state->avoided_sizes, size);
}

void *onward_part(const struct onward *ow, int array, uint64_t *count)
{
    bool is_there = array >= 0 && array < ONWARD_MAX_ARRAYS;
    const struct array_part *held = is_there ? ow->state->protected[array].held : NULL;
    if (count)
        *count = held ? held->elements : 0;
    return held ? held->data : NULL;
}

/* Returns whether the comma-separated list has one name for each dimension. */
static bool names_each(const char *dimensions, int ndims)
{
    int commas = 0;
    for (const char *c = dimensions; *c; c++)
        commas += *c == ',';
    return commas == ndims - 1;
}

static int describe(struct onward *ow, const char *name, const char *dimensions, const char *unit)
{
    struct checkpoint_array *array = NULL;
    dimensions = dimensions ? dimensions : "";
    unit = unit ? unit : "";
    if (ow->role.epoch > 0)
        return error_set(&ow->error, ONWARD_ERR_ORDER,
                         "onward_describe: '%s' comes after the first onward_next",
                         name ? name : "(null)");
    for (uint32_t i = 0; i < ow->array_count && name; i++)
        if (strcmp(ow->arrays[i].name, name) == 0)
            array = &ow->arrays[i];
    if (!array)
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_describe: no array '%s' is protected", name ? name : "(null)");
    if (strlen(dimensions) >= sizeof array->labels || strlen(unit) >= sizeof array->unit ||
        (*dimensions && !names_each(dimensions, array->ndims)))
        return error_set(&ow->error, ONWARD_ERR_ARGUMENT,
                         "onward_describe: '%s': expected %d names with commas between, of at most "
                         "%zu bytes, and a unit of at most %zu",
                         name, array->ndims, sizeof array->labels - 1, sizeof array->unit - 1);
    strcpy(array->labels, dimensions);
    strcpy(array->unit, unit);
    return ONWARD_OK;
}

int onward_describe(struct onward *ow, const char *name, const char *dimensions, const char *unit)
{
    return refusals_note(ow, REFUSED_DESCRIPTION, name, describe(ow, name, dimensions, unit));
}

const void *onward_read(const struct onward *ow, int array)
{
    return array >= 0 && (uint32_t)array < ow->array_count ? ow->arrays[array].data : NULL;
}

void *onward_write(struct onward *ow, int array)
{
    if (array < 0 || (uint32_t)array >= ow->array_count || !ow->state->protected[array].is_ours) {
        error_set(&ow->error, ONWARD_ERR_ARGUMENT, "onward_write: %d is no array of onward_alloc",
                  array);
        return NULL;
    }
    /* A relay may get its program, and so its initial values, while it waits in onward_next. */
    if (!slots_are_there(ow) || (ow->occupant.is_relay && ow->complete_step < 0)) {
        ow->state->protected[array].is_written = true;
        return ow->arrays[array].data;
    }
    if (!ow->in_step) {
        error_set(&ow->error, ONWARD_ERR_ORDER, "onward_write: '%s' is written outside of a step",
                  ow->arrays[array].name);
        return NULL;
    }
    return slots_incoming(ow, (uint32_t)array);
}

void state_sizes(const struct onward *ow, uint64_t *replicated_bytes, uint64_t *sharded_bytes)
{
    *replicated_bytes = 0;
    *sharded_bytes = own_state_stored_bytes(ow);
    for (uint32_t i = 0; i < ow->array_count; i++) {
        const struct checkpoint_array *array = &ow->arrays[i];
        uint64_t *sum = array->sharded ? sharded_bytes : replicated_bytes;
        *sum += array_bytes(array->type, array->ndims, array->dims);
    }
}

uint64_t state_room(const struct onward *ow)
{
    uint32_t workers = seats_count_workers(&ow->seats, ow->host);
    int64_t beside_sets_bytes = shards_any(ow) ? copies_room_free_memory(ow) : 0;
    uint64_t bytes = !shards_any(ow)         ? memory_available_bytes("")
                     : beside_sets_bytes > 0 ? (uint64_t)beside_sets_bytes
                                             : 0;
    return bytes / (workers > 0 ? workers : 1);
}

uint64_t state_array_bytes(const struct onward *ow, uint32_t index)
{
    return ow->state->protected[index].bytes;
}
