#!/bin/sh
# Each shipped recipe takes its real code through two time limits and a lost node, and the files end as in an undisturbed run.
# The test holds the code still at a fifth and at two fifths of its work until the limit nears, so the machine's speed does not matter.
# CODES chooses among the codes, and CODES_DIR names the folder that scripts/setup --codes makes.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
: "${CODES_DIR:=$builddir/codes}"
[ -e "$CODES_DIR/installed" ] || { echo "no codes here: scripts/setup --codes"; exit 77; }
inputs=$(cd "$srcdir/tests/slurm/recipe_inputs" && pwd)
start_slurm 3

# Each function sets the code's line, a command that prepares its input, and one whose number grows with its work.
gromacs() {
    line='gmx_mpi mdrun -deffnm md -reprod -dlb no -ntomp 1 -cpt 0.02' progress='cat md.trr | wc -c'
    variables="LD_LIBRARY_PATH=$CODES_DIR/gromacs/lib GMXLIB=$CODES_DIR/gromacs/usr/share/gromacs/top" exact='md.gro md.trr md.xtc' near=''
    prepare='awk -f start.awk >start.gro && gmx grompp -f md.mdp -c start.gro -p argon.top -o md.tpr'
}
espresso() {
    line='pw.x -nk 2 <md.in >md.out' progress='cat out/h4.mdtrj | wc -c' variables='' exact='' near='out/h4.mdtrj energies'
    prepare='ld1.x <hydrogen.ld1'
}
cp2k() {
    line='cp2k.psmp -i md.inp -o md.out' progress='cat argon-1.ener | wc -c' variables='' exact='' near='argon-pos-1.xyz energies' prepare=true
}
openfoam() {
    line='icoFoam -parallel' plugin=pmi2 progress='ls processor0 | grep -c "^0\."' variables="WM_PROJECT_DIR=$CODES_DIR/openfoam FOAM_API=2412 FI_PROVIDER=tcp"
    exact='processor0/0.0625/U processor1/0.0625/U processor0/0.0625/p processor1/0.0625/p' near='' prepare='blockMesh && decomposePar'
    # A rank that is held in OpenFOAM's own vote on the signal stops alone. onward then kills the others, and the files must still be right.
    has_stopped='stopped within'
}
lammps() {
    line='lmp -in melt.in' progress='cat melt.dump | wc -c' variables='' exact='' near=melt.dump prepare=true
}

submit_code() { # NAME FRONT OPTION...
    folder=$work/cases/$1 job_name=$1 front=$2
    shift 2
    cp -r "$work/cases/$code" "$folder"
    submit "$job_name" --ntasks-per-node=1 --open-mode=append "$@" <<END
cd '$folder'
$settings
$front --mpi=$plugin -N 2 -n 2 $line || exit
echo ended >>counted
END
}
work_done() { (cd "$1" && sh -c "$progress" 2>/dev/null) || true; }
has_done() { [ $(($(work_done "$folder") * 5)) -ge $((whole * $1)) ] || is_over "$job"; } # FIFTHS
ranks_on() { on "$1" "pgrep -x '${line%% *}'" || true; }
find_lost_node() { for lost_node in n1 n2; do [ -z "$(ranks_on $lost_node)" ] || return 0; done; return 1; }
signal_ranks() { for node in $nodes; do for pid in $(ranks_on "$node"); do on "$node" "kill -$1 $pid"; done; done; }
said() { [ "$(grep -c "$1" "$work/$job_name.log")" -ge "$2" ]; } # TEXT COUNT
meets_limit() { # NUMBER
    await 100 said 'runs with the recipe' "$1"
    await 100 has_done "$1"
    signal_ranks STOP
    held_at=$(date +%s)
    await 200 said "asking ${line%% *} to stop" "$1"
    [ "$code" != cp2k ] || while [ $(($(date +%s) - held_at)) -le 20 ]; do sleep 1; done # CP2K looks only that often.
    signal_ranks CONT
    await 100 said "$has_stopped" "$1"
}
list_energies() {
    case $code in
    espresso) awk '/^!/ { energy = $0 } /Entering Dynamics/ { print energy, $NF }' "$1/md.out" ;; # pw.x may stop between the two.
    cp2k) cut -c1-105 "$1/argon-1.ener" ;;
    esac >"$1/energies"
}
# The files have the same words, and numbers that differ by little.
is_near() {
    [ "$(wc -l <"$1")" = "$(wc -l <"$2")" ] && awk -v other="$2" '
        { getline theirs <other; if (split(theirs, words) != NF) exit 1
          for (i = 1; i <= NF; i++) if ($i != words[i] && ($i + 0 == 0 && words[i] + 0 == 0 && $i !~ /0/ || ($i - words[i]) ^ 2 > 1e-7)) exit 1 }' "$1"
}

mkdir "$work/cases"
for code in ${CODES:-gromacs espresso cp2k openfoam lammps}; do
    plugin=pmix has_stopped='has stopped within'
    $code
    settings="export PATH=\$PATH:$CODES_DIR/$code/bin OMP_NUM_THREADS=1 OMPI_MCA_mpi_yield_when_idle=1 OMPI_MCA_pml=ob1 OMPI_MCA_btl=tcp,self $variables"
    cp -r "$inputs/$code" "$work/cases/$code"
    chmod -R u+w "$work/cases/$code"
    (cd "$work/cases/$code" && sh -c "$settings; $prepare") >"$work/$code-input.log" 2>&1 || fail "$code: the input cannot be made"
    submit_code "$code-plain" srun -N 2
    job_ends 600 "$job" COMPLETED 0:0
    plain=$folder whole=$(work_done "$folder")

    submit_code "$code-struck" "onward srun --task $code" -N 3 --no-kill -t 1
    meets_limit 1
    at_once "$job"
    meets_limit 2
    await 100 is_pending "$job"
    at_login scontrol update "JobId=$job" TimeLimit=20
    at_once "$job"
    await 100 said 'runs with the recipe' 3
    await 100 find_lost_node # The last stop may have come after three fifths already.
    await 300 has_done 3
    "$lab" crash "$lost_node"
    job_ends 600 "$job" COMPLETED 0:0
    said 'goes on from' 3 || fail "$code has not gone on three times"
    [ "$(cat "$folder/counted")" = ended ] || fail "$code: the script's next line has not run once"
    list_energies "$plain" && list_energies "$folder"
    for file in $exact; do cmp "$plain/$file" "$folder/$file" || fail "$code: $file differs"; done
    for file in $near; do is_near "$plain/$file" "$folder/$file" || fail "$code: $file differs"; done
    (cd "$inputs/$code" && find . -type f) | while read -r file; do cmp "$inputs/$code/$file" "$folder/$file"; done || fail "$code: an input was edited"
    grep '^onward' "$work/$job_name.log"
    at_login scontrol update "NodeName=$lost_node" State=DOWN Reason=lost || true
    "$slurm" boot "$lost_node"
    at_login scontrol update "NodeName=$lost_node" State=RESUME || true
done
nothing_runs
