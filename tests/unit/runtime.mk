unit_tests += \
	tests/unit/runtime/partner/test_partner \
	tests/unit/runtime/partner/test_partner_wire
tests_unit_runtime_partner_test_partner_SOURCES = tests/unit/runtime/partner/test_partner.c tests/unit/store/store_fixture.h \
	src/runtime/partner/partner.c src/runtime/partner/partner_receive.c src/runtime/partner/partner_send.c \
	src/runtime/partner/partner_wire.c
tests_unit_runtime_partner_test_partner_CPPFLAGS = $(store_test_cppflags)
tests_unit_runtime_partner_test_partner_LDADD = $(store_test_ldadd) -lpthread
tests_unit_runtime_partner_test_partner_wire_SOURCES = tests/unit/runtime/partner/test_partner_wire.c tests/unit/store/store_fixture.h \
	tests/fuzz/partner_message.h $(fuzzed_runtime_sources)
tests_unit_runtime_partner_test_partner_wire_CPPFLAGS = $(store_test_cppflags)
tests_unit_runtime_partner_test_partner_wire_LDADD = $(store_test_ldadd) -lpthread
unit_tests += tests/unit/runtime/verify/test_verify_host
tests_unit_runtime_verify_test_verify_host_SOURCES = tests/unit/runtime/verify/test_verify_host.c src/runtime/verify/verify_host.c
tests_unit_runtime_verify_test_verify_host_CPPFLAGS = $(store_test_cppflags)
tests_unit_runtime_verify_test_verify_host_LDADD = $(store_test_ldadd)
unit_tests += tests/unit/runtime/member/test_bell tests/unit/mpi/test_outbox
tests_unit_runtime_member_test_bell_SOURCES = tests/unit/runtime/member/test_bell.c src/runtime/member/bell.c
tests_unit_runtime_member_test_bell_CPPFLAGS = $(store_test_cppflags)
tests_unit_runtime_member_test_bell_LDADD = $(store_test_ldadd)
tests_unit_mpi_test_outbox_SOURCES = tests/unit/mpi/test_outbox.c src/mpi/outbox.c
tests_unit_mpi_test_outbox_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS) $(unit_cflags)
tests_unit_mpi_test_outbox_LDADD = $(MPI_LIBS) $(CHECK_LIBS)
unit_tests += tests/unit/mpi/test_yielding
tests_unit_mpi_test_yielding_SOURCES = tests/unit/mpi/test_yielding.c src/mpi/yielding.c
tests_unit_mpi_test_yielding_CPPFLAGS = $(libonwardmpi_la_CPPFLAGS) $(unit_cflags)
tests_unit_mpi_test_yielding_LDFLAGS = $(AM_LDFLAGS) -export-dynamic
tests_unit_mpi_test_yielding_LDADD = $(MPI_LIBS) $(CHECK_LIBS)
# The public interface, as a program has it.
unit_tests += tests/unit/runtime/test_options
tests_unit_runtime_test_options_SOURCES = tests/unit/runtime/test_options.c tests/unit/runtime/released_program.c \
	tests/unit/runtime/released_program.h tests/unit/run_suite.h
tests_unit_runtime_test_options_CPPFLAGS = -I$(srcdir)/include $(MPI_CFLAGS) $(unit_cflags)
tests_unit_runtime_test_options_LDADD = libonward.a $(store_libs) $(MPI_LIBS) $(CHECK_LIBS)
unit_tests += tests/unit/runtime/state/test_slots
tests_unit_runtime_state_test_slots_SOURCES = tests/unit/runtime/state/test_slots.c tests/unit/run_suite.h
tests_unit_runtime_state_test_slots_CPPFLAGS = $(libruntime_la_CPPFLAGS) $(unit_cflags)
tests_unit_runtime_state_test_slots_LDADD = $(onward_parts) $(store_libs) $(MPI_LIBS) $(CHECK_LIBS)
unit_tests += tests/unit/runtime/controller/test_control
tests_unit_runtime_controller_test_control_SOURCES = tests/unit/runtime/controller/test_control.c tests/unit/store/store_fixture.h
tests_unit_runtime_controller_test_control_CPPFLAGS = $(libruntime_la_CPPFLAGS) $(unit_cflags) -I$(srcdir)/tests/unit/store
tests_unit_runtime_controller_test_control_LDADD = $(onward_parts) $(store_libs) $(MPI_LIBS) $(CHECK_LIBS)
unit_tests += tests/unit/runtime/member/test_watchdog
tests_unit_runtime_member_test_watchdog_SOURCES = tests/unit/runtime/member/test_watchdog.c src/runtime/member/watchdog.c
tests_unit_runtime_member_test_watchdog_CPPFLAGS = $(store_test_cppflags)
tests_unit_runtime_member_test_watchdog_LDADD = $(store_test_ldadd) -lpthread -lm
