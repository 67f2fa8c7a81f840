/* held.c - see held.h. */
#include "runtime/state/held.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "runtime/state/state.h"
#include "store/io/hash.h"

void unread_note(struct onward *ow, int code, const char *text)
{
    struct unread *unread = &ow->state->unread;
    if (unread->text[0] != '\0')
        return;
    unread->code = code;
    snprintf(unread->text, sizeof unread->text, "%.255s", text);
}

int unread_note_copy(struct onward *ow, const struct copy_id *id, const char *text)
{
    struct unread *unread = &ow->state->unread;
    struct copy_id *grown = realloc(unread->list, (unread->count + 1) * sizeof *grown);
    if (!grown)
        return ONWARD_ERR_MEMORY;
    unread->list = grown;
    unread->list[unread->count++] = *id;
    unread_note(ow, ONWARD_ERR_IO, text);
    return ONWARD_OK;
}

bool unread_has_copy(const struct onward *ow, const struct copy_id *id)
{
    const struct unread *unread = &ow->state->unread;
    for (uint32_t i = 0; i < unread->count; i++) {
        struct copy_id same = unread->list[i];
        same.is_partner = id->is_partner; /* match own and received copies alike */
        if (memcmp(&same, id, sizeof same) == 0)
            return true;
    }
    return false;
}

const char *unread_text(const struct onward *ow, int *code)
{
    if (code)
        *code = ow->state->unread.code;
    return ow->state->unread.text;
}

void unread_forget(struct onward *ow)
{
    struct unread *unread = &ow->state->unread;
    free(unread->list);
    unread->list = NULL;
    unread->count = 0;
    unread->text[0] = '\0';
}

static void note_problem(void *context, const struct error *problem)
{
    if (problem->code == ONWARD_ERR_IO || problem->code == ONWARD_ERR_INPUT)
        unread_note(context, problem->code, problem->text);
    else
        worker_note_warning(context, problem->text);
}

/* The search also detects another program's copies.
 *
 * A spawned member looks for the slots of dead workers, in case none has survived. A launcher
 * restarts mpirun for that instead, which reaches all hosts. */
void held_find(struct onward *ow)
{
    uint64_t bytes[ONWARD_MAX_ARRAYS];
    struct local_id id = slots_local_id(ow, bytes);
    struct held *held = &ow->state->held;
    struct error error;
    if (held->is_sought || ow->array_count == 0 || (ow->spawned && getenv("ONWARD_INCARNATION")))
        return;
    held->is_sought = true;
    if (ow->spawned) { /* Another newcomer's file may be half made, so problems do not count. */
        id.incarnation++;
        local_find(&id, NULL, NULL, NULL, &held->copy, NULL);
        if (held->copy && local_copy_id(held->copy).incarnation != ow->run.incarnation)
            held_forget(ow);
        return;
    }
    if (local_find(&id, note_problem, ow, handle_await_disk, &held->copy, &error) != ONWARD_OK)
        worker_note_warning(ow, error.text);
    if (unread_text(ow, NULL)[0])
        worker_note_warning(ow, unread_text(ow, NULL));
}

static struct copy_id id_of(const struct onward *ow)
{
    const struct local_copy *copy = ow->state->held.copy;
    return copy ? local_copy_id(copy) : (struct copy_id){.step = -1};
}

struct copy_id held_offer(const struct onward *ow)
{
    struct copy_id id = id_of(ow);
    if (ow->state->held.is_ruled_out)
        id.step = -1;
    return id;
}

bool held_is(const struct onward *ow, const struct copy_id *id)
{
    struct copy_id own = id_of(ow);
    return memcmp(&own, id, sizeof own) == 0;
}

/* Fills `data` with each array's incoming buffer. It needs room for ONWARD_MAX_ARRAYS pointers. */
static void find_incoming(struct onward *ow, void **data)
{
    for (uint32_t i = 0; i < ow->array_count; i++)
        data[i] = slots_incoming(ow, i);
}

int held_load(struct onward *ow, unsigned *verdict)
{
    void *data[ONWARD_MAX_ARRAYS];
    *verdict = LOCAL_ALONE;
    if (!ow->state->held.copy)
        return error_set(&ow->error, ONWARD_ERR_NOT_FOUND, "no local copy of the state is held");
    find_incoming(ow, data);
    return local_load(ow->state->held.copy, data, verdict, &ow->error);
}

int64_t held_load_checked(struct onward *ow)
{
    void *data[ONWARD_MAX_ARRAYS];
    unsigned verdict;
    uint64_t sum = 0;
    find_incoming(ow, data);
    if (local_load(ow->state->held.copy, data, &verdict, NULL) != ONWARD_OK ||
        (verdict & LOCAL_DIFFERS))
        return 0;
    for (uint32_t i = 0; i < ow->array_count; i++)
        sum = XXH3_64bits_withSeed(data[i], state_array_bytes(ow, i), sum);
    return (int64_t)(sum >> 1 | 1);
}

unsigned held_compare(struct onward *ow)
{
    void *data[ONWARD_MAX_ARRAYS];
    find_incoming(ow, data);
    return local_compare(ow->state->held.copy, data);
}

void held_forget(struct onward *ow)
{
    local_forget(ow->state->held.copy);
    ow->state->held.copy = NULL;
    ow->state->held.is_ruled_out = false;
}

void held_rule_out(struct onward *ow, const struct copy_id *id, bool is_of_host)
{
    struct held *held = &ow->state->held;
    held->disputed = *id;
    held->is_ruled_out |= held->copy && is_of_host;
}

bool held_is_disputed(const struct onward *ow, const struct copy_id *id)
{
    return id->incarnation > 0 && memcmp(&ow->state->held.disputed, id, sizeof *id) == 0;
}

void held_tell_difference(struct onward *ow)
{
    const struct local_copy *copy = ow->state->held.copy;
    char more[40] = "";
    uint32_t count = local_copy_count(copy);
    if (count > 1)
        snprintf(more, sizeof more, " (or one of %u more there)", count - 1);
    error_set(&ow->error, ONWARD_ERR_CORRUPT, "%s",
              MESSAGE(OTHER_BITS, "%.120s %s %lld", local_copy_path(copy), more,
                      (long long)local_copy_id(copy).step)
                  ->text);
    worker_note_warning(ow, ow->error.text);
    unread_note(ow, ONWARD_ERR_CORRUPT, ow->error.text);
}
