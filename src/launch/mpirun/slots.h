/* slots.h - the hosts of a line, and how many ranks each of them takes. */
#ifndef LAUNCH_SLOTS_H
#define LAUNCH_SLOTS_H

#include "launch/mpirun/line.h"

/* Joins the values of --host into a list NAME:SLOTS,... that the line owns. As for mpirun, a host
 * has one slot for each time it is named without a number. */
int slots_of_named_hosts(struct mpirun_line *line, char **hosts, struct error *error);

/* Gives each host of the list *hosts as many slots as the line's placement puts ranks there, so
 * that a restart on fewer hosts asks for no more than fit. The line owns the new list. An empty
 * list stands for this host. If *workers is 0, it may be set to the number that mpirun would start.
 */
int slots_fit(struct mpirun_line *line, const struct command_settings *command, char **hosts,
              uint32_t *workers, struct error *error);

/* Refuses too few slots. */
int slots_check(uint32_t slots, uint32_t ranks, struct error *error);
/* As mpirun does, spreads the ranks that find no slot evenly, and the rest over the first hosts. */
void slots_add(struct hosts *list, uint32_t workers);

#endif
