# src/cli: the command onward.
noinst_LTLIBRARIES += libcli.la
libcli_la_CPPFLAGS = $(liblaunch_la_CPPFLAGS) $(NCURSES_CFLAGS)
libcli_la_LIBADD = libexport.la libimport.la libfarmfiles.la liblaunch.la $(NCURSES_LIBS)
libcli_la_SOURCES =
include src/cli/base/files.mk
include src/cli/view/files.mk
include src/cli/options/files.mk
include src/cli/start/files.mk
include src/cli/torchrun/files.mk
include src/cli/verbs/files.mk
include src/cli/doctor/files.mk
include src/cli/drill/files.mk
include src/cli/report/files.mk
include src/cli/top/files.mk
include src/cli/prterun/files.mk
onward_CPPFLAGS = $(libcli_la_CPPFLAGS)
onward_LDADD = libcli.la libstore.la libcore.la libbase.la
onward_SOURCES = src/cli/verbs/main.c
