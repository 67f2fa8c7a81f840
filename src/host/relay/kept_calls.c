/* kept_calls.c - carries out the calls of a resident program that keeps its own state.
 *
 * The program's place (runtime/state/kept.h) and its newest total are in the program's memory. So a
 * new relay goes on where a dead one has stopped, and the program simply repeats its call. */
#include <poll.h>
#include <string.h>
#include <sys/mman.h>

#include "host/relay/relay.h"
#include "runtime/controller/epoch.h"
#include "runtime/member/marks.h"
#include "runtime/rounds.h"
#include "runtime/worker/worker.h"

static void unmap_saved(struct relay *relay)
{
    if (relay->saved)
        munmap(relay->saved, relay->saved_bytes);
    relay->saved = NULL;
}

/* The launcher bounds this wait, as it bounds the step of any member. */
static bool await_answer(struct relay *relay)
{
    enum wire_result result = WIRE_EMPTY;
    while (result == WIRE_EMPTY) {
        poll(&(struct pollfd){relay->program.socket, POLLIN, 0}, 1, -1);
        result = wire_receive(relay->program.socket, &relay->message);
        if (result == WIRE_RECEIVED && calls_take_notice(relay))
            result = WIRE_EMPTY;
    }
    if (result == WIRE_CLOSED && !epoch_is_changing(relay->ow))
        program_lose(relay);
    return result == WIRE_RECEIVED;
}

static const void *save(void *context, size_t *size)
{
    struct relay *relay = context;
    const struct wire_head *head = &relay->message.head;
    unmap_saved(relay);
    struct wire_head ask = {.kind = WIRE_SAVE, .a = onward_is_for_newcomer(relay->ow)};
    wire_send(relay->program.socket, ask, NULL, 0, NULL, 0);
    if (!await_answer(relay))
        return NULL;
    int fd = wire_take_fd(&relay->message, 0);
    void *state = head->kind == WIRE_SAVED && fd >= 0
                      ? mmap(NULL, (size_t)head->a, PROT_READ, MAP_SHARED, fd, 0)
                      : MAP_FAILED;
    wire_close(&fd);
    if (state == MAP_FAILED)
        return NULL;
    calls_take_metrics(relay);
    *size = relay->saved_bytes = (size_t)head->a;
    return relay->saved = state;
}

static bool offer_shards(void *context, struct onward_offer *offer)
{
    struct relay *relay = context;
    const struct wire_message *answer = &relay->message;
    wire_send(relay->program.socket, (struct wire_head){.kind = WIRE_OFFER}, NULL, 0, NULL, 0);
    if (!await_answer(relay) || answer->head.kind != WIRE_OFFERED || answer->size != sizeof *offer)
        return false;
    memcpy(offer, answer->bytes, sizeof *offer);
    return answer->head.a != 0;
}

/* The program maps the library's memory, and writes straight into it. */
static bool write_shard(void *context, uint32_t shard, void *room)
{
    struct relay *relay = context;
    const struct pages_file *file = &relay->ow->worker->shards.room;
    int64_t place = (char *)room - (char *)file->base;
    wire_send(relay->program.socket, (struct wire_head){.kind = WIRE_WRITE, .a = shard}, &place,
              sizeof place, &file->fd, 1);
    return await_answer(relay) && relay->message.head.kind == WIRE_WRITTEN &&
           relay->message.head.a != 0;
}

static void *find_total(void *context, size_t bytes)
{
    struct program *program = &((struct relay *)context)->program;
    return calls_find_exchanged(program, calls_find_exchange(program)->total_place, bytes);
}

void kept_calls_enable(struct relay *relay)
{
    if (kept_create(relay->ow, save, relay) != ONWARD_OK)
        calls_fail("no memory for the program's place");
    relay->ow->kept->find_total = find_total;
    relay->ow->kept->total_context = relay;
    relay->ow->worker->shards =
        (struct kept_shards){.offer = offer_shards, .write = write_shard, .context = relay};
}

/* The mapping of the whole exchange may move, so the place gets one of its own. */
void kept_calls_attach(struct relay *relay)
{
    struct program *program = &relay->program;
    int64_t offset = calls_find_exchange(program)->kept_place;
    if (!relay->ow->kept || offset == 0)
        return;
    calls_find_exchanged(program, offset, sizeof *program->place);
    program->place = mmap(NULL, sizeof *program->place, PROT_READ | PROT_WRITE, MAP_SHARED,
                          program->exchange_fd, (off_t)offset);
    if (program->place == MAP_FAILED)
        calls_fail("the program's place cannot be mapped");
    kept_use_place(relay->ow, program->place);
}

void kept_calls_detach(struct relay *relay)
{
    if (!relay->program.place)
        return;
    if (relay->ow)
        kept_use_place(relay->ow, NULL);
    munmap(relay->program.place, sizeof *relay->program.place);
}

/* A program that has finished, or given up, only waits for the end. */
static int next(struct relay *relay, struct onward_role *role)
{
    int verdict = onward_next(relay->ow, role);
    while (verdict == ONWARD_FINISH)
        verdict = onward_next(relay->ow, role);
    return verdict;
}

static int carry_out(struct relay *relay, const struct wire_head *call, struct onward_role *role)
{
    struct onward *ow = relay->ow;
    const void *bytes = relay->message.bytes;
    size_t size = relay->message.size;
    switch (call->kind) {
    case WIRE_KEEP:
        return rounds_join(ow, role);
    case WIRE_TOTAL:
        relay->program.sum_code = ONWARD_OK;
        relay->program.sum_bytes = (size_t)call->b * handle_type_bytes((int)call->a);
        return (size > 0 ? onward_total_piecewise : onward_total)(ow, (enum onward_type)call->a,
                                                                  (size_t)call->b, role, &bytes);
    case WIRE_ONCE:
        return onward_once(ow, &bytes, &size);
    case WIRE_GO_BACK:
        return rounds_go_back(ow, relay->message.bytes);
    default:
        calls_take_metrics(relay);
        return next(relay, role);
    }
}

static void answer(struct relay *relay, int kind, int code, const struct onward_role *role)
{
    const struct kept_arrival *arrival = &relay->ow->kept->arrival;
    struct wire_head head = {.kind = kind, .code = code};
    struct wire_role told = {role->rank, role->size,  role->first,   role->count,
                             role->step, role->epoch, role->changed, 0};
    bool has_state = kind == WIRE_KEEP && arrival->file.base;
    if (has_state) {
        head.a = (int64_t)arrival->bytes;
        told.reloads = arrival->is_stored;
    }
    calls_answer(relay, head, &told, sizeof told, has_state ? arrival->file.fd : -1);
}

void kept_calls_take(struct relay *relay)
{
    struct program *program = &relay->program;
    struct onward_role role = {0};
    const struct wire_head call = relay->message.head; /* The call may receive other messages. */
    pid_t pid = program->pid;
    int64_t step = kept_step(relay->ow);
    int code = carry_out(relay, &call, &role);
    unmap_saved(relay);
    bool is_outdated = program->pid == pid && step >= 0 && kept_step(relay->ow) < 0;
    if (is_outdated && relay->ow->kept->place->rejoins)
        answer(relay, call.kind, ONWARD_ERR_LOST, &role);
    if (program->pid != pid || is_outdated)
        return;
    bool is_misuse = code == ONWARD_ERR_ARGUMENT || code == ONWARD_ERR_ORDER;
    if (relay->ow->end.is_known || (code < 0 && !is_misuse)) {
        relay->failure = relay->ow->end.is_known ? ONWARD_OK : code;
        return;
    }
    program->has_joined = true;
    answer(relay, call.kind, code, &role);
    if (step >= 0 && kept_step(relay->ow) > step && !program->is_proven) {
        program->is_proven = true;
        keeper_tell(relay, WIRE_PROVEN, "");
    }
}

void kept_calls_end(struct relay *relay)
{
    if (relay->ow->kept && ending_drops_program(relay->ow) && kept_step(relay->ow) >= 0)
        keeper_tell(relay, WIRE_DROP, "");
}

int kept_calls_run(struct relay *relay)
{
    struct program *program = &relay->program;
    int verdict = ONWARD_STEP;
    while (relay->failure == ONWARD_OK && (verdict = next_await_role(relay->ow)) > 0) {
        pid_t pid = program->pid;
        mark_place(relay->ow, BEAT_STEP);
        if (program->socket >= 0)
            calls_take_busy(relay);
        while (program->socket >= 0 && program->pid == pid && relay->failure == ONWARD_OK &&
               !relay->ow->end.is_known)
            calls_await(relay);
    }
    return relay->failure != ONWARD_OK ? relay->failure : verdict;
}
