/* traffic.h - reads what the kernel knows of the TCP connections of the task on this host.
 *
 * The kernel of a peer acknowledges packets however busy its processes are. So these numbers tell a
 * bad link from a slow worker, without any packet or port of onward's own. */
#ifndef HOST_TRAFFIC_H
#define HOST_TRAFFIC_H

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

/* The rows of a survey. Each begins with the peer's IPv4 address, in host byte order.
 *     "unanswered"  seconds since the first and since the last repetition of a packet that got no
 *                   answer, and whether the connection had been established
 *     "traffic"     the fields of struct link_traffic */
#define TRAFFIC_UNANSWERED_ROW "[I, f, f, b]"
#define TRAFFIC_ROW "[I, f, f, f, f, i, i, i]"

/* A zeroed struct is ready for use. */
struct traffic {
    struct traffic_socket *sockets; /* of the last survey, sorted by inode */
    struct traffic_peer *peers;     /* of the running window */
    size_t socket_count, peer_count;
    int surveys;
};

/* Returns the message for the launcher. It has "traffic" only if this survey ends a window. A
 * kernel without sock_diag gives no rows. `launcher` is 0 unless it runs on this host, with mpirun
 * below it. */
json_t *traffic_survey(struct traffic *traffic, pid_t launcher, bool ends_window);

#endif
