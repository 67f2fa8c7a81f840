/* verb.h - the verbs of the command. A verb gets its own argv (argv[0] is its name) and returns the
 * exit status. */
#ifndef LAUNCH_VERB_H
#define LAUNCH_VERB_H

struct verb {
    const char *name;
    const char *summary;
    int (*run)(int argc, char **argv);
};

/* Looks up a verb in a table that ends with a NULL name. Prints an error and returns NULL if there
 * is none. */
const struct verb *verb_find(const struct verb *verbs, const char *name);
/* Lists the verbs, or shows the manual of the verb that argv[1] names. */
int verb_help(const struct verb *verbs, int argc, char **argv);

/* Prints the completions of the last word of a command line (complete.c). */
int complete(const struct verb *verbs, int argc, char **argv);

int verb_run(int argc, char **argv);
int verb_train(int argc, char **argv);
int verb_farm(int argc, char **argv);
int verb_gang(int argc, char **argv);
int verb_resume(int argc, char **argv);
int verb_submit(int argc, char **argv);
int verb_join(int argc, char **argv);
int verb_gc(int argc, char **argv);
int verb_import(int argc, char **argv);
int verb_predict(int argc, char **argv);
int verb_status(int argc, char **argv);
int verb_stop(int argc, char **argv);
int verb_scale(int argc, char **argv);
int verb_drain(int argc, char **argv);
int verb_undrain(int argc, char **argv);
int verb_checkpoint(int argc, char **argv);
int verb_ckpt(int argc, char **argv);
int verb_remove(int argc, char **argv);
int verb_top(int argc, char **argv);
int verb_report(int argc, char **argv);
int verb_drill(int argc, char **argv);
int verb_doctor(int argc, char **argv);

/* Runs onward-train to check the config and its data. run_directory belongs to the task being
 * resumed, or is NULL. Returns 0, or prints one error line and returns the exit status. */
int train_check(const char *config, const char *run_directory);

#endif
