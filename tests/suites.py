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

SOURCE = Path(__file__).resolve().parent.parent
SCOPES = "fast", "short", "ci", "all"
EXTENSIONS = ".mpi", ".lab", ".slurm", ".check"  # Automake drops these from the name of a log.
CORES = len(os.sched_getaffinity(0))
# How many tests of a company run at once. Most tests wait for half of their time.
AT_ONCE = {"any": int(os.environ.get("TESTS_AT_ONCE", CORES + 2)), "cluster": 4, "alone": 1}


class Test(NamedTuple):
    path: str
    variant: str
    scope: str
    period: int  # In its own scope the test runs in one sample of so many.
    part: str
    company: str
    settings: List[str]

    @property
    def target(self) -> str:
        """As make names it. A variant is a script in the build directory."""
        stem, extension = os.path.splitext(self.path)
        return f"{stem}-{self.variant}{extension}" if self.variant else self.path

    def file(self, ending: str) -> Path:
        stem, extension = os.path.splitext(self.target)
        return Path((stem if extension in EXTENSIONS else self.target) + ending)


def say(text: str) -> None:
    print(f"check: {text}", flush=True)


def output_of(*command: str) -> str:
    """Is empty if the command is missing or fails."""
    try:
        return subprocess.run(command, capture_output=True, check=True, text=True, errors="replace").stdout
    except (OSError, subprocess.CalledProcessError):
        return ""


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
        scope = re.fullmatch(rf"({'|'.join(SCOPES)})(?:/([1-9]\d*))?", words[1]) if len(words) >= 4 else None
        pattern, _, variant = words[0].partition(":")
        matches = fnmatch.filter(paths, f"tests/{pattern}") or fnmatch.filter(paths, pattern)
        if not scope or words[3] not in AT_ONCE or words[4:] and not variant or \
                not matches and pattern.endswith(EXTENSIONS):
            sys.exit(f"check: tests/suites.txt:{number}: expected a test that exists, its scope, part and "
                     "company, and settings only behind TEST:VARIANT")
        for path in matches:
            if (path, variant) not in placed:
                placed |= {(path, variant), (path, "")}
                yield Test(path, variant, scope[1], int(scope[2] or 1), words[2], words[3], words[4:])
    if lost := [path for path in paths if (path, "") not in placed]:
        sys.exit(f"check: tests/suites.txt has no row for {lost[0]}")


def choose(tests: List[Test], scope: str, sample: int) -> Iterator[Test]:
    """Neighbours in the table take turns, so each sample costs about the same."""
    turns: Counter[Tuple[int, str]] = collections.Counter()
    for test in tests:
        if test.scope == scope:
            turns[test.period, test.company] += 1
            if (turns[test.period, test.company] + sample) % test.period == 0:
                yield test
        elif SCOPES.index(test.scope) < SCOPES.index(scope):
            yield test


def describe_sources() -> str:
    """Is empty outside of a git checkout."""
    git = "git", "-C", str(SOURCE)
    new = output_of(*git, "ls-files", "-z", "--others", "--exclude-standard").split("\0")[:-1]
    return output_of(*git, "rev-parse", "HEAD") + output_of(*git, "diff", "--binary", "HEAD") + \
        (output_of(*git, "hash-object", "--", *new) + repr(new) if new else "")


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


def tell_dearest(tests: List[Test]) -> None:
    """A log is made as its test begins. The first line of a scenario's log has its processor time."""
    logs = [str(test.file(".log")) for test in tests if read_result(test)]
    times: Dict[str, int] = {}
    for log, row in zip(logs, output_of("stat", "-c", "%W %Y", "--", *logs).splitlines()):
        born_s, ended_s = map(int, row.split())
        with open(log, errors="replace") as file:
            spent = re.findall(r"(\d+)m([\d.]+)s", file.readline())
        processor_s = sum(60 * int(minutes) + float(seconds) for minutes, seconds in spent)
        name = log.removesuffix(".log") + (f" ({processor_s:.0f} s of processor time)" if spent else "")
        times[name] = ended_s - born_s if born_s else 0
    rows = [f"{seconds:5} s  {name}\n" for name, seconds in sorted(times.items(), key=lambda each: -each[1])]
    Path("check-logs/times").write_text("".join(rows))
    say("the ten dearest tests, by the clock and beside others (all are in check-logs/times):")
    print("".join(rows[:10]), end="")


def main() -> int:
    parser = argparse.ArgumentParser(prog="tests/suites.py", description=__doc__)
    parser.add_argument("scope", choices=SCOPES)
    parser.add_argument("--build", default=SOURCE / "build", help="the build directory")
    parser.add_argument("--part", help="run only this part")
    parser.add_argument("--resume", action="store_true", help="keep the results of the last run of `all'")
    parser.add_argument("--list", action="store_true", help="print the tests, and run none")
    options = parser.parse_args()
    os.chdir(options.build)
    table, scope, begun_s = list(read_table(find_tests())), options.scope, time.monotonic()
    if options.part not in (None, *(parts := dict.fromkeys(test.part for test in table))):
        parser.error(f"--part {options.part}: expected one of {', '.join(parts)}")
    sample = os.environ.pop("ONWARD_TEST_SAMPLE", "") or (SOURCE / "tests/sample").read_text().strip()
    if not sample.isdecimal():
        parser.error(f"the sample {sample!r}, of ONWARD_TEST_SAMPLE or tests/sample: expected a whole number")
    tests = table if scope == "all" else list(choose(table, scope, int(sample)))
    wanted = [test for test in tests if options.part in (None, test.part)]
    if options.list:
        print("\n".join(f"{test.target} {test.company}" for test in wanted))
        return 0

    Path("check-logs").mkdir(exist_ok=True)
    sources = Path("check-logs/sources")
    if not options.resume:
        forget_results(table, scope == "all")
    elif scope != "all" or not sources.exists() or not sources.read_text() == describe_sources() != "":
        parser.error("cannot resume: these sources have no run of --all. Start without --resume")
    if scope != "all":
        os.environ["ONWARD_TEST_SAMPLE"] = sample
        say(f"tests/sample chooses the tests that take turns. "
            f"ONWARD_TEST_SAMPLE={sample} repeats this choice, also for a single test")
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
