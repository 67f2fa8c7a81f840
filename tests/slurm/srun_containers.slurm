#!/bin/sh
# Trainings under onward srun run in the real Apptainer and under the real pyxis, lose a node, and end as under torchrun.
# PYXIS names spank_pyxis.so. The image has nothing of onward. IMAGE names a root with an older C library, and IMAGE_PYTHON a Python
# that runs there; otherwise the image is empty, and gets the host's /usr.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/mpi/lib/torchrun.sh
. "$srcdir/tests/mpi/lib/torchrun.sh"
# shellcheck source=tests/slurm/srun.sh
. "$srcdir/tests/slurm/srun.sh"
apptainer=$(PATH=$PATH:$builddir/containers/bin command -v apptainer) || apptainer=
[ -r "${PYXIS:=/usr/lib/$(uname -m)-linux-gnu/slurm/spank_pyxis.so}" ] || PYXIS=
[ -n "$apptainer$PYXIS" ] || { echo "srun_containers: cannot run here: no Apptainer and no pyxis (scripts/setup --containers)"; exit 77; }
if [ -n "$PYXIS" ]; then
    export SLURM_MORE="PlugStackConfig=$work.conf"
    mkdir -p "${work%/*}"
    echo "required $PYXIS" >"$work.conf"
fi
export STEPS=30
start_slurm 3
under_torchrun

image=${IMAGE:-$work/image} inside=${IMAGE_PYTHON:-$python}
packages=$(realpath "$("$python" -c 'import torch; print(torch.__path__[0])')/..")
mounts=$(dirname "$script"),$CUES,$packages,$("$inside" -c 'import sys; print(sys.base_prefix)')
if [ -z "${IMAGE:-}" ]; then
    for folder in usr etc dev proc sys tmp var/tmp root; do mkdir -p "$image/$folder"; done
    for folder in bin lib lib64; do ln -s usr/$folder "$image/$folder"; done
    cp -a /etc/passwd /etc/group /etc/hosts /etc/alternatives /etc/ld.so.cache "$image/etc"
    inside=$(realpath "$python") mounts=/usr,${mounts%,/usr}
fi

# outlives TASK <LINE
outlives() {
    submit_training "$1" -N 3 --ntasks-per-node=1 -c 2 --no-kill
    await 600 computed "$1" 8
    find_rank
    ! on "$rank_node" test -e "/proc/$rank_pid/root$builddir/onward" || fail "$1: the rank sees the host's files"
    lose "$1" "$rank_node"
    trains_on "$1"
    rm "$CUES/slow"
    job_ends 300 "$job" COMPLETED 0:0
    is_as_under_torchrun "$1" "$work/$1.log"
    revive "$rank_node"
}

[ -z "$apptainer" ] || outlives apptainer <<END
export PATH=\$PATH:$(dirname "$apptainer")
onward srun --task apptainer -N 2 -n 2 sh -c "apptainer -s exec --userns --cleanenv --contain --pwd \$PWD -B $mounts,\$PWD \
    --env PYTHONPATH=$packages,CUES=$CUES,STEPS=$STEPS,GLOO_SOCKET_IFNAME=eth0,OMP_NUM_THREADS=1,PYTHONDONTWRITEBYTECODE=1 '$image' \
    '$inside' -m torch.distributed.run --nnodes 2 --rdzv-backend c10d --rdzv-endpoint \$first:29500 '$script'"
END
[ -n "$PYXIS" ] || exit 0
mksquashfs "$image" "$work/image.sqsh" -quiet -no-progress -noD -noF
outlives pyxis <<END
export MASTER_ADDR=\$first MASTER_PORT=29500 WORLD_SIZE=2
onward srun --task pyxis -N 2 -n 2 --container-image='$work/image.sqsh' --container-mounts=$mounts,\$PWD --container-workdir=\$PWD \
    sh -c 'export PYTHONPATH=$packages RANK=\$SLURM_PROCID; "$inside" "$script"'
END
