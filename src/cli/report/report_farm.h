/* report_farm.h - how the commands of a farm went: how many failed, how long they took. */
#ifndef LAUNCH_REPORT_FARM_H
#define LAUNCH_REPORT_FARM_H

#include <jansson.h>

/* Returns the facts of the farm in the run directory `run`, or JSON null if it has no commands. */
json_t *report_farm(const char *run);

#endif
