/* copies_faults.h - the copies that a restore could not use, and the one error that it reports. */
#ifndef RUNTIME_COPIES_FAULTS_H
#define RUNTIME_COPIES_FAULTS_H

#include "runtime/member/handle.h"
#include "store/checkpoint/copy.h"

struct copies_faults {
    uint32_t count;     /* of copies that could not be used */
    struct error error; /* the gravest */
};

/* Notes a copy, and removes it only if it is damaged. After an I/O error, a lack of memory or a
 * mismatch with the program, a later start may still read it. */
void copies_faults_add(struct copies_faults *faults, struct onward *ow, const struct copy_id *id,
                       const struct error *error);
/* Returns ONWARD_OK if there were none, and otherwise sets ow->error. */
int copies_faults_report(const struct copies_faults *faults, struct onward *ow);

/* for an error that leaves the copies as they are */
extern const char copies_faults_advice[];

#endif
