# src/launch/verbs: one file a verb.
liblaunch_la_SOURCES += \
	src/launch/verbs/checkpoint_change.c \
	src/launch/verbs/checkpoint_verb.h \
	src/launch/verbs/complete.c \
	src/launch/verbs/join_check.c \
	src/launch/verbs/join_check.h \
	src/launch/verbs/new_task.c \
	src/launch/verbs/new_task.h \
	src/launch/verbs/standing.c \
	src/launch/verbs/standing.h \
	src/launch/verbs/task_options.c \
	src/launch/verbs/task_options.h \
	src/launch/verbs/verb.h \
	src/launch/verbs/verb_ask.c \
	src/launch/verbs/verb_ckpt.c \
	src/launch/verbs/verb_farm.c \
	src/launch/verbs/verb_gang.c \
	src/launch/verbs/verb_gc.c \
	src/launch/verbs/verb_help.c \
	src/launch/verbs/verb_import.c \
	src/launch/verbs/verb_join.c \
	src/launch/verbs/verb_lineup.c \
	src/launch/verbs/verb_predict.c \
	src/launch/verbs/verb_remove.c \
	src/launch/verbs/verb_resume.c \
	src/launch/verbs/verb_run.c \
	src/launch/verbs/verb_status.c \
	src/launch/verbs/verb_submit.c \
	src/launch/verbs/verb_train.c \
	src/launch/verbs/verb_train.h
