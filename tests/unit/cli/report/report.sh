#!/bin/sh
# report.sh - onward report: the facts in its page are those of the run directory, whatever the task was
# and however it ended. Markup in a user's text cannot end the element that they stand in.
set -u
. "$(dirname "$0")/report_lib.sh"

report() { # report TASK...: its facts are in facts.json then
    tests=$((tests + 1)) what=$*
    "$onward" report "$@" -o "$work/page.html" 2>"$work/error" || fail "report $*: $(cat "$work/error")"
    python3 - "$work" <<'END' || fail "report $*: the page has no facts that can be read"
import html.parser, json, sys
class Page(html.parser.HTMLParser):
    def __init__(self):
        super().__init__()
        self.scripts, self.facts, self.is_facts = 0, "", False
    def handle_starttag(self, tag, attributes):
        self.scripts += tag == "script"
        self.is_facts = ("id", "facts") in attributes
    def handle_data(self, data):
        self.facts += data if self.is_facts else ""
page = Page()
page.feed(open(f"{sys.argv[1]}/page.html", encoding="utf-8").read())
assert page.scripts == 2, page.scripts
json.dump(json.loads(page.facts), open(f"{sys.argv[1]}/facts.json", "w"))
END
}
is() { # is EXPRESSION: on the facts of the first task t, and its events e
    python3 -c "import json, os, sys
data = json.load(open('$work/facts.json')); t = data['tasks'][0]; e = t['events']; nasty = os.environ.get('NASTY')
sys.exit(not ($1))" || fail "report $what: expected: $1"
}
refused() { # one line, exit status 2, and no page
    tests=$((tests + 1))
    "$onward" report "$@" >"$work/error" 2>&1
    status=$?
    [ "$status $(wc -l <"$work/error")" = "2 1" ] || fail "report $*: exit status $status: $(cat "$work/error")"
}

report mlp
is 't["task"] == "mlp" and t["settings"]["program"] == "train" and t["state"] == "failed"'
is '[one["rank"] for one in e["outages"][0]["lost"]] == [1] and "stall_s" not in e["outages"][0]'
is 'e["losses"] == 1 and e["runs"][0]["end"] == "failed" and e["runs"][0]["end_ms"] > e["runs"][0]["start_ms"]'
report field
is 't["settings"]["arguments"] == ["./stencil", "32", "32", "200"] and e["checkpoints"][0][1] == 50'
report farm
is '[t["farm"][key] for key in ("commands", "done", "failed")] == [20, 6, 0] and t["farm"]["exits"] == [[0, 6]]'
is 'len(t["farm"]["longest"]) == 6 and sum(bin[2] for bin in t["farm"]["durations"]) == 6'
is 't["state"] == "stopped" and not e["outages"] and e["runs"][0]["end"] == "stopped"'
report mlp farm ridge
is '[one["task"] for one in data["tasks"]] == ["mlp", "farm", "ridge"]'

export NASTY="$markup"
report nasty
is 't["settings"]["arguments"][0] == nasty and e["outages"][0]["lost"][0]["host"] == nasty'
is 'e["outages"][0]["lost"][0]["how"] == "SIGSEGV"'
is 'e["outages"][1]["lost"][0]["how"].endswith("was silent for 5 s and was killed")'
is 'e["recovery_s"] == 2 and e["steps_repeated"] == 2 and e["outages"][0]["workers"] == 3'
is '{c["name"]: c["broken_step"] for c in t["curves"]} == {nasty: -1, "loss": 91}'

cp -R "$work/nasty" "$work/voted"
sed -i 's/^task:.*/task: voted/' "$work/voted/task.yaml"
printf '\n%s\n' '{"event":"epoch","incarnation":1,"epoch":9,"workers":3,"steps_lost":20}' >>"$work/voted/events.jsonl"
echo '{"suspects":[{"host":"n0","gpu":-1,"quarantined":true,"count":2,"step":20,"text":"wrong bits"}]}' >"$work/voted/health.json"
report voted
is 'e["steps_repeated"] == 22 and t["suspects"][0].startswith("host n0 is quarantined")'

# 100,000 events and steps: each loss is there, the rest is thinned out, and the extremes are kept.
cp -R "$work/nasty" "$work/long"
sed -i 's/^task:.*/task: long/' "$work/long/task.yaml"
python3 - "$work/long" <<'END'
import datetime, json, sys
begin = datetime.datetime(2026, 12, 18, 12)
with open(f"{sys.argv[1]}/events.jsonl", "w") as file:
    def event(i, name, epoch, **more):
        time = (begin + datetime.timedelta(seconds=i)).isoformat(timespec="microseconds") + "Z"
        file.write(json.dumps({"time": time, "incarnation": 1, "epoch": epoch, "step": i, "event": name, **more}) + "\n")
    event(0, "start", 0)
    for i in range(1, 100000):
        if i % 100 == 50:
            event(i, "lost", i, member=i, rank=i % 7, host="n1", pid=i)
        elif i % 2:
            event(i, "epoch", i, workers=7, cause="start", stall_s=0.25, steps_lost=0)
        else:
            event(i, "checkpoint", i, checkpoint_step=i)
with open(f"{sys.argv[1]}/metrics.jsonl", "w") as file:
    for i in range(100000):
        file.write('{"step": %d, "loss": %s}\n' % (i, {777: -5, 50001: 99}.get(i, i % 10)))
END
report long
is 'len(e["outages"]) == e["losses"] == 1000 and e["recovery_s"] == 250'
is 'e["checkpoint_count"] == 48999 and 900 < len(e["checkpoints"]) < 2000'
is '{(777, -5), (50001, 99)} < {tuple(point) for point in t["curves"][0]["points"]} and len(t["curves"][0]["points"]) < 1300'
[ "$(wc -c <"$work/page.html")" -lt 1000000 ] || fail "the page about 100,000 events has $(wc -c <"$work/page.html") bytes"

refused; refused nobody; refused mlp nobody; refused mlp --nonsense; refused mlp -o "$work/no/page.html"
echo '<!DOCTYPE html><title>Report</title>My results' >"$work/report.html"; refused mlp -o "$work/report.html"
grep -q 'My results' "$work/report.html" || fail "a page of the user's was replaced"
mkfifo "$work/pipe"; refused mlp -o "$work/pipe"; refused mlp -o "$work/farm/task.yaml"
"$onward" report mlp -o - | cmp -s - /dev/null && fail "-o -: expected the page on standard output"
"$onward" report mlp -o - >/dev/full 2>"$work/full.log"
[ $? = 75 ] && grep -q 'No space left' "$work/full.log" || fail "a full disk: $(cat "$work/full.log")"

echo "$tests tests, $failures failures"
[ $failures = 0 ]
