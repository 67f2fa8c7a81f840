/* verb_train.h - the check that onward train shares with onward resume. */
#ifndef LAUNCH_VERB_TRAIN_H
#define LAUNCH_VERB_TRAIN_H

/* Runs onward-train to check the config and its data. run_directory belongs to the task being
 * resumed, or is NULL. Returns 0, or prints one error line and returns the exit status. */
int train_check(const char *config, const char *run_directory);

#endif
