# shellcheck shell=sh disable=SC2154
# json.sh - how the scenarios of tests/mpi, tests/lab and tests/slurm read JSON. A CONDITION or a VALUE is an expression
# of jq. TASK is a run directory below $work. An empty KIND stands for all kinds of events.
command -v jq >/dev/null || { echo "jq is not installed: scripts/setup installs it"; exit 99; }

# A faulty expression would pass for "not found". So jq's complaints are kept, and fail the scenario at its end.
query() { jq --compact-output --raw-output "$@" 2>>"$work/jq.log" || true; }
queries_were_valid() { [ ! -s "$work/jq.log" ] || { echo "FAIL: jq: $(cat "$work/jq.log")"; return 1; }; }

field() { query "(.$1) | values"; }                        # KEY: of the JSON in standard input
json() { [ ! -s "$1" ] || query "($2) | values" "$1"; }    # FILE VALUE
# file_holds FILE CONDITION [OPTION...]. Polling is cheap: jq, which starts slowly, is not asked again until FILE changes.
file_holds() {
    [ -s "$1" ] || return 1
    json_question="$(cksum <"$1") $*" json_file=$1
    shift
    [ "$json_question" != "${json_denied:-}" ] || return 1
    [ "$(query "$@" "$json_file")" = true ] || { json_denied=$json_question; return 1; }
}

# The next two see the status as its owner does: with the texts of outcome.json.
outcome_file() { if grep -qs 'see outcome.json' "$work/$1/status.json"; then echo "$work/$1/outcome.json"; else echo /dev/null; fi; }
status_of() { # TASK KEY
    [ ! -s "$work/$1/status.json" ] || query --slurpfile outcome "$(outcome_file "$1")" ". + \$outcome[0] | (.$2) | values" "$work/$1/status.json"
}
status_is() { file_holds "$work/$1/status.json" ". + \$outcome[0] | ($2)" --slurpfile outcome "$(outcome_file "$1")"; } # TASK CONDITION
pids_of() { json "$work/$1/members.json" ".members[] | select(${2:-true}) | .pid"; } # TASK [CONDITION]

# Lines that are no JSON objects are skipped: the last one may be half written.
selected() { printf '%s' "inputs | fromjson? | objects ${1:+| select(.event == \"$1\")} | select(${2:-true})"; }
log_holds() { file_holds "$work/$1/events.jsonl" "$2" --null-input --raw-input; }
# logged TASK KIND [CONDITION [VALUE]]: a line for each such event
logged() {
    [ ! -s "$work/$1/events.jsonl" ] ||
        query --null-input --raw-input "$(selected "$2" "${3:-}") | (${4:-.}) | values" "$work/$1/events.jsonl"
}
events() { logged "$@" | wc -l; }                                                  # TASK KIND [CONDITION]
is_logged() { log_holds "$1" "[$(selected "$2" "${3:-}")] | length >= ${4:-1}"; }  # TASK KIND [CONDITION [COUNT]]
newest_lineup() { logged "$1" epoch true "${2:-}" | tail -n 1; }                   # TASK [VALUE]
lineup_is() { log_holds "$1" "[$(selected epoch)] | last // empty | $2"; }         # TASK CONDITION: the newest one

texts() { logged "$1" "${2:-}" true '[.[] | strings] | join(" ")'; } # TASK [KIND]: all words of each event
told() { texts "$1" | grep -q -- "$2"; }                             # TASK PATTERN
warned() { texts "$1" warning | grep -q -- "$2" || fail "$1: no warning: $2"; }
no_steps_lost() { ! is_logged "$1" '' '.steps_lost > 0' || fail "$1 lost steps: $(logged "$1" '' '.steps_lost > 0')"; }
