/* node_range.h - reads the nodes of a growing task, as sbatch's -N takes them. */
#ifndef CLI_NODE_RANGE_H
#define CLI_NODE_RANGE_H

#include "core/supervisor/demand.h"

/* Reads N or MIN-MAX, and refuses any other text as a value of `option`. */
struct node_range node_range_read(const char *option, const char *text);

#endif
