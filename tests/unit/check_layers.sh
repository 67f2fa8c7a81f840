#!/bin/sh
# check_layers.sh - scripts/check-layers accepts a small tree in order, and names the file that breaks a rule.
set -u
check=$(cd "${srcdir:-.}" && pwd)/scripts/check-layers
work=$(mktemp -d) && trap 'rm -rf "$work"' EXIT
cd "$work" || exit 1
mkdir -p src/base src/core src/launch/hosts tests/unit bench include examples
touch tests/unit/base.mk bench/files.mk
echo 'int low;' >src/base/low.h
echo '#include "base/low.h"' >src/core/middle.h
printf '#include "core/middle.h"\n#include "base/low.h"\n' >src/launch/hosts/high.c
touch src/launch/hosts/high.h src/core/files.mk
echo 'src/base/low.h src/base/other.c src/core/middle.h src/core/long.c' >src/base/files.mk
echo 'src/launch/hosts/high.c src/launch/hosts/high.h src/attic/old.c' >src/launch/hosts/files.mk
echo >Makefile.am

failed=0
run() { ONWARD_SOURCE=$work sh "$check" >found 2>&1; }
refuses() { # refuses FILE TEXT: the file's only finding, in a line with that text; the file goes again
    if run || ! grep -q "^$1.*$2" found || [ "$(wc -l <found)" != 1 ]; then
        echo "expected one line of $1 with '$2', got:" && cat found
        failed=1
    fi
    rm "$1"
}

run || { echo "a tree in order was refused:" && cat found && failed=1; }
echo '#include "core/middle.h"' >src/base/other.c
refuses src/base/other.c 'includes "core/middle.h", whose room comes after src/base'
echo '#include "launch/hosts/high.h"' >src/base/other.c
refuses src/base/other.c 'includes "launch/hosts/high.h", whose room'
echo '#include "low.h"' >src/base/other.c
refuses src/base/other.c 'expected its room'
mkdir src/base/process && echo 'int start(void) { return vfork(); }' >src/base/process/child.c
echo src/base/process/child.c >>src/base/files.mk
for call in fork vfork posix_spawn posix_spawnp popen system; do
    echo "int start(void) { return child_fork() + $call(); }" >src/base/other.c
    refuses src/base/other.c "calls $call: only src/base/process"
done
mkdir src/attic && touch src/attic/old.c
refuses src/attic/old.c 'none of the rooms'
{ printf 'void f(void)\n{\n'; seq 67 | sed 's/.*/int x&;/'; echo '}'; } >src/core/long.c
refuses src/core/long.c 'a function of 70 lines'
echo 'int x;' >src/core/unlisted.c
refuses src/core/unlisted.c 'in no files.mk'
echo src/base/loop.h >>src/base/files.mk
echo '#include "base/loop.h"' >src/base/low.h
echo '#include "base/low.h"' >src/base/loop.h
refuses src/base/loop.h 'low.h: include each other in a circle'
exit $failed
