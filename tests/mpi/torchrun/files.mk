mpi_tests += \
	tests/mpi/torchrun/script.mpi \
	tests/mpi/torchrun/script_cpython.mpi \
	tests/mpi/torchrun/script_drill.mpi \
	tests/mpi/torchrun/script_ends.mpi \
	tests/mpi/torchrun/script_full.mpi \
	tests/mpi/torchrun/script_generated.mpi \
	tests/mpi/torchrun/script_hangs.mpi \
	tests/mpi/torchrun/script_no_room.mpi \
	tests/mpi/torchrun/script_pytorch.mpi \
	tests/mpi/torchrun/script_released.mpi \
	tests/mpi/torchrun/script_room.mpi \
	tests/mpi/torchrun/script_shards.mpi \
	tests/mpi/torchrun/script_slow_death.mpi \
	tests/mpi/torchrun/script_stop.mpi \
	tests/mpi/torchrun/script_units.mpi \
	tests/mpi/torchrun/script_units_newest.mpi \
	tests/mpi/torchrun/script_units_oldest.mpi \
	tests/mpi/torchrun/script_witness.mpi
EXTRA_DIST += tests/mpi/lib/room.sh tests/mpi/torchrun/cpython.py tests/mpi/torchrun/large.py tests/mpi/torchrun/slow_death.py \
	tests/mpi/torchrun/pytorch.py tests/script/shapes_devices.py tests/script/test_devices.py
EXTRA_DIST += tests/mpi/lib/torchrun.sh tests/mpi/torchrun/held_orders.c tests/mpi/torchrun/train.py \
	tests/script/shapes_sweeps.py tests/script/test_sweeps.py tests/script/site-packages/sweeper.py \
	tests/script/shapes_workers.py tests/script/test_workers.py tests/script/test_libraries.py \
	tests/script/shapes_loops.py tests/script/test_loops.py tests/script/composer.py tests/script/test_generated.py \
	tests/script/shapes_check.py tests/script/test_check.py \
	tests/script/conftest.py tests/script/shapes.py tests/script/test_entry.py \
	tests/script/test_member.py tests/script/test_preload.py tests/script/test_shapes.py \
	tests/script/shapes_files.py tests/script/test_files.py \
	tests/script/shapes_hooks.py tests/script/test_guard.py tests/script/test_control_flow.py \
	tests/script/shapes_transforms.py tests/script/test_transforms.py \
	tests/script/shapes_objects.py tests/script/test_objects.py tests/script/test_harmless.py

# 2,000 scripts take over an hour of a core. As a test for each hundred, they use all cores and can be resumed.
# The last four hundreds run on the newer Pythons.
first_seeds = 0 100 200 300 400 500 600 700 800 900 1000 1100 1200 1300 1400 1500 1600 1700 1800 1900
generated_tests = $(first_seeds:%=tests/generated/seeds-%.mpi)
$(generated_tests):
	@$(MKDIR_P) tests/generated && first=$$(echo $@ | tr -cd 0-9) && \
		case $$first in 1[67]00) stack=python3.13 ;; 1[89]00) stack=python3.14 ;; *) stack= ;; esac && \
		echo "ONWARD_TEST_STACK=$$stack ONWARD_TEST_SEEDS=$$first:$$((first + 100)) exec sh '$(abs_srcdir)/tests/mpi/torchrun/script_generated.mpi'" >$@
check-generated: scenario_logs = $(generated_tests:.mpi=.log)
check-generated: all $(generated_tests)
	@$(run_scenarios)
.PHONY: check-generated
