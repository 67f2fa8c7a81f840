"""Goes through the tables of harmless types and of settings, without running a script."""
import argparse
import contextlib
import importlib
import json
import random
import re
import socket
import sys
import typing
import weakref

import pytest
import torch

from onward._variables import generator_calls, harmless, settings
from onward._variables.baseline import Baseline
from onward._variables.capture import Capture
from onward._variables.restore import Restore
from onward._variables.sight import Sight, undisturbed


def of(module, make):
    return lambda: make(pytest.importorskip(module))


# Each row has a sample, by the first words of its reason.
SAMPLES = {
    "It is a library's code": lambda: torch.ops.aten.add.Tensor,
    "It describes a type": lambda: typing.Dict[str, int],
    "It cannot change": lambda: re.compile("a+"),
    "It is an input": of("PIL.Image", lambda module: module.open("sample.png")),
    "It reads any part": of("pyarrow.parquet", lambda module: module.ParquetReader()),
    "It only shows": lambda: weakref.ref(torch.nn.Module),
    "It tells of an error": lambda: FileNotFoundError(2, "gone"),
    "It has no state": random.SystemRandom,
    "It is painted": of("matplotlib.backends.backend_agg", lambda module: module.RendererAgg(2, 2, 72)),
    "It is set up once": of("tokenizers", lambda module: module.Tokenizer(module.models.BPE())),
    "It describes how work": of("torch.distributed._tensor", lambda module: module.Shard(0)),
    "It stands for an exchange": torch.futures.Future,
    "It belongs to the connection": torch.distributed.HashStore,
    "It is compiled code": torch.fx.Graph,
    "It belongs to the graph": lambda: torch.ones(1, requires_grad=True).sin().grad_fn,
    "Its bytes are copied": lambda: torch.ones(1).untyped_storage(),
    "It sends values": of("torch.utils.tensorboard", lambda module: module.SummaryWriter("board")),
    "It shows progress": of("rich.progress", lambda module: module.Progress()),
    "It measures": of("psutil", lambda module: module.Process()),
    "It profiles": lambda: torch.profiler.record_function("step"),
    "It is a connection": socket.socket,
    "It only has the options": of("fsspec", lambda module: module.filesystem("file")),
    "It belongs to a call": lambda: contextlib.contextmanager(lambda: (yield))(),
    "It has done its work": argparse.ArgumentParser,
}


def copied(before, after, live):
    """Returns what a copy of `after` names, and what a restore makes of it in a process that has `live`."""
    with undisturbed():
        holder = list(before)
        capture = Capture(Baseline({"0:f": {"holder": holder}}, Sight(), False), lambda _: None, False)
        holder[:] = after
        tree, loaded = json.loads(json.dumps(capture.run({}, None))), list(live)
        baseline = Baseline({"0:f": {"holder": loaded}}, Sight(), False)
        Restore(baseline, tree, capture.blobs.__getitem__).load_objects({})
    return list(capture.uncopyable), loaded[0]


@pytest.mark.parametrize("row", harmless.ROWS, ids=lambda row: row.reason[:30])
def test_row(row, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    with contextlib.suppress(ImportError):
        importlib.import_module("PIL.Image").new("L", (2, 2)).save("sample.png")
    make, = [each for words, each in SAMPLES.items() if row.reason.startswith(words)]
    first, second, own = make(), make(), make()
    assert harmless.harmless_row(type(first)) is row
    assert copied([first], [first], [own]) == ([], own)
    named, replaced = copied([first], [second], [own])
    assert not named and (row.young is harmless.Young.COPIED or replaced is own)
    named, made = copied([], [second], [])
    assert bool(named) == (made is None)
    assert not named or row.young is not harmless.Young.COPIED
    assert named or row.young is not harmless.Young.KEPT


def test_hooks_of_a_later_profiler_are_copied():
    model = torch.nn.Sequential(torch.nn.Linear(1, 1))
    with pytest.importorskip("lightning.pytorch.profilers.pytorch").RegisterRecordFunction(model):
        result = model(torch.ones(1))
        named, made = copied([], [model], [])
    assert not named and made(torch.ones(1)) == result


def test_clauses_of_expressions_are_found_in_the_bytecode():
    """Each has whether it takes one item for each of its own, and whether its source has all of its state."""
    rows = [[1], [2]]
    for expression, is_steady, is_its_call in (
            ((row for row in rows), True, True), ((row or 0 if row else 1 for row in rows), True, True),
            (([each for each in row if each] for row in rows), True, True),
            ((row for row in rows if row), False, True),
            ((row for row in rows if row or not rows), False, True),
            ((row for row in rows if [each for each in row]), False, True),
            ((each for row in rows for each in row), False, False)):
        next(expression)
        assert (generator_calls.steady_source(expression) is not None) == is_steady, expression.gi_code
        assert bool(generator_calls.present_call(expression)) == is_its_call, expression.gi_code


def test_each_setting_can_be_read_and_written():
    before = settings.read()
    lacking = [name for name in settings.ROWS if name not in before and not re.match("numba|matplot", name)]
    newer = "fp32_precision|fp16_accumulation|cudnn attention|mkldnn.deterministic"
    assert all(torch.__version__ < "2.9" and re.search(newer, name) for name in lacking), lacking
    for name in settings.ROWS.keys() & before.keys() - {"matmul precision", "cudnn.allow_tf32", "threads"}:
        settings.ROWS[name].put(before[name])
    assert settings.changes(before) == {} and sys.path == before["sys.path"]
