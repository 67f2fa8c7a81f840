#!/bin/sh
# Programs run in containers of the real pyxis and enroot, on all nodes, and outlive a killed program and a crashed node.
# PYXIS names spank_pyxis.so. The image is empty, and gets the host's /usr.
# shellcheck source=tests/slurm/lib.sh
. "${srcdir:-.}/tests/slurm/lib.sh"
# shellcheck source=tests/lab/takeover.sh
. "$srcdir/tests/lab/takeover.sh"
[ -r "${PYXIS:=/usr/lib/$(uname -m)-linux-gnu/slurm/spank_pyxis.so}" ] || { echo "pyxis: cannot run here: PYXIS names no plugin"; exit 77; }
export SLURM_MORE="PlugStackConfig=$work.conf"
mkdir -p "${work%/*}"
echo "required $PYXIS" >"$work.conf"
start_slurm 3
for folder in usr etc dev proc sys tmp root inside; do mkdir -p "$work/image/$folder"; done
for folder in bin lib lib64; do ln -s usr/$folder "$work/image/$folder"; done
cp -a /etc/passwd /etc/group /etc/alternatives /etc/ld.so.cache "$work/image/etc"
mksquashfs "$work/image" "$work/image.sqsh" -quiet -no-progress

submit boxed -N 3 --ntasks-per-node=1 --no-kill <<END
export PYTHONPATH='$PYTHONPATH' PYTHONDONTWRITEBYTECODE=1
export ONWARD_SRUN_OPTIONS='--container-image=$work/image.sqsh --container-mounts=/usr:/usr:ro,$srcdir,$builddir'
exec onward run --task boxed -- $python '$steady' '$work/boxed'
END
trains_with boxed 3 60
for node in $nodes; do
    on "$node" test -d "/proc/$(program_on boxed "$node")/root/inside" || fail "the program on $node is in no container"
done
on n1 kill -KILL "$(program_on boxed n1)"
await_event 60 boxed lost
trains_with boxed 3
"$lab" crash n2
trains_with boxed 2
touch "$work/boxed.end"
job_ends 90 "$job" COMPLETED 0:0
started_once boxed n0
is_undisturbed boxed
nothing_runs n0 n1
