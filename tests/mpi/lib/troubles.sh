# shellcheck shell=sh disable=SC2154
# troubles.sh - steers tests/mpi/programs/troubled.c. It follows lib.sh.
# shellcheck source=tests/mpi/lib/printed.sh
. "$folder/../lib/printed.sh"

cues() { # TASK [CUE=STEP...]: the next program gets a new folder with these cues
    export CUES="$work/onward-runs/$1" # A restore leaves a folder of that name alone.
    mkdir -p "$CUES"
    shift
    for each; do echo "${each#*=}" >"$CUES/${each%=*}"; done
}
has_taken() { grep -qsx "$1" "$CUES/steps"; } # STEP
takes_no_step_twice() { [ -z "$(sort -n "$CUES/steps" | uniq -d)" ] || fail "$task has repeated steps: $(sort -n "$CUES/steps" | uniq -d | xargs)"; }
new_allocation() { rm -rf "${ONWARD_LOCAL_DIR:?}"/*; }

# The program with the block, without onward, is the oracle of both programs.
cues plain
right=$(under_mpirun -n 2 "$builddir/troubled_block")
