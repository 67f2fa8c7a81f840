/* setup_record.c - see setup_record.h. The record has a head and the packed data for each call. */
#ifndef _GNU_SOURCE
#define _GNU_SOURCE 1 /* memfd_create */
#endif
#include "mpi/setup_record.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/memory.h"
#include "base/say.h"
#include "base/write_all.h"
#include "mpi/ulfm.h"

/* The record must not take the memory that the program is about to need. */
enum { CHUNK_BYTES = 1 << 22, MEMORY_DIVISOR = 4, NAME_BYTES = 24 };

struct head {
    char name[NAME_BYTES];
    uint64_t bytes;
};

/* The data are static because MPI's functions take no context argument. */
static struct {
    bool has_ended, is_replay, has_asked_size, has_other_call;
    int suspensions;
    int rank, size; /* that a spawned process plays */
    int file;
    uint64_t bytes, replayed_bytes; /* A process without the file counts the bytes too. */
    struct setup_call call;         /* that is under way */
    const char *scatter;
    char obstacle[SETUP_OBSTACLE_BYTES];
} setup = {.file = -1};

bool setup_is_running(void)
{
    return !setup.has_ended && setup.suspensions == 0;
}

void setup_suspend(void)
{
    setup.suspensions++;
}

void setup_resume(void)
{
    setup.suspensions--;
}

static void drop_file(void)
{
    if (setup.file >= 0)
        close(setup.file);
    setup.file = -1;
}

void setup_note_obstacle(const char *reason)
{
    if (!*setup.obstacle)
        snprintf(setup.obstacle, sizeof setup.obstacle, "%s", reason);
    drop_file();
}

/* Only the death of a process by a signal reaches the controller at once. */
_Noreturn static void leave_replay(const char *call, uint64_t bytes)
{
    struct head head = {"no further call", 0};
    (void)setup_read_record(setup.replayed_bytes, &head, sizeof head);
    say("the setup of a spawned process makes %s (%llu bytes), expected %s (%llu bytes) as in the "
        "first start",
        call, (unsigned long long)bytes, head.name, (unsigned long long)head.bytes);
    raise(SIGKILL);
    abort();
}

void setup_note_other_call(const char *name)
{
    char reason[SETUP_OBSTACLE_BYTES];
    if (setup.is_replay)
        leave_replay(name, 0);
    setup.has_other_call = true;
    if (strstr(name, "catter"))
        setup.scatter = name;
    snprintf(reason, sizeof reason, "the setup calls %s on MPI_COMM_WORLD", name);
    setup_note_obstacle(reason);
}

void setup_note_size_question(void)
{
    setup.has_asked_size = true;
}

void setup_answer_count(bool asks_size, int *count)
{
    if (setup.is_replay && setup.suspensions == 0)
        *count = asks_size ? setup.size : setup.rank;
}

int setup_world_size(void)
{
    MPI_Group group;
    if (setup.size > 0)
        return setup.size;
    setup_suspend(); /* MPI_Comm_size would count as the program's question. */
    MPI_Comm_group(MPI_COMM_WORLD, &group);
    MPI_Group_size(group, &setup.size);
    MPI_Group_free(&group);
    setup_resume();
    return setup.size;
}

bool setup_read_record(uint64_t offset, void *bytes, size_t size)
{
    return pread(setup.file, bytes, size, (off_t)offset) == (ssize_t)size;
}

bool setup_append_record(const void *bytes, size_t size)
{
    if (setup.bytes == 0)
        setup.file = memfd_create("onward-setup", MFD_CLOEXEC);
    setup.bytes += size;
    return write_all(setup.file, bytes, size);
}

static bool replay_bytes(void *bytes, size_t size)
{
    setup.replayed_bytes += size;
    return setup_read_record(setup.replayed_bytes - size, bytes, size);
}

/* Moves elements between the program and the record. MPI packs at most 2 GiB in one call. */
static bool move_elements(char *data, int count, MPI_Datatype type, MPI_Aint extent, int size)
{
    int most = size < CHUNK_BYTES ? CHUNK_BYTES / size : 1;
    char *chunk = malloc((size_t)(count < most ? count : most) * (size_t)size + 1);
    bool is_fine = chunk != NULL;
    for (int64_t done = 0; is_fine && done < count; done += most) {
        int part = count - done < most ? (int)(count - done) : most, bytes = part * size, used = 0;
        char *first = data + done * extent;
        if (setup.is_replay)
            is_fine = replay_bytes(chunk, (size_t)bytes) &&
                      MPI_Unpack(chunk, bytes, &used, first, part, type, MPI_COMM_SELF) == 0;
        else
            is_fine = MPI_Pack(first, part, type, chunk, bytes, &used, MPI_COMM_SELF) == 0 &&
                      setup_append_record(chunk, (size_t)bytes);
    }
    free(chunk);
    return is_fine;
}

static int count_pieces(const struct setup_call *call)
{
    return call->type == MPI_DATATYPE_NULL ? 0 : call->is_of_each_rank ? setup_world_size() : 1;
}

static bool move_pieces(const struct setup_call *call, uint64_t bytes)
{
    MPI_Aint lowest, extent;
    int size;
    if (bytes == 0)
        return true;
    bool is_fine = MPI_Type_get_extent(call->type, &lowest, &extent) == MPI_SUCCESS &&
                   MPI_Type_size(call->type, &size) == MPI_SUCCESS && size > 0;
    for (int i = 0; is_fine && i < count_pieces(call); i++) {
        int64_t offset = call->counts ? call->offsets[i] : (int64_t)i * call->count;
        is_fine =
            move_elements((char *)call->data + offset * extent,
                          call->counts ? call->counts[i] : call->count, call->type, extent, size);
    }
    return is_fine;
}

static struct head describe(const struct setup_call *call)
{
    struct head head = {.bytes = 0};
    MPI_Count size = 0;
    snprintf(head.name, sizeof head.name, "%s", call->name);
    if (count_pieces(call) > 0)
        MPI_Type_size_x(call->type, &size);
    for (int i = 0; i < count_pieces(call); i++)
        head.bytes += (uint64_t)size * (uint64_t)(call->counts ? call->counts[i] : call->count);
    return head;
}

bool setup_replays(struct setup_call call)
{
    struct head recorded;
    if (call.receiver != 0)
        setup_note_other_call(call.name);
    if (!setup.is_replay) {
        setup.call = call;
        setup_suspend(); /* A profiler makes the call again, by its name with PMPI_. */
        return false;
    }
    struct head head = describe(&call);
    if (!setup_read_record(setup.replayed_bytes, &recorded, sizeof recorded) ||
        memcmp(&head, &recorded, sizeof head) != 0)
        leave_replay(call.name, head.bytes);
    setup.replayed_bytes += sizeof head;
    if (!move_pieces(&call, head.bytes))
        leave_replay(call.name, head.bytes);
    return true;
}

static bool is_recorder(void)
{
    const char *local_rank = getenv("OMPI_COMM_WORLD_LOCAL_RANK");
    return !*setup.obstacle && ulfm_is_on() && (!local_rank || !strcmp(local_rank, "0"));
}

int setup_note_result(int code)
{
    struct head head = code == MPI_SUCCESS ? describe(&setup.call) : (struct head){.bytes = 0};
    if (code != MPI_SUCCESS)
        setup_note_obstacle("a call of the setup on MPI_COMM_WORLD has failed");
    else if (!is_recorder())
        setup.bytes += sizeof head + head.bytes;
    else if ((head.bytes > CHUNK_BYTES &&
              head.bytes > memory_available_bytes("") / MEMORY_DIVISOR) ||
             !setup_append_record(&head, sizeof head) || !move_pieces(&setup.call, head.bytes))
        setup_note_obstacle("a host has no memory for a copy of what the setup broadcasts");
    setup_resume();
    return code;
}

void setup_begin_replay(int rank, int size)
{
    setup.is_replay = true;
    setup.rank = rank;
    setup.size = size;
}

void setup_end(void)
{
    if (!setup.has_ended && setup.is_replay && setup.replayed_bytes < setup.bytes)
        leave_replay("no further call", 0);
    setup.has_ended = true;
}

const char *setup_obstacle(void)
{
    return setup.obstacle;
}

const char *setup_find_scatter(void)
{
    return setup.scatter;
}

bool setup_may_depend_on_rank(void)
{
    return setup.has_asked_size || setup.has_other_call;
}

uint64_t setup_record_bytes(void)
{
    return setup.bytes;
}

int setup_record_file(void)
{
    return setup.file;
}

/* The holder may have died, and another process may have its ID. */
bool setup_share_record(pid_t holder, int file)
{
    char path[64];
    struct stat status;
    snprintf(path, sizeof path, "/proc/%ld/fd/%d", (long)holder, file);
    int own = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (own < 0)
        return false;
    if (fstat(own, &status) != 0 || status.st_nlink != 0 ||
        (uint64_t)status.st_size != setup.bytes) {
        close(own);
        return false;
    }
    drop_file();
    setup.file = own;
    return true;
}
