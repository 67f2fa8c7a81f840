"""The table of bench/goodput, and its steps and faults over time as steps.csv, faults.csv and a picture.

    goodput_report.py RESULTS RUN_DIRECTORY...

A pause is the time between two complete steps, less the median time of a step.
"""
import csv
import json
import statistics
import sys
from collections import Counter
from pathlib import Path
from typing import Callable, Dict, List, NamedTuple, Set, Tuple

HOSTS = 4
JITTER_S = 0.025  # Shorter pauses do not count as lost time.
LAG_S = 1  # Workers note the same step at most so much more than a step apart.
NEAR = 3  # A fault or a join is blamed for the longest pause within so many steps.

STROKES = {"onward": 'stroke="#1f5fc8" stroke-width="2.5"', "torchrun": 'stroke="#666" stroke-width="2"',
           "torchft": 'stroke="#d9730d" stroke-width="2" stroke-dasharray="6 4"'}


class Step(NamedTuple):
    time: float
    number: int
    workers: int
    batches: int
    is_repeated: bool


class Run:
    def __init__(self, directory: Path) -> None:
        facts = json.loads((directory / "run.json").read_text())
        self.system, self.step_s = facts["system"], facts["step_s"]
        self.begin, self.end = facts["begin"], facts["end"]
        self.faults = [fault for fault in facts["faults"] if fault["hit"]]
        self.starts: "Counter[str]" = Counter()
        self.drops = 0
        steps = self.read_steps(directory)
        first = max(i for i, step in enumerate(steps) if step.time <= self.begin)
        self.steps = [step for step in steps[first:] if step.time <= self.end]
        pairs = list(zip(self.steps, self.steps[1:]))
        self.usual_s = statistics.median([b.time - a.time for a, b in pairs] or [self.step_s])
        # pauses[i] precedes steps[i]. One more follows the last step, for a system that has not recovered.
        self.pauses = [0.0, *(b.time - a.time - max(1, b.number - a.number) * self.usual_s for a, b in pairs),
                       self.end - self.steps[-1].time - self.usual_s]

    def read_steps(self, directory: Path) -> List[Step]:
        """A step is complete when the first worker knows it. A step that is done again appears again."""
        lines = sorted((float(when), path.stem, kind, values) for path in directory.glob("*.steps")
                       for kind, when, *values in map(str.split, path.read_text().splitlines()))
        steps: List[Step] = []
        known: Dict[int, Tuple[float, Set[str]]] = {}  # when a step was complete, and which hosts said so
        for when, host, kind, values in lines:
            self.starts[host] += kind == "start" and when <= self.end
            self.drops += kind == "drop" and self.begin <= when <= self.end
            if kind != "step":
                continue
            number, workers, batches = map(int, values)
            first, hosts = known.get(number, (when, {host}))
            if host in hosts or (number != steps[-1].number and when > first + LAG_S + self.step_s):
                steps.append(Step(when, number, workers, batches, number in known))
                known[number] = when, {host}
            hosts.add(host)
        return steps

    def index_after(self, moment: float) -> int:
        return sum(step.time <= moment for step in self.steps)

    def near_faults(self, *kinds: str) -> List[Set[int]]:
        return [set(range(self.index_after(fault["begin"]), self.index_after(fault["end"]) + NEAR))
                for fault in self.faults if fault["kind"] in kinds]

    def near_joins(self) -> List[Set[int]]:
        taken = set().union(*self.near_faults("kill", "crash", "power"))
        return [set(range(i - NEAR + 1, i + NEAR)) - taken for i in range(1, len(self.steps))
                if self.steps[i].workers > self.steps[i - 1].workers and i not in taken]

    def longest(self, groups: List[Set[int]]) -> str:
        pauses = [max(0, *(self.pauses[i] for i in group if 0 <= i < len(self.pauses))) for group in groups]
        return f"{statistics.median(pauses):.3f}/{max(pauses):.3f} ({len(pauses)})" if pauses else "-"

    def healthy_starts(self) -> int:
        """Each fault excuses one start on its own host."""
        return max((self.starts - Counter(fault["host"] for fault in self.faults)).values(), default=0)

    def repeated(self) -> int:
        return sum(step.is_repeated for step in self.steps)

    def lost_s(self) -> float:
        return sum(pause for pause in self.pauses if pause > JITTER_S) + self.repeated() * self.usual_s

    def left_out(self) -> int:
        last = {step.number: step.batches for step in self.steps}
        return self.drops + sum(HOSTS - batches for batches in last.values())


ROWS: Dict[str, Callable[[Run], object]] = {
    "starts of a program on a healthy host": Run.healthy_starts,
    "pause after a killed program, s": lambda run: run.longest(run.near_faults("kill")),
    "pause after a crashed host, s": lambda run: run.longest(run.near_faults("crash")),
    "pause after a loss of power, s": lambda run: run.longest(run.near_faults("power")),
    "pause when a replacement joins, s": lambda run: run.longest(run.near_joins()),
    "time lost in all, s": lambda run: f"{run.lost_s():.1f} of {run.end - run.begin:.0f}",
    "complete steps done again": Run.repeated,
    "batches left out": Run.left_out,
    "median step, s": lambda run: f"{run.usual_s:.4f}",
    "steps gained": lambda run: max(step.number for step in run.steps) - run.steps[0].number,
}


def print_table(runs: List[Run], mpirun_ms: List[int]) -> None:
    def row(name: str, cells: List[object]) -> None:
        print(f"{name:38}" + "".join(f"{cell:>21}" for cell in cells))

    for step_s in dict.fromkeys(run.step_s for run in runs):
        alike = [run for run in runs if run.step_s == step_s]
        print()
        row(f"steps of {step_s:g} s; median/worst (count)", [run.system for run in alike])
        for name, figure in ROWS.items():
            row(name, [figure(run) for run in alike])
    if mpirun_ms:
        print()
        row("bare start of mpirun on 3 hosts, s",
            [f"{statistics.median(mpirun_ms) / 1e3:.3f}/{max(mpirun_ms) / 1e3:.3f} ({len(mpirun_ms)})"])


def write_csv(runs: List[Run], results: Path) -> None:
    with open(results / "steps.csv", "w", newline="") as steps:
        csv.writer(steps).writerows([("system", "step_s", "time_s", "step", "workers"), *(
            (run.system, run.step_s, f"{step.time - run.begin:.4f}", step.number - run.steps[0].number,
             step.workers) for run in runs for step in run.steps)])
    with open(results / "faults.csv", "w", newline="") as faults:
        csv.writer(faults).writerows([("system", "step_s", "time_s", "kind", "host"), *(
            (run.system, run.step_s, f"{fault['begin'] - run.begin:.4f}", fault["kind"], fault["host"])
            for run in runs for fault in run.faults)])


def draw(runs: List[Run], path: Path) -> None:
    """The complete steps of each system over time, and the faults of the first."""
    left, right, top, bottom = 60, 640, 34, 270
    seconds = runs[0].end - runs[0].begin
    most = max(step.number - run.steps[0].number for run in runs for step in run.steps)

    def x(moment: float) -> float:
        return round(left + (right - left) * max(moment, 0) / seconds, 1)

    def y(steps: float) -> float:
        return round(bottom - (bottom - top) * steps / most, 1)

    def text(at_x: float, at_y: float, words: object, more: str = 'text-anchor="middle"') -> str:
        return f'<text x="{at_x}" y="{at_y}" {more}>{words}</text>'

    shapes = [text(left, 14, "complete steps"), text((left + right) / 2, bottom + 36, "minutes")]
    for steps in range(0, most + 1, 2 * 10 ** (len(str(most)) - 1) if most >= 10 else 1):
        shapes += [f'<path d="M{left} {y(steps)}H{right}" stroke="#ddd"/>',
                   text(left - 8, y(steps) + 4, steps, 'text-anchor="end"')]
    shapes += [text(x(60 * minute), bottom + 18, minute) for minute in range(round(seconds) // 60 + 1)]
    for fault in runs[0].faults:
        at = x(fault["begin"] - runs[0].begin)
        shapes += [f'<path d="M{at} {top}V{bottom}" stroke="#c9a39c" stroke-dasharray="2 3"/>',
                   text(at, top - 4, fault["kind"], 'text-anchor="middle" font-size="11" fill="#94483c"')]
    label_y = 0.0
    for run in sorted(runs, key=lambda run: run.steps[0].number - run.steps[-1].number):
        ends = [(x(step.time - run.begin), y(step.number - run.steps[0].number)) for step in run.steps]
        points = {round(at): height for at, height in ends}
        line = " ".join(f"{at},{height}" for at, height in points.items())
        cost = (f"{run.left_out():,} batches left out" if run.left_out() else
                f"{run.repeated():,} steps done again")
        label_y = max(ends[-1][1] + 4, label_y + 32)
        shapes += [f'<polyline points="{line}" fill="none" {STROKES[run.system]}/>',
                   text(right + 10, label_y, run.system, 'font-weight="bold"'),
                   text(right + 10, label_y + 14, cost, 'font-size="11"')]
    path.write_text('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 790 316" font-family="sans-serif" '
                    'font-size="13" fill="#222">\n<rect width="790" height="316" fill="#fff"/>\n'
                    + "\n".join(shapes) + "\n</svg>\n")


def main() -> None:
    results, runs = Path(sys.argv[1]), [Run(Path(directory)) for directory in sys.argv[2:]]
    print_table(runs, [int(ms) for ms in (results / "mpirun_ms").read_text().split()])
    write_csv(runs, results)
    for step_s in {run.step_s for run in runs}:
        draw([run for run in runs if run.step_s == step_s], results / f"steps-{step_s:g}.svg")


if __name__ == "__main__":
    main()
