# shellcheck shell=sh
# pages.sh - for scenarios that type the manual's commands. It follows lib.sh, and moves to $work/here.
pages=$(cd "$srcdir" && pwd) bin=$work/bin
mkdir "$bin" "$work/here"
ln -s "$(cd "$builddir" && pwd)/onward" "$bin/onward"
export PATH="$bin:$PATH"
cd "$work/here" || exit

# block PAGE TEXT: the indented block of the page that has the text, without its indentation
block() {
    awk -v text="$2" '
        /^    / || /^$/ { block = block substr($0, 5) "\n"; next }
        { if (index(block, text)) exit; block = "" }
        END { if (!index(block, text)) exit 1; printf "%s", block }' "$pages/$1" ||
        fail "$1 does not show: $2"
}
# list_commands FOLDER <PAGE: each line behind a prompt goes into FOLDER/NN.command, and the output below it into NN.shown
list_commands() {
    mkdir "$1"
    awk -v into="$1/" '
        /^    \$ / { name = sprintf("%s%02d", into, ++count); print substr($0, 7) >(name ".command"); printf "" >(name ".shown"); next }
        /^    / && name { print substr($0, 5) >(name ".shown"); next }
        { name = "" }'
}
# type_in NAME: the commands of standard input, one after the other, each of which has to succeed
type_in() {
    cat >"$1.sh"
    timeout "$limit_s" sh -eu "$1.sh" >"$work/$1.log" 2>&1 </dev/null || fail "$1: a command of the page failed"
}
