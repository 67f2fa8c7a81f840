/* handle.c - see handle.h. */
#define _GNU_SOURCE 1 /* RTLD_DEFAULT, before glibc 2.36 */
#include "runtime/member/handle.h"

#include <dlfcn.h>
#include <stdio.h>

#include "base/element.h"

uint64_t handle_type_bytes(int type)
{
    return element_of(type)->bytes;
}

struct checkpoint_id handle_checkpoint_id(const struct onward *ow, int64_t epoch, int64_t step)
{
    struct checkpoint_id id = {"", ow->run.incarnation, epoch, step};
    snprintf(id.task, sizeof id.task, "%s", ow->options.task);
    return id;
}

struct saved_place handle_place(const struct onward *ow)
{
    return (struct saved_place){ow->options.local_directory, ow->options.task, ow->run.number};
}

void handle_await_disk(void)
{
    sleep_ns(duration_ns(1));
}

void handle_end_setup(void)
{
    static bool has_ended;
    void (*end)(void) = NULL;
    if (!has_ended)
        *(void **)&end = dlsym(RTLD_DEFAULT, "onward_files_end_first_inputs");
    has_ended = true;
    if (end)
        end();
}
