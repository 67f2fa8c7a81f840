#!/usr/bin/env python3
"""Stops and kills each example of LAMMPS that the recipe accepts, and compares it with its undisturbed run.

    lammps_examples.py EXAMPLES WORK      with lmp and onward in PATH

The stop comes in the middle of the last run. The next start is killed at the input's end, and a third one
finishes. All outputs must have the undisturbed run's lines. Thermo may differ as in the control, in which
LAMMPS alone writes a restart at that step and runs on. WORK keeps each result, so the same command continues
an interrupted sweep.
"""
import argparse
import collections
import json
import os
import re
import resource
import shlex
import shutil
import subprocess
import sys
from pathlib import Path

ROUNDING, SCATTER = 1e-5, 10  # a relative difference that always passes, and a factor for the control's
CLOCKS = {"CPU", "T/CPU", "S/CPU", "CPULeft", "%CPU"}
NETWORK = r"(?m)^\s*(kim[_\s]+query|geturl|mdi|fix\s+\S+\s+\S+\s+(imd|ipi|mdi))\b"
STOP = r'variable onward_seen atom "is_file\((.*?)/\./stop\)"\n.*\n.*\n.*\((step\+\d+)<=v_onward_last\)'
Thermo = dict[str, list[tuple[float, float]]]  # the steps and values of each column


def strike(words: list[str]) -> None:
    """Edits onward's copy of the input before lmp starts, so that each strike comes at a known step."""
    text, case = Path(words[-1]).read_text(errors="replace"), Path.cwd().parent
    stops = list(re.finditer(STOP, text))
    if not stops:
        return
    if not (case / "stopped.in").exists():
        stop = stops[-1]
        look = stop[0].replace("/./stop", "/stop")  # onward spares no look at this name.
        text = (f'{text[:stop.start()]}print yes file "{stop[1]}/stop" screen no\n{look}'
                f'*({stop[2]}>v_onward_last-v_onward_steps/2){text[stop.end():]}')
        (case / "stopped.in").write_text(text)
    elif not (case / "killed").exists():
        (case / "killed").touch()
        text = text[:text.rindex("print yes file")] + f"shell kill -9 {os.getpid()}\n"
    Path(words[-1]).write_text(text)
    os.execvp(words[0], words)


def run(words: list[str], folder: Path, seconds: int) -> int:
    limits = ["prlimit", f"--cpu={seconds}", "--core=0", "timeout", str(60 + 30 * seconds)]
    with open(f"{folder}.out", "ab") as output:
        return subprocess.run(limits + words, cwd=folder,
                              stdin=subprocess.DEVNULL, stdout=output, stderr=output).returncode


def copy_example(example: Path, folder: Path) -> None:
    """The copies get the time 0, which tells them from outputs."""
    shutil.rmtree(folder, ignore_errors=True)
    Path(f"{folder}.out").unlink(missing_ok=True)
    for path in example.parent.rglob("*"):
        if path.is_file() and not path.name.startswith("log."):
            copy = folder / path.relative_to(example.parent)
            copy.parent.mkdir(parents=True, exist_ok=True)
            os.utime(shutil.copyfile(path, copy), (0, 0))


def read_thermo(log: bytes) -> Thermo:
    """Reads the three styles: one line, several lines, and YAML."""
    columns: Thermo = collections.defaultdict(list)
    names: list[str] = []
    step, before = 0.0, ""
    log = re.sub(rb"(?m)^(?:---\nkeywords:|  -) \[(.*)\]", lambda row: row[1].translate(None, b"',"), log)
    for line in log.decode(errors="replace").splitlines():
        words = line.split()
        row = dict(re.findall(r"(\S+) += +(\S+)", line) if names[:1] and names[0].startswith("---") else
                   zip(names, words) if len(words) == len(names) else [])
        names = words if before.startswith("Per MPI rank") else [] if line.startswith("Loop time") else names
        before = line
        try:
            step = float(words[2] if line.startswith("---") and "Step" in words else row.get("Step", step))
            for name, value in [(name, float(text)) for name, text in row.items() if name not in CLOCKS]:
                columns[name].append((step, value))
        except ValueError:
            continue
    return columns


def read_outputs(folder: Path) -> tuple[dict[str, int], Thermo]:
    """Returns the number of lines of each text that is no log, and the logs' thermo."""
    lines, logs = {}, b""
    for path in sorted(folder.rglob("*")):
        if path.is_file() and path.stat().st_mtime > 0:
            data = path.read_bytes()
            is_log = path.name.startswith("log.") or b"\nLoop time of" in data
            logs += data if is_log else b""
            lines[str(path.relative_to(folder))] = 0 if is_log or b"\0" in data else data.count(b"\n")
    return lines, read_thermo(logs)


def differ(plain: Thermo, other: Thermo, name: str) -> float:
    """Returns the largest relative difference of a column. Of several rows of one step, the last counts."""
    ours, theirs = dict(plain[name]), dict(other.get(name, []))
    scale = max(abs(value) for value in ours.values()) + 1e-4
    return max(abs(value - theirs.get(step, value)) for step, value in ours.items()) / scale


def find_onset(thermo: Thermo, control: Thermo) -> float:
    """Returns the difference of the first row that differs. Chaos begins with a tiny one."""
    gaps: dict[float, float] = {}
    for name, rows in thermo.items():
        theirs, scale = dict(control.get(name, [])), max(abs(value) for _, value in rows) + 1e-4
        for step, value in dict(rows).items():
            gaps[step] = max(gaps.get(step, 0), abs(value - theirs.get(step, value)) / scale)
    return next((gap for gap in gaps.values() if gap > 0), 0)


def list_steps(thermo: Thermo) -> dict[str, list[float]]:
    return {name: [step for step, _ in rows] for name, rows in thermo.items()}


def run_control(example: Path, case: Path, seconds: int) -> Thermo:
    head, _, tail = (case / "stopped.in").read_text().rpartition('"write_dump all custom')
    rest = '"run ${onward_last} upto start ${onward_from} stop ${onward_to}"'
    (case / "control.in").write_text(head + rest + tail[tail.index("\n"):])
    copy_example(example, case / "control")
    run(["lmp", "-in", str(case / "control.in")], case / "control", seconds)
    return read_outputs(case / "control")[1]


def judge(example: Path, case: Path, plain: dict, seconds: int) -> str:
    folder, runs = case / "struck", ["--dir", str(case / "runs")]
    copy_example(example, folder)
    wrapper = f'exec {shlex.join([sys.executable, os.path.abspath(__file__)])} --strike "$@"'
    line = ["sh", "-c", wrapper, "sh", "lmp", "-in", example.name]
    status = run(["onward", "exec", *runs, "--task", "t", *line], folder, seconds)
    if (case / "runs/t/recipe.declined").exists():
        return "declined: " + (case / "runs/t/recipe.declined").read_text().split(". The recipe")[0]
    is_complete = status == 75 and run(["onward", "resume", *runs, "t"], folder, seconds) == 0
    if not is_complete or not (case / "killed").exists():
        return f"WRONG: a start has failed, or was not struck; see {folder}.out"
    lines, thermo = read_outputs(folder)
    if lines != plain["lines"]:
        return f"WRONG: other outputs or lines: {sorted(lines.items() ^ plain['lines'].items())[:4]}"
    differences = {name: differ(plain["thermo"], thermo, name) for name in plain["thermo"]}
    has_same_steps = list_steps(thermo) == list_steps(plain["thermo"])
    if has_same_steps and all(value <= ROUNDING for value in differences.values()):
        return "as undisturbed"
    control = run_control(example, case, seconds)
    for name, rows in control.items():  # The control's second run begins with a row of its own.
        extra = next((at for at, row in enumerate(thermo[name][:len(rows)]) if row[0] != rows[at][0]), -1)
        if len(rows) > len(thermo[name]):  # That run may lack the columns of later ones.
            del rows[extra]
    # Rounding changes the length of a later minimization.
    if not has_same_steps and (not thermo or list_steps(thermo) != list_steps(control)):
        return "WRONG: thermo has other steps"
    if control and all(differ(thermo, control, name) <= ROUNDING for name in differences):
        return "as the control"
    bounds = {name: ROUNDING + SCATTER * differ(plain["thermo"], control, name) for name in differences}
    worst = max(differences, key=lambda name: differences[name] / bounds[name])
    is_within = all(differences[name] <= bounds[name] for name in bounds)
    return (f"{'near the control' if is_within else 'WRONG'}: {worst} differs by {differences[worst]:.1e}, "
            f"of at most {bounds[worst]:.1e}; from the control at first by {find_onset(thermo, control):.1e}")


def run_plain(example: Path, case: Path, seconds: int) -> dict:
    stored = case / "plain.json"
    plain = json.loads(stored.read_text()) if stored.exists() else None
    if plain and not (plain["is_slow"] and plain["limit_s"] < seconds):
        return plain
    copy_example(example, case / "plain")
    before_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
    status = run(["lmp", "-in", example.name], case / "plain", seconds)
    used_s = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - before_s
    lines, thermo = read_outputs(case / "plain")
    plain = {"runs": status == 0 and bool(thermo), "is_slow": status in (-9, 124, 137), "limit_s": seconds,
             "used_s": used_s, "lines": lines, "thermo": thermo}
    stored.write_text(json.dumps(plain))
    shutil.rmtree(case / "plain")
    return plain


def try_example(example: Path, case: Path, options: argparse.Namespace) -> str:
    if re.search(NETWORK, example.read_text(errors="replace")):
        return "left out, since it uses a network"
    plain, stored = run_plain(example, case, options.seconds), case / "verdict"
    if not plain["runs"] or options.plain:
        return "too slow" if plain["is_slow"] else "runs" if plain["runs"] else "simulates nothing here"
    if not stored.exists() or (options.again and re.search(options.again, stored.read_text())):
        shutil.rmtree(case / "trial", ignore_errors=True)
        stored.write_text(judge(example, case / "trial", plain, 10 + 3 * plain["limit_s"]))
        if not stored.read_text().startswith("WRONG"):
            shutil.rmtree(case / "trial")
    return stored.read_text()


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("examples", type=Path)
    parser.add_argument("work", type=Path)
    parser.add_argument("--inputs", default="*/in.*", help="a pattern below EXAMPLES (default: %(default)s)")
    parser.add_argument("--seconds", type=int, default=60, help="CPU time for a plain run (default: 60)")
    parser.add_argument("--plain", action="store_true", help="make only the undisturbed runs")
    parser.add_argument("--again", metavar="EXPRESSION", help="repeat the examples whose verdict has this")
    options = parser.parse_args()
    os.environ["OMP_NUM_THREADS"] = "1"
    counts: collections.Counter[str] = collections.Counter()
    for example in sorted(filter(Path.is_file, options.examples.glob(options.inputs))):
        name = example.relative_to(options.examples)
        verdict = try_example(example, options.work.resolve() / name, options)
        counts[verdict.split(":")[0]] += 1
        print(f"{name}: {verdict}", flush=True)
    print("; ".join(f"{count} {verdict}" for verdict, count in counts.most_common()) or "no input was found")
    return int("WRONG" in counts or not counts)


if sys.argv[1:2] == ["--strike"]:
    strike(sys.argv[2:])
else:
    sys.exit(main())
