"""A program with calls.keep_shards(), and without PyTorch. Its state is a table that is cut by rows.

    kept_shards.py FILES [LEAST]        runs until FILES.end exists; LEAST goes to need_workers()
    kept_shards.py check RUN [FOLDER]   checks the newest checkpoint and its export; prints its step and count

Each worker owns one shard and mirrors the next. A step's total shows which rows are left anywhere.
FILES.one kills worker 1 in mid-step, and FILES.two workers 0 and 1. FILES.last names workers that die behind
the last step. FILES.raise makes write() fail.
"""
import ctypes as C
import json
import os
import pathlib
import signal
import sys
import time

import numpy

import onward
from onward import checkpoint
from onward._runtime import library, wire

ROWS, WIDTH, PRIME, PARTS, SHARD_AT = 10, 20000, 1000003, 6, 64
ROW_BYTES = 8 * WIDTH


def advance(value, row, step):
    return (value * 3 + row + step) % PRIME


def widen(value):
    return numpy.arange(value, value + WIDTH, dtype="int64")


class Shards:
    def __init__(self):
        self.count, self.own, self.values = 0, None, {}

    def rows(self, shard):
        each = -(-ROWS // self.count)
        return range(shard * each, min((shard + 1) * each, ROWS))

    def offer(self):
        if not self.count:
            return library.Offer(0, 0, None, [])
        return library.Offer(self.count, SHARD_AT + len(self.rows(0)) * ROW_BYTES, self.own,
                             [(self.own + 1) % self.count])

    def write(self, shard, room):
        if os.path.exists(files + ".raise"):
            raise ArithmeticError("the shard is gone")
        content = b"".join(widen(self.values[row]).tobytes() for row in self.rows(shard))
        room[SHARD_AT:SHARD_AT + len(content)] = content


def save():
    """Writes the format of packing.py."""
    bias = {"path": "", "owner": "numpy", "type": "<i2", "shape": [3], "at": 0, "bytes": 6}
    table = {"path": "", "owner": "torch", "type": "int64", "shape": [ROWS, WIDTH], "at": 64, "bytes": 0,
             "shard_at": SHARD_AT}
    model = {"bias": {"?": "tensor", "=": 0}, "table": {"?": "tensor", "=": 1}}
    values = {"net": model, "best": float("inf"), "seed": 1 << 100}
    text = json.dumps({"format": 1, "tensors": [bias, table],
                       "tree": {"values": values, "configs": {"net": '{"NaN": "\\""}'}}}).encode()
    content = len(text).to_bytes(8, "little") + text
    content += bytes(-len(content) % 64) + numpy.array([1, 2, 3], "<i2").tobytes()
    address = memory.grow(len(content)).address if not memory.windows else memory.windows[0].address
    C.memmove(address, content, len(content))
    return library.Saved(memory.fd, address, len(content), {})


def strike(ending, victims, rank, count):
    """Kills the victims once all workers have the step's total. Each leaves a mark, so that is done once."""
    marks = [pathlib.Path(f"{files}{ending}.{each}") for each in range(count)]
    if marks[rank].exists():
        return
    marks[rank].touch()
    if rank in victims:
        while not all(each.exists() for each in marks):  # The scenario's limit bounds this wait.
            time.sleep(0.01)
        os.kill(os.getpid(), signal.SIGKILL)


def add_up():
    """Returns this worker's rank, and the sums of: values, holders, workers, and who saw each file."""
    rank = None
    while True:
        code, address = calls.gather(handle, library.DOUBLE, 2 * ROWS + 4, role)
        if code < 0:
            task.runtime.leave()
        if code == library.OK:
            return rank, numpy.frombuffer(library.memory(address, 8 * (2 * ROWS + 4))).astype(int).tolist()
        rank = role.rank
        mine = numpy.array([*(shards.values.get(row, 0) for row in range(ROWS)),
                            *(row in shards.values for row in range(ROWS)), 1,
                            *(os.path.exists(files + each) for each in (".end", ".one", ".two"))], "float64")
        for part in range(role.first, role.first + role.count):
            calls.sum_add(handle, part, mine.ctypes.data)
            mine[:] = 0


def read_row(row):
    file = checkpoint.ShardFile.open(task.directory, role.step)
    if not file:
        calls.go_back(handle, "rows are lost")
    room = numpy.empty(WIDTH, "int64")
    with file:
        file.read(SHARD_AT, ROWS, ROW_BYTES, range(row, row + 1), room.data)
    return int(room[0])


def take_step():
    """Returns whether the task ends."""
    rank, total = add_up()
    count, ends, kills_one, kills_two = total[2 * ROWS:]
    if kills_one:
        strike(".one", [1], rank, count)
    if kills_two:
        strike(".two", [0, 1], rank, count)
    old = [total[row] // total[ROWS + row] if total[ROWS + row] else read_row(row) if role.step else 0
           for row in range(ROWS)]
    shards.count, shards.own = count, rank
    shards.values = {row: advance(old[row], row, role.step)
                     for shard in (rank, (rank + 1) % count) for row in shards.rows(shard)}
    time.sleep(0.02)
    return ends


def check_export(folder, table):
    content = (folder / "model.safetensors").read_bytes()
    begin = 8 + int.from_bytes(content[:8], "little")
    assert json.loads(content[8:begin]) == {
        "__metadata__": {"format": "pt"},
        "table": {"dtype": "I64", "shape": [ROWS, WIDTH], "data_offsets": [0, table.nbytes]},
        "bias": {"dtype": "I16", "shape": [3], "data_offsets": [table.nbytes, table.nbytes + 6]}}
    assert begin % 8 == 0 and content[begin:] == table.tobytes() + b"\1\0\2\0\3\0"
    assert json.loads((folder / "config.json").read_text()) == {"NaN": '"'}


def check(run, folder=None):
    sys.modules["torch"] = None  # NumPy loads faster.
    state, values = onward.load(run), [0] * ROWS
    for step in range(state.step):
        values = [advance(value, row, step) for row, value in enumerate(values)]
    table = numpy.array([widen(value) for value in values])
    assert (state["net"]["table"] == table).all(), state["net"]["table"][:, 0]
    with checkpoint.ShardFile.open(run, state.step) as file:
        print(state.step, file.count)
    assert checkpoint.ShardFile.open(run, state.step + 1) is None
    if folder:
        check_export(pathlib.Path(folder), table)
    checkpoint.ShardFile.read = None  # No shard is needed for these.
    some = onward.load(run, keys=["net/bias", "seed"])
    assert some.pop("net").pop("bias").tolist() == [1, 2, 3] and some == {"seed": 1 << 100}


if sys.argv[1] == "check":
    check(*sys.argv[2:])
    sys.exit()
files, shards, memory = sys.argv[1], Shards(), wire.Memory()
task = onward.Task(parts=PARTS, verify="7")
calls, handle, role = task.runtime._calls, task.runtime._handle, task.runtime.role
with open(files + ".starts", "a") as starts:
    print(os.getpid(), calls.setting(handle, "verify"), calls.setting(handle, "host_failures"), file=starts)
if sys.argv[2:]:
    calls.need_workers(handle, int(sys.argv[2]))
    calls.keep_shards(handle, shards)  # The other tasks call it only after join().
task.runtime.phase = "forward"
if calls.join(handle, save, role)[0] == library.STEP:
    calls.keep_shards(handle, shards)
    while (verdict := calls.next(handle, C.byref(role))) > 0:
        if verdict == library.STEP and take_step():
            last = pathlib.Path(files + ".last")
            if last.exists():
                strike(".last", list(map(int, last.read_text().split())), shards.own, shards.count)
            calls.finish(handle)
task.runtime.leave()
