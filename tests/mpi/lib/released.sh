# shellcheck shell=sh
# released.sh - for scenarios that use tests/data/released. Source it after lib.sh, and before the scenario changes its folder.
releases=$(cd "$srcdir/tests/data/released" && pwd)
libraries=$(cd "$builddir" && pwd)/.libs

enter_release() { # NUMBER: moves into a copy of that release's folder, in which its stored tasks can be resumed
    cp -r "$releases/$1" "$work/$1"
    cd "$work/$1" || exit 1
    chmod -R u+w .
    grep -rIl '@HERE@' . | xargs sed -i "s#@HERE@#$work/$1#g"
}
compile_released() { # PROGRAM [LIBRARIES]: compiles PROGRAM.c with the headers of its folder, or else of now, and links it with this build
    # shellcheck disable=SC2046,SC2086
    ${CC:-cc} -std=gnu11 -I. -I"$releases/../../../include" "$1.c" -o "$1" -L"$libraries" -Wl,-rpath,"$libraries" ${2:--lonward} \
        $(pkg-config --cflags --libs ompi-c) -lm 2>"$work/$1.log" || fail "$PWD/$1.c does not compile"
}
loads_whole() { # The tasks in expected-loads are of interfaces that are gone. Each line has the sum of all their numbers.
    while read -r task sum; do
        python3 - "runs/$task" "$sum" >"$work/load-$task.log" 2>&1 <<'END' || fail "onward.load does not read all of $task"
import sys, onward
def total(value):
    if isinstance(value, (dict, list, tuple)):
        return sum(map(total, value.values() if isinstance(value, dict) else value))
    return float(abs(value).sum()) if hasattr(value, "sum") else 0
assert abs(total(onward.load(sys.argv[1])) - float(sys.argv[2])) < 1e-6
END
    done <expected-loads
}
