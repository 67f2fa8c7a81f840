/* control_members.h - assigns member IDs and seats, detects lost members, and writes
 * members.json. */
#ifndef RUNTIME_CONTROL_MEMBERS_H
#define RUNTIME_CONTROL_MEMBERS_H

#include "runtime/controller/change_messages.h"

enum { LOSSES_BYTES = 512 };

/* control_members.c alone knows the fields. */
struct control_members {
    struct seat *given; /* given_count seats from the newest pass, agreed to or not */
    int given_count;
    bool is_unwritten; /* the last write of members.json failed */
    char losses[LOSSES_BYTES];
};
void control_release_members(struct onward *ow);

/* A change calls these three in order. They fill in member IDs and hosts, report lost members to
 * the core, and register new members. */
void control_identify(struct onward *ow, const struct change_report *reports, int count,
                      struct seat *seats);
void control_lose_missing(struct onward *ow, const struct change_report *reports, int count,
                          struct seat *seats);
void control_register_new(struct onward *ow, const struct change_report *reports, int count,
                          struct seat *seats);
/* Writes the core's decision into all seats. Member IDs and hosts must be filled in already. */
void control_fill_seats(const struct onward *ow, const struct change_report *reports, int count,
                        struct seat *seats);

/* Logs which members joined or were drained in the new epoch, and writes members.json. */
void control_tell_members(struct onward *ow, const struct seats *before);
/* Copies out the losses since the last call, as "lost worker 1 (member 3, host n0), ...", or "". */
void control_take_losses(struct onward *ow, char losses[LOSSES_BYTES]);
/* Retries a failed write of members.json. Call this when the disk accepts files again. */
void control_catch_up_members(struct onward *ow);

#endif
