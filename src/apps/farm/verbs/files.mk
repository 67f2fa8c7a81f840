# src/apps/farm/verbs: onward farm, and what the other verbs need to know of a farm.
libcli_la_SOURCES += \
	src/apps/farm/verbs/farm_conclude.c \
	src/apps/farm/verbs/farm_conclude.h \
	src/apps/farm/verbs/farm_foreign.c \
	src/apps/farm/verbs/farm_foreign.h \
	src/apps/farm/verbs/farm_options.c \
	src/apps/farm/verbs/farm_options.h \
	src/apps/farm/verbs/farm_report.c \
	src/apps/farm/verbs/farm_report.h \
	src/apps/farm/verbs/verb_farm.c
