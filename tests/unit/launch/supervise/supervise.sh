#!/bin/sh
# supervise.sh - the supervisor and one mpirun on this machine: how it ends, and what is made of it
# shellcheck source=tests/unit/launch/supervise/supervise_lib.sh
. "${srcdir:-.}/tests/unit/launch/supervise/supervise_lib.sh"

refused 2 'gang: --checkpoint means nothing for this verb: expected an option that --help lists' gang -n 2 --checkpoint 5 -- true
refused 2 'farm: --steps means nothing' farm --steps=3 true ::: 1
refused 2 'attach: --json means nothing.*status --json' attach -j none
refused 2 'resume: --task means nothing' resume --task none
refused 2 'nosuch: expected a program that can be executed' gang -n 2 --task none -- nosuch
refused 2 "$work/nowhere: No such file or directory" status --dir "$work/nowhere"
run complete 0; says 'task complete complete after 20 steps'; state complete
run complete 0; says 'is complete already'
run complete-hang 0; relaunches 0; state complete
run dies-twice 0; relaunches 2; says 'starting again'; says '2 restarts'
run dies-always 1 --max-restarts 1; relaunches 1; says 'no restart is left'; state failed
run dies-always:keeps 1 --max-restarts 0 --mpirun "$ONWARD_MPIRUN" --mpirun-arg --kept; rm "$work/keeps/arguments"
sed -i 's/--detect=/--detekt=/' "$work/keeps/options.yaml"
ONWARD_MPIRUN=false STORY=dies-always timeout -k 1 120 "$onward" resume keeps >"$work/out" 2>"$work/err"
relaunches 0; grep -q -- --kept "$work/keeps/arguments" || fail "keeps: the resume has forgotten options"
says 'options.yaml: --detekt=.* is left out'
sed -i 's/restarts=0/restarts=x/' "$work/keeps/options.yaml"
refused 2 'keeps/options.yaml: --max-restarts x: expected a whole number' resume keeps
: >"$work/keeps/options.yaml"
refused 2 'keeps/options.yaml: .*remove that file and give its options again' resume keeps
for STORY_LEAD in a aa aaa; do # One of them ends within a character, wherever the text is cut.
    export STORY_LEAD; run bar:"bar-$STORY_LEAD" 1 --max-restarts 0 --json; says '"state": *"failed"'; state failed
    grep -q '"event":"failed"' "$work/$task/events.jsonl" || fail "$task: the end is not logged"
done
run no-progress 1; relaunches 3; says 'no step was completed after step 5 in 3 starts'
says '3 losses there, the last of worker 1 (subtasks 4 to 7), host n7'
run poison 1; relaunches 1
says 'subtask 3 of step 5 ended 3 workers: the last was worker 1 on host n7'; state failed
run poison-gone 0 --max-restarts 5; relaunches 3
run goes-back 0; says 'at step 9: starting again'; says 'at step 5: starting again'
run late-epoch 0
[ "$(grep -n '^2 workers from step 5' "$work/err" | cut -d: -f1)" -lt "$(grep -n '^step [56]/20' "$work/err" | head -n 1 | cut -d: -f1)" ] ||
    fail "late-epoch: how it stands was said before who works"
run gives-back 0 --max-restarts 1; relaunches 3
run orphan 0; relaunches 1
run scaled 0; relaunches 2 # a controller and 2, 5 and 4 workers
sizes '3 6 5'
run stop-again 75; relaunches 1; state stopped
run checkpoint-again 0; relaunches 2
run nothing 1; relaunches 0; says 'before the program opened its task'
export STORY_STATUS=2; run nothing:bad-input 2
run stopped-hang 75; says 'onward resume stopped-hang'; state stopped
run slow:stopped-hang 0; silent_about 'step 7'; state complete
run too-few 69; relaunches 3; says 'fewer workers are left'; state failed
run too-few:too-few-for-good 69 --max-restarts 0; relaunches 0; says 'fewer workers are left'; state failed
run too-few-once 0; relaunches 1; says 'fewer workers are left .*: starting again'; state complete
run silent:too-soon 2 --detect 0.05; says 'detect 0.05: expected at least 0.5 s'
run rehearses 0 --inject kill:worker=0@step=3,kill:worker=1@step=9; relaunches 3; silent_about 'did not come'
run other-incarnation 1 --max-restarts 0; state failed
run garbage 0
run talks 0
says 'loss is falling'; says 'a word of its own'; says 'an end without a newline'
silent_about prterun
grep -q 'prterun noticed' "$work/talks/logs/mpirun.1.log" || fail "talks: the log is not whole"
grep -q 'loss is falling' "$work/out" || fail "talks: standard output went elsewhere"
local_is() { [ "$(cat "$work/$task/local")" = "$1" ] || fail "$task: copies go to $(cat "$work/$task/local")"; }
run complete:local-default 0; local_is /dev/shm
ONWARD_LOCAL_DIR=$work/l; export ONWARD_LOCAL_DIR
run complete:local-variable 0; local_is "$work/l"
run complete:local-option 0 --local-dir "$work/o"; local_is "$work/o"
ONWARD_LOCAL_DIR=l; run complete:local-relative 2; says "ONWARD_LOCAL_DIR l: expected an absolute path"
unset ONWARD_LOCAL_DIR
run complete:quiet 0 --quiet
[ ! -s "$work/out" ] && [ ! -s "$work/err" ] || fail "quiet: said something"
run complete:json 0 --json
grep -q '"state": "complete"' "$work/out" || fail "json: expected an object"

finish
