/* sum_messages.c - see sum_messages.h. */
#include "mpi/sum_messages.h"

#include <stdlib.h>
#include <time.h>

#include "base/clock.h"
#include "onward.h"

enum { SETTLE_LIMIT_S = 5, TESTS_PER_LOOK = 16, FIRST_CAPACITY = 64, MAX_MESSAGE_BYTES = 1 << 30 };
enum { LEAST_PAUSE_NS = 20000, MOST_PAUSE_NS = 1000000 };

static const int64_t told_after_ns = 1000000000;

struct sum_messages {
    struct sum_watcher watcher;
    bool is_crowded;
    int most_tag; /* the largest tag of this MPI; 0 until MPI was asked */
    MPI_Comm comm;
    const int *ranks;
    int tag;
    int code; /* the first error since sum_messages_begin */
    MPI_Request *requests;
    int count, capacity;
};

struct sum_messages *sum_messages_create(struct sum_watcher watcher)
{
    struct sum_messages *messages = calloc(1, sizeof *messages);
    if (messages)
        messages->watcher = watcher;
    return messages;
}

void sum_messages_destroy(struct sum_messages *messages)
{
    if (messages)
        free(messages->requests);
    free(messages);
}

void sum_messages_expect_crowd(struct sum_messages *messages, bool is_crowded)
{
    messages->is_crowded = is_crowded;
}

/* The tag is from the upper half of all tags, which programs hardly use for their own messages. */
void sum_messages_begin(struct sum_messages *messages, MPI_Comm comm, uint64_t place)
{
    int *most = NULL, found = 0;
    if (messages->most_tag == 0) {
        MPI_Comm_get_attr(comm, MPI_TAG_UB, (void *)&most, &found);
        messages->most_tag = found && most ? *most : INT16_MAX;
    }
    messages->comm = comm;
    messages->ranks = NULL;
    messages->tag = messages->most_tag - (int)(place % ((uint64_t)messages->most_tag / 2));
    messages->code = ONWARD_OK;
    messages->count = 0;
}

void sum_messages_map_peers(struct sum_messages *messages, const int *ranks)
{
    messages->ranks = ranks;
}

static MPI_Request *add_request(struct sum_messages *messages)
{
    if (messages->count == messages->capacity) {
        int capacity = messages->capacity ? 2 * messages->capacity : FIRST_CAPACITY;
        MPI_Request *grown = realloc(messages->requests, (size_t)capacity * sizeof *grown);
        if (!grown)
            return NULL;
        messages->requests = grown;
        messages->capacity = capacity;
    }
    messages->requests[messages->count] = MPI_REQUEST_NULL;
    return &messages->requests[messages->count++];
}

static int post(struct sum_messages *messages, enum sum_direction direction, void *bytes, int size,
                int peer)
{
    MPI_Request *request = add_request(messages);
    if (!request)
        return ONWARD_ERR_MEMORY;
    if (messages->ranks)
        peer = messages->ranks[peer];
    int code = direction == SUM_SEND
                   ? MPI_Isend(bytes, size, MPI_BYTE, peer, messages->tag, messages->comm, request)
                   : MPI_Irecv(bytes, size, MPI_BYTE, peer, messages->tag, messages->comm, request);
    return code == MPI_SUCCESS ? ONWARD_OK : ONWARD_ERR_LOST;
}

/* MPI counts in an int, so a very large transfer is made of several messages. */
void sum_messages_post(struct sum_messages *messages, enum sum_direction direction, void *bytes,
                       size_t size, int peer)
{
    for (; size > MAX_MESSAGE_BYTES && messages->code == ONWARD_OK; size -= MAX_MESSAGE_BYTES) {
        messages->code = post(messages, direction, bytes, MAX_MESSAGE_BYTES, peer);
        bytes = (char *)bytes + MAX_MESSAGE_BYTES;
    }
    if (messages->code == ONWARD_OK)
        messages->code = post(messages, direction, bytes, (int)size, peer);
}

/* After a loss an open request could write into memory that is used again. The revoked communicator
 * completes such requests with an error, and this waits for that. */
static void settle(struct sum_messages *messages)
{
    time_t limit = time(NULL) + SETTLE_LIMIT_S;
    for (int i = 0; i < messages->count; i++) {
        int done = messages->requests[i] == MPI_REQUEST_NULL;
        while (!done && time(NULL) <= limit)
            if (MPI_Test(&messages->requests[i], &done, MPI_STATUS_IGNORE) != MPI_SUCCESS)
                break;
    }
}

/* The awaited worker may need this very core. The pause delays a message by at most an eighth of
 * the time already waited. */
static void pause_in_crowd(int64_t waited_ns)
{
    int64_t pause_ns = waited_ns / 8;
    if (pause_ns >= LEAST_PAUSE_NS)
        sleep_ns(pause_ns < MOST_PAUSE_NS ? pause_ns : MOST_PAUSE_NS);
}

/* MPI_Waitall would neither sleep nor call the watcher. */
static int test_until_done(const struct sum_messages *messages, MPI_Request *requests, int count)
{
    int64_t begin_ns = 0, tell_ns = 0;
    int done = count == 0, code = ONWARD_OK;
    for (uint32_t tests = 1; !done; tests++) {
        if (MPI_Testall(count, requests, &done, MPI_STATUSES_IGNORE) != MPI_SUCCESS) {
            code = ONWARD_ERR_LOST;
            break;
        }
        if (done || tests % TESTS_PER_LOOK != 0)
            continue;
        int64_t now_ns = clock_ns();
        if (tell_ns != 0 && now_ns >= tell_ns)
            messages->watcher.waits(messages->watcher.context, begin_ns);
        if (tell_ns == 0 || now_ns >= tell_ns)
            tell_ns = now_ns + told_after_ns;
        begin_ns = begin_ns == 0 ? now_ns : begin_ns;
        if (messages->is_crowded)
            pause_in_crowd(now_ns - begin_ns);
    }
    if (tell_ns > begin_ns + told_after_ns)
        messages->watcher.waits(messages->watcher.context, 0);
    return code;
}

int sum_messages_wait(struct sum_messages *messages)
{
    if (messages->code == ONWARD_OK)
        messages->code = test_until_done(messages, messages->requests, messages->count);
    if (messages->code != ONWARD_OK)
        settle(messages);
    messages->count = 0;
    return messages->code;
}

void sum_messages_await(const struct sum_messages *messages, MPI_Request *request)
{
    test_until_done(messages, request, 1);
}
