# src/apps/farm/journal: how each command of a farm ended.
libfarmfiles_la_SOURCES += \
	src/apps/farm/journal/farm_log.c \
	src/apps/farm/journal/farm_log.h \
	src/apps/farm/journal/farm_print.c \
	src/apps/farm/journal/farm_print.h \
	src/apps/farm/journal/journal.c \
	src/apps/farm/journal/journal.h \
	src/apps/farm/journal/journal_again.c \
	src/apps/farm/journal/journal_again.h \
	src/apps/farm/journal/journal_row.c \
	src/apps/farm/journal/journal_row.h \
	src/apps/farm/journal/journal_tally.c \
	src/apps/farm/journal/journal_tally.h
