/* relays.c - members that outlive their programs, and get successors late, or never. */
#include "world.h"

static void start_program(struct world *world, struct program *program)
{
    uint32_t kind = world_below(world, 100);
    program->is_forsaken = kind < 10;
    program->ready_in = kind < 15 ? 0 : 1 + world_below(world, 12);
}

void relays_begin(struct world *world)
{
    world->has_relays = !world->policy.sharded && world_chance(world, 40);
    world->is_kept = !world->policy.sharded && world_chance(world, 70);
    for (uint32_t i = 1; i < world->process_count && world->has_relays; i++) {
        struct program *program = &world->processes[i].program;
        program->is_missing = program->was_missing = world_chance(world, 15);
        if (program->is_missing)
            start_program(world, program);
    }
}

bool relays_lose(struct world *world, uint32_t index)
{
    struct process *process = &world->processes[index];
    struct program *program = &process->program;
    if (!world->has_relays || process->dedicated || process->id == 0 || program->is_missing)
        return false;
    world_say(world, "! the program of process %u (member %u) dies", index, process->id);
    program->is_missing = true;
    program->has_died |= !program->was_missing;
    world->change_due |= program->has_died;
    if (world->policy.replace == REPLACE_SPAWN || !program->has_died)
        start_program(world, program);
    return true;
}

void relays_run(struct world *world)
{
    for (uint32_t i = 0; i < world->process_count && world->has_relays; i++) {
        struct program *program = &world->processes[i].program;
        if (program->ready_in > 0 && --program->ready_in == 0)
            program->is_missing = false;
        if (world->processes[i].alive && program->was_missing && !program->is_missing)
            world_send(world, i, (struct controller_event){.type = EVENT_OCCUPIED});
    }
}

void relays_tell_losses(struct world *world)
{
    for (uint32_t i = 0; i < world->process_count && !world->ended; i++) {
        struct process *process = &world->processes[i];
        struct controller_event event = {
            .type = EVENT_VACATED, .member = process->id, .step = process->step};
        if (!process->alive || !process->program.has_died)
            continue;
        process->program.has_died = false;
        process->program.is_forsaken |= world->policy.replace != REPLACE_SPAWN;
        process->id = controller_next_member_id(world->core);
        process->given_rank = -1;
        if (world_feed(world, event) != 0)
            world_fail(world, "the death of the program of member %u was refused", event.member);
    }
}
