# Makefile.am - the whole build, non-recursive. The files of a folder stand in its files.mk, the unit
# tests of a room in tests/unit/ROOM.mk: a new source file or test is one line there
# (and one for a test's libraries where the default ones are not right). Compiler flags of a library reach the objects of that library
# alone: src/core and src/launch never see MPI's, src/mpi never sees HDF5's.
ACLOCAL_AMFLAGS = -I m4
AUTOMAKE_OPTIONS = parallel-tests

# Automake's rule for all calls make once more, for all-am. In `make -j2 all trial' that one and the
# outer one would compile the same objects at once; so the outer one makes them all beforehand.
all: all-am

plain_cflags = -std=gnu11 $(WARNING_CFLAGS) -fvisibility=hidden
# For the libraries that are preloaded in containers; see src/base/old_libc.h.
old_libc_cppflags = -include $(top_srcdir)/src/base/old_libc.h
old_libc_ldflags = -Wl,--push-state,--no-as-needed,-l:libdl.so.2,-l:libpthread.so.0,--pop-state
AM_CFLAGS = $(plain_cflags) $(SANITIZER_CFLAGS)
AM_LDFLAGS = -Wl,--as-needed $(SANITIZER_CFLAGS)

includes = -I$(srcdir)/include -I$(srcdir)/src
store_cflags = $(HDF5_CFLAGS) $(JANSSON_CFLAGS) $(YAML_CFLAGS) $(XXHASH_CFLAGS) $(ZLIB_CFLAGS)
store_libs = $(HDF5_LIBS) $(JANSSON_LIBS) $(YAML_LIBS) $(XXHASH_LIBS) $(ZLIB_LIBS)

# Everything without flags of its own (tests of core, say) is compiled so.
AM_CPPFLAGS = -DONWARD_WITHOUT_MPI $(includes) -I$(srcdir)/tests/unit

# ---- libraries -------------------------------------------------------------------------------
noinst_LTLIBRARIES = libbase.la libcore.la libstore.la libonwardmpi.la libruntime.la
lib_LTLIBRARIES = libonward.la
include_HEADERS = include/onward.h include/onward_keep.h
pkgconfig_DATA = onward.pc
nobase_dist_doc_DATA = README.md CHANGELOG.md CONTRIBUTING.md LICENSE \
	doc/developers/architecture.md \
	doc/developers/benchmarks.md \
	doc/developers/check.md doc/developers/checkpoints.md \
	doc/developers/copies.md \
	doc/developers/job-steps.md \
	doc/developers/files.md \
	doc/developers/kept.md \
	doc/developers/blame.md \
	doc/developers/channel.md doc/developers/channel.svg \
	doc/developers/links.md doc/developers/lost-hosts.md \
	doc/developers/loss.svg \
	doc/developers/messages.md \
	doc/developers/open-mpi.md \
	doc/developers/packaging.md \
	doc/developers/python.md \
	doc/developers/ranks.md \
	doc/developers/recipes.md \
	doc/developers/scale.md \
	doc/developers/scripts.md \
	doc/developers/variables.md \
	doc/developers/slow.md \
	doc/developers/sharding.md \
	doc/developers/spawn.md \
	doc/developers/sum.md \
	doc/developers/supervisor-states.svg \
	doc/developers/supervisor.md doc/developers/takeover.md doc/developers/jobs.md doc/developers/outputs.md \
	doc/developers/world.md \
	doc/users/contents.md \
	doc/users/guides/mpi-re-ranking.md \
	doc/users/guides/mpi-re-ranking.svg \
	doc/users/guides/pytorch-on-slurm.md \
	doc/users/guides/pytorch-on-slurm.svg \
	doc/users/guides/unchanged-simulation.md \
	doc/users/guides/unchanged-simulation.svg \
	doc/users/reference/admin.md \
	doc/users/reference/adopt.md \
	doc/users/reference/bench.md \
	doc/users/reference/compatibility.md \
	doc/users/reference/data.md \
	doc/users/reference/edits.md \
	doc/users/reference/farm.md \
	doc/users/reference/files.md \
	doc/users/reference/glossary.md \
	doc/users/reference/goodput.svg \
	doc/users/reference/gpus.md \
	doc/users/reference/guesses.md \
	doc/users/reference/install.md \
	doc/users/reference/job-files.md \
	doc/users/reference/ladder.svg \
	doc/users/reference/large.md \
	doc/users/reference/messages.md \
	doc/users/reference/monitor.md \
	doc/users/reference/mpirun.md \
	doc/users/reference/numpy.md \
	doc/users/reference/python.md \
	doc/users/reference/questions.md \
	doc/users/reference/recipes.md \
	doc/users/reference/recovery.md \
	doc/users/reference/report.png \
	doc/users/reference/scalapack.md \
	doc/users/reference/scr-fenix.md \
	doc/users/reference/security.md \
	doc/users/reference/sharded.md \
	doc/users/reference/slurm.md \
	doc/users/reference/srun.md \
	doc/users/reference/start.md \
	doc/users/reference/support.md \
	doc/users/reference/torchrun.md \
	doc/users/reference/trainers.md \
	doc/users/reference/troubleshooting.md \
	doc/users/reference/world.md

dist_pkgdata_DATA = share/grafana-dashboard.json
recipesdir = $(pkgdatadir)/recipes
dist_recipes_DATA = share/recipes/cp2k.yaml share/recipes/espresso.yaml share/recipes/gromacs.yaml \
	share/recipes/lammps.yaml share/recipes/lammps.yaml.0.6 share/recipes/openfoam.yaml
slurmdir = $(pkgdatadir)/slurm
dist_slurm_SCRIPTS = slurm/farm-array.sbatch slurm/farm.sbatch slurm/gang.sbatch slurm/run.sbatch \
	slurm/plain.sbatch slurm/spares.sbatch slurm/train.sbatch

include src/base/files.mk
include src/preload/files/files.mk
include src/preload/entry/files.mk
include src/preload/guard/files.mk
include src/core/files.mk
include src/store/files.mk
include src/mpi/files.mk
include src/runtime/files.mk

# libonward: all of the above in one shared library, of which only onward_* and the wrappers of MPI and the C library can be seen.
libc_wrappers = bind open open64 openat openat64 __open_2 __open64_2 __openat_2 __openat64_2 fopen fopen64 freopen freopen64
onward_parts = libruntime.la libonwardmpi.la libstore.la libcore.la libbase.la
libonward_la_SOURCES =
libonward_la_LIBADD = libintercept.la $(onward_parts)
shared_ldflags = $(AM_LDFLAGS) -shared -no-undefined -version-info 0:0:0
# libtool passes no run path on from a part. Without it, Python would load the system's libmpi instead of the one of the build.
libonward_la_LDFLAGS = $(shared_ldflags) $(MPI_LIBS) -export-symbols-regex \
	"^(onward_|P?MPI_|PMIx_|($$(echo $(libc_wrappers) | tr ' ' '|'))\$$)"
include src/fixed_ranks/world/files.mk
include src/scalapack/files.mk

# libonward.a: one object in which everything else is local, so that nothing of ours can
# collide with a program's own names.
all-local: libonward.a
libonward.a: $(libonward_la_LIBADD)
	$(AM_V_GEN)rm -f $@ libonward-all.o && \
	parts= && for part in libintercept.a $(onward_parts:.la=.a); do parts="$$parts .libs/$$part"; done && \
	$(CC) $(CFLAGS) -nostdlib -r -o libonward-all.o -Wl,--whole-archive $$parts && \
	$(OBJCOPY) --wildcard --keep-global-symbol='onward_*' --keep-global-symbol='*MPI_*' --keep-global-symbol=PMIx_Connect \
		$$(printf ' --keep-global-symbol=%s' $(libc_wrappers)) libonward-all.o && \
	$(AR) cr $@ libonward-all.o && $(RANLIB) $@ && rm -f libonward-all.o
install-exec-local: libonward.a
	$(MKDIR_P) '$(DESTDIR)$(libdir)' && $(INSTALL_DATA) libonward.a '$(DESTDIR)$(libdir)/libonward.a'
uninstall-local:
	rm -f '$(DESTDIR)$(libdir)/libonward.a'
MOSTLYCLEANFILES = libonward.a libonward-all.o intercepted.c

# ---- programs --------------------------------------------------------------------------------
# All programs lie side by side in the build directory and take the libraries' objects in, so that
# they run from there without a wrapper.
bin_PROGRAMS = onward onward-farm onward-gang onward-prterun
libexec_PROGRAMS = onward-probe onward-host onward-keeper onward-rank
if HAVE_BLAS
noinst_LTLIBRARIES += libtrain.la
bin_PROGRAMS += onward-train onward-predict
endif

EXTRA_DIST =
CLEANFILES =
include man/files.mk
include completion/files.mk
include src/host/files.mk
include src/launch/files.mk
include src/cli/files.mk

include src/apps/train/files.mk
# The trainer ridge and its process grid: libonward itself does not link ScaLAPACK.
if HAVE_SCALAPACK
noinst_LTLIBRARIES += libridge.la
ridge_libs = libridge.la
endif

include src/apps/frame/files.mk
include src/apps/farm/files.mk
include src/apps/gang/files.mk

include src/fixed_ranks/command/files.mk
include src/fixed_ranks/member/files.mk
include src/fixed_ranks/block/files.mk

include python/files.mk
include examples/files.mk
include packaging/files.mk

# ---- tests -----------------------------------------------------------------------------------
LDADD = libcore.la libbase.la $(CHECK_LIBS)
unit_cflags = -I$(srcdir)/tests/unit -I$(srcdir)/tests/unit/store -I$(srcdir)/tests/unit/launch $(CHECK_CFLAGS)
store_test_cppflags = -D_GNU_SOURCE -DONWARD_WITHOUT_MPI $(includes) $(store_cflags) $(unit_cflags)
store_test_ldadd = libexport.la libimport.la libfarmfiles.la libstore.la libcore.la libbase.la $(CHECK_LIBS)
train_test_cppflags = $(libtrain_la_CPPFLAGS) $(unit_cflags)
train_test_ldadd = libtrain.la libstore.la libcore.la libbase.la $(CHECK_LIBS) -lpthread

# unit_tests: one program a file, tests/unit/ROOM/test_NAME.c, in the list of its room. The default
# libraries are core's alone; a test of another room names its own CPPFLAGS and LDADD there.
unit_tests =
script_tests = scripts/check-layers scripts/check-exports scripts/check-man scripts/check-docs
include tests/unit/base.mk
include tests/unit/preload.mk
include tests/unit/core.mk
include tests/unit/store.mk
include tests/unit/runtime.mk
include tests/unit/launch.mk
include tests/unit/farm.mk
include tests/unit/train.mk
include tests/unit/python.mk
include tests/fuzz/files.mk

# Members of the stories that the supervise scripts play.
tests_unit_launch_supervise_fake_member_LDADD = libbase.la
# What ckpt.sh looks at.
tests_unit_store_checkpoint_write_checkpoint_SOURCES = tests/unit/store/checkpoint/write_checkpoint.c tests/unit/store/test_record.h
tests_unit_store_checkpoint_write_checkpoint_CPPFLAGS = $(store_test_cppflags)
tests_unit_store_checkpoint_write_checkpoint_LDADD = libstore.la libcore.la libbase.la

# sim_tests: the seeded simulator and the golden transcripts, on libcore alone.
sim_tests = tests/sim/sim tests/sim/pace tests/sim/transcript tests/sim/supervisor/sim tests/sim/launchers
tests_sim_sim_LDADD = libcore.la
tests_sim_sim_SOURCES = tests/sim/sim.c tests/sim/world.c tests/sim/rounds.c tests/sim/passes.c tests/sim/relays.c \
	tests/sim/judge.c tests/sim/show.c tests/sim/show.h tests/sim/world.h
tests_sim_launchers_LDADD = libcore.la
tests_sim_launchers_SOURCES = tests/sim/launchers.c
sim_tests += tests/sim/slots
tests_sim_slots_LDADD = libcore.la
tests_sim_slots_SOURCES = tests/sim/slots.c
tests_sim_pace_LDADD = libcore.la
tests_sim_pace_SOURCES = tests/sim/pace.c
tests_sim_supervisor_sim_LDADD = libcore.la
tests_sim_supervisor_sim_SOURCES = tests/sim/supervisor/main.c tests/sim/supervisor/schedule.c \
	tests/sim/supervisor/machines.c tests/sim/supervisor/mpirun.c tests/sim/supervisor/launcher.c \
	tests/sim/supervisor/judge.c tests/sim/supervisor/tell.c tests/sim/supervisor/cluster.h \
	tests/sim/show.c tests/sim/show.h
tests_sim_transcript_LDADD = libcore.la
tests_sim_transcript_SOURCES = tests/sim/transcript.c tests/sim/show.c tests/sim/show.h

include tests/mpi/programs/files.mk
include tests/systems/files.mk
# What some scenarios load before the C library, into programs of others as well: those have no
# sanitizer in them.
check_LTLIBRARIES = tests/unit/failing_read.la tests/unit/large_buffers.la tests/unit/no_fork.la \
	tests/unit/no_room.la tests/unit/slow_files.la
tests_unit_no_fork_la_SOURCES = tests/unit/no_fork.c
tests_unit_no_fork_la_CFLAGS = $(plain_cflags)
tests_unit_no_fork_la_LDFLAGS = $(preload_ldflags)
tests_unit_large_buffers_la_SOURCES = tests/unit/large_buffers.c
tests_unit_large_buffers_la_CFLAGS = $(plain_cflags)
tests_unit_large_buffers_la_LDFLAGS = $(preload_ldflags)
tests_unit_no_room_la_SOURCES = tests/unit/no_room.c
tests_unit_no_room_la_CFLAGS = $(plain_cflags)
tests_unit_no_room_la_LDFLAGS = $(preload_ldflags)
tests_unit_failing_read_la_SOURCES = tests/unit/failing_read.c tests/unit/failing_read.h
tests_unit_failing_read_la_CFLAGS = $(plain_cflags)
tests_unit_failing_read_la_LDFLAGS = $(preload_ldflags)
tests_unit_slow_files_la_SOURCES = tests/unit/slow_files.c
tests_unit_slow_files_la_CFLAGS = $(plain_cflags)
tests_unit_slow_files_la_LDFLAGS = $(preload_ldflags)
preload_ldflags = -module -avoid-version -shared -rpath '$(abs_builddir)'

# examples: power links the shared library, as an installed program would.
power_CPPFLAGS = $(trial_CPPFLAGS)
power_LDADD = libonward.la $(MPI_LIBS)
power_SOURCES = examples/power.c examples/power.h
orbits_CPPFLAGS = $(trial_CPPFLAGS) $(HDF5_CFLAGS)
orbits_LDADD = libonward.la $(HDF5_LIBS) $(MPI_LIBS) -lm
orbits_SOURCES = examples/orbits.c
stencil_CPPFLAGS = $(trial_CPPFLAGS)
stencil_LDADD = libonward.la $(MPI_LIBS)
stencil_SOURCES = examples/stencil.c
power_plain_CPPFLAGS = $(MPI_CFLAGS)
power_plain_LDADD = $(MPI_LIBS)
power_plain_SOURCES = examples/power_plain.c examples/power.h

check_PROGRAMS = trial astray heat journal kept orbits paced parts placed placed_elastic power power_plain stand_in stencil sum_groups tests/unit/launch/supervise/fake_member tests/unit/store/checkpoint/write_checkpoint $(sim_tests) $(replay_tests)
check_PROGRAMS += gathers habits heavy particles setups troubled troubled_block worldly writers
# `make check' alone runs the tests that need no mpirun. tests/suites.py hands it the scenarios, by tests/suites.txt.
TESTS = $(sim_tests) $(replay_tests) $(script_tests)
if HAVE_SCALAPACK
check_PROGRAMS += bare_blacs grid_large logistic logistic_plain matrices ridge_check solve
ridge_test_programs = ridge_check solve
endif
if HAVE_CHECK
check_PROGRAMS += $(unit_tests)
TESTS += $(unit_tests)
endif
include tests/sim/roll_calls/files.mk
TEST_EXTENSIONS = .mpi .lab .slurm .check
MPI_LOG_COMPILER = $(SHELL) $(srcdir)/tests/mpi/lib/run
CHECK_LOG_COMPILER = $(MPI_LOG_COMPILER)
LAB_LIMIT_S = 3000
LAB_LOG_COMPILER = timeout -k 20 $(LAB_LIMIT_S) $(SHELL)
SLURM_LOG_COMPILER = timeout -k 20 $(LAB_LIMIT_S) $(SHELL)
# `onward run' reads standard input, so no test may inherit the caller's.
# The tests call mpirun and pkg-config by name, so an Open MPI outside of the system comes first. Check's limits only end
# tests that hang, and must hold on a busy machine.
AM_TESTS_ENVIRONMENT = exec </dev/null; \
	case '$(MPIRUN)' in /usr/bin/* | /bin/*) ;; /*) mpi_bin=`dirname '$(MPIRUN)'`; PATH=$$mpi_bin:$$PATH; \
	PKG_CONFIG_PATH=$$mpi_bin/../lib/pkgconfig:$${PKG_CONFIG_PATH-}; export PKG_CONFIG_PATH ;; esac; \
	CK_TIMEOUT_MULTIPLIER=$${CK_TIMEOUT_MULTIPLIER-10}; export CK_TIMEOUT_MULTIPLIER; \
	ONWARD_SOURCE='$(abs_srcdir)'; ONWARD_BUILD='$(abs_builddir)'; builddir='$(abs_builddir)'; \
	MPIRUN='$(MPIRUN)'; export ONWARD_SOURCE ONWARD_BUILD MPIRUN builddir;

# ---- targets besides all, check and install ------------------------------------------------------
# Again in a build directory of its own, with sanitizers: unit tests and simulator, and the scenarios
# that between them reach most of src/runtime and src/mpi. The others run there, too; it takes long:
# make check-sanitize-mpi sanitize_mpi_tests=tests/mpi/recovery/spare.mpi
sanitize_tests = $(sim_tests) $(replay_tests)
if HAVE_CHECK
sanitize_tests += $(unit_tests)
endif
sanitize_mpi_tests = \
	tests/mpi/recovery/kill_controller.mpi \
	tests/mpi/sharded/stencil.mpi
SANITIZE_CC = $(CC)
check-sanitize: sanitized = $(sanitize_tests) $(sanitize_mpi_tests)
check-sanitize-mpi: sanitized = $(sanitize_mpi_tests)
# configure writes libtool last, so only that file shows that it was not interrupted.
check-sanitize check-sanitize-mpi:
	$(MKDIR_P) sanitize
	test -x sanitize/libtool || (cd sanitize && $(abs_srcdir)/configure --quiet \
		--enable-sanitizers --enable-werror CFLAGS='-g1 -O1' CC='$(SANITIZE_CC)' MPICC='$(MPICC)' MPIRUN='$(MPIRUN)')
	cd sanitize && $(MAKE) check TESTS='$(sanitized)'

# One part of `scripts/check --all', without its setup.
check-lab check-slurm check-gpu check-wheel:
	python3 -B $(srcdir)/tests/suites.py all --build . --part $(@:check-%=%)

# A drill of SOAK_S seconds with faults of all kinds; another SEED gives other times and victims.
SOAK_S = 1800
SEED = 1
soak:
	@SOAK_S=$(SOAK_S) SEED=$(SEED) $(MAKE) --no-print-directory check \
		TESTS=tests/lab/drill.lab LAB_LIMIT_S=$$(($(SOAK_S) * 2 + 240))

# FAULTS exceptions, hangs, wrong numbers, bad links and so on strike trainings on four hosts.
soak-sickness:
	@FAULTS=$${FAULTS:-300} SEED=$(SEED) $(MAKE) --no-print-directory check \
		TESTS=tests/soak/sickness.lab LAB_LIMIT_S=86400

# KILLS random processes of tasks are killed, on this machine and on HOSTS of the lab (0: none of it).
KILLS = 1000
HOSTS = 0
soak-kills: all trial stencil kept
	python3 $(srcdir)/tests/soak/kills.py --build . --kills $(KILLS) --seed $(SEED) --hosts $(HOSTS)

# The simulators at full length. The controller runs through many schedules of up to 64 members, and
# some of 10,000. The supervisor must take each of its transitions.
SCHEDULES = 100000
simulate: $(sim_tests) tests/sim/roll_calls/sim
	tests/sim/sim --schedules $(SCHEDULES)
	tests/sim/sim --schedules 20 --members 10000
	tests/sim/pace 5000
	tests/sim/slots $(SCHEDULES)
	tests/sim/launchers $(SCHEDULES)
	tests/sim/supervisor/sim --schedules $(SCHEDULES) --cover
	tests/sim/roll_calls/sim $(SCHEDULES)

cppcheck:
	cppcheck --quiet --error-exitcode=1 --std=c11 --inline-suppr --suppress=missingIncludeSystem \
		--enable=warning,performance,portability -DONWARD_WITHOUT_MPI $(includes) \
		$(srcdir)/src $(srcdir)/examples $(srcdir)/bench

check-format:
	$(SHELL) $(srcdir)/scripts/check-format

# What the fuzzers need of src/apps/train, which is otherwise built with MPI's flags.
fuzzed_train_sources = src/apps/train/base/config_keys.c src/apps/train/base/config_steps.c src/apps/train/base/config_yaml.c src/apps/train/base/train_config.c

fuzzed_runtime_sources = src/runtime/partner/partner_receive.c src/runtime/partner/partner_wire.c

fuzzed_launch_sources = src/apps/farm/commands/farm_input.c src/apps/farm/commands/farm_reader.c \
	src/apps/farm/commands/shell_scan.c src/apps/farm/commands/shell_scripts.c \
	src/apps/farm/commands/shell_values.c src/apps/farm/commands/shell_word.c \
	src/apps/farm/commands/farm_template.c src/launch/hosts/hosts.c src/host/rank/ranks.c

# Each fuzzer of tests/fuzz for FUZZ_SECONDS, with clang's libFuzzer and the sanitizers.
FUZZ_SECONDS = 30
fuzz:
	CLANG='$(CLANG)' FUZZ_SECONDS='$(FUZZ_SECONDS)' \
	FUZZ_CFLAGS='-DHAVE_CONFIG_H -I. $(libimport_la_CPPFLAGS)' \
	FUZZ_LIBS='$(store_libs) $(UTF8PROC_LIBS) $(LIBS) -lm' \
	$(SHELL) $(srcdir)/scripts/fuzz $(srcdir) $(libbase_la_SOURCES) $(libcore_la_SOURCES) \
		$(libstore_la_SOURCES) $(libimport_la_SOURCES) $(fuzzed_train_sources) $(fuzzed_launch_sources) \
		$(fuzzed_runtime_sources) src/apps/farm/commands/commands.c \
		src/apps/farm/journal/journal.c

# A farm of a million commands, all of which run: takes minutes.
million: all journal
	runs=1000000 builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/tests/mpi/farm/farm_many.mpi

# A farm that is killed at 50 random instants, and resumed: takes minutes, too.
farm-kills: all journal
	rounds=50 builddir=. srcdir='$(srcdir)' $(SHELL) $(srcdir)/tests/mpi/farm/farm_resume.mpi

include bench/files.mk
EXTRA_PROGRAMS = $(bench_programs)
bench: all trial $(bench_programs)
	MPIRUN='$(MPIRUN)' builddir=. $(SHELL) $(srcdir)/bench/run
.PHONY: check-systems soak-sickness soak-kills check-lab check-slurm check-gpu check-wheel million farm-kills simulate soak check-sanitize check-sanitize-mpi cppcheck check-format fuzz bench bench-goodput bench-goodput-mpi bench-ranks bench-scale bench-sharded bench-sizes bench-slow bench-job-steps

clean-local:
	rm -rf sanitize fuzz lab-work goodput goodput-venv

EXTRA_DIST += .clang-format $(script_tests) tests/unit/run_suite.h tests/unit/launch/supervise/supervise_lib.sh tests/unit/launch/supervise/fake-mpirun tests/unit/launch/supervise/fake-agent tests/data \
	scripts/bootstrap scripts/build scripts/conda-forge scripts/private scripts/setup scripts/setup-linters scripts/setup-pypi scripts/check scripts/quickstart scripts/check-format \
	scripts/site doc/site/build.py doc/site/references.py doc/site/style.css \
	scripts/fuzz bench/run bench/lib.sh bench/mlp bench/ridge bench/farm bench/gang bench/idle bench/node bench/ddp.py bench/turns.py bench/train_turns.py bench/torchrun.py bench/python bench/python_compare.py bench/python_train.py tests/fuzz/inputs
EXTRA_DIST += tests/README.md tests/allowed-skips tests/choice.py tests/ci.txt tests/conftest.py tests/suites.py tests/suites.txt tests/times.txt tests/codes tests/gpu tests/lab \
	tests/mpi tests/packages tests/python tests/script tests/slurm tests/soak tests/sources
