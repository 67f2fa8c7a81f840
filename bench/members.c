/* members.c - what a number of members costs the controller. This one process runs the controller's
 * own code, event log and members.json included, on reports that it makes up.
 *
 *     bench-members MEMBERS      with ONWARD_DIR set; prints lines of "NAME VALUE"
 *
 * Times are seconds of the processor. Each host has MEMBERS_PER_HOST members. */
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "bench.h"
#include "runtime/controller/control.h"
#include "runtime/member/options.h"

enum { MEMBERS_PER_HOST = 4, STEP_COUNT = 1000000 };

struct cluster {
    struct onward ow;
    struct epoch epoch;
    struct change_report *reports;
    int count;
    int64_t step;
};

static double processor_s(void)
{
    return (double)clock() / CLOCKS_PER_SEC;
}

static long peak_bytes(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_SELF, &usage) == 0 ? usage.ru_maxrss * 1024 : 0;
}

static void require(bool condition, const char *text)
{
    if (condition)
        return;
    fprintf(stderr, "bench-members: %s\n", text);
    exit(1);
}

static void add_member(struct cluster *cluster)
{
    static uint32_t last_pid;
    int index = cluster->count++;
    struct change_report *report = &cluster->reports[index];
    *report = (struct change_report){.pid = ++last_pid,
                                     .complete_step = -1,
                                     .held.step = -1,
                                     .reached_step = -1,
                                     .dedicated = index == 0};
    snprintf(report->host, sizeof report->host, "node%05d", index / MEMBERS_PER_HOST);
}

/* Every worker completes one more step, and reports it. */
static double take_reports(struct cluster *cluster)
{
    double begin_s = processor_s();
    struct message message = {
        .kind = MESSAGE_REPORT, .epoch = cluster->ow.role.epoch, .step = ++cluster->step};
    for (int i = 0; i < cluster->count; i++) {
        struct change_report *report = &cluster->reports[i];
        report->member = message.member = cluster->ow.seats.list[i].member;
        if (report->dedicated)
            continue;
        report->complete_step = cluster->step;
        report->clean = true;
        control_take(&cluster->ow, &message, sizeof message);
    }
    return processor_s() - begin_s;
}

static void decide(struct cluster *cluster, struct opening *opening, struct seat *seats)
{
    struct onward *ow = &cluster->ow;
    control_take_warnings(ow, cluster->reports, cluster->count);
    require(control_take_copies(ow, cluster->reports, cluster->count, NULL, 0) == 0, "no memory");
    control_decide(ow, cluster->reports, cluster->count, opening, seats);
    require(opening->size == (uint32_t)cluster->count - 1, "expected a role for every worker");
    size_t bytes = controller_save(ow->control->core, NULL, 0);
    void *saved = malloc(bytes);
    controller_save(ow->control->core, saved, bytes);
    free(saved);
}

/* The controller's part of one pass of src/runtime/change.c, and the first reports behind it. */
static void change(struct cluster *cluster, const char *name)
{
    struct onward *ow = &cluster->ow;
    struct opening opening;
    struct seats before = ow->seats, seats = {.count = (uint32_t)cluster->count};
    double begin_s = processor_s();
    require((seats.list = calloc(seats.count, sizeof *seats.list)) != NULL, "no memory");
    epoch_begin_change(ow);
    decide(cluster, &opening, seats.list);
    epoch_remember(ow, &opening, &seats);
    ow->seats = seats;
    ow->role.epoch = opening.epoch;
    epoch_end_change(ow);
    control_opened(ow, &before);
    free(before.list);
    take_reports(cluster);
    printf("%s_s %.6f\n", name, processor_s() - begin_s);
}

static void lose_and_regain(struct cluster *cluster, int lost, const char *name, const char *join)
{
    cluster->count -= lost;
    change(cluster, name);
    while (lost-- > 0)
        add_member(cluster);
    change(cluster, join);
}

static char *list_hosts(int members)
{
    char *text = NULL;
    size_t bytes;
    FILE *stream = open_memstream(&text, &bytes);
    require(stream != NULL, "no memory");
    for (int i = 0; i * MEMBERS_PER_HOST < members; i++)
        fprintf(stream, "%snode%05d:%d", i ? "," : "", i, MEMBERS_PER_HOST - (i == 0));
    require(fclose(stream) == 0, "no memory");
    return text;
}

static void open_controller(struct cluster *cluster, int members)
{
    struct onward *ow = &cluster->ow;
    char *hosts = list_hosts(members);
    *ow = (struct onward){.host = "node00000", .dedicated = true, .epoch = &cluster->epoch};
    ow->role.rank = -1;
    onward_options_init(&ow->options);
    ow->options.subtask_count = (uint32_t)members;
    ow->options.step_count = STEP_COUNT;
    ow->options.checkpoint_auto = false;
    ow->options.hosts = hosts;
    require(options_own(&ow->options, &ow->error) == ONWARD_OK &&
                transport_start(MPI_COMM_NULL, false, &ow->transport, &ow->error) == ONWARD_OK &&
                control_create(ow) == ONWARD_OK,
            ow->error.text);
    free(hosts);
}

static void print_sizes(const struct cluster *cluster, long grown_bytes)
{
    size_t count = (size_t)cluster->count;
    printf("memory_bytes %ld\n", grown_bytes);
    printf("gather_bytes %zu\n", count * sizeof(struct change_report));
    printf("broadcast_bytes %zu\n", sizeof(struct opening) + count * sizeof(struct seat) +
                                        controller_save(cluster->ow.control->core, NULL, 0));
    printf("report_bytes %zu\n", sizeof(struct message));
}

int main(int argc, char **argv)
{
    static struct cluster cluster;
    int members = argc == 2 ? atoi(argv[1]) : 0;
    require(members >= 16 && members <= CONTROLLER_MAX_MEMBERS, "expected 16 to 16384 members");
    open_controller(&cluster, members);
    long before_bytes = peak_bytes();
    cluster.reports = calloc((size_t)members, sizeof *cluster.reports);
    require(cluster.reports != NULL, "no memory");
    while (cluster.count < members)
        add_member(&cluster);
    change(&cluster, "start");
    printf("reports_s %.6f\n", take_reports(&cluster));
    lose_and_regain(&cluster, 1, "process", "join");
    lose_and_regain(&cluster, members / 8, "eighth", "eighth_joins");
    lose_and_regain(&cluster, members / 2, "half", "half_joins");
    print_sizes(&cluster, peak_bytes() - before_bytes);
    transport_finish(cluster.ow.transport);
    return 0;
}
