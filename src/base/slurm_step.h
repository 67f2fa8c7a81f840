/* slurm_step.h - tells a job step of Slurm from the job's script. */
#ifndef BASE_SLURM_STEP_H
#define BASE_SLURM_STEP_H

#include <stdbool.h>
#include <stdint.h>
#include <stdlib.h>

/* Since 26.05 the script has the variable too, with the number of the batch step. */
static inline bool slurm_is_in_step(void)
{
    const char *text = getenv("SLURM_STEP_ID");
    return text && (uint32_t)strtoll(text, NULL, 10) != UINT32_C(0xfffffffb);
}

#endif
