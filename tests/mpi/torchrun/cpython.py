"""Runs CPython's own tests of files and processes in its setup and in some steps, and notes how each ends.

    cpython.py TESTS RESULTS [plain]     the folder of CPython's tests; a folder that onward leaves alone
    cpython.py RESULTS                   compares the results with those of the plain run

MODULES chooses modules, and MATCH is a pattern for the tests' names.
"""
import fnmatch
import glob
import importlib
import json
import os
import pathlib
import re
import signal
import sys
import unittest
from typing import Any, Iterator

MODULES = os.environ.get("MODULES", """os posix shutil pathlib glob tempfile mmap io fileio file
    fileinput filecmp posixpath genericpath stat fcntl popen subprocess gzip bz2 lzma tarfile
    dbm_dumb""").split()
# These tests let a process crash, or use the network. The last writes to paths beyond PATH_MAX, of which
# onward only warns. Its files then stay behind a restore, and fail all later tests of its module.
LEFT_OUT = ("*.test_run_abort", "*.TestSendfile.*", "*.test_daemon_threads_shutdown_*",
            "*.test_realpath_limit_attack")
NAMES = "^([a-z0-9_-]{8}|_ow_[0-9a-f]{10})$"  # of temporary files
# A pattern for "PHASE TEST END", and the limit in the manual's files.md that excuses such a test.
LIMITS = {
    "*.test_tempfile.TestGetCandidateNames.*": "the script's temporary files have other names",
    "*.test_os.TestScandir.test_resource_warning *": "an iterator that next() has seen may live longer",
    "re*.test_os.UtimeTests.test_utime_current*": "the script's clock goes on from the copy",
    "*-restore *.test_os.UtimeTests.test_utime_current*": "the script's clock goes on from the copy",
    "repeated-setup *.POSIXProcessTestCase.test_user *": "a command of another user is not run",
    "*.test_closerange skips": "onward's own descriptors lie among the script's",
}


def list_tests(suite: Any) -> Iterator[unittest.TestCase]:
    for each in suite:
        yield from list_tests(each) if isinstance(each, unittest.TestSuite) else [each]


def run_tests(phase: str) -> None:
    import test
    test.__path__ = [*test.__path__, sys.argv[1]]  # The interpreter has its own test.support.
    vars(pathlib).update(_posix_flavour=None, _windows_flavour=None)  # for the tests of 3.11 on 3.12
    vars(importlib.import_module("test.support")).update(verbose=0, TEST_HOME_DIR=sys.argv[1])
    names = [f"test.test_{name}" for name in MODULES]
    names = [f"{name}.{name[5:]}" if os.path.isdir(f"{sys.argv[1]}/{name[5:]}") else name for name in names]
    tests = [each for name in names
             for each in list_tests(unittest.TestLoader().loadTestsFromModule(importlib.import_module(name)))
             if fnmatch.fnmatch(each.id(), os.environ.get("MATCH", "*"))
             and not any(fnmatch.fnmatch(each.id(), pattern) for pattern in LEFT_OUT)]
    ends = {each.id(): "passes" for each in tests}
    if "tempfile" in MODULES:  # The limit on these names would hide all else that those tests show.
        base = sys.modules["test.test_tempfile"].BaseTestCase
        base.str_check, base.b_check = re.compile(NAMES), re.compile(NAMES.encode())
    print(f"{phase}:", file=sys.stderr)
    result = unittest.TextTestRunner(verbosity=2).run(unittest.TestSuite(tests))
    for word, pairs in ("skips", result.skipped), ("fails", result.failures + result.errors):
        ends.update({each.id(): f"{word}\n{text}" for each, text in pairs})
    with open(f"{sys.argv[2]}/{phase}.json", "w") as file:
        json.dump(ends, file)
    for name in [name for name in sys.modules if name.startswith("test.test_")]:  # They are no state.
        vars(test).pop(name[5:], None)
        del sys.modules[name]


def train() -> None:
    import torch
    is_repeated = os.path.exists(f"{sys.argv[2]}/killed")
    run_tests("repeated-setup" if is_repeated else "setup")
    torch.manual_seed(0)
    model = torch.nn.Linear(2, 1)
    optimizer = torch.optim.SGD(model.parameters(), 0.1)
    for step in range(12):
        optimizer.zero_grad()
        model(torch.ones(2)).square().sum().backward()
        optimizer.step()
        if step == 7 and not os.path.exists(f"{sys.argv[2]}/killed"):
            run_tests("step")
            open(f"{sys.argv[2]}/killed", "w").close()
            os.kill(os.getpid(), signal.SIGKILL)
        if step == 10:
            run_tests("step-after-a-restore")


def compare() -> int:
    phases = {pathlib.Path(path).stem: json.loads(pathlib.Path(path).read_text())
              for path in glob.glob(f"{sys.argv[1]}/*.json")}
    plain, wrong = phases.pop("plain"), 0
    for phase, ends in sorted(phases.items()):
        others = [name for name in sorted({*plain, *ends})
                  if plain.get(name, "passes").split()[0] != ends.get(name, "passes").split()[0]]
        unknown = [name for name in others
                   if not any(fnmatch.fnmatch(f"{phase} {name} {ends.get(name, 'passes').split()[0]}", each)
                              for each in LIMITS)]
        for name in unknown:
            print(f"DIFFERS in {phase}: {name} {ends.get(name)}\nwithout onward: {plain.get(name)}")
        print(f"{phase}: {len(ends)} tests, of which {list(ends.values()).count('passes')} pass. "
              f"{len(others) - len(unknown)} meet a limit, and {len(unknown)} differ")
        wrong += len(unknown)
    return wrong or len(phases) != 4


if __name__ == "__main__":  # Some tests spawn a process, which imports this file again.
    if len(sys.argv) == 2:
        sys.exit(bool(compare()))
    elif len(sys.argv) == 4:
        run_tests("plain")
    else:
        train()
