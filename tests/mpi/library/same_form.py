"""same_form.py SHOWN PRINTED: each line that a page shows was printed, numbers and the host aside.

In a shown line, ... stands for any text. The order is free, since several processes write to the output.
"""
import re
import socket
import sys
from pathlib import Path

VARYING = (r"\b[0-9a-f]{16}\b", r"(\d+ min )?[\d.]+ (s|ms|min)\b", r"\d+ steps?\b", r"\d+(\.\d+)?")


def form(line: str, host: str) -> str:
    line = re.sub(rf"\b{re.escape(host)}\b", "HOST", line)
    # A failure right after a copy leaves no step to compare. With lost steps, that remark would be wrong.
    line = line.replace(", 0 steps lost; this restore is not checked, since it has no later step to compare",
                        ", 0 steps lost")
    return " ".join(re.sub("|".join(VARYING), "N", line).split())


def main(shown: str, printed: str) -> None:
    forms = [form(line, socket.gethostname()) for line in Path(printed).read_text().splitlines()]
    for line in Path(shown).read_text().splitlines():
        pattern = ".*".join(map(re.escape, form(line, "vm").split("...")))
        if not any(re.fullmatch(pattern, each) for each in forms):
            sys.exit(f"expected a line like: {line}")


if __name__ == "__main__":
    main(*sys.argv[1:])
