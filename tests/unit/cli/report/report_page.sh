#!/bin/sh
# report_page.sh - the page of onward report in a browser: it shows what it should, without an error, and
# text stays text. Exit 77 (skipped) where there is no chromium.
set -u
command -v chromium >/dev/null || { echo "skipped: there is no chromium in PATH"; exit 77; }
. "$(dirname "$0")/report_lib.sh"

# look TASK...: the page as the browser has it is in page.txt then, a line for each text. $script runs in the page first.
look() {
    tests=$((tests + 1)) what=$*
    sandbox=; [ "$(id -u)" = 0 ] && sandbox=--no-sandbox # as root it does not start with one
    "$onward" report "$@" -o "$work/page.html" || fail "report $*"
    [ -z "${script:-}" ] || echo "<script>$script</script>" >>"$work/page.html"
    # shellcheck disable=SC2086
    timeout 600 chromium --headless $sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking \
        --disable-component-update --disable-sync --user-data-dir="$work/browser" --enable-logging=stderr \
        --window-size=390,800 --dump-dom "file://$work/page.html" >"$work/dom.html" 2>"$work/log"
    grep CONSOLE "$work/log" && fail "report $*: the page has errors"
    python3 - "$work" <<'END' || fail "report $*: the page cannot be read"
import html.parser, sys
class Page(html.parser.HTMLParser):
    skipped = 0
    def handle_starttag(self, tag, attributes):
        self.skipped = tag in ("script", "style")
        if tag in ("script", "polyline", "b"):
            print(f"<{tag}>", file=out)
    def handle_data(self, data):
        if not self.skipped and data.strip():
            print(" ".join(data.split()), file=out)
out = open(f"{sys.argv[1]}/page.txt", "w")
Page().feed(open(f"{sys.argv[1]}/dom.html", encoding="utf-8").read())
END
}
shows() { grep -qxF -- "$1" "$work/page.txt" || fail "report $what: expected the text: $1"; }
count() { # count NUMBER ELEMENT
    [ "$(grep -cxF "<$2>" "$work/page.txt")" = "$1" ] || fail "report $what: expected $1 elements $2"
}

look mlp
shows Failed
shows 'Worker 1 on vm'
shows 'Reason: fewer workers are left than the minimum (--min)'
look nasty
count 2 script
count 2 polyline
shows "$markup"
shows "Worker 1 on $markup"
shows 'Crashed (SIGSEGV)'
shows 'Was silent for 5 s and was killed'
shows Diverged
seq 0 99 | awk '{ printf "{\"step\": %d, \"loss\": %d}\n", $1, $1 < 10 ? 2 : $1 < 20 ? 1 : 5 }' >"$work/nasty/metrics.jsonl"
# The pointer goes to the middle of the plot, and drags over its first tenth.
script='const plot = () => document.querySelector(".plot"), line = plot().querySelector(".line").getBoundingClientRect();
const point = (name, share) => plot().dispatchEvent(new PointerEvent(name, {clientX: line.left + share * line.width}));
const tell = (what, parts) => document.body.append(Object.assign(document.createElement("p"),
    {textContent: `${what}: ${[...parts].map(part => part.textContent).join(" | ")}`}));
const ticks = what => tell(what, plot().querySelectorAll("text"));
ticks("all"); point("pointermove", 15 / 99); tell("tip", document.querySelectorAll(".tip:not([hidden]) div"));
point("pointerdown", 8 / 99); point("pointerup", 17 / 99); ticks("zoomed"); point("dblclick", 0.5); ticks("again")'
look nasty
script=
shows 'tip: Step 15 | loss: 1'
for view in all again; do grep -qE "^$view: 0 \| .*[58]0 \| 1 \| 2 \| 3 \| 4 \| 5\$" "$work/page.txt" || fail "the axes, $view"; done
grep -qE '^zoomed: (8 \| )?10 \| .*1[56] \| 1 \| 1.2 .* 2$' "$work/page.txt" || fail "the zoomed axes"
grep -q '^Loss has risen from about 1 near step 15 to 5' "$work/page.txt" || fail "expected a word about the rising loss"
look farm
shows 'How long the commands took'
look mlp farm
shows '2 tasks'
shows '1 failed and 1 stopped.'
# A script's task is shown in its user's words.
cp -R "$source/tests/data/released/6/runs/script" "$work"
look script
shows 'onward python -m torch.distributed.run --standalone --nproc-per-node 2 script.py'
shows 'Ranks (2)'
[ "$(grep -xA1 Ranks "$work/page.txt" | tail -n 1)" = 2 ] || fail "report script: expected 2 ranks among the settings"
! grep -i worker "$work/page.txt" || fail "report script: the page speaks of workers"

[ $failures = 0 ] || cat "$work/page.txt"
echo "$tests pages, $failures failures"
[ $failures = 0 ]
