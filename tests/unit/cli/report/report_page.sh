#!/bin/sh
# report_page.sh - the page of onward report in a browser: it shows what it should, without an error, and
# text stays text. Exit 77 (skipped) where there is no chromium.
set -u
command -v chromium >/dev/null || { echo "skipped: there is no chromium in PATH"; exit 77; }
. "$(dirname "$0")/report_lib.sh"

# look TASK...: the page as the browser has it is in page.txt then, a line for each text.
look() {
    tests=$((tests + 1)) what=$*
    sandbox=; [ "$(id -u)" = 0 ] && sandbox=--no-sandbox # as root it does not start with one
    "$onward" report "$@" -o "$work/page.html" || fail "report $*"
    # shellcheck disable=SC2086
    timeout 60 chromium --headless $sandbox --disable-gpu --disable-quic --no-first-run --disable-background-networking \
        --disable-component-update --disable-sync --user-data-dir="$work/browser" --enable-logging=stderr \
        --window-size=390,800 --dump-dom "file://$work/page.html" >"$work/dom.html" 2>"$work/log"
    grep CONSOLE "$work/log" && fail "report $*: the page has errors"
    python3 - "$work" <<'END' || fail "report $*: the page cannot be read"
import html.parser, sys
class Page(html.parser.HTMLParser):
    skipped = 0
    def handle_starttag(self, tag, attributes):
        self.skipped = tag in ("script", "style")
        if tag in ("script", "canvas", "b"):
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
count 3 script
count 2 canvas
shows "$markup"
shows "Worker 1 on $markup"
shows 'Crashed (SIGSEGV)'
shows 'Was silent for 5 s and was killed'
shows Diverged
seq 0 99 | awk '{ printf "{\"step\": %d, \"loss\": %d}\n", $1, $1 < 10 ? 2 : $1 < 20 ? 1 : 5 }' >"$work/nasty/metrics.jsonl"
look nasty
grep -q '^Loss has risen from about 1 near step 15 to 5' "$work/page.txt" || fail "expected a word about the rising loss"
look farm
shows 'How long the commands took'
look mlp farm
shows '2 tasks'
shows '1 failed and 1 stopped.'

[ $failures = 0 ] || cat "$work/page.txt"
echo "$tests pages, $failures failures"
[ $failures = 0 ]
