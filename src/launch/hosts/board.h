/* board.h - the keys and values by which the processes of a task agree before they have met.
 *
 * The first value that reaches the launcher for a key counts. Each change goes to all keepers,
 * which answer their hosts' questions from that replica (host/keeper/calls.h). A launcher that
 * takes over gets the board back from them. One that the user starts has only the records.
 *
 *     a plain key   has a text, and stays until it is forgotten
 *     a held key    names one call, and goes when that caller hangs up or its host is lost
 *     a record      has the key trainer/NAME.json, and the launcher stores its text in that file */
#ifndef LAUNCH_BOARD_H
#define LAUNCH_BOARD_H

#include "launch/hosts/keepers.h"

struct board {
    struct keepers *keepers;
    const char *run_directory;
    json_t *entries;
    json_t *held; /* the entries that are held keys */
    size_t bytes; /* about what the entries take in a message */
};

/* Reads the records. Both arguments are borrowed. */
void board_open(struct board *board, struct keepers *keepers, const char *run_directory);
void board_close(struct board *board);

/* Sets the key, and releases the value. NULL removes the key. */
void board_set(struct board *board, const char *key, json_t *value);
/* Gives the whole board to a keeper that has answered, unless it has had that. */
void board_send(struct board *board, uint32_t host);
/* Releases the keys of lost keepers. Call this only while no keeper awaits its adoption. */
void board_release_lost(struct board *board);

/* Takes a keeper's message of the kind "put", "forget", "release" or "replica". Returns false
 * for any other. */
bool board_take(struct board *board, struct keepers_call call, const json_t *message);

#endif
