/* request_queue.c - see request_queue.h. */
#include "launch/task/request_queue.h"

#include <string.h>

#include "launch/follow/event.h"

enum { MOST_QUEUED = 4096 };

struct request_queue request_queue_open(struct rundir *rundir, struct board *board)
{
    return (struct request_queue){rundir, board, json_array()};
}

void request_queue_close(struct request_queue *queue)
{
    json_decref(queue->list);
}

/* Removes and returns the oldest request whose field has this text. NULL matches any. */
static json_t *dequeue(struct request_queue *queue, const char *field, const char *text)
{
    json_t *found = NULL;
    for (size_t i = 0; !found && i < json_array_size(queue->list); i++) {
        if (text && strcmp(event_text(json_array_get(queue->list, i), field), text) != 0)
            continue;
        found = json_incref(json_array_get(queue->list, i));
        json_array_remove(queue->list, i);
    }
    if (json_array_size(queue->list) == 0 && json_object_get(queue->board->entries, REQUESTS_KEY))
        board_set(queue->board, REQUESTS_KEY, NULL);
    return found;
}

json_t *request_queue_fetch(struct request_queue *queue)
{
    return dequeue(queue, "request", NULL);
}

int request_queue_put(struct request_queue *queue, struct run_request *request, struct error *error)
{
    if (json_array_size(queue->list) >= MOST_QUEUED ||
        json_array_append_new(queue->list, rundir_encode_request(queue->rundir, request)) != 0)
        return error_set(error, ONWARD_ERR_LIMIT, "request %s: no room beside %zu that wait",
                         request->request, json_array_size(queue->list));
    board_set(queue->board, REQUESTS_KEY, json_string("waiting"));
    return ONWARD_OK;
}

bool request_queue_withdraw(struct request_queue *queue, const char *name)
{
    json_t *own = dequeue(queue, "name", name);
    bool was_queued = own != NULL;
    json_decref(own);
    return was_queued;
}

int request_queue_take(struct request_queue *queue, struct run_request *request, bool *found,
                       struct error *error)
{
    json_t *own = request_queue_fetch(queue);
    *found = own && rundir_decode_request(queue->rundir, own, request);
    json_decref(own);
    return *found ? ONWARD_OK : rundir_take_request(queue->rundir, request, found, error);
}
