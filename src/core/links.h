/* links.h - judges the links between hosts, and chooses the hosts to leave out. See
 * doc/developers/links.md. */
#ifndef CORE_LINKS_H
#define CORE_LINKS_H

#include <stdbool.h>
#include <stdint.h>

enum link_grade { LINK_GOOD, LINK_SLOW, LINK_LOSSY, LINK_DEAD };

/* The traffic from one host to another in a window of several surveys. */
struct link_traffic {
    double packets, lost_packets, bytes;
    double busy_s; /* in which bytes were unacknowledged, although the receiver had room */
    int surveys;
    int lossy_surveys;  /* found both new losses and new acknowledgements */
    int queued_surveys; /* found bytes that waited for the network */
};

double links_bytes_per_s(const struct link_traffic *traffic);
/* best_bytes_per_s is that of the task's fastest link in the same window. Never LINK_DEAD. */
enum link_grade links_grade(const struct link_traffic *traffic, double best_bytes_per_s);

/* How the task has fared in a window. */
struct link_pace {
    double step_s;
    double calm_step_s;   /* of so many workers while all links were good; 0: unknown */
    double waiting_share; /* of the time in which all workers waited at once */
    uint32_t workers;
    bool breaks_mpirun; /* mpirun has started again while links lose packets */
};

/* Returns whether the task loses enough time for a link of this grade to be named. */
bool links_hold_up(enum link_grade grade, const struct link_pace *pace);
/* Returns whether a step would be a tenth shorter with good links and fewer workers. Restarts cost
 * more than any slow step, since their number is limited. */
bool links_removal_pays(const struct link_pace *pace, uint32_t removed_workers);

struct link_pair {
    uint32_t hosts[2];
};

struct link_host {
    uint32_t workers, holders; /* the latter keep the state themselves */
    bool has_launcher;
    double suspicion; /* grows with the trouble on all links of the host */
    bool is_chosen;   /* the result of links_choose */
};

/* Chooses the fewest hosts without which no bad pair is left, and returns their number. Among equal
 * choices it keeps some holder, then the less suspect hosts, the launcher's, and more workers. The
 * search is bounded, so a dozen hosts or more may not be the fewest. Returns 0 if out of memory. */
uint32_t links_choose(const struct link_pair *pairs, uint32_t pair_count, struct link_host *hosts,
                      uint32_t host_count);

#endif
