# report_lib.sh - what the tests of `onward report' share: run directories to report on, and a look at a page.
# The test sets srcdir and builddir, as the build does.
onward=$(cd "${builddir:-.}" && pwd)/onward
source=$(cd "${srcdir:-.}" && pwd)
work=$(mktemp -d "${TMPDIR:-/tmp}/onward-report.XXXXXX")
trap 'rm -rf "$work"' EXIT
export ONWARD_DIR="$work"
failures=0 tests=0
fail() { failures=$((failures + 1)); echo "FAIL: $*"; }

# Run directories that an earlier release left: of a trainer, of programs and of a farm.
cp -R "$source"/tests/data/released/1/runs/* "$work"
sed -i "s|@HERE@|$work|" "$work"/*/task.yaml

# The task `nasty': a user, or a program, who writes markup wherever text may be written.
markup='</script><script>alert(1)</script><!-- <b>'
make_nasty() {
    mkdir "$work/nasty"
    sed -e "s|^task:.*|task: nasty|; s|^- ./stencil|- '$markup'|" "$work/field/task.yaml" >"$work/nasty/task.yaml"
    cp "$work/field/incarnation.json" "$work/nasty"
    NASTY=$markup python3 - "$work/nasty" <<'END'
import json, os, sys
nasty, run = os.environ["NASTY"], sys.argv[1]
def event(second, name, step, epoch=1, **more):
    return {"time": f"2026-12-18T19:43:{second:02}.500000Z", "incarnation": 1, "epoch": epoch, "step": step, "event": name, **more}
with open(f"{run}/events.jsonl", "w") as file:
    for one in (event(0, "start", -1, 0), event(1, "epoch", 0, workers=4, cause="start", stall_s=0.0, steps_lost=0),
                event(10, "lost", 50, member=3, rank=1, host=nasty, pid=7),
                event(10, "ended", 50, host=nasty, pid=7, how="SIGSEGV"),
                event(11, "epoch", 50, 2, workers=3, hosts={nasty: 2, "n1": 1}, cause="lost member 3", stall_s=0.5, steps_lost=2),
                event(15, "lost", 70, 2, member=2, rank=0, host="n1", pid=8), # the log has the next two in any order
                event(15, "warning", 70, 2, text="worker 0 (process 8 on host n1) was silent for 5 s and was killed", pid=8),
                event(15, "epoch", 70, 3, workers=2, hosts={nasty: 2}, cause="lost member 2", stall_s=1.5, steps_lost=0),
                event(15, "ended", 70, 2, host="n1", pid=8, how="SIGKILL"),
                event(20, "warning", 90, 2, text=nasty), event(30, "failed", 100, 2, text=nasty)):
        file.write(json.dumps(one) + "\n")
with open(f"{run}/metrics.jsonl", "w") as file:
    for step in range(100):
        file.write(json.dumps({"step": step, nasty: 1 / (step + 1), "loss": float("nan") if step > 90 else 3 - step / 50}) + "\n")
END
}
make_nasty
