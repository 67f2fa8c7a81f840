# slurm_tests: jobs of a real Slurm on the lab's hosts, shell scripts tests/slurm/NAME.slurm, run by
# `make check-slurm'. They need root and Debian's slurm-wlm and munge, and skip elsewhere.
# slurm_quick_tests: those that each change has to pass, by `make check-slurm-quick'. The longest come first.
slurm_quick_tests = \
	tests/slurm/dead_nodes.slurm \
	tests/slurm/batch_host.slurm \
	tests/slurm/job_spares.slurm \
	tests/slurm/srun_nodes.slurm \
	tests/slurm/job_habits.slurm \
	tests/slurm/job_limits.slurm \
	tests/slurm/srun.slurm \
	tests/slurm/generated_quick.slurm \
	tests/slurm/preempted.slurm \
	tests/slurm/time_limit.slurm \
	tests/slurm/stops.slurm \
	tests/slurm/recipe_strikes.slurm \
	tests/slurm/submit.slurm \
	tests/slurm/allocation.slurm \
	tests/slurm/node_loss.slurm \
	tests/slurm/srun_block.slurm \
	tests/slurm/last_lines.slurm \
	tests/slurm/plain_run.slurm \
	tests/slurm/torchrun.slurm \
	tests/slurm/unhealthy.slurm \
	tests/slurm/drain.slurm \
	tests/slurm/world_preempted.slurm \
	tests/slurm/as_mpirun.slurm \
	tests/slurm/crash.slurm \
	tests/slurm/streams.slurm \
	tests/slurm/job_script.slurm \
	tests/slurm/quick.slurm
slurm_tests = \
	$(slurm_quick_tests) \
	tests/slurm/generated.slurm \
	tests/slurm/recipes.slurm \
	tests/slurm/recipe_jobs.slurm \
	tests/slurm/grow.slurm \
	tests/slurm/stacks.slurm \
	tests/slurm/trainers.slurm \
	tests/slurm/script.slurm \
	tests/slurm/job_strikes.slurm \
	tests/slurm/side_by_side.slurm \
	tests/slurm/submitit.slurm \
	tests/slurm/srun_containers.slurm \
	tests/slurm/tutorial.slurm \
	tests/slurm/script_grow.slurm \
	tests/slurm/preempted_torch.slurm \
	tests/slurm/grow_limit.slurm \
	tests/slurm/grow_takeover.slurm \
	tests/slurm/templates.slurm \
	tests/slurm/lent_launcher.slurm \
	tests/slurm/site.slurm \
	tests/slurm/site_limits.slurm \
	tests/slurm/private_nodes.slurm \
	tests/slurm/join.slurm \
	tests/slurm/give_back.slurm \
	tests/slurm/gpus.slurm \
	tests/slurm/pyxis.slurm \
	tests/slurm/resident.slurm \
	tests/slurm/step_options.slurm \
	tests/slurm/many_nodes.slurm
EXTRA_DIST += tests/slurm/unpack tests/slurm/srun.sh tests/slurm/grow.py tests/slurm/grow.sh tests/slurm/preempted.sh
EXTRA_DIST += tests/slurm/recipe_inputs
EXTRA_DIST += tests/slurm/generated/cluster.py tests/slurm/generated/compare.py tests/slurm/generated/compose.py
EXTRA_DIST += tests/slurm/generated/run.py tests/slurm/generated/work.c tests/slurm/generated/work.py
EXTRA_DIST += tests/slurm/tally.c tests/slurm/tally.sh tests/slurm/submitter.py tests/slurm/stack.py
