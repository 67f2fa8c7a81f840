#!/bin/sh
# monitor.sh - what other programs hear of a task: metrics.prom, and the dashboard that shows it
# shellcheck source=tests/unit/launch/supervise/supervise_lib.sh
. "${srcdir:-.}/tests/unit/launch/supervise/supervise_lib.sh"
metrics=$work/odd-metrics/metrics.prom
dashboard=$srcdir/share/grafana-dashboard.json

has() { grep -qxF -- "$1" "$metrics" || fail "$story: expected $1 in metrics.prom: $(cat "$metrics")"; }
run odd-metrics 0
has 'onward_task_state{task="odd-metrics",state="complete"} 1'
has 'onward_task_state{task="odd-metrics",state="running"} 0'
has 'onward_task_completed_steps{task="odd-metrics"} 20'
has 'onward_task_metric{task="odd-metrics",metric="a \"b\\c\nd"} 0.5'
has 'onward_task_metric{task="odd-metrics",metric="lost"} NaN'
has 'onward_task_updated_timestamp_seconds{task="odd-metrics"} 1797987723.5'
for name in $(grep -o 'onward_task_[a-z_]*' "$dashboard" | sort -u); do
    grep -q "^# TYPE $name " "$metrics" || echo "$name"
done >"$work/out"
[ ! -s "$work/out" ] || fail "the dashboard shows what is not there"

promtool=$(command -v promtool || echo "${builddir:-.}/readers/promtool")
if [ -x "$promtool" ]; then
    tests=$((tests + 1))
    "$promtool" check metrics <"$metrics" >"$work/out" 2>&1 || fail "promtool refuses metrics.prom"
    # Its queries, as rules, with the names in place of the dashboard's variables.
    { printf 'groups:\n- name: dashboard\n  rules:\n'
        sed -n 's/^ *"expr": "\(.*\)",*$/\1/p' "$dashboard" | sed 's/\\"/"/g' |
            awk '{ printf "  - record: query%d\n    expr: >-\n      %s\n", NR, $0 }'; } >"$work/rules.yml"
    "$promtool" check rules "$work/rules.yml" >"$work/out" 2>&1 || fail "promtool refuses a query of the dashboard"
    says '11 rules found'
else
    echo "promtool is not installed: not tried"
fi
echo "$tests tests, $failures failed"
[ $failures = 0 ]
