/* copies_faults.c - see copies_faults.h. */
#include "runtime/state/copies_faults.h"

#include "runtime/state/state.h"

const char copies_faults_advice[] = "the copies stay: resume with the program and the arguments of "
                                    "before, or with another --local-dir";

/* A missing copy ranks lowest, because the member that removed it reports the cause. A mismatch
 * with the program ranks highest, because it ends the task. */
static int weight(int code)
{
    return code == ONWARD_OK              ? 0
           : code == ONWARD_ERR_NOT_FOUND ? 1
           : code == ONWARD_ERR_INPUT     ? 3
                                          : 2;
}

void copies_faults_add(struct copies_faults *faults, struct onward *ow, const struct copy_id *id,
                       const struct error *error)
{
    struct saved_place place = handle_place(ow);
    bool is_news = error->code != ONWARD_ERR_NOT_FOUND;
    faults->count += is_news;
    if (weight(error->code) > weight(faults->error.code))
        faults->error = *error;
    if (error->code == ONWARD_ERR_CORRUPT)
        copy_remove(&place, id);
    else if (is_news && error->code != ONWARD_ERR_INPUT &&
             unread_note_copy(ow, id, error->text) != ONWARD_OK)
        faults->error.code = ONWARD_ERR_MEMORY; /* an unnoted copy is retried for ever */
}

int copies_faults_report(const struct copies_faults *faults, struct onward *ow)
{
    const struct error *first = &faults->error;
    if (first->code == ONWARD_ERR_INPUT)
        return error_set(&ow->error, first->code, "%.500s; %s", first->text, copies_faults_advice);
    if (faults->count > 1)
        return error_set(&ow->error, first->code,
                         "%u local copies cannot be used, the first: %.400s", faults->count,
                         first->text);
    return first->code == ONWARD_OK ? ONWARD_OK
                                    : error_set(&ow->error, first->code, "%s", first->text);
}
