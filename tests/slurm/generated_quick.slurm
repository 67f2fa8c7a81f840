#!/bin/sh
# Three jobs of generated.slurm are edited and preempted. They have a trap that copies back, dated folders, and two nodes' own disks.
export SEEDS='14 21 48'
# shellcheck source=tests/slurm/generated.slurm
. "${srcdir:-.}/tests/slurm/generated.slurm"
