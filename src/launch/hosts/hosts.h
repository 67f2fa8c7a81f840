/* hosts.h - parses lists of hosts and their slots. A list is either NAME[:SLOTS],... with
 * Slurm-style ranges, or a file with one host per line. */
#ifndef LAUNCH_HOSTS_H
#define LAUNCH_HOSTS_H

#include <stddef.h>
#include <stdint.h>

#include "base/error.h"
#include "core/place_index.h"

enum { HOSTS_MAX = 4096, HOSTS_NAME_BYTES = 256, HOSTS_MAX_SLOTS = 4096 };
enum { LAUNCH_MAX_WORKERS = 4096 };

struct host {
    char name[HOSTS_NAME_BYTES];
    uint32_t slots; /* 0: not given */
};

/* A zeroed struct is an empty list. The owner calls hosts_clear(). */
struct hosts {
    struct host *list;
    uint32_t count;
};

/* Parses NAME[:SLOTS],... and replaces the list in hosts. A name may have ranges, such as n[0-3,7]
 * or rack[1-2]n[01-04]; leading zeros are kept. A name starts with a letter or digit, and may also
 * contain dots, underscores and hyphens.
 *
 * Bad input returns ONWARD_ERR_INPUT and leaves hosts unchanged. The message begins with `where`,
 * such as "--hosts". */
int hosts_parse_list(const char *text, const char *where, struct hosts *hosts, struct error *error);

/* Works like hosts_parse_list, but each line is NAME, NAME:SLOTS or NAME slots=SLOTS. A # starts a
 * comment. Error messages begin with `path` and the line number. */
int hosts_parse_file(const char *text, size_t size, const char *path, struct hosts *hosts,
                     struct error *error);
int hosts_read_file(const char *path, struct hosts *hosts, struct error *error);

/* Rebuilds `index` for the list. */
void hosts_index(const struct hosts *hosts, struct place_index *index);
/* Returns the host with exactly this name, or NULL. */
struct host *hosts_find(const struct hosts *hosts, const struct place_index *index,
                        const char *name);

/* Formats the list as "n0:2,n1". The caller frees the text. Returns NULL if out of memory. */
char *hosts_text(const struct hosts *hosts);

/* Returns the total number of slots. */
uint32_t hosts_slots(const struct hosts *hosts);

/* Totals the slots of a list in text form. A host without a slot count adds `otherwise`. */
int hosts_text_slots(const char *text, uint32_t otherwise, uint32_t *slots, struct error *error);

/* Sets each missing slot count to rank_count divided by the number of all hosts, rounded up. */
void hosts_fill_slots(struct hosts *hosts, uint32_t rank_count);

void hosts_clear(struct hosts *hosts);

#endif
