#!/bin/sh
# Each phrase of rank_words.c is a piece of a message in the sources. A message that has been reworded would lose its translation.
set -eu
cd "${srcdir:-.}/src"
table=launch/follow/rank_words.c
joined() { tr -d '\n' | sed 's/" *"//g; s/%\.[0-9]*s/%s/g'; }
messages=$(find . -name '*.c' ! -path "./$table" -exec cat {} + | joined)
phrases=$(sed -n '/phrases\[\] = {/,/^};/p' $table | joined | grep -o '{"[^"]*"' | cut -d '"' -f 2 | sed 's/ 0 s / %g s /')
[ "$(echo "$phrases" | wc -l)" -gt 40 ] || { echo "FAIL: the table was not found"; exit 1; }
echo "$phrases" | while IFS= read -r phrase; do
    case $messages in *"$phrase"*) ;; *) echo "FAIL: no message has: $phrase"; exit 1 ;; esac
done
