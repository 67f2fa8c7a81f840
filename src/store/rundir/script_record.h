/* script_record.h - script.json, what the launcher keeps about the script of `onward torchrun`. */
#ifndef STORE_SCRIPT_RECORD_H
#define STORE_SCRIPT_RECORD_H

#include <jansson.h>
#include <stdint.h>

#include "base/error.h"

/* Returns a new array with the warnings about things that a restart would miss. */
json_t *script_record_unsaved(const char *run);
/* Appends such a warning, unless the record has it or is full. */
int script_record_add_unsaved(const char *run, const char *text, struct error *error);

/* The restarts that onward has made for its own purposes, and not after a failure. */
int64_t script_record_own_restarts(const char *run);
int script_record_add_own_restart(const char *run, struct error *error);

/* script/memory has the most bytes that the processes of a host have needed, in a task of any kind.
 * Returns 0 without that note. */
uint64_t script_record_peak_bytes(const char *run);
/* A note that cannot be written only makes the next start less careful. */
void script_record_note_peak(const char *run, int64_t peak_bytes);

#endif
