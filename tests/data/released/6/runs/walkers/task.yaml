---
task: walkers
program: torchrun
arguments:
- --gang-restarts
- 0
- --job-step
- exec
- --
- mpirun
- --oversubscribe
- --bind-to
- none
- --mca
- mpi_yield_when_idle
- 1
- -n
- 3
- ./walkers
config:
directory: /tmp/released-6
workers: 1
min_workers: 1
max_workers: 0
spares: 0
subtask_count: 3
step_count: -1
checkpoint: auto
checkpoint_keep: 3
checkpoint_keep_every: 0
checkpoint_keep_best:
hosts:
agent: ssh
local_dir: /dev/shm
replace: spawn
recovery: world
verify: auto
wait_s: 0
restart_command:
restart_file:
done_file:
created: 2027-01-01T09:33:33.925813Z
version: 0.6.0
...
