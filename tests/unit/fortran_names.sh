#!/bin/sh
# The Fortran modules have each function, callback and struct of their C headers, and each constant with its value.
set -eu
include=$(cd "$(dirname "$0")/../../include" && pwd)
command -v gfortran >/dev/null || { echo "no gfortran here"; exit 77; }
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

# Without their includes the headers need no MPI.
sed '/^#include/d; /^#error/d' "$include/onward.h" "$include/onward_scalapack.h" | cc -E -P - >declared
# The head of onward.f90 explains the two other names. Options are set by text, without their struct and constants.
grep -oE 'onward_[a-z0-9_]+\(|struct onward_[a-z_]+ \{' declared | grep -oE 'onward_[a-z0-9_]+' |
    sed 's/^onward_ok$/onward_goes_on/; s/^onward_finish$/onward_finish_task/' |
    grep -vxE 'onward_(options|options_init|options_init_sized|open_sized)' | sort -u >names
grep -oE 'ONWARD_[A-Z0-9_]+' declared | grep -vE '^ONWARD_(REPLACE|ADAPTS)_' | sort -u >constants
if ! grep -qx onward_grid_run names || ! grep -qx ONWARD_ERR_IO constants; then
    echo "FAIL: expected to find the declarations of the headers"
    exit 1
fi

{
    sed 's/.*/use onward_scalapack, only: &/' names constants
    sed 's/.*/print "(a, 1x, i0)", "&", &/' constants
    echo end
} >uses.f90
{
    printf '#include <stdio.h>\n#include "onward.h"\nint main(void) {\n'
    sed 's/.*/printf("& %d\\n", &);/' constants
    echo '}'
} >uses.c
# Users compile the module with flags of their own.
gfortran -std=f2008 -Wall -Wextra -Werror -c "$include/onward.f90"
gfortran -std=f2008 -c "$include/onward_scalapack.f90"
gfortran -o in_fortran uses.f90
cc -DONWARD_WITHOUT_MPI -I"$include" -o in_c uses.c
./in_c >of_c
./in_fortran | diff of_c -
echo "Fortran has $(wc -l <names) names and $(wc -l <constants) constants"
