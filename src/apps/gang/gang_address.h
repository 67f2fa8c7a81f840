/* gang_address.h - chooses MASTER_ADDR and MASTER_PORT, where the ranks meet. */
#ifndef GANG_GANG_ADDRESS_H
#define GANG_GANG_ADDRESS_H

#include "apps/gang/gang.h"

/* Returns a TCP port that is free now, or 0. */
uint32_t gang_free_port(void);
/* Writes the address of rank 0's host, in GANG_ADDRESS_BYTES. */
void gang_find_address(const char *host, bool is_only, char *address);

#endif
