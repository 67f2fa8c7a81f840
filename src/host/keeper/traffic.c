/* traffic.c - see traffic.h and sock_diag(7). */
#include "host/keeper/traffic.h"

#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include <linux/inet_diag.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>

#include "base/clock.h"
#include "base/grow.h"
#include "base/process/descendants.h"
#include "core/links.h"

enum { ESTABLISHED = 1, SYN_SENT = 2, MOST_PEERS = 4096, REPLY_BYTES = 32768 };
/* A receiver may hold back its acknowledgement of fewer packets. */
enum { QUEUED_PACKETS = 3 };

/* struct tcp_info of Linux 4.19. The headers of a portable build are older. */
struct counters {
    uint8_t state, ca_state, retransmits, probes, unused_1[20];
    uint32_t unacked, unused_2[7], last_ack_recv_ms, unused_3[10], total_retrans;
    uint64_t unused_4[2], bytes_acked, bytes_received;
    uint32_t unused_5[2], notsent_bytes, unused_6[2], data_segs_out;
    uint64_t delivery_rate, busy_time_us, rwnd_limited_us, unused_7[4];
    uint32_t dsack_dups, reord_seen;
};
_Static_assert(sizeof(struct counters) == 224, "the layout of the kernel");

struct traffic_socket {
    uint32_t inode, peer;
    bool is_ours;
    struct counters counters;
    /* When the surveys first saw the oldest and the newest unanswered repetition; 0: none. */
    double first_try_s, last_try_s;
};

struct traffic_peer {
    uint32_t address;
    struct link_traffic sum;
    bool is_lossy, is_queued; /* in this survey */
};

/* Returns 0 for an address of IPv6, since the launcher knows its hosts by those of IPv4. */
static uint32_t read_address(int family, const uint32_t words[4])
{
    bool is_mapped = words[0] == 0 && words[1] == 0 && ntohl(words[2]) == 0xffff;
    return ntohl(family == AF_INET ? words[0] : is_mapped ? words[3] : 0);
}

static void add_socket(struct traffic *traffic, struct nlmsghdr *head)
{
    struct inet_diag_msg *told = NLMSG_DATA(head);
    struct traffic_socket found = {.inode = told->idiag_inode,
                                   .peer = read_address(told->idiag_family, told->id.idiag_dst)};
    if (found.inode == 0 || told->idiag_uid != geteuid() || found.peer == 0 ||
        found.peer >> 24 == IN_LOOPBACKNET ||
        found.peer == read_address(told->idiag_family, told->id.idiag_src))
        return;
    long left = (long)(head->nlmsg_len - NLMSG_LENGTH(sizeof *told));
    for (struct rtattr *part = (void *)(told + 1); RTA_OK(part, left);
         part = RTA_NEXT(part, left)) {
        size_t size = RTA_PAYLOAD(part), room = sizeof found.counters;
        if (part->rta_type == INET_DIAG_INFO)
            memcpy(&found.counters, RTA_DATA(part), size < room ? size : room);
    }
    void *grown = grow_by_one(traffic->sockets, traffic->socket_count, sizeof found);
    if (!grown)
        return;
    traffic->sockets = grown;
    traffic->sockets[traffic->socket_count++] = found;
}

/* The kernel makes each part of its reply within the call before, so no call has to wait. */
static void list_sockets(struct traffic *traffic, uint8_t family)
{
    struct {
        struct nlmsghdr head;
        struct inet_diag_req_v2 body;
    } request = {{.nlmsg_len = sizeof request,
                  .nlmsg_type = SOCK_DIAG_BY_FAMILY,
                  .nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
                 {.sdiag_family = family,
                  .sdiag_protocol = IPPROTO_TCP,
                  .idiag_ext = 1 << (INET_DIAG_INFO - 1),
                  .idiag_states = 1 << ESTABLISHED | 1 << SYN_SENT}};
    struct nlmsghdr reply[REPLY_BYTES / sizeof(struct nlmsghdr)];
    int fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, NETLINK_SOCK_DIAG);
    if (fd < 0)
        return;
    bool is_sent = send(fd, &request, sizeof request, 0) > 0;
    for (int64_t left; is_sent && (left = recv(fd, reply, sizeof reply, 0)) > 0;)
        for (struct nlmsghdr *head = reply; NLMSG_OK(head, left); head = NLMSG_NEXT(head, left))
            if (head->nlmsg_type == SOCK_DIAG_BY_FAMILY)
                add_socket(traffic, head);
    close(fd);
}

static int compare_inodes(const void *left, const void *right)
{
    const struct traffic_socket *a = left, *b = right;
    return (a->inode > b->inode) - (a->inode < b->inode);
}

static struct traffic_socket *find_socket(const struct traffic *traffic, uint32_t inode)
{
    struct traffic_socket key = {.inode = inode};
    return traffic->sockets
               ? bsearch(&key, traffic->sockets, traffic->socket_count, sizeof key, compare_inodes)
               : NULL;
}

static void mark_socket(void *traffic, const char *path, const char *target)
{
    unsigned inode;
    struct traffic_socket *found;
    (void)path;
    if (sscanf(target, "socket:[%u]", &inode) == 1 && (found = find_socket(traffic, inode)))
        found->is_ours = true;
}

/* Another job of the same user must not speak against a host. */
static void mark_own_sockets(struct traffic *traffic, pid_t launcher)
{
    struct process *list = NULL;
    int count = processes_below_any((pid_t[]){getpid(), launcher}, launcher > 0 ? 2 : 1, &list);
    for (int i = 0; i < count; i++)
        process_list_files(list[i].pid, mark_socket, traffic);
    free(list);
}

static struct traffic_peer *find_peer(struct traffic *traffic, uint32_t address)
{
    for (size_t i = 0; i < traffic->peer_count; i++)
        if (traffic->peers[i].address == address)
            return &traffic->peers[i];
    void *grown = traffic->peer_count < MOST_PEERS
                      ? grow_by_one(traffic->peers, traffic->peer_count, sizeof *traffic->peers)
                      : NULL;
    if (!grown)
        return NULL;
    traffic->peers = grown;
    traffic->peers[traffic->peer_count] = (struct traffic_peer){.address = address};
    return &traffic->peers[traffic->peer_count++];
}

/* A repeated packet was not lost if the receiver reports it as a duplicate. A receiver without room
 * drops packets on a good link. */
static void add_traffic(struct traffic_peer *peer, const struct counters *now,
                        const struct counters *old)
{
    uint64_t full_us = now->rwnd_limited_us - old->rwnd_limited_us;
    uint64_t busy_us = now->busy_time_us - old->busy_time_us;
    double lost = (double)(now->total_retrans - old->total_retrans) -
                  (double)(now->dsack_dups - old->dsack_dups);
    bool had_room = 2 * full_us <= busy_us, has_moved = now->bytes_acked > old->bytes_acked;
    peer->sum.packets += now->data_segs_out - old->data_segs_out;
    peer->sum.lost_packets += had_room ? lost : 0;
    peer->sum.bytes += (double)(now->bytes_acked - old->bytes_acked);
    peer->sum.busy_s += (double)(busy_us - full_us) / 1e6;
    peer->is_lossy |= had_room && has_moved && lost > 0;
    peer->is_queued |=
        had_room && has_moved && (now->notsent_bytes > 0 || now->unacked >= QUEUED_PACKETS);
}

/* TCP doubles its pauses, so a link may be good again long before the next try. Only tries count,
 * and only those that an earlier survey has seen, since the answer takes a moment. */
static void add_unanswered(json_t *rows, struct traffic_socket *now,
                           const struct traffic_socket *old)
{
    const struct counters *counters = &now->counters;
    double now_s = clock_now_s();
    int tries = counters->retransmits + counters->probes;
    bool is_established = counters->state == ESTABLISHED;
    bool was_answered =
        is_established && counters->last_ack_recv_ms / 1e3 < now_s - old->first_try_s;
    if (tries == 0)
        return;
    now->first_try_s = now->last_try_s = now_s;
    if (old->first_try_s == 0 || was_answered)
        return;
    now->first_try_s = old->first_try_s;
    if (tries == old->counters.retransmits + old->counters.probes)
        now->last_try_s = old->last_try_s;
    json_array_append_new(rows, json_pack(TRAFFIC_UNANSWERED_ROW, (json_int_t)now->peer,
                                          now_s - old->first_try_s, now_s - old->last_try_s,
                                          is_established));
}

static json_t *end_window(struct traffic *traffic)
{
    json_t *rows = json_array();
    for (size_t i = 0; i < traffic->peer_count; i++) {
        const struct link_traffic *sum = &traffic->peers[i].sum;
        if (sum->packets > 0)
            json_array_append_new(
                rows, json_pack(TRAFFIC_ROW, (json_int_t)traffic->peers[i].address, sum->packets,
                                sum->lost_packets, sum->bytes, sum->busy_s, traffic->surveys,
                                sum->lossy_surveys, sum->queued_surveys));
    }
    free(traffic->peers);
    traffic->peers = NULL;
    traffic->peer_count = 0;
    traffic->surveys = 0;
    return rows;
}

json_t *traffic_survey(struct traffic *traffic, pid_t launcher, bool ends_window)
{
    struct traffic before = *traffic;
    json_t *unanswered = json_array();
    bool has_new = false;
    traffic->sockets = NULL;
    traffic->socket_count = 0;
    list_sockets(traffic, AF_INET);
    list_sockets(traffic, AF_INET6);
    if (traffic->sockets)
        qsort(traffic->sockets, traffic->socket_count, sizeof *traffic->sockets, compare_inodes);
    for (size_t i = 0; i < traffic->socket_count; i++) {
        struct traffic_socket *now = &traffic->sockets[i];
        const struct traffic_socket *old = find_socket(&before, now->inode);
        has_new |= !old;
        now->is_ours = old && old->is_ours;
        struct traffic_peer *peer = now->is_ours ? find_peer(traffic, now->peer) : NULL;
        if (!peer)
            continue;
        add_traffic(peer, &now->counters, &old->counters);
        add_unanswered(unanswered, now, old);
    }
    free(before.sockets);
    if (has_new)
        mark_own_sockets(traffic, launcher);
    for (size_t i = 0; i < traffic->peer_count; i++) {
        struct traffic_peer *peer = &traffic->peers[i];
        peer->sum.lossy_surveys += peer->is_lossy;
        peer->sum.queued_surveys += peer->is_queued;
        peer->is_lossy = peer->is_queued = false;
    }
    traffic->surveys++;
    return json_pack("{s:o, s:o*}", "unanswered", unanswered, "traffic",
                     ends_window ? end_window(traffic) : NULL);
}
