# Scenarios on GPUs (README.md). `make check' runs gpu_tests, and `make check-gpu' all of them.
gpu_tests = \
	tests/gpu/losses.mpi \
	tests/gpu/peers.mpi \
	tests/gpu/world.mpi \
	tests/gpu/memory.mpi \
	tests/gpu/lineups.mpi \
	tests/gpu/ddp.mpi
gpu_more_tests = \
	tests/gpu/sharded.mpi \
	tests/gpu/script.mpi \
	tests/gpu/habits.mpi \
	tests/gpu/kernels.mpi \
	tests/gpu/narrow.mpi \
	tests/gpu/sick.mpi \
	tests/gpu/trainers.mpi \
	tests/gpu/doctor.mpi
mpi_tests += $(gpu_tests)

check-gpu: scenario_logs = $(gpu_tests:.mpi=.log) $(gpu_more_tests:.mpi=.log) tests/gpu/lora.log tests/gpu/hosts.log tests/gpu/links.log tests/gpu/off_bus.log tests/gpu/doctor_job.log
check-gpu: all
	@$(run_scenarios)
.PHONY: check-gpu

EXTRA_DIST += $(gpu_more_tests) \
	tests/gpu/hosts.lab \
	tests/gpu/links.lab \
	tests/gpu/off_bus.lab \
	tests/gpu/lora.lab \
	tests/gpu/doctor_job.slurm \
	tests/gpu/README.md \
	tests/gpu/double/device.h \
	tests/gpu/double/double.mk \
	tests/gpu/double/gpu_double.py \
	tests/gpu/double/nccl.cpp \
	tests/gpu/double/operators.cpp \
	tests/gpu/double/runtime.cpp \
	tests/gpu/double/sitecustomize.py \
	tests/gpu/gpus.sh \
	tests/gpu/lib.sh \
	tests/gpu/lora.sh \
	tests/gpu/programs/common.py \
	tests/gpu/programs/control_device.py \
	tests/gpu/programs/ddp.py \
	tests/gpu/programs/field.c \
	tests/gpu/programs/habits.py \
	tests/gpu/programs/lightning_fit.py \
	tests/gpu/programs/lora.py \
	tests/gpu/programs/losses.py \
	tests/gpu/programs/memory.py \
	tests/gpu/programs/narrow.py \
	tests/gpu/programs/peers.py \
	tests/gpu/programs/script.py \
	tests/gpu/programs/trl_fsdp.py \
	tests/gpu/programs/varying.py \
	tests/gpu/requirements.txt \
	tests/gpu/with-double
