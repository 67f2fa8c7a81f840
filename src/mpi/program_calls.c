/* program_calls.c - see program_calls.h. */
#include "mpi/program_calls.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "mpi/setup_record.h"
#include "mpi/transport_internal.h"

/* These two only show which libraries the program has. */
extern void Cblacs_gridinit(void) __attribute__((weak, visibility("default")));
extern void onward_grid_run(void) __attribute__((weak, visibility("default")));

enum { MOST_WORLDS = 8 };

/* The data are static because MPI's functions take no context argument. */
static struct {
    struct program_listener listener;
    const MPI_Comm *world, *self; /* the lasting replacements, or NULL */
    MPI_Comm team;
    MPI_Comm members; /* 0 while they are those of MPI_COMM_WORLD */
    bool in_step, team_is_world;
    atomic_bool is_intercepted, is_revoked, knows_real_world, has_miscounted, has_derived;
    MPI_Comm worlds[MOST_WORLDS]; /* the setup's duplicates of MPI_COMM_WORLD, or 0 */
} program;

static struct {
    pthread_mutex_t mutex;
    MPI_Comm *list;
    size_t count;
} derived = {.mutex = PTHREAD_MUTEX_INITIALIZER};

void program_listen(struct program_listener listener)
{
    program.listener = listener;
}

void program_begin_step(MPI_Comm team, bool is_world)
{
    program.team = team;
    program.team_is_world = is_world;
    program.in_step = true;
    atomic_store_explicit(&program.is_revoked, false, memory_order_relaxed);
}

void program_end_step(void)
{
    program.in_step = false;
}

void program_replace_world(const MPI_Comm *world, const MPI_Comm *self)
{
    program.world = world;
    program.self = self;
}

void program_replace_members(MPI_Comm members)
{
    program.members = members;
}

bool program_has_miscounted(void)
{
    return program.has_miscounted;
}

bool program_uses_bare_blacs(void)
{
    return program.has_derived && Cblacs_gridinit && !onward_grid_run;
}

bool program_step_is_revoked(void)
{
    return program.in_step && program.is_revoked;
}

/* onward's own programs have no wrappers, and always leave a discarded step. */
void program_note_error(int code, bool is_mistake)
{
    char text[MPI_MAX_ERROR_STRING] = "";
    int length;
    if (!program.in_step || !program.is_intercepted || !program.listener.fails)
        return;
    if (is_mistake)
        MPI_Error_string(code, text, &length);
    program.listener.fails(program.listener.context, is_mistake ? text : NULL);
}

void program_note_abort(int status)
{
    if (program.listener.aborts)
        program.listener.aborts(program.listener.context, status);
}

MPI_Comm program_lasting_comm(MPI_Comm comm)
{
    if (!program.world)
        return comm;
    return comm == MPI_COMM_WORLD ? *program.world : comm == MPI_COMM_SELF ? *program.self : comm;
}

/* A loss may have left the program without a communicator that it wanted to derive. A call on
 * MPI_COMM_NULL is fatal, and one on the revoked team only fails. */
MPI_Comm program_comm(MPI_Comm comm)
{
    if (program.world || !program.in_step)
        return program_lasting_comm(comm);
    bool is_team = comm == MPI_COMM_WORLD ? program.team_is_world && !program.knows_real_world
                                          : comm == MPI_COMM_NULL && program.is_revoked;
    return is_team ? program.team : comm;
}

static MPI_Comm *find_world(MPI_Comm comm)
{
    for (MPI_Comm *each = program.worlds; each < program.worlds + MOST_WORLDS; each++)
        if (*each == comm)
            return each;
    return NULL;
}

bool program_is_world(MPI_Comm comm)
{
    return !program.world && (comm == MPI_COMM_WORLD || find_world(comm));
}

MPI_Comm program_comm_of_call(MPI_Comm comm, const char *call)
{
    if (setup_is_running() && program_is_world(comm))
        setup_note_other_call(call);
    return program_comm(comm);
}

MPI_Comm program_comm_of_collective(MPI_Comm comm, const char *call)
{
    comm = program_comm_of_call(comm, call);
    if (!program.in_step || comm == program.team || !program_is_world(comm))
        return comm;
    program.listener.awaits_controller(program.listener.context, call);
    return program.team;
}

MPI_Comm program_comm_of_barrier(MPI_Comm comm)
{
    return program.members && !program.in_step && program_is_world(comm)
               ? program.members
               : program_comm_of_collective(comm, "MPI_Barrier");
}

MPI_Comm program_comm_to_count(MPI_Comm comm, bool asks_size)
{
    if (!program.is_intercepted) /* The transport makes the first such call. */
        program.is_intercepted = true;
    comm = program_comm(comm);
    if (asks_size && setup_is_running() && program_is_world(comm))
        setup_note_size_question();
    if (comm == MPI_COMM_WORLD && !program.in_step)
        program.knows_real_world = true;
    else if (comm == MPI_COMM_WORLD && asks_size && program.team_is_world)
        program.has_miscounted = true;
    return comm;
}

static size_t find_derived(MPI_Comm comm)
{
    size_t index = 0;
    while (index < derived.count && derived.list[index] != comm)
        index++;
    return index;
}

static bool is_guarded(MPI_Comm comm)
{
    char name[MPI_MAX_OBJECT_NAME] = "";
    int length;
    return PMPI_Comm_get_name(comm, name, &length) == MPI_SUCCESS &&
           strcmp(name, GUARDED_COMM_NAME) == 0;
}

int program_note_duplicate(int code, MPI_Comm parent, MPI_Comm *made)
{
    bool is_of_setup = code == MPI_SUCCESS && setup_is_running() && program_is_world(parent);
    if (is_of_setup && !program_is_world(*made) && find_world(0))
        *find_world(0) = *made;
    else if (is_of_setup && !program_is_world(*made))
        setup_note_other_call("MPI_Comm_dup too often");
    return program_note_derived(code, parent, made);
}

/* Without memory the communicator is not revoked, and the time limit of the change ends a wait. */
int program_note_derived(int code, MPI_Comm parent, MPI_Comm *made)
{
    if (!program.in_step || program.world || !made)
        return code;
    if (code != MPI_SUCCESS)
        *made = MPI_COMM_NULL;
    parent = program_comm(parent);
    if (*made == MPI_COMM_NULL || is_guarded(parent))
        return code;
    pthread_mutex_lock(&derived.mutex);
    bool is_new = (parent == program.team || find_derived(parent) < derived.count) &&
                  find_derived(*made) == derived.count;
    MPI_Comm *grown = is_new ? realloc(derived.list, (derived.count + 1) * sizeof(MPI_Comm)) : NULL;
    if (grown) {
        derived.list = grown;
        derived.list[derived.count++] = *made;
        program.has_derived = true;
    }
    pthread_mutex_unlock(&derived.mutex);
    return code;
}

bool program_may_free(MPI_Comm comm)
{
    if (program_step_is_revoked())
        return false;
    if (find_world(comm))
        *find_world(comm) = 0;
    pthread_mutex_lock(&derived.mutex);
    size_t index = find_derived(comm);
    if (index < derived.count)
        derived.list[index] = derived.list[--derived.count];
    pthread_mutex_unlock(&derived.mutex);
    return true;
}

void program_revoke_derived(void)
{
    program.is_revoked = true;
    pthread_mutex_lock(&derived.mutex);
    while (derived.count > 0)
        transport_revoke(derived.list[--derived.count]);
    pthread_mutex_unlock(&derived.mutex);
}
