/* message_table.h - the texts of message.h, which includes this file more than once.
 *
 *     ROW(ID, USE, TEXT, TEXT FOR FIXED RANKS)
 *
 * $1 is the first field. A text for fixed ranks that is NULL equals the other one. An ID stands in
 * stored events, so it keeps its meaning. */
/* clang-format off */

/* who */
ROW(WORKER, WARNING, "worker $1 (process $3 on host $4)", "rank $1 on host $4")
ROW(WORKER_PROCESS, WARNING, "worker $1 (process $2 on host $3)", "rank $1 on host $3")
ROW(WORKER_MEMBER, WARNING, "worker $1 (host $3)", "rank $1 on host $3")
ROW(NEWCOMER, WARNING, "a spawned worker$3 (process $1 on host $2)", "process $1 on host $2")
ROW(MEMBER, WARNING, "process $2 on host $3 (no worker)", "onward's process $2 on host $3")
ROW(MPIRUN, WARNING, "mpirun (process $1 on host $2)", "onward's process $1 on host $2")
ROW(A_WORKER, WARNING, "a worker", "a rank")
ROW(A_MEMBER, WARNING, "a process", "a rank")
ROW(WORKER_NOUN, WARNING, "worker", "rank")
ROW(START_NOUN, WARNING, "start", NULL)

/* how ranks have ended. $1 is "was" or "were", and $2 the detail */
ROW(END_RAISED, WARNING, "raised $2", NULL)
ROW(END_FAILED, WARNING, "failed ($2)", NULL)
ROW(END_EXITED, WARNING, "exited with status $2", NULL)
ROW(END_CRASHED, WARNING, "crashed ($2)", NULL)
ROW(END_KILLED, WARNING, "$1 killed ($2)", NULL)
ROW(END_UNKNOWN, WARNING, "$1 killed or crashed", NULL)

/* why the task starts again */
ROW(MPIRUN_DOWN, WARNING, "mpirun went down ($1)", "onward's own processes ended ($1)")
ROW(MPIRUN_EARLY_END, WARNING, "mpirun ended ($1) before the program opened its task",
    "onward's own processes ended ($1) before the program had started")
ROW(MPIRUN_LINGERS, WARNING, "all ranks ended, and mpirun did not",
    "all ranks ended, and onward's processes did not")
ROW(DAEMON_LOST, WARNING, "it lost its daemon on host $1", "they lost the connection to host $1")
ROW(CONTROLLER_SILENT, WARNING, "the controller was silent for $1 s",
    "onward's own processes were silent for $1 s")
ROW(NO_ANSWER_AT_OPEN, WARNING, "the controller did not answer as this process opened",
    "onward's own process did not answer")
ROW(ALL_STUCK, WARNING, "no worker has come back from its step for $1 s$2",
    "no rank ended its step for $1 s$2")
ROW(OTHERS_STUCK, WARNING, ", and another worker could not leave the discarded step", "")
ROW(MEMBERS_MISSING, WARNING, "$1 of $2 processes are missing, and none can be spawned",
    "$1 of $2 ranks are missing")
ROW(BELOW_MINIMUM, WARNING, "fewer workers are left than the minimum (--min)", "a rank was lost")
ROW(NO_FAULT_TOLERANCE, WARNING,
    "a process was lost, and MPI runs without fault tolerance: start with mpirun --with-ft ulfm",
    "a rank was lost")
ROW(NO_LINEUP, WARNING, "the workers could not meet again in $1 attempts: $2",
    "the ranks could not meet again: $2")

/* hosts */
ROW(DAEMON_LOST_TWICE, WARNING, "mpirun lost its daemon there twice, though the host answers",
    "onward's processes died there twice, though the host answers")
ROW(OLD_PROCESSES, WARNING, "processes of an earlier start could not be killed", NULL)
ROW(KEEPER_KILLED, WARNING, "onward's process there, or its agent, was killed by signal $1",
    "onward's process there was killed by signal $1")
ROW(FEW_FIT, WARNING, "only $1 worker$2 fit on the hosts that answer, expected at least $3",
    "the hosts that answer fit only $1 rank$2, expected at least $3")
ROW(WAITING_FOR_HOSTS, WAIT, "$1", NULL)
ROW(ROOM_FOR_FEW, WARNING, "with slots for $1 worker$2: expected at least $3 (--min)",
    "with slots for $1 rank$2: expected $3")
ROW(SLOTS_KEPT, WARNING,
    "host $1 keeps its $2 slots: with $3 there would be slots for fewer workers than the minimum of $4 (--min)",
    "host $1 keeps its $2 slots: with $3 there would be too few for $4 ranks")
ROW(SLOTS_CHANGED, WARNING,
    "host $1 has $2 slots instead of $3 from the next start of mpirun on; until then its processes stay, unless they are drained (onward drain)",
    "host $1 has $2 slots instead of $3 from the next restart on; until then its ranks stay, unless it is drained (onward drain)")
ROW(NO_SPARE, WAIT, "no spare host is left, so the task saves step $1 and stops. A spare would keep it going", NULL)
ROW(WAITING_FOR_SPARE, WAIT,
    "too few hosts are left for the ranks: the task saves step $1, and waits $2 s for another host (--wait)", NULL)
ROW(QUARANTINE, NEWS, "$1", NULL)
ROW(QUARANTINE_UNUSED, WARNING, "it is used all the same, since too few workers would be left",
    "it is used all the same, since too few hosts would be left")
ROW(HOST_LEFT_OUT, NEWS, "host $1 was lost: the task goes on without it", NULL)
ROW(HOST_GIVEN_BACK, NEWS, "host $1 was given back to $2", NULL)
ROW(HOST_RENAMED, REMARK, "the command now has $1 for $2$3", NULL)
ROW(HOST_UNCONFIRMED, LOG_ONLY, "onward: no answer from $1: what may be left of the task there was not ended", NULL)

/* saved state */
ROW(OTHER_BITS, WARNING, "$1$2: other processes hold other bits of step $3",
    "$1$2: other hosts hold other bits of step $3")
ROW(STATE_ON_LOST_HOSTS, WARNING, "no worker that has the newest state is left",
    "no host that has the newest state is left")
ROW(LOG_OF_WORKER, WARNING, "a worker's log", "a rank's output")
ROW(CHECKPOINT_LATE, LOG_ONLY,
    "the checkpoint of step $1 came too late for a worker; it is taken at a later step", NULL)
ROW(STEPS_LOST, LOG_ONLY,
    "$1$2 complete steps are done again, from $3step $4: no copy of a newer state is left$5", NULL)
ROW(DISK_BACK, NEWS, "$1 can be written again; for $2 s it could not be: $3", NULL)
ROW(RESTORE_UNCHECKED, REMARK, "this restore is not checked, since it has no later step to compare", NULL)
ROW(STEP_BEGINS_ANEW, REMARK, "no training had been found in the job step, so it starts from its beginning", NULL)
ROW(RECIPE_GOES_ON, REMARK, "$1 goes on from $2$3$4", NULL)

/* spawns, which never help fixed ranks */
ROW(SPAWNS_REFUSED, LOG_ONLY,
    "MPI has refused to spawn or to join a worker several times in a row: it is asked more and more seldom, and workers come when mpirun starts again", NULL)
ROW(SPAWN_FAILED, LOG_ONLY, "spawn of $1 worker$2: $3", NULL)
ROW(SPAWN_UNJOINED, LOG_ONLY, "$1 spawned workers $2", NULL)
ROW(SPARE_MEMBERS, LOG_ONLY, "$1 processes stay spare: there are fewer subtasks, or a lower --max, than workers", NULL)

/* the end */
ROW(END_TIME, NEWS, "$1 s are left of the time limit, so the task saves its state and stops", NULL)
ROW(SAVING_START, NEWS, "the task cannot go on: mpirun starts once more, so that its programs save their step",
    "the task cannot go on: onward saves the newest step")
ROW(ALL_ENDED, WARNING, "all processes ended in order", "all ranks ended in order")
ROW(NO_PROGRESS, WARNING, "no step was completed in several attempts in a row",
    "no step was completed in several starts in a row")
