EXTRA_DIST += tests/mpi/sharded/kept_shards.py tests/mpi/sharded/python_fsdp.py tests/mpi/sharded/python_fsdp_trainers.py \
	tests/mpi/sharded/python_stages.py
mpi_tests += \
	tests/mpi/sharded/kept_checkpoints.mpi \
	tests/mpi/sharded/kept_lineups.mpi \
	tests/mpi/sharded/each_step.mpi \
	tests/mpi/sharded/no_memory.mpi \
	tests/mpi/sharded/python_fsdp.mpi \
	tests/mpi/sharded/python_fsdp_trainers.mpi \
	tests/mpi/sharded/python_stages.mpi \
	tests/mpi/sharded/stencil.mpi \
	tests/mpi/sharded/stencil_ends.mpi \
	tests/mpi/sharded/stencil_flights.mpi \
	tests/mpi/sharded/stencil_hosts.mpi \
	tests/mpi/sharded/stencil_instants.mpi \
	tests/mpi/sharded/stencil_local.mpi \
	tests/mpi/sharded/stencil_memory.mpi \
	tests/mpi/sharded/stencil_room.mpi \
	tests/mpi/sharded/stencil_scale.mpi \
	tests/mpi/sharded/stencil_spares.mpi
