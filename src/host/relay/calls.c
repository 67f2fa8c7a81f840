/* calls.c - carries out the calls of a resident program, from one onward_next to the next. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "base/process/child.h"
#include "base/say.h"
#include "host/relay/relay.h"
#include "runtime/member/handle.h"
#include "runtime/vacancy.h"

/* In a longer step the relay reads its messages, since it may have become the controller, and looks
 * whether its program was killed. */
enum { LONG_STEP_MS = 10 };

void calls_fail(const char *what)
{
    say("onward-relay: %s: %s", what, strerror(errno));
    child_exit_as(SIGKILL);
}

void *calls_find_exchanged(struct program *program, int64_t place, size_t bytes)
{
    struct stat status;
    uint64_t end = (uint64_t)place + bytes;
    if (end > program->exchange_bytes && fstat(program->exchange_fd, &status) == 0) {
        size_t size = (size_t)status.st_size;
        void *base =
            program->exchange
                ? mremap(program->exchange, program->exchange_bytes, size, MREMAP_MAYMOVE)
                : mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, program->exchange_fd, 0);
        if (base == MAP_FAILED)
            calls_fail("the program's memory cannot be mapped");
        program->exchange = base;
        program->exchange_bytes = size;
    }
    errno = ERANGE;
    if (place < 0 || end < bytes || end > program->exchange_bytes)
        calls_fail("the program names a place outside of its memory");
    return program->exchange + place;
}

struct wire_exchange *calls_find_exchange(struct program *program)
{
    return calls_find_exchanged(program, 0, sizeof(struct wire_exchange));
}

/* A program that is gone is noticed when its next call is due. */
void calls_answer(struct relay *relay, struct wire_head head, const void *bytes, size_t size,
                  int fd)
{
    head.c = relay->program.serial;
    if (head.code < 0) {
        bytes = onward_text(relay->ow);
        size = strlen(bytes);
    }
    if (!wire_send(relay->program.socket, head, bytes, size, &fd, fd >= 0) && errno != EPIPE &&
        errno != ECONNRESET)
        calls_fail("the program cannot be answered");
}

static void answer_code(struct relay *relay, int code)
{
    calls_answer(relay, (struct wire_head){.kind = relay->message.head.kind, .code = code}, NULL, 0,
                 -1);
}

static uint64_t find_place(const struct relay *relay, const void *address, int *fd)
{
    uint64_t place, file_bytes;
    errno = EFAULT;
    if (!vacancy_find_memory(relay->ow, address, fd, &place, &file_bytes))
        calls_fail("the library's memory cannot be shared");
    return place;
}

/* Opens the file of the state for a program that does not have it yet; else returns -1. The
 * library's own descriptor holds a lock, which must end with this process and not with the program.
 */
static int open_state(struct program *program, int fd)
{
    char path[64];
    struct stat status;
    if (fd < 0 || (fstat(fd, &status) == 0 && status.st_ino == program->state_inode))
        return -1;
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    int own = open(path, O_RDWR | O_CLOEXEC);
    if (own < 0 || fstat(own, &status) != 0)
        calls_fail("the state cannot be shared");
    program->state_inode = status.st_ino;
    return own;
}

static void give_role(struct relay *relay, int verdict, const struct onward_role *role)
{
    struct program *program = &relay->program;
    bool changed = role->changed || !program->has_joined;
    struct {
        struct wire_role role;
        uint64_t places[ONWARD_MAX_ARRAYS][2];
    } told;
    int fd = -1;
    told.role = (struct wire_role){role->rank, role->size,  role->first, role->count,
                                   role->step, role->epoch, changed,     changed || relay->flips};
    for (int i = 0; i < relay->array_count; i++) {
        told.places[i][0] = find_place(relay, onward_read(relay->ow, i), &fd);
        told.places[i][1] =
            verdict == ONWARD_STEP ? find_place(relay, onward_write(relay->ow, i), &fd) : 0;
    }
    fd = open_state(program, fd);
    calls_answer(relay, (struct wire_head){.kind = WIRE_NEXT, .code = verdict}, &told,
                 sizeof told.role + (size_t)relay->array_count * sizeof *told.places, fd);
    wire_close(&fd);
    if (!changed && !program->is_proven) {
        program->is_proven = true;
        keeper_tell(relay, WIRE_PROVEN, "");
    }
    program->has_joined = true;
    program->asks = false;
}

void calls_take_busy(struct relay *relay)
{
    double left_s = calls_find_exchange(&relay->program)->busy_until_s - clock_now_s();
    onward_busy(relay->ow, left_s > 0 ? left_s : 0);
}

bool calls_take_notice(struct relay *relay)
{
    int kind = relay->message.head.kind;
    if (kind == WIRE_BUSY)
        calls_take_busy(relay);
    if (kind == WIRE_WARN)
        onward_warn(relay->ow, relay->message.bytes);
    return kind == WIRE_BUSY || kind == WIRE_WARN;
}

/* The module has checked the names. */
void calls_take_metrics(struct relay *relay)
{
    const struct wire_message *message = &relay->message;
    for (size_t at = 0; at + sizeof(double) < message->size;) {
        double value;
        const char *name = message->bytes + at + sizeof value;
        memcpy(&value, message->bytes + at, sizeof value);
        onward_metric(relay->ow, name, value);
        at += sizeof value + strlen(name) + 1;
    }
}

static void give_buffer(struct relay *relay)
{
    struct wire_head head = {.kind = WIRE_SUM_BUFFER};
    const void *buffer = relay->program.sum_code == ONWARD_OK ? onward_sum_buffer(relay->ow) : NULL;
    int fd = -1;
    if (buffer)
        head.a = (int64_t)find_place(relay, buffer, &fd);
    calls_answer(relay, head, NULL, 0, fd);
}

static void take_sum_call(struct relay *relay, const struct wire_head *head)
{
    struct program *program = &relay->program;
    if (head->kind == WIRE_SUM_BEGIN) {
        program->sum_code = onward_sum_begin(relay->ow, (enum onward_type)head->a, (size_t)head->b);
        program->sum_bytes = (size_t)head->b * handle_type_bytes((int)head->a);
        return;
    }
    void *values = head->b == 0 ? onward_sum_buffer(relay->ow)
                                : calls_find_exchanged(program, head->b, program->sum_bytes);
    if (program->sum_code == ONWARD_OK)
        program->sum_code = head->kind == WIRE_SUM_ADD
                                ? onward_sum_add(relay->ow, (uint32_t)head->a, values)
                                : onward_sum_end(relay->ow, values);
    if (head->kind == WIRE_SUM_END)
        answer_code(relay, program->sum_code);
}

/* The queue of a program that has not joined yet is meant for its former relay. */
void calls_take_queued(struct relay *relay)
{
    struct program *program = &relay->program;
    int64_t count = program->has_joined ? calls_find_exchange(program)->queued : 0;
    for (int64_t i = 0; i < count && i < WIRE_MAX_QUEUED; i++) {
        struct wire_head head = calls_find_exchange(program)->queue[i]; /* The mapping may move. */
        take_sum_call(relay, &head);
    }
    if (count > 0)
        calls_find_exchange(program)->queued = 0;
}

static void take_call(struct relay *relay)
{
    struct wire_message *message = &relay->message;
    struct onward *ow = relay->ow;
    relay->program.serial = message->head.c;
    if (message->head.kind >= WIRE_NEXT) /* The program waits, and leaves the queue alone. */
        calls_take_queued(relay);
    if (ow->kept && (message->head.kind == WIRE_NEXT || message->head.kind >= WIRE_KEEP)) {
        kept_calls_take(relay);
        return;
    }
    switch (message->head.kind) {
    case WIRE_NEXT:
        calls_take_metrics(relay);
        relay->program.asks = true;
        break;
    case WIRE_SUM_END:
        take_sum_call(relay, &message->head);
        break;
    case WIRE_SUM_BUFFER:
        give_buffer(relay);
        break;
    case WIRE_OK:
        answer_code(relay, onward_ok(ow));
        break;
    case WIRE_POLL:
        answer_code(relay, onward_poll(ow));
        break;
    case WIRE_WAITING:
        answer_code(relay, onward_waiting(ow));
        break;
    case WIRE_DISCARD:
        answer_code(relay, onward_discard(ow));
        break;
    case WIRE_BUSY:
    case WIRE_WARN:
        calls_take_notice(relay);
        break;
    case WIRE_GIVE_UP:
        onward_give_up(ow, (int)message->head.a, message->bytes);
        relay->program.has_joined = true; /* Its WIRE_NEXT ends this step. */
        break;
    default:
        errno = EPROTO;
        calls_fail("the program's call is unknown");
    }
}

/* The launcher bounds this wait, as it bounds the step of any member. */
void calls_await(struct relay *relay)
{
    struct pollfd fds[] = {{relay->program.socket, POLLIN, 0}, {relay->keeper, POLLIN, 0}};
    int events = poll(fds, 2, LONG_STEP_MS);
    if (events < 0 && errno != EINTR)
        calls_fail("poll");
    if (events == 0) {
        vacancy_poll(relay->ow);
        program_look_for_kill(relay);
        return;
    }
    if (fds[1].revents) {
        keeper_listen(relay, 0);
        return;
    }
    enum wire_result result = wire_receive(relay->program.socket, &relay->message);
    if (result == WIRE_RECEIVED) {
        wire_close_fds(&relay->message);
        take_call(relay);
    } else if (result == WIRE_CLOSED) {
        program_lose(relay);
    }
}

/* A program may still be in a step of its former relay. Its first WIRE_NEXT then asks for the step
 * that has begun here, and ends none. */
void calls_serve(struct relay *relay, int verdict, const struct onward_role *role)
{
    struct program *program = &relay->program;
    if (program->socket >= 0 && !program->has_joined)
        calls_take_busy(relay);
    if (program->asks)
        give_role(relay, verdict, role);
    while (program->socket >= 0 && !program->asks) {
        calls_await(relay);
        if (program->asks && !program->has_joined) {
            onward_busy(relay->ow, 0);
            give_role(relay, verdict, role);
        }
    }
}
