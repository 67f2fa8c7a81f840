/* farm_worker.h - the worker's side of a farm. free() releases a worker. */
#ifndef FARM_FARM_WORKER_H
#define FARM_FARM_WORKER_H

#include "apps/farm/farm.h"
#include "apps/frame/member.h"

struct farm_worker;
struct farm_worker *farm_worker_create(struct runner *runner);
void farm_take_answer(void *context, const void *bytes, size_t size);
void farm_changed(void *context); /* an epoch opened */
/* onward_next calls this while it waits. */
void farm_idle(void *context);
/* Runs subtasks until the task ends; rank 0 then writes the result files. Returns the last result
 * of onward_next. */
int farm_work(struct member *member);

#endif
