# shellcheck shell=sh
# lib.sh - medians and rows of the figures, for the scripts of bench/.

median() { # of the numbers in a file, or of what comes in
    sort -g "$@" | awk '{ v[NR] = $1 } END { if (NR) print v[int((NR + 1) / 2)]; else print "nan" }'
}
# row NAME ONWARD FLOOR UNIT AIM; without a floor it is "-". AIM: at most X, under X or at least X, of
# the ratio, or without a floor of the figure; a row that misses it says so.
row() {
    awk -v n="$1" -v a="$2" -v b="$3" -v unit="$4" -v aim="$5" 'BEGIN {
        number = unit == "/s" ? "%12.0f" : "%12.3f"
        ratio = b == "-" ? b : sprintf("%.3f", a / b)
        split(aim, word, " ")
        bound = word[1] == "under" ? word[2] : word[3]
        figure = ratio == "-" ? a : ratio
        is_missed = word[2] == "least" ? figure + 0 < bound + 0 : figure + 0 > bound + 0
        if (aim != "" && (figure == "nan" || is_missed)) aim = aim ": missed"
        b = b == "-" ? b : sprintf(number, b)
        printf "%-52s " number " %12s %-3s %7s  %s\n", n, a, b, unit, ratio, aim }'
}
# row_ms, row_us NAME ONWARD_S FLOOR_S AIM
row_ms() { row "$1" "$(scaled 1e3 "$2")" "$(scaled 1e3 "$3")" ms "$4"; }
row_us() { row "$1" "$(scaled 1e6 "$2")" "$(scaled 1e6 "$3")" us "$4"; }
scaled() { awk -v factor="$1" -v value="$2" 'BEGIN { print value == "" ? "nan" : factor * value }'; }
# row_of_rounds NAME ONWARD_FILE FLOOR_FILE AIM: each file has one rate a round. The round with the middle ratio
# counts, because the speed of a shared machine drifts from one round to the next.
row_of_rounds() {
    pair=$(paste "$2" "$3" | awk '$2 > 0 { print $1 / $2, $1, $2 }' | sort -g |
        awk '{ line[NR] = $2 " " $3 } END { print NR ? line[int((NR + 1) / 2)] : "nan nan" }')
    row "$1" "${pair% *}" "${pair#* }" /s "$4"
}
# training_rate SAMPLES RUN_DIRECTORY: samples a second, from the first step to the first checkpoint
training_rate() {
    sed -n 's/.*"time": *"[^T]*T\([0-9.:]*\)Z".*"event": *"\([a-z]*\)".*/\2 \1/p' "$2/events.jsonl" |
        awk -v amount="$1" '!($1 in at) { split($2, t, ":"); at[$1] = t[1] * 3600 + t[2] * 60 + t[3] }
            END { if (!("checkpoint" in at)) { print "nan"; exit }
                s = at["checkpoint"] - at["epoch"]; printf "%f\n", amount / (s < 0 ? s + 86400 : s) }'
}
# twice COMMAND...: runs two copies at once, each of which prints a rate. Workers that wait for each other can
# reach twice the lower rate.
twice() { { "$@" & "$@"; wait; } | sort -g | awk 'NR == 1 { print 2 * $1 }'; }
# bare_mpirun [ARGUMENT]: bench-empty on three hosts of a lab of four, as src/launch/hosts/command.c would start it
# shellcheck disable=SC2154,SC2120 # tests/lab/lib.sh sets the variables
bare_mpirun() {
    timeout 60 mpirun --allow-run-as-root --with-ft ulfm -n 4 --host n0:2,n1:1,n3:1 \
        --map-by slot:OVERSUBSCRIBE --bind-to none --prtemca plm ssh \
        --prtemca plm_ssh_agent "$lab agent" --prtemca plm_ssh_no_tree_spawn 1 \
        --mca btl_tcp_if_include "$LAB_SUBNET.0/24" --mca pml ob1 --mca coll ^han \
        --mca async_mpi_finalize 1 --mca mpi_yield_when_idle 1 "$builddir/bench-empty" "$@" \
        </dev/null 2>/dev/null
}
