# mpi_tests: the scenarios under mpirun (README.md). They run beside each other (make -j). idle.mpi
# comes last, when the cores are least busy.
mpi_tests =
include tests/mpi/torchrun/files.mk
include tests/mpi/job_step/files.mk
include tests/mpi/recipe/files.mk
include tests/mpi/python/files.mk
include tests/mpi/checkpoints/files.mk
include tests/mpi/copies/files.mk
include tests/mpi/farm/files.mk
include tests/mpi/gang/files.mk
include tests/mpi/launch/files.mk
include tests/mpi/library/files.mk
include tests/mpi/operate/files.mk
include tests/mpi/recovery/files.mk
include tests/mpi/relay/files.mk
include tests/mpi/sharded/files.mk
include tests/mpi/slow/files.mk
include tests/mpi/train/files.mk
include tests/mpi/verify/files.mk
include tests/mpi/world/files.mk
mpi_tests += tests/mpi/operate/idle.mpi

include tests/mpi/programs/files.mk
EXTRA_DIST += \
	tests/README.md \
	tests/allowed-skips \
	tests/mpi/README.md \
	tests/mpi/lib/as_mpirun.sh \
	tests/mpi/lib/await.sh \
	tests/mpi/lib/copies.sh \
	tests/mpi/lib/farm.sh \
	tests/mpi/lib/json.sh \
	tests/mpi/lib/rank_words.sh \
	tests/mpi/lib/leaks.supp \
	tests/mpi/lib/lib.sh \
	tests/mpi/lib/pages.sh \
	tests/mpi/library/same_form.py \
	tests/mpi/lib/python.sh \
	tests/mpi/lib/kept_shards.sh \
	tests/mpi/lib/python_resident.sh \
	tests/mpi/lib/python_trainer.sh \
	tests/mpi/lib/printed.sh \
	tests/mpi/lib/released.sh \
	tests/mpi/lib/ridge.sh \
	tests/mpi/lib/ridge_data.sh \
	tests/mpi/lib/run \
	tests/mpi/lib/slow.sh \
	tests/mpi/lib/vacancy.sh
