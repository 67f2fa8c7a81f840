/* step_rank.c - see step_rank.h. */
#include "fixed_ranks/member/step_rank.h"

#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/beat.h"
#include "base/clock.h"
#include "base/job_step.h"
#include "base/keeper_call.h"
#include "base/process.h"
#include "host/programs/wire.h"
#include "store/io/file.h"

enum { PIDFD_OPEN_CALL = 434, END_LOOKS = 10, END_LOOK_NS = 2000000 };

bool step_rank_open(struct step_rank *step)
{
    const char *number = getenv(JOB_STEP_NUMBER_VARIABLE);
    *step = (struct step_rank){.number = number ? strtoll(number, NULL, 10) : 0, .ended_call = -1};
    return number && getenv(JOB_STEP_ADDRESS_VARIABLE);
}

int step_rank_read_served(struct served_ranks *served, uint32_t member_count, struct error *error)
{
    static uint32_t members[JOB_STEP_MAX_RANKS], counts[JOB_STEP_MAX_RANKS];
    const char *path = getenv(JOB_STEP_SERVED_VARIABLE);
    if (!path || !strcmp(path, JOB_STEP_ONE_EACH))
        return ONWARD_OK;
    json_t *list = json_load_file(path, 0, NULL);
    size_t count = json_array_size(list);
    bool fits = count >= member_count && count <= JOB_STEP_MAX_RANKS;
    for (size_t rank = 0; fits && rank < count; rank++) {
        members[rank] = (uint32_t)json_integer_value(json_array_get(list, rank));
        fits = members[rank] < member_count && ++counts[members[rank]] <= JOB_STEP_MAX_MEMBER_RANKS;
    }
    for (uint32_t member = 0; fits && member < member_count; member++)
        fits = counts[member] > 0;
    json_decref(list);
    if (!fits)
        return error_set(error, ONWARD_ERR_IO,
                         "%.500s: expected the ranks of onward's %u processes", path, member_count);
    *served = (struct served_ranks){(uint32_t)count, members};
    return ONWARD_OK;
}

int step_rank_listen(uint32_t rank, int *listener, struct error *error)
{
    char address[WIRE_ADDRESS_BYTES];
    snprintf(address, sizeof address, "%.40s/%u", getenv(JOB_STEP_ADDRESS_VARIABLE), rank);
    return (*listener = wire_listen(address)) >= 0
               ? ONWARD_OK
               : error_set_errno(error, ONWARD_ERR_IO, errno, "the socket for rank %u", rank);
}

void step_rank_announce(void)
{
    keeper_call_announce(NULL, getenv(JOB_STEP_ADDRESS_VARIABLE), "yes");
}

int step_rank_expect_end(struct step_rank *step, struct error *error)
{
    char key[64];
    snprintf(key, sizeof key, JOB_STEP_ENDED_KEY, (long long)step->number);
    step->ended_call = keeper_call_expect(NULL, key);
    return step->ended_call >= 0 ? ONWARD_OK
                                 : error_set(error, ONWARD_ERR_LOST, "this host has no keeper");
}

void step_rank_take_end(struct step_rank *step)
{
    char *answer = keeper_call_await(&step->ended_call, 0);
    step->has_step_ended |= answer != NULL;
    free(answer);
}

int step_rank_watch(pid_t pid)
{
    return (int)syscall(PIDFD_OPEN_CALL, pid, 0);
}

/* Returns the wait status of a process that its parent has reaped, or 0. This is the PIDFD_GET_INFO
 * of Linux 6.15, which older headers lack. */
static int read_reaped_status(int pidfd)
{
    enum { WANTS_EXIT = 1 << 3 };
    struct {
        uint64_t mask, cgroup;
        uint32_t ids[11];
        int32_t status;
    } info = {.mask = WANTS_EXIT};
    return ioctl(pidfd, _IOWR(0xFF, 11, info), &info) == 0 && (info.mask & WANTS_EXIT) ? info.status
                                                                                       : 0;
}

/* The rank closes its socket as it exits. /proc has its signal until its parent has reaped it. */
void step_rank_name_end(int pidfd, pid_t pid, char *text, size_t text_bytes)
{
    int status = process_killed_status(pid);
    for (int look = 0; status == 0 && look < END_LOOKS; look++)
        if ((status = read_reaped_status(pidfd)) == 0)
            sleep_ns(END_LOOK_NS);
    text[0] = '\0';
    if (status != 0)
        notice_name_end(WEXITSTATUS(status), WIFSIGNALED(status) ? WTERMSIG(status) : 0, text,
                        text_bytes);
}

void step_rank_close(struct step_rank *step)
{
    keeper_call_end(&step->ended_call);
}

int step_rank_publish_files(const struct step_rank *step, const char *run, int rank,
                            const struct script_part *part, struct error *error)
{
    char name[64], folder[PATH_MAX], path[PATH_MAX];
    const struct script_blob *blob = part ? &part->blobs[SCRIPT_FILES_BLOB] : NULL;
    int code = file_join(folder, sizeof folder, run, "files", error);
    if (code == ONWARD_OK) /* The folder will hold bytes of the user's files. */
        (void)mkdir(folder, 0700);
    snprintf(name, sizeof name, "files/%lld/records", (long long)step->number);
    if (code == ONWARD_OK)
        code = file_join(folder, sizeof folder, run, name, error);
    if (code == ONWARD_OK)
        code = file_make_directories(folder, error);
    snprintf(name, sizeof name, "%d", rank);
    if (code == ONWARD_OK)
        code = file_join(path, sizeof path, folder, name, error);
    return code == ONWARD_OK
               ? file_replace_unsynced(path, blob ? (const char *)part + blob->offset : "",
                                       blob ? blob->size : 0, NULL, error)
               : code;
}
