---
task: line
program: torchrun
arguments:
- --gang-restarts
- 0
- --job-step
- exec
- --
- python3
- script.py
config:
directory: /tmp/released-9
workers: 1
min_workers: 1
max_workers: 0
spares: 0
subtask_count: 1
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
created: 2027-01-08T02:20:06.649186Z
version: 0.9.0
...
