/* rank_address.h - chooses MASTER_ADDR and MASTER_PORT, where the ranks meet. */
#ifndef FIXED_RANKS_RANK_ADDRESS_H
#define FIXED_RANKS_RANK_ADDRESS_H

#include "fixed_ranks/command/rank_settings.h"

/* Returns a TCP port that is free now, or 0. */
uint32_t rank_free_port(void);
/* Writes the address of rank 0's host, in RANK_ADDRESS_BYTES. */
void rank_find_address(const char *host, bool is_only, char *address);

#endif
