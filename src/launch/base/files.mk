# src/launch/base: what every verb needs: words, children, options, programs.
liblaunch_la_SOURCES += \
	src/launch/base/child.c \
	src/launch/base/child.h \
	src/launch/base/find.c \
	src/launch/base/find.h \
	src/launch/base/help.c \
	src/launch/base/help.h \
	src/launch/base/library_use.c \
	src/launch/base/library_use.h \
	src/launch/base/nearest.c \
	src/launch/base/nearest.h \
	src/launch/base/option_list.c \
	src/launch/base/option_list.h \
	src/launch/base/options.c \
	src/launch/base/options.h \
	src/launch/base/pager.c \
	src/launch/base/pager.h \
	src/launch/base/processes.c \
	src/launch/base/processes.h \
	src/launch/base/python_imports.c \
	src/launch/base/python_imports.h \
	src/launch/base/python_use.c \
	src/launch/base/python_use.h \
	src/launch/base/quick.c \
	src/launch/base/quick.h \
	src/launch/base/quote.c \
	src/launch/base/quote.h \
	src/launch/base/say.c \
	src/launch/base/say.h \
	src/launch/base/words.h
