"""Runs the tests that tests/suites.txt gives a scope, by `make check`, and closes with one line of totals.

scripts/check calls this after it has set up and built. Exit status 0 when nothing has failed.
"""
import argparse
import collections
import fnmatch
import os
import re
import shlex
import subprocess
import sys
import time
from pathlib import Path
from typing import Counter, Dict, Iterator, List, NamedTuple, Optional, Set, Tuple

from choice import SOURCE, Candidate, Plan, day_of_head, git, make_plan, output_of, read_times, record_times

SCOPES = "fast", "short", "ci", "all"
EXTENSIONS = ".mpi", ".lab", ".slurm", ".check"  # Automake drops these from the name of a log.
CORES = len(os.sched_getaffinity(0))
# How many tests of a company run at once. Most tests wait for half of their time.
AT_ONCE = {"any": int(os.environ.get("TESTS_AT_ONCE", CORES + 2)), "cluster": 4, "alone": 1}
AT_ONCE_ON_TWO_CORES = {**AT_ONCE, "any": 4}  # CI plans with these, so each machine chooses the same tests.


class Test(NamedTuple):
    path: str
    variant: str
    scope: str
    part: str
    company: str
    settings: Tuple[str, ...]

    @property
    def target(self) -> str:
        """As make names it. A variant is a script in the build directory."""
        stem, extension = os.path.splitext(self.path)
        return f"{stem}-{self.variant}{extension}" if self.variant else self.path

    def file(self, ending: str) -> Path:
        stem, extension = os.path.splitext(self.target)
        return Path((stem if extension in EXTENSIONS else self.target) + ending)

    @property
    def name(self) -> str:
        return str(self.file("")).removeprefix("tests/")


def say(text: str) -> None:
    print(f"check: {text}", flush=True)


def find_tests() -> List[str]:
    """Only make knows which programs this build has."""
    rule = "list-tests: ; @echo $(TESTS)"
    scripts = (each.relative_to(SOURCE) for each in SOURCE.glob("tests/**/*") if each.suffix in EXTENSIONS)
    return output_of("make", "-s", "--eval", rule, "list-tests").split() + sorted(map(str, scripts))


def read_table(paths: List[str]) -> Iterator[Test]:
    placed: Set[Tuple[str, str]] = set()
    for number, line in enumerate((SOURCE / "tests/suites.txt").read_text().splitlines(), 1):
        if not (words := shlex.split(line, comments=True)):
            continue
        pattern, _, variant = words[0].partition(":")
        matches = fnmatch.filter(paths, f"tests/{pattern}") or fnmatch.filter(paths, pattern)
        if len(words) < 4 or words[1] not in SCOPES or words[3] not in AT_ONCE or \
                words[4:] and not variant or not matches and pattern.endswith(EXTENSIONS):
            sys.exit(f"check: tests/suites.txt:{number}: expected a test that exists, its scope, part and "
                     "company, and settings only behind TEST:VARIANT")
        for path in matches:
            if (path, variant) not in placed:
                placed |= {(path, variant), (path, "")}
                yield Test(path, variant, words[1], words[2], words[3], tuple(words[4:]))
    if lost := [path for path in paths if (path, "") not in placed]:
        sys.exit(f"check: tests/suites.txt has no row for {lost[0]}")


def choose(table: List[Test], scope: str, sample: int) -> Tuple[List[Test], Optional[Plan]]:
    """The longest tests stand first, so that no core idles at the end. Lone ones keep their order."""
    tests = [test for test in table if SCOPES.index(test.scope) <= SCOPES.index(scope)]
    times_s, plan = read_times(), None
    if scope == "ci":
        candidates = [Candidate(test.name, test.path, test.company, test.scope == "fast") for test in tests]
        plan = make_plan(candidates, AT_ONCE_ON_TWO_CORES, sample)
        tests = [test for test in tests if test.name in plan.reasons]
    tests.sort(key=lambda test: 0 if test.company == "alone" else -times_s.get(test.name, sys.maxsize))
    return tests, plan


def describe_sources() -> str:
    """Is empty outside of a git checkout."""
    new = git("ls-files", "-z", "--others", "--exclude-standard").split("\0")[:-1]
    return git("rev-parse", "HEAD") + git("diff", "--binary", "HEAD") + \
        (git("hash-object", "--", *new) + repr(new) if new else "")


def forget_results(tests: List[Test], is_all: bool) -> None:
    """--resume takes each result that it finds, so the results must be those of one run of --all."""
    for test in tests:
        test.file(".trs").unlink(missing_ok=True)
    Path("check-logs/sources").write_text(describe_sources() if is_all else "")


def read_result(test: Test) -> Optional[str]:
    text = test.file(".trs").read_text() if test.file(".trs").exists() else ""
    found = re.search(r"^:global-test-result: *(\w+)", text, re.MULTILINE)
    return found[1] if found else None


def run(tests: List[Test], company: str, scope: str) -> None:
    for test in (each for each in tests if each.variant):
        test.file("").parent.mkdir(parents=True, exist_ok=True)
        command = shlex.join(["env", *test.settings, "sh", str(SOURCE / test.path)])
        Path(test.target).write_text(f"exec {command}\n")
    variables = f"LAB_LIMIT_S={3000 if scope == 'all' else 900}", f"TESTS={' '.join(t.target for t in tests)}"
    with open(f"check-logs/{company}.log", "w") as log:
        subprocess.run(["make", "-k", f"-j{AT_ONCE[company]}", "check", *variables],
                       stdin=subprocess.DEVNULL, stdout=log, stderr=log, check=False)


def judge(test: Test, scope: str) -> str:
    """Tells of a skip or a failure, and returns the word under which the test counts."""
    result, name = read_result(test), test.file("").name
    log = test.file(".log") if result else Path(f"check-logs/{test.company}.log")
    lines = log.read_text(errors="replace").splitlines() if log.exists() else []
    for line in (each for each in lines if each.startswith("repeated, because")):
        say(f"{name}: {line}")
    if result == "PASS":
        return "passed"
    if result != "SKIP":
        # A scenario gives its reason first, and then logs that may fill many pages.
        reasons = [each[:2000] for each in lines[:-60] if each.startswith("FAIL: ")][:3]
        say("\n".join([f"{name}: FAILED, the end of {log.resolve()}:", *lines[-60:], *reasons]))
        return "failed"
    reason = lines[-2].removeprefix("skipped: ") if len(lines) > 1 else ""  # Automake adds the last line.
    allowed = re.findall(r"^[^#\n].*", (SOURCE / "tests/allowed-skips").read_text(), re.MULTILINE)
    if scope in ("ci", "all") and not any(re.search(each, f"{scope} {name}: {reason}") for each in allowed):
        say(f"{name}: FAILED, since tests/allowed-skips does not have its skip: {reason}")
        return "failed"
    say(f"{name}: skipped: {reason}")
    return "skipped"


def measure(tests: List[Test]) -> Dict[Test, int]:
    """A log is made as its test begins. A file system that does not tell when gives no times."""
    ended = [test for test in tests if read_result(test)]
    rows = output_of("stat", "-c", "%W %Y", "--", *(str(test.file(".log")) for test in ended)).splitlines()
    spans = (map(int, row.split()) for row in rows)
    return {test: ended_s - born_s for test, (born_s, ended_s) in zip(ended, spans) if born_s}


def tell_dearest(tests: List[Test]) -> None:
    """The first line of a scenario's log has its processor time."""
    rows = []
    for test, seconds in sorted(measure(tests).items(), key=lambda each: -each[1]):
        with open(test.file(".log"), errors="replace") as file:
            spent = re.findall(r"(\d+)m([\d.]+)s", file.readline())
        processor_s = sum(60 * int(minutes) + float(rest_s) for minutes, rest_s in spent)
        remark = f" ({processor_s:.0f} s of processor time)" if spent else ""
        rows.append(f"{seconds:5} s  {test.name}{remark}\n")
    Path("check-logs/times").write_text("".join(rows))
    say("the ten dearest tests, by the clock and beside others (all are in check-logs/times):")
    print("".join(rows[:10]), end="")


def record(table: List[Test], scope: str) -> None:
    """Under --all, pytest and the checks of the sources run more cases than in CI."""
    passed = [test for test in table if read_result(test) == "PASS" and
              not (scope == "all" and (test.variant or test.part == "sources"))]
    times_s = {test.name: seconds for test, seconds in measure(passed).items()}
    record_times(times_s, [test.name for test in table])


def describe_plan(plan: Plan) -> str:
    further = sum(reason != "always" for reason in plan.reasons.values())
    return f"{len(plan.reasons) - further} tests run always, and {further} for the changed files: " \
        f"about {plan.estimate_s() / 60:.0f} minutes on two cores"


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/suites.py", description=__doc__)
    parser.add_argument("scope", choices=SCOPES)
    parser.add_argument("--build", default=SOURCE / "build", help="the build directory")
    parser.add_argument("--part", help="run only this part")
    parser.add_argument("--resume", action="store_true", help="keep the results of the last run of `all'")
    parser.add_argument("--list", action="store_true", help="print the tests, and run none")
    parser.add_argument("--installs", action="store_true", help="print what the chosen tests of `ci' need")
    parser.add_argument("--record", action="store_true", help="put the last run's times in tests/times.txt")
    options = parser.parse_args()
    os.chdir(options.build)
    table, scope, begun_s = list(read_table(find_tests())), options.scope, time.monotonic()
    if options.part not in (None, *(parts := dict.fromkeys(test.part for test in table))):
        parser.error(f"--part {options.part}: expected one of {', '.join(parts)}")
    sample = os.environ.pop("ONWARD_TEST_SAMPLE", "") or str(day_of_head())
    if not sample.isdecimal():
        parser.error(f"ONWARD_TEST_SAMPLE is {sample!r}: expected a whole number")
    tests, plan = choose(table, scope, int(sample))
    wanted = [test for test in tests if options.part in (None, test.part)]
    if options.record:
        record(table, scope)
    if options.installs and plan:
        print(*plan.installs())
    if options.list:
        for test in wanted:
            remark = f" {plan.time_s(test.name)} s, {plan.reasons[test.name]}" if plan else ""
            print(f"{test.target} {test.company}{remark}")
    if plan and not options.installs and not options.record:
        say(describe_plan(plan))
    if options.record or options.installs or options.list:
        return 0

    Path("check-logs").mkdir(exist_ok=True)
    sources = Path("check-logs/sources")
    if not options.resume:
        forget_results(table, scope == "all")
    elif scope != "all" or not sources.exists() or not sources.read_text() == describe_sources() != "":
        parser.error("cannot resume: these sources have no run of --all. Start without --resume")
    if scope != "all":
        os.environ["ONWARD_TEST_SAMPLE"] = sample
        say(f"ONWARD_TEST_SAMPLE={sample} repeats this choice of tests and cases, also for a single test")
    counts: Counter[str] = collections.Counter()
    for company in AT_ONCE:
        if left := [test for test in wanted if test.company == company and not read_result(test)]:
            say(f"after {(time.monotonic() - begun_s) / 60:.0f} minutes: {len(left)} tests, "
                f"{AT_ONCE[company]} at a time (the log is check-logs/{company}.log)")
            run(left, company, scope)
        counts.update(judge(test, scope) for test in tests
                      if test.company == company and (read_result(test) or test in wanted))
    tell_dearest(tests)
    if left_out := len(table) - sum(counts.values()):
        say(f"{left_out} of the {len(table)} tests in tests/suites.txt are left to scripts/check --all --yes")
    print(f"checks: {counts['passed']} passed, {counts['failed']} failed, {counts['skipped']} skipped")
    return 1 if counts["failed"] else 0


if __name__ == "__main__":
    sys.exit(main())
