/* farm_appends.h - finds the rows that an interrupted command has appended twice. This code runs in
 * the runner.
 *
 * The processes of a command list the files that they open to append (base/append_list.h). If such
 * a file has grown since an earlier attempt opened it, and the repeat appends to it too, the task
 * has a doubt (base/doubt.h). Two kinds of commands are spared:
 *
 * - One that had not written yet, as `compute >>shared', whose file others have made longer. The
 *   runner sees that by the descriptor's offset, as it ends the command.
 * - One that continues its work. A repeat may do so if it reads a file that has changed during the
 *   earlier attempt, or if it appends binary data. The task then has a doubt only if bytes recur.
 *
 * The rows are not taken out, because neither the bytes of one writer nor the command's own saved
 * state are known. */
#ifndef FARM_FARM_APPENDS_H
#define FARM_FARM_APPENDS_H

#include "base/texts.h"
#include "host/runner/runner.h"

/* Sets the variable that leads the command's processes to their list. */
void farm_appends_begin(const char *run, uint32_t subtask, struct texts *environment);
/* The callbacks of struct runner_settings. */
void farm_appends_interrupt(void *settings);
void farm_appends_end(void *settings, const struct runner_result *result, bool was_interrupted);

#endif
