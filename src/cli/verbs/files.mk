# src/cli/verbs: one file a verb.
libcli_la_SOURCES += \
	src/cli/verbs/app.h \
	src/cli/verbs/checkpoint_change.c \
	src/cli/verbs/checkpoint_verb.h \
	src/cli/verbs/complete.c \
	src/cli/verbs/join_check.c \
	src/cli/verbs/join_check.h \
	src/cli/verbs/mpich_line.c \
	src/cli/verbs/mpich_line.h \
	src/cli/verbs/new_task.c \
	src/cli/verbs/new_task.h \
	src/cli/verbs/protection.c \
	src/cli/verbs/protection.h \
	src/cli/verbs/srun_line.c \
	src/cli/verbs/srun_line.h \
	src/cli/verbs/standing.c \
	src/cli/verbs/standing.h \
	src/cli/verbs/task_options.c \
	src/cli/verbs/task_options.h \
	src/cli/verbs/verb.h \
	src/cli/verbs/verb_ask.c \
	src/cli/verbs/verb_attach.c \
	src/cli/verbs/verb_ckpt.c \
	src/cli/verbs/verb_gc.c \
	src/cli/verbs/verb_help.c \
	src/cli/verbs/verb_job_step.c \
	src/cli/verbs/verb_join.c \
	src/cli/verbs/verb_launchers.c \
	src/cli/verbs/verb_lineup.c \
	src/cli/verbs/verb_remove.c \
	src/cli/verbs/verb_resume.c \
	src/cli/verbs/verb_run.c \
	src/cli/verbs/verb_stacks.c \
	src/cli/verbs/verb_status.c \
	src/cli/verbs/verb_submit.c \
	src/cli/verbs/verb_torchrun.c
