# src/farm/journal: how each command of a farm ended.
libstore_la_SOURCES += \
	src/farm/journal/journal.c \
	src/farm/journal/journal.h \
	src/farm/journal/journal_again.c \
	src/farm/journal/journal_again.h \
	src/farm/journal/journal_row.c \
	src/farm/journal/journal_row.h \
	src/farm/journal/journal_tally.c \
	src/farm/journal/journal_tally.h
liblaunch_la_SOURCES += \
	src/farm/journal/farm_log.c \
	src/farm/journal/farm_log.h \
	src/farm/journal/farm_print.c \
	src/farm/journal/farm_print.h
