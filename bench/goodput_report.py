"""Prints the table of bench/goodput, and draws goodput.svg and returns.svg in RESULTS.

RESULTS/ROUND/SYSTEM has a run's logs.

    goodput_report.py RESULTS
"""
import itertools
import json
import math
import statistics
import sys
from pathlib import Path
from typing import Callable, Dict, List, NamedTuple, Sequence, Set, Tuple

HOSTS = 4
LAG_S = 1  # Workers note the same step at most so much more than a step apart.
STARVED = 1.5
TITLES = {"kill": "kill", "error": "exception", "hang": "hang", "wrong": "wrong bits", "link": "dead link",
          "crash": "host crash", "power": "power cut", "first": "first host"}
COLORS = {"onward": "#1f5fc8", "onward-torchrun": "#1a8a55", "torchrun": "#666", "torchft": "#c2620a"}


class Step(NamedTuple):
    time: float
    number: int
    workers: int
    batches: int  # all that the model has trained on


class Return(NamedTuple):
    """How a struck host comes back, in seconds since the fault."""
    kind: str
    back_s: float  # The host or link is repaired; 0 for a fault of a process.
    start_s: float  # Its last new program starts, or back_s if none does.
    step_s: float  # All hosts take a step together again.


class Run:
    def __init__(self, directory: Path) -> None:
        facts = json.loads((directory / "run.json").read_text())
        self.system, self.step_s, self.start_s = facts["system"], facts["step_s"], facts["start_s"]
        self.begin, self.end, self.faults = facts["begin"], facts["end"], facts["faults"]
        self.wrong: Set[int] = set()  # the steps of the final model that had a wrong gradient
        self.starts = sorted(float(line.split()[1]) for path in directory.glob("*.steps")
                             for line in path.read_text().splitlines() if line.startswith("start"))
        steps = self.read_steps(directory)
        self.steps = steps[max(i for i, step in enumerate(steps) if step.time <= self.begin):]
        self.usual_s = statistics.median(b.time - a.time for a, b in zip(self.steps, self.steps[1:])
                                         if b.workers == HOSTS)

    def read_steps(self, directory: Path) -> List[Step]:
        """A step is complete when the first worker knows it. A step that is done again appears again."""
        lines = sorted((float(when), path.stem, values) for path in directory.glob("*.steps")
                       for kind, when, *values in map(str.split, path.read_text().splitlines())
                       if kind == "step" and float(when) <= self.end)
        steps: List[Step] = []
        known: Dict[int, Tuple[float, Set[str]]] = {}  # when a step was complete, and which hosts said so
        for when, host, values in lines:
            number, workers, batches, is_wrong = map(int, values)
            first, hosts = known.get(number, (when, {host}))
            if host in hosts or (number != steps[-1].number and when > first + LAG_S + self.step_s):
                steps.append(Step(when, number, workers, batches))
                known[number] = when, {host}
                self.wrong = {each for each in self.wrong if each < number}
            hosts.add(host)
            if is_wrong:
                self.wrong.add(number)
        return steps

    def pauses_s(self, kind: str) -> List[float]:
        """For each such fault, the longest wait for a new step until the next fault, less a usual step.

        The pause is NaN if the system was still down from the fault before.
        """
        newest = itertools.accumulate((step.number for step in self.steps), max, initial=-1)
        times = [*(step.time for step, before in zip(self.steps, newest) if step.number > before), self.end]
        begins = [fault["time"] - 3 * self.usual_s for fault in self.faults]  # A wait begins earlier.
        pauses = []
        for fault, begin, end in zip(self.faults, begins, [*begins[1:], self.end]):
            waits = [b - a for a, b in zip(times, times[1:]) if begin <= a < end]
            if fault["kind"] == kind:
                was_up = any(begin <= each <= fault["time"] + self.usual_s for each in times)
                pauses.append(max(0, max(waits) - self.usual_s) if waits and was_up else math.nan)
        return pauses

    def returns(self) -> List[Return]:
        found = []
        for fault, end in zip(self.faults, [*(each["time"] for each in self.faults[1:]), self.end]):
            begin = fault["time"]
            starts = [each for each in self.starts if fault["back"] <= each < end]
            start = max(starts, default=fault["back"])
            step = next((each.time for each in self.steps if each.time > start and each.workers == HOSTS),
                        self.end)
            if fault["kind"] != "wrong":
                found.append(Return(fault["kind"], fault["back"] - begin, start - begin, step - begin))
        return found

    def batches(self) -> int:
        return self.steps[-1].batches - self.steps[0].batches

    def goodput_percent(self, until: float) -> float:
        """All systems have one yardstick, the step's sleep, so a slow step counts as a loss."""
        batches = [step for step in self.steps if step.time <= until][-1].batches - self.steps[0].batches
        return float(100 * batches / HOSTS * self.step_s / (until - self.begin))

    def begin_of_wrong_bits(self) -> float:
        """Only onward undoes that fault, and pays for it."""
        return float(next((fault["time"] for fault in self.faults if fault["kind"] == "wrong"), self.end))

    def floor_percent(self, undisturbed_percent: float) -> float:
        """A struck host does no step while it is down, nor while its program starts. A dead link ends no
        program."""
        missing_s = sum(each["back"] - each["time"] + self.start_s * (each["kind"] != "link")
                        for each in self.faults if each["kind"] != "wrong")
        whole_s = HOSTS * (self.begin_of_wrong_bits() - self.begin)
        return float(undisturbed_percent * (1 - missing_s / whole_s))

    def repeated(self) -> int:
        return len(self.steps) - len({step.number for step in self.steps})

    def left_out(self) -> int:
        return HOSTS * (self.steps[-1].number - self.steps[0].number) - self.batches()


TOTALS: Dict[str, Callable[[Run], float]] = {
    "goodput before the wrong bits, %": lambda run: run.goodput_percent(run.begin_of_wrong_bits()),
    "goodput with them, %": lambda run: run.goodput_percent(run.end),
    "from the faults to steps of all hosts, s": lambda run: sum(each.step_s for each in run.returns()),
    "usual step, ms": lambda run: 1000 * run.usual_s,
    "steps done again": Run.repeated,
    "batches left out": Run.left_out,
    "wrong steps in the model": lambda run: len(run.wrong),
}


def median_and_range(measured: Sequence[float]) -> str:
    values = [each for each in measured if not math.isnan(each)]
    note = (
        f"still down in {len(measured) - len(values)} of {len(measured)}"
        if len(values) < len(measured)
        else ""
    )
    if not values:
        return note or "not tried"
    middle, least, most = (f"{value:,.0f}" if value >= 10 else f"{value:.2g}"
                           for value in (statistics.median(values), min(values), max(values)))
    return (middle if least == most else f"{middle} ({least}–{most})") + (note and f"; {note}")


def print_table(systems: Dict[str, List[Run]], undisturbed: List[Run]) -> None:
    """Wrong bits have no pause to compare, since only onward notices them."""
    rows = {f"{title}, s": [[each for run in runs for each in run.pauses_s(kind)]
                            for runs in systems.values()]
            for kind, title in TITLES.items() if kind != "wrong"}
    for title, total in TOTALS.items():
        rows[title] = [[total(run) for run in runs] for runs in systems.values()]
    if undisturbed:
        most = statistics.median(run.goodput_percent(run.end) for run in undisturbed)
        rows["the floor's goodput, %"] = [[run.floor_percent(most) for run in runs]
                                          for runs in systems.values()]
        rows["loss above the floor, points"] = [
            [run.floor_percent(most) - run.goodput_percent(run.begin_of_wrong_bits()) for run in runs]
            for runs in systems.values()]
    print("| |", " | ".join(systems), "|\n|" + " --- |" * (len(systems) + 1))
    for title, cells in rows.items():
        if any(cells):
            print("|", title, "|", " | ".join(map(median_and_range, cells)), "|")
    for system, runs in systems.items():
        if any(run.usual_s > STARVED * run.step_s for run in runs):
            print(
                f"\nThe usual step of {system} took over {STARVED} times its sleep: this machine is "
                "too slow or too busy for these figures. Try a larger STEP_S."
            )


def draw(runs: List[Run], path: Path) -> None:
    """The batches in each system's model over time, and the faults."""
    left, right, top, bottom = 60, 640, 38, 270
    seconds = runs[0].end - runs[0].begin
    most = max(step.batches - run.steps[0].batches for run in runs for step in run.steps)

    def x(moment: float) -> float:
        return round(left + (right - left) * max(moment, 0) / seconds, 1)

    def y(batches: float) -> float:
        return round(bottom - (bottom - top) * max(batches, 0) / most, 1)

    def text(at_x: float, at_y: float, words: object, more: str = 'text-anchor="middle"') -> str:
        return f'<text x="{at_x}" y="{at_y}" {more}>{words}</text>'

    shapes = [text(left, 14, "batches trained"), text((left + right) / 2, bottom + 36, "minutes")]
    for batches in range(0, most + 1, 2 * 10 ** (len(str(most // 3)) - 1)):
        shapes += [f'<path d="M{left} {y(batches)}H{right}" stroke="#ddd"/>',
                   text(left - 8, y(batches) + 4, f"{batches:,}", 'text-anchor="end"')]
    shapes += [text(x(60 * minute), bottom + 18, minute) for minute in range(round(seconds) // 60 + 1)]
    for fault in runs[0].faults:
        at = x(fault["time"] - runs[0].begin)
        shapes += [f'<path d="M{at} {top}V{bottom}" stroke="#c9a39c" stroke-dasharray="2 3"/>',
                   text(at, top - 5, TITLES[fault["kind"]],
                        'text-anchor="middle" font-size="11" fill="#94483c"')]
    label_y = 0.0
    for run in sorted(runs, key=Run.batches, reverse=True):
        points = {round(x(step.time - run.begin)): y(step.batches - run.steps[0].batches)
                  for step in run.steps}
        heights = itertools.accumulate(range(left + 1, right + 1), lambda last, at: points.get(at, last),
                                       initial=y(0))
        line = " ".join(f"{at},{height}" for at, height in enumerate(heights, left))
        label_y, color = max(y(run.batches()) + 4, label_y), COLORS[run.system]
        shapes += [f'<polyline points="{line}" fill="none" stroke="{color}" stroke-width="2"/>',
                   text(right + 10, label_y, run.system.replace("-", " "),
                        f'font-weight="bold" fill="{color}"'),
                   text(right + 10, label_y + 14, f"{run.left_out():,} batches left out", 'font-size="11"'),
                   text(right + 10, label_y + 27, f"{len(run.wrong):,} wrong steps kept", 'font-size="11"')]
        label_y += 46
    path.write_text('<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 790 316" font-family="sans-serif" '
                    'font-size="13" fill="#222">\n<rect width="790" height="316" fill="#fff"/>\n'
                    + "\n".join(shapes) + "\n</svg>\n")


def draw_returns(runs: List[Run], path: Path) -> None:
    """One bar for each fault and system, from the fault to the first step of all hosts."""
    left, width, row = 190, 540, 18
    rows = [(run.system, each) for same in zip(*(run.returns() for run in runs))
            for run, each in zip(runs, same)]
    scale = width / max([1.0, *(each.step_s for _, each in rows)])
    phases = {"the host or link is down": "#c9ccd1", "until its program starts": "#c0392b",
              "the program starts and joins": "#7aa5dc"}
    shapes = [f'<rect x="{left + 190 * i}" y="8" width="12" height="12" fill="{color}"/>'
              f'<text x="{left + 190 * i + 16}" y="19">{title}</text>'
              for i, (title, color) in enumerate(phases.items())]
    top = 14
    for i, (system, each) in enumerate(rows):
        is_first = i % len(runs) == 0
        top += row + 10 * is_first
        shapes.append(f'<text x="8" y="{top + 12}" font-weight="bold">{TITLES[each.kind] * is_first}</text>'
                      f'<text x="{left - 6}" y="{top + 12}" text-anchor="end">{system}</text>'
                      f'<text x="{left + each.step_s * scale + 5:.1f}" y="{top + 12}">'
                      f'{each.step_s:.1f} s</text>')
        shapes += [f'<rect x="{left + begin_s * scale:.1f}" y="{top}" height="15" fill="{color}" '
                   f'width="{(end_s - begin_s) * scale:.1f}"/>'
                   for begin_s, end_s, color in zip((0.0, *each[1:]), each[1:], phases.values())]
    path.write_text(f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 790 {top + 26}" fill="#222" '
                    'font-family="sans-serif" font-size="12">\n'
                    f'<rect width="790" height="{top + 26}" fill="#fff"/>\n'
                    + "\n".join(shapes) + "\n</svg>\n")


def main() -> None:
    results = Path(sys.argv[1])
    systems: Dict[str, List[Run]] = {}
    for facts in sorted(results.glob("*/*/run.json")):
        systems.setdefault(facts.parent.name, []).append(Run(facts.parent))
    undisturbed = systems.pop("ddp", [])
    print_table(systems, undisturbed)
    medians = [sorted(runs, key=Run.batches)[(len(runs) - 1) // 2] for runs in systems.values()]
    draw(medians, results / "goodput.svg")
    draw_returns([run for run in medians if run.system in ("onward", "torchft")], results / "returns.svg")


if __name__ == "__main__":
    main()
