# lab_tests, lab_more_tests: scenarios over several hosts on this machine, shell scripts
# tests/lab/NAME.lab, run by `make check-lab'. They need root, and skip where the lab cannot run.
# `make check-lab-quick' leaves out the second list, the longer stories. The first list begins with its longest.
# The second ends with those that keep every core busy, so that a failure of any other shows early.
lab_tests = \
	tests/lab/resident.lab \
	tests/lab/forward.lab \
	tests/lab/quarantine.lab \
	tests/lab/health_check.lab \
	tests/lab/cut_off.lab \
	tests/lab/gang_host.lab \
	tests/lab/mpich_block.lab \
	tests/lab/controller_host.lab \
	tests/lab/cut.lab \
	tests/lab/cut_host.lab \
	tests/lab/down.lab \
	tests/lab/fenced.lab \
	tests/lab/interfaces.lab \
	tests/lab/many_ranks.lab \
	tests/lab/mpirun.lab \
	tests/lab/other_user.lab \
	tests/lab/plate_host.lab \
	tests/lab/plate_sizes.lab \
	tests/lab/restore_transfers.lab \
	tests/lab/world.lab \
	tests/lab/crash.lab \
	tests/lab/kill.lab \
	tests/lab/node_loss.lab \
	tests/lab/returns.lab \
	tests/lab/supervisor.lab \
	tests/lab/takeover.lab \
	tests/lab/train.lab \
	tests/lab/two_hosts.lab
lab_more_tests = \
	tests/lab/each_kind.lab \
	tests/lab/added_host.lab \
	tests/lab/agent.lab \
	tests/lab/as_mpirun.lab \
	tests/lab/bad_links.lab \
	tests/lab/below_min.lab \
	tests/lab/prepare_data.lab \
	tests/lab/cached.lab \
	tests/lab/catch_up.lab \
	tests/lab/trust.lab \
	tests/lab/changed_copy.lab \
	tests/lab/common_stall.lab \
	tests/lab/doctor.lab \
	tests/lab/drill.lab \
	tests/lab/ended.lab \
	tests/lab/export_gpt2.lab \
	tests/lab/farm_host.lab \
	tests/lab/farm_member.lab \
	tests/lab/frozen_disk.lab \
	tests/lab/gang_nodes.lab \
	tests/lab/group_link.lab \
	tests/lab/grow.lab \
	tests/lab/script_large.lab \
	tests/lab/script_link.lab \
	tests/lab/script_sick.lab \
	tests/lab/script_spare.lab \
	tests/lab/drill_sick.lab \
	tests/soak/sickness.lab \
	tests/lab/in_place.lab \
	tests/lab/in_place_resident.lab \
	tests/lab/kept_shards.lab \
	tests/lab/last_save.lab \
	tests/lab/last_words.lab \
	tests/lab/late_heal.lab \
	tests/lab/lone_worker.lab \
	tests/lab/lost_daemon.lab \
	tests/lab/mpich.lab \
	tests/lab/names.lab \
	tests/lab/nfs.lab \
	tests/lab/nfs_job.lab \
	tests/lab/odd_path.lab \
	tests/lab/one_by_one.lab \
	tests/lab/one_host.lab \
	tests/lab/other_host.lab \
	tests/lab/outage.lab \
	tests/lab/phase_loss.lab \
	tests/lab/plate_copy.lab \
	tests/lab/plate_each_step.lab \
	tests/lab/plate_pair.lab \
	tests/lab/poison.lab \
	tests/lab/processors.lab \
	tests/lab/python_group.lab \
	tests/lab/python_host.lab \
	tests/lab/rack.lab \
	tests/lab/resident_restart.lab \
	tests/lab/respawn.lab \
	tests/lab/ridge.lab \
	tests/lab/routed.lab \
	tests/lab/run_plain.lab \
	tests/lab/run_program.lab \
	tests/lab/scalapack.lab \
	tests/lab/stopped.lab \
	tests/lab/storm.lab \
	tests/lab/two_at_once.lab \
	tests/lab/undrain.lab \
	tests/lab/wrong_bits.lab \
	tests/lab/many_hosts.lab \
	tests/lab/fsdp_points.lab \
	tests/lab/fsdp_hosts.lab \
	tests/lab/fsdp_memory.lab
EXTRA_DIST += tests/lab/catch_up.py tests/lab/colleague.sh tests/lab/other_user_wheel.lab
EXTRA_DIST += tests/lab/guest tests/lab/nfs.sh
EXTRA_DIST += tests/lab/heavy.sh tests/lab/link tests/lab/links.sh tests/lab/takeover.sh tests/lab/cached_mount.py
EXTRA_DIST += tests/lab/crowd.c tests/lab/crowd.sh tests/lab/sleeping_mpi.c
