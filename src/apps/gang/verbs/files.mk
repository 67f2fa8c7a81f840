# src/apps/gang/verbs: onward gang, and its exit status.
libcli_la_SOURCES += \
	src/apps/gang/verbs/gang_conclude.c \
	src/apps/gang/verbs/gang_conclude.h \
	src/apps/gang/verbs/verb_gang.c
