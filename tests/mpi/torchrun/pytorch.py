"""Runs a sample of PyTorch's own tests in a step of a training, and notes how each test has ended.

    pytorch.py TESTS RESULT     the folder of PyTorch's tests, and a file for the outcomes
    pytorch.py compare PLAIN RESULT

EVERY=N takes each Nth test, and MATCH is a regular expression for the tests' names.
"""
import importlib
import json
import os
import re
import sys
import unittest

# The modules, and how much thinner their sample is.
MODULES = {"test_autograd": 1, "test_eager_transforms": 1, "test_optim": 4, "test_dataloader": 2}
# These tests let a process crash or wait, need a compiler, or take minutes.
LEFT_OUT = re.compile(r"segfault|proper_exit|timeout|fd_limit|large|compile|inductor|cpp|deep_reentrant"
                      r"|reentrant_priority|spawn|multiprocessing_(contexts|iterdatapipe)|rosenbrock", re.I)
# A pattern for a test's name, and the limit of the manual's torchrun.md that excuses such a test.
LIMITS = {}


def list_tests(suite):
    for each in suite:
        yield from list_tests(each) if isinstance(each, unittest.TestSuite) else [each]


def run_tests(folder):
    sys.path += [folder, f"{folder}/functorch"]
    tests, every = [], int(os.environ.get("EVERY", 1))
    for name, thinning in MODULES.items():
        found = list_tests(unittest.TestLoader().loadTestsFromModule(importlib.import_module(name)))
        tests += sorted((each for each in found if re.search(os.environ.get("MATCH", ""), each.id())
                         and not LEFT_OUT.search(each.id())), key=lambda each: each.id())[::every * thinning]
    ends = {each.id(): "passes" for each in tests}
    result = unittest.TextTestRunner(verbosity=2).run(unittest.TestSuite(tests))
    for word, pairs in ("skips", result.skipped), ("fails", result.failures + result.errors):
        ends.update({each.id(): f"{word}\n{text}" for each, text in pairs})
    return ends


def train(folder, path):
    import torch
    model = torch.nn.Linear(2, 1)
    optimizer = torch.optim.SGD(model.parameters(), 0.1)
    for step in range(6):
        optimizer.zero_grad()
        model(torch.ones(2)).square().sum().backward()
        optimizer.step()
        if step == 4:
            ends = run_tests(folder)
    with open(path, "w") as file:
        json.dump(ends, file)


def compare(*paths):
    plain, ends = (json.load(open(each)) for each in paths)
    others = [name for name in sorted({*plain, *ends})
              if plain.get(name, "passes").split()[0] != ends.get(name, "passes").split()[0]]
    unknown = [name for name in others if not any(re.search(each, name) for each in LIMITS)]
    for name in unknown:
        print(f"DIFFERS: {name} {ends.get(name)}\nwithout onward: {plain.get(name)}")
    passed = list(ends.values()).count("passes")
    print(f"{len(ends)} tests, of which {passed} pass. {len(others) - len(unknown)} meet a limit, and "
          f"{len(unknown)} differ")
    return bool(unknown) or passed < len(ends) / 2


if __name__ == "__main__":
    sys.exit(compare(*sys.argv[2:]) if sys.argv[1] == "compare" else train(*sys.argv[1:]))
