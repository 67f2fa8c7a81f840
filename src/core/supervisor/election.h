/* election.h - decides what a keeper does while it misses its launcher.
 *
 * Such a keeper is an orphan. It watches the lease, which the leading launcher renews by counting
 * up. Each orphan times the lease on its own clock, so no two clocks are compared. Timing decides
 * only when an orphan runs for the next term; the run directory grants each term once. */
#ifndef CORE_ELECTION_H
#define CORE_ELECTION_H

#include <stdbool.h>
#include <stdint.h>

/* Orphans keep their programs through an outage of so many times --detect. */
enum { ELECTION_OUTAGE_DETECTIONS = 60 };

/* These numbers are stored. */
enum lease_state {
    LEASE_STARTING,    /* An orphan has won the term, and starts a launcher. */
    LEASE_LEADING,     /* The task goes on, if need be without the orphans. */
    LEASE_WAITING,     /* The launcher waits for hosts. */
    LEASE_OUTNUMBERED, /* The launcher reaches fewer hosts than there are orphans. */
    LEASE_RESIGNED,    /* The launcher has left, because its host leaves the task. */
    LEASE_KILLED,      /* The launcher was killed, and its host is alive. */
    LEASE_OVER
};

struct lease {
    int64_t term;    /* counts the launchers of the task; 0: there has been none */
    int64_t lineage; /* the term of the launcher that the user started; 0: not written yet */
    int64_t renewals;
    enum lease_state state;
    bool only_saves; /* The launcher follows a killed one, and stops the task at once. */
};

enum election_verdict {
    ELECTION_WAIT,
    ELECTION_EXPIRED, /* End the programs, unless mpirun still runs on this host. */
    ELECTION_GIVE_UP, /* End the programs. */
    /* The others mean: try to take the next term, and start a launcher with this errand. */
    ELECTION_LEAD,
    ELECTION_LEAD_IF_CRASHED, /* The task must stop if the former launcher's host answers. */
    ELECTION_SAVE             /* The task must save its step and stop. */
};

/* The keeper sets the fields outside `watch`, and zeroes `watch` whenever it hears a launcher. */
struct election {
    double detect_s;
    int64_t term, lineage;   /* of the launcher that the keeper served last */
    uint32_t rank;           /* Lower ranks run for a term sooner. */
    bool is_launcher_listed; /* That launcher ran on a host of the task. */
    bool was_hung_up;        /* The connection closed, which a loss of power does not cause. */
    bool holds_state;        /* Resident programs are ready on this host. */
    bool has_led;            /* The keeper has won a term since mpirun last started. */
    struct election_watch {
        struct lease seen;
        double unrenewed_s, in_state_s, left_out_s, outage_s;
    } watch;
};

/* Returns the time between two looks at the lease. */
double election_look_s(const struct election *election);

/* Weighs one look, passed_s after the one before. `lease` is NULL if it could not be read. */
enum election_verdict election_step(struct election *election, const struct lease *lease,
                                    double passed_s);

#endif
