# shellcheck shell=sh
# await.sh - how every test in shell waits: for a condition, and never for a time.

# comes_true SECONDS COMMAND...: repeats the command until it succeeds, and returns 1 if it never does.
# SECONDS only ends a test that hangs, so it grows with the machine's load and with $sanitized.
comes_true() {
    await_s=$(($1 * ${sanitized:-1})) await_looks=0 await_load=0 await_cores=$(nproc --all)
    IFS=. read -r await_begun_s _ </proc/uptime
    shift
    until "$@"; do
        IFS=. read -r await_now_s _ </proc/uptime
        IFS=. read -r await_present_load _ </proc/loadavg
        await_load=$((await_present_load > await_load ? await_present_load : await_load)) await_looks=$((await_looks + 1))
        [ $((await_now_s - await_begun_s)) -le $((await_s + await_s * await_load / await_cores)) ] || return 1
        # A look starts several processes, which would slow a long wait down.
        if [ $await_looks -le 20 ]; then sleep 0.03; else sleep 0.$((await_looks <= 60 ? 1 : 3)); fi
    done
}

# await SECONDS COMMAND...: the same, but a condition that never holds fails the test.
await() { comes_true "$@" 2>/dev/null || { shift; fail "waited in vain for: $*"; }; }

# hold_end: the program trial does not end until release_end. It crawls through its last 60 steps, so it still answers requests.
#     The steps of the crawl grow. If a test makes many requests, give trial more steps and --held-pause. A checkpoint or
#     a hand-over needs that pause too: it is ordered for a step that lies ahead at the pace so far.
# hold_at STEP: trial waits within that step, until release_end, another hold, or a lost member.
hold_end() { : >"$TRIAL_END_HELD"; }
hold_at() { echo "$1" >"$TRIAL_END_HELD.new" && mv "$TRIAL_END_HELD.new" "$TRIAL_END_HELD"; }
release_end() { rm -f "$TRIAL_END_HELD"; }
