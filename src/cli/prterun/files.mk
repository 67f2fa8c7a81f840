# src/cli/prterun: onward-prterun, which hands a plain mpirun to the launcher.
onward_prterun_CPPFLAGS = $(libcli_la_CPPFLAGS)
onward_prterun_LDADD = $(onward_LDADD)
onward_prterun_SOURCES = src/cli/prterun/main.c
