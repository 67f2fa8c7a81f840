"""How the files of a struck job differ from those of the undisturbed one."""
import os
import re
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

VARYING = re.compile(r"(?<=-at-)[-_0-9]+|(?<=job-)[0-9]+")
MESSAGE = re.compile(rb" *(\d+: )?(onward: |warning: |task \S+ (is )?complete |srun: |slurmstepd\S*: )")
STEP = re.compile(rb"step ([a-z]) \d+ \d+\n")


def content(file: Path) -> list[bytes]:
    lines = file.read_bytes().splitlines(keepends=True)
    return [line for line in lines if ".log" not in file.name or not MESSAGE.match(line)]


def files(top: Path) -> dict[str, list[bytes]]:
    """By their names, without dates and job IDs. A dated folder may have a second name by a link."""
    found: dict[str, list[bytes]] = {}
    for parent, folders, names in os.walk(top):
        folders[:] = sorted(set(folders) - {"onward-runs", "attic"})
        for path in (Path(parent, name) for name in folders + names):
            if path.name in ("slurm.out", "slurm.err"):
                continue
            if path.is_symlink() and path.is_dir() and "-at-" in path.name:
                continue
            name = VARYING.sub("N", str(path.relative_to(top))) + " (a link)" * path.is_symlink()
            while name in found:
                name += " (again)"
            found[name] = content(path) if path.is_file() else []
    return found


def printed_steps(top: Path) -> list[bytes]:
    """Slurm's own log also has what the script says in each allocation, and mixes lines side by side."""
    steps = STEP.finditer((top / "slurm.out").read_bytes())
    return [step[0] for step in sorted(steps, key=lambda step: step[1])]


def describe(expected: list[bytes], found: list[bytes]) -> str:
    kinds = {"missing": Counter(expected) - Counter(found), "too many": Counter(found) - Counter(expected)}
    return ", ".join(f"{lines.total()} lines {kind}, first {next(iter(lines))[:70]!r}"
                     for kind, lines in kinds.items() if lines) or "lines in another order"


def differences(plain: Path, struck: Path, slurm_keeps_log: bool) -> Iterator[str]:
    expected, found = files(plain), files(struck)
    if slurm_keeps_log:
        expected["slurm.out"], found["slurm.out"] = printed_steps(plain), printed_steps(struck)
    for kind, names in ("missing", expected.keys() - found), ("unexpected", found.keys() - expected):
        if names:
            yield f"{len(names)} files {kind}: {', '.join(sorted(names)[:4])}"
    for name in sorted(expected.keys() & found):
        if expected[name] != found[name]:
            yield f"{name}: {describe(expected[name], found[name])}"
