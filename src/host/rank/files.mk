# src/host/rank: onward-rank, the parent of the program of one rank.
libhost_la_SOURCES += \
	src/host/rank/rank_report.c \
	src/host/rank/rank_report.h \
	src/host/rank/rank_setup.c \
	src/host/rank/rank_setup.h \
	src/host/rank/ranks.c \
	src/host/rank/ranks.h
# onward-rank is started once a rank, so it links no more than it needs.
onward_rank_CPPFLAGS = $(libhost_la_CPPFLAGS)
onward_rank_LDADD = libhost.la libbase.la
onward_rank_SOURCES = src/host/rank/rank_main.c src/store/io/file.c
