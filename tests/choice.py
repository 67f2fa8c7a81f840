"""Chooses the tests of `scripts/check --ci`, by tests/ci.txt, tests/times.txt and the changed files.

The choice depends only on the checkout and its history, never on the clock.
A test is named as its log: mpi/farm/farm.
"""
import fnmatch
import subprocess
import sys
from hashlib import sha256
from pathlib import Path
from typing import Dict, Iterable, List, NamedTuple, Optional, Sequence, Tuple

SOURCE = Path(__file__).resolve().parent.parent
DAY_S = 24 * 3600
NIGHT_S = 6 * 3600  # Work that goes on after midnight still belongs to the day before.
UNTIMED_S = 120  # The guess for a test without a recorded time.
TIMES_HEAD = """# The seconds of each test on two cores, beside others of its company. CI plans by them.
# `python3 tests/suites.py SCOPE --record' takes them from the last run of that scope.
"""


class Candidate(NamedTuple):
    name: str
    path: str
    company: str
    is_fast: bool


class Rules(NamedTuple):
    budget_s: int
    always: List[str]
    installs: List[Tuple[str, int, List[str]]]  # What to install, in how many seconds, for which tests.
    changes: List[Tuple[List[str], List[str]]]  # The beginnings of paths, and their tests.


def output_of(*command: str) -> str:
    """Is empty if the command is missing or fails."""
    try:
        return subprocess.run(command, capture_output=True, check=True, text=True, errors="replace").stdout
    except (OSError, subprocess.CalledProcessError):
        return ""


def git(*arguments: str) -> str:
    return output_of("git", "-C", str(SOURCE), *arguments)


def day_of_head() -> int:
    """Counts from 1970. It is 0 outside of a git checkout."""
    committed_s = int(git("show", "-s", "--no-show-signature", "--format=%ct", "HEAD") or NIGHT_S)
    return (committed_s - NIGHT_S) // DAY_S


def changed_since(day: int, kinds: str) -> Optional[List[str]]:
    """Includes what is not committed. Is None if the history does not reach back so far."""
    base = git("rev-list", "-1", "--first-parent", f"--min-age={day * DAY_S}", "HEAD").strip()
    if not base:
        return None
    known = git("diff", "-z", "--name-only", "--no-renames", "--relative", f"--diff-filter={kinds}", base)
    return (known + git("ls-files", "-z", "--others", "--exclude-standard")).split("\0")[:-1]


def read_rows(name: str) -> Iterable[Tuple[int, str]]:
    rows = enumerate((SOURCE / "tests" / name).read_text().splitlines(), 1)
    return ((number, row) for number, row in rows if row.strip() and not row.startswith("#"))


def read_times() -> Dict[str, int]:
    return {row.split()[0]: int(row.split()[1]) for _, row in read_rows("times.txt")}


def record_times(measured: Dict[str, int], names: Iterable[str]) -> None:
    """Keeps the other rows, unless their test is gone."""
    rows = {row.split()[0]: row for _, row in read_rows("times.txt")}
    rows.update({name: f"{name} {seconds}" for name, seconds in measured.items()})
    text = "".join(f"{rows[name]}\n" for name in sorted(rows.keys() & names))
    (SOURCE / "tests/times.txt").write_text(TIMES_HEAD + text)


def read_rules(names: List[str]) -> Rules:
    rules = Rules(0, [], [], [])
    for number, row in read_rows("ci.txt"):
        keys, _, patterns = (part.split() for part in row.partition(":"))
        scenarios = [each for each in patterns if not each.startswith("unit/")]  # Some builds lack units.
        if lost := [each for each in scenarios if not fnmatch.filter(names, each)]:
            sys.exit(f"check: tests/ci.txt:{number}: {lost[0]}: expected a test that CI may run")
        tests = [name for each in patterns for name in fnmatch.filter(names, each)]
        if keys[0] == "budget":
            rules = rules._replace(budget_s=int(keys[1]))
        elif keys[0] == "always":
            rules.always.extend(tests)
        elif keys[0] == "install":
            rules.installs.append((keys[1], int(keys[2]), tests))
        else:
            rules.changes.append((keys, tests))
    return rules


class Plan:
    """The chosen tests, each with the reason for it."""

    def __init__(self, candidates: Sequence[Candidate], at_once: Dict[str, int]) -> None:
        self.tests = {each.name: each for each in candidates}
        self.at_once = at_once
        self.rules = read_rules(list(self.tests))
        self.times_s = read_times()
        self.reasons = {each.name: "always" for each in candidates
                        if each.is_fast or each.name in self.rules.always}

    def time_s(self, name: str) -> int:
        return self.times_s.get(name, 1 if self.tests[name].is_fast else UNTIMED_S)

    def installs(self, *more: str) -> Dict[str, int]:
        chosen = {*self.reasons, *more}
        return {what: seconds for what, seconds, tests in self.rules.installs if chosen.intersection(tests)}

    def estimate_s(self, *more: str) -> int:
        """The companies run one after the other. In each, the longest test takes the next free place."""
        places = {company: [0] * count for company, count in self.at_once.items()}
        for name in sorted([*self.reasons, *more], key=self.time_s, reverse=True):
            ends_s = places[self.tests[name].company]
            ends_s[ends_s.index(min(ends_s))] += self.time_s(name)
        return sum(max(ends_s) for ends_s in places.values()) + sum(self.installs(*more).values())

    def add(self, name: str, reason: str, limit_s: float) -> float:
        """Returns what the test costs in seconds of the whole machine: 0 if it is not added."""
        if name in self.reasons or self.estimate_s(name) > limit_s:
            return 0
        installs_s = sum(self.installs(name).values()) - sum(self.installs().values())
        self.reasons[name] = reason
        return self.time_s(name) / self.at_once[self.tests[name].company] + installs_s

    def add_changed_tests(self, changed: List[str], new: List[str]) -> None:
        """They get a third of the free time, the shortest first."""
        limit_s = (2 * self.estimate_s() + self.rules.budget_s) / 3
        for name in sorted(self.tests, key=self.time_s):
            if self.tests[name].path in (changed if name in self.times_s else new):
                self.add(name, "changed", limit_s)

    def add_tests_of_folders(self, changed: Optional[List[str]], day: int) -> None:
        """The row that has had the least time chooses next. Each day has another order within a row."""
        queues: List[Tuple[str, List[str]]] = []
        for folders, tests in self.rules.changes:
            hits = [each for each in folders if changed is None or any(p.startswith(each) for p in changed)]
            timed = sorted(self.times_s.keys() & tests, key=lambda t: sha256(f"{day} {t}".encode()).digest())
            if hits:
                queues.append((hits[0], timed))
        spent_s = [0.0] * len(queues)
        while waiting := [row for row, (_, tests) in enumerate(queues) if tests]:
            row = min(waiting, key=spent_s.__getitem__)
            folder, tests = queues[row]
            spent_s[row] += self.add(tests.pop(), folder, self.rules.budget_s)


def make_plan(candidates: Sequence[Candidate], at_once: Dict[str, int], day: int) -> Plan:
    plan, changed = Plan(candidates, at_once), changed_since(day, "ADMT")
    plan.add_changed_tests(changed or [], changed_since(day, "A") or [])
    plan.add_tests_of_folders(changed, day)
    return plan
