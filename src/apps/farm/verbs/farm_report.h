/* farm_report.h - how the commands of a farm went, for onward report. */
#ifndef FARM_FARM_REPORT_H
#define FARM_FARM_REPORT_H

#include <jansson.h>

/* Adds the key "farm". Its value is null if the run directory `run` has no commands. */
void farm_report(const char *run, json_t *facts);

#endif
