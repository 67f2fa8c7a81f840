/* flush.h - the launcher's part when the newest whole copy of the state becomes a checkpoint.
 *
 * store/checkpoint/flush.h has the stages. No call blocks for a host. If a host or one of its
 * copies fails, the choice is made again without it. */
#ifndef LAUNCH_FLUSH_H
#define LAUNCH_FLUSH_H

#include "base/background.h"
#include "host/keeper/listed_copy.h"
#include "launch/task/task.h"

struct flush {
    struct task *task;
    enum { FLUSH_IDLE, FLUSH_LISTING, FLUSH_WRITING, FLUSH_COMMITTING } stage;
    json_int_t round; /* An answer counts only with this number. */
    bool is_awaited[HOSTS_MAX];
    struct flush_offer {
        struct listed_copy copy;
        uint32_t host;
    } * offers;
    uint32_t offer_count;
    struct copy_id newest_saved, chosen;
    bool must_choose_again;
    struct background_task commit;
    struct error error;
    int64_t saved_step; /* of the newest checkpoint that a flush has made; 0: none */
};

/* SUPERVISOR_FLUSHED follows each call, whether or not anything was saved. Copies that are not
 * trusted are left alone. */
void flush_begin(struct flush *flush, bool is_trusted);
/* Takes a keeper's answer. */
void flush_take(struct flush *flush, uint32_t host, const json_t *message);
/* Call this in each turn. */
void flush_look(struct flush *flush);
/* Shows the saved step in the task's status. Call this only while no controller runs. */
void flush_update_status(const struct flush *flush);
/* Waits for a commit that is under way, and gives up any earlier stage. */
void flush_close(struct flush *flush);

#endif
