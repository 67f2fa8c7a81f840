# src/core/pace: which workers are slow, and what is done about them.
libcore_la_SOURCES += \
	src/core/pace/beliefs.c \
	src/core/pace/internal.h \
	src/core/pace/pace.c \
	src/core/pace/pace.h \
	src/core/pace/removal.c \
	src/core/pace/shares.c \
	src/core/pace/shares.h
