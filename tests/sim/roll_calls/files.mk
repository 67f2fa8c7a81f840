# The simulator of rounds and roll calls. Its coroutines keep it out of the runs with sanitizers.
check_PROGRAMS += tests/sim/roll_calls/sim
TESTS += tests/sim/roll_calls/sim
tests_sim_roll_calls_sim_CPPFLAGS = $(libruntime_la_CPPFLAGS)
tests_sim_roll_calls_sim_LDADD = libcore.la libbase.la $(MPI_LIBS)
tests_sim_roll_calls_sim_SOURCES = tests/sim/roll_calls/exchanges.c tests/sim/roll_calls/main.c \
	tests/sim/roll_calls/keepers.c tests/sim/roll_calls/members.c tests/sim/roll_calls/team.h \
	src/runtime/rounds.c src/runtime/worker/pieces.c src/runtime/worker/roll_call.c
