"""Reads what a task left in its run directory: its state and its metrics. Needs h5py, and no MPI.

    state = onward.load("fashion")
    model.load_state_dict(state["model"])
    one = onward.load("fashion", keys=["model/0.weight"])["model"]["0.weight"]
    history = onward.metrics("fashion")
    plt.plot(history["step"], history["loss"])
"""
import functools
import json
import math
import os
import pathlib
import re
from typing import TYPE_CHECKING, Any, Callable, Dict, Iterable, List, NamedTuple, Optional, Tuple

from ._runtime.metrics import FILE_NAME as METRICS
from ._values import frozen_file, packing, tree

if TYPE_CHECKING:
    import h5py
    import numpy

TEXT = "state.text"
KEPT, SHARDS, TAIL = "kept.bytes", "kept.shards", "kept.tail"
_MOST_OPEN_FILES = 64


class Checkpoint(Dict[str, Any]):
    """The state by name: state_dict()s of PyTorch, and arrays. `step`: how many steps were complete."""

    step = 0
    path = ""


def run_directory(task: str, directory: Optional[str] = None) -> pathlib.Path:
    """Where a task keeps its files; `task` may be the path of that directory, too."""
    if os.path.isdir(os.path.join(task, "ckpt")):
        return pathlib.Path(task)
    path = pathlib.Path(directory or os.environ.get("ONWARD_DIR") or "onward-runs", task)
    if not path.is_dir():
        raise FileNotFoundError(f"{path}: expected a task, or the path of its directory")
    return path


def _text(value: Any) -> str:
    return value.decode() if isinstance(value, bytes) else str(value)


def _find_fault(master: pathlib.Path, file: "h5py.File") -> Optional[str]:
    """Says what is missing in a checkpoint, where h5py would show zeros."""
    for name, size in zip(file.attrs["shard_names"], file.attrs["shard_bytes"]):
        shard = master.with_suffix(".shards") / _text(name)
        if not shard.is_file() or shard.stat().st_size != size:
            return f"{shard} is missing, or not as long as it was"
    return "it was marked as damaged" if master.with_suffix(".failed").exists() else None


class ShardFile:
    """Reads rows of the sharded tensors of one checkpoint, straight from the files that hold them.

    Checksums are not verified here. The library does that when it resumes from the checkpoint.
    """

    def __init__(self, master: pathlib.Path, file: "h5py.File") -> None:
        self.count, self.shard_bytes = map(int, file[SHARDS].shape)
        self._datasets: Dict[int, Tuple[pathlib.Path, str]] = {}  # by shard
        self._opened: Dict[int, Tuple[int, int]] = {}  # a descriptor, and where the shard begins there
        names, numbers = file.attrs["shard_names"], [0] * len(file.attrs["shard_names"])
        # kept.shards is the only sharded array. Its hyperslabs are single rows; see checkpoint.h.
        for _, writer, shard, *_ in file.attrs["slab_table"].reshape(self.count, -1).tolist():
            path = master.with_suffix(".shards") / _text(names[writer])
            self._datasets[shard] = path, f"{SHARDS}/{numbers[writer]}"
            numbers[writer] += 1

    @classmethod
    def open(cls, directory: str, step: int) -> Optional["ShardFile"]:
        """None: the run directory has no complete checkpoint of exactly this step, or one without shards."""
        import h5py
        master = pathlib.Path(directory, "ckpt", f"step-{step:08}.h5")
        if not master.is_file():
            return None
        with h5py.File(master, "r") as file:
            return cls(master, file) if SHARDS in file and not _find_fault(master, file) else None

    def __enter__(self) -> "ShardFile":
        return self

    def __exit__(self, *_exception: Any) -> None:
        self.close()

    def close(self) -> None:
        """Closes the files that have been read."""
        while self._opened:
            os.close(self._opened.popitem()[1][0])

    def _find(self, shard: int) -> Tuple[int, int]:
        import h5py
        if shard not in self._opened:
            if len(self._opened) == _MOST_OPEN_FILES:
                os.close(self._opened.popitem()[1][0])
            path, name = self._datasets[shard]
            with h5py.File(path, "r") as file:
                begin = file[name].id.get_offset()
            self._opened[shard] = os.open(path, os.O_RDONLY), begin
        return self._opened[shard]

    def read(self, shard_at: int, row_count: int, row_bytes: int, rows: range, into: memoryview) -> None:
        """Reads `rows` of a tensor that has `row_count` rows, and begins at `shard_at` in each shard."""
        each = -(-row_count // self.count)
        if not rows or not row_bytes:
            return
        into = into.cast("B")
        if rows.step != 1 or rows.start < 0 or rows.stop > row_count or len(into) != len(rows) * row_bytes:
            raise ValueError(f"{rows} of {row_count} rows of {row_bytes} bytes, into {len(into)} bytes; "
                             "expected consecutive rows of the tensor, and room for exactly those")
        if not 0 <= shard_at <= self.shard_bytes - each * row_bytes:
            raise ValueError(f"{each} rows of {row_bytes} bytes from {shard_at} on; expected them within a "
                             f"shard of {self.shard_bytes} bytes")
        row = rows.start
        while row < rows.stop:
            shard, first = divmod(row, each)
            count = min(each - first, rows.stop - row)
            fd, begin = self._find(shard)
            room = into[(row - rows.start) * row_bytes:][:count * row_bytes]
            at = begin + shard_at + first * row_bytes
            while room:
                done = os.preadv(fd, [room], at)
                if done == 0:
                    raise OSError(f"{self._datasets[shard][0]} ends within shard {shard}")
                room, at = room[done:], at + done
            row += count


def load(task: str, step: Optional[int] = None, *, directory: Optional[str] = None,
         pickled: bool = False, keys: Optional[Iterable[str]] = None) -> Checkpoint:
    """Reads a checkpoint, with h5py and without MPI.

    Args:
        task: The name of a task, or the path of its run directory.
        step: That of the checkpoint. The default is the newest whole one.
        directory: The folder of the run directories. The default is ONWARD_DIR, or onward-runs.
        pickled: Allows pickled Python objects, which can run any code: only for checkpoints that you trust.
        keys: The only entries to read, such as "model" or "model/0.weight".

    Returns:
        The state by name. Tensors are PyTorch's where it is installed, and otherwise NumPy arrays.

    Raises:
        FileNotFoundError: There is no such task or checkpoint.
        KeyError: The checkpoint lacks one of `keys`.
    """
    import h5py
    run = run_directory(task, directory)
    masters = sorted((run / "ckpt").glob("step-*.h5" if step is None else f"step-{step:08}.h5"), reverse=True)
    faults = []
    for master in masters:
        with h5py.File(master, "r") as file:
            fault = _find_fault(master, file)
            if not fault:
                is_kept = KEPT in file
                result = Checkpoint(_read_kept(master, file, pickled, keys) if is_kept else
                                    _choose(_read(file, pickled), keys))
                result.step, result.path = int(file.attrs["step"]), str(master)
                return result
        faults.append(f"{master}: {fault}")
    raise FileNotFoundError("; ".join(faults) or f"{run}: expected a checkpoint"
                            + ("" if step is None else f" of step {step}"))


def _choose(state: Any, keys: Optional[Iterable[str]], above: str = "") -> Any:
    """The parts of a nested dict that `keys` name. A key is a path of names, with slashes between them."""
    if keys is None:
        return state
    paths = [key.partition("/") for key in ([keys] if isinstance(keys, str) else keys)]
    names = {str(name).replace("/", "."): name for name in state} if isinstance(state, dict) else {}
    chosen = {}
    for first in dict.fromkeys(first for first, _, _ in paths):
        if first not in names:
            raise KeyError(f"the checkpoint has no {above}{first}; expected one of: "
                           + ", ".join(above + name for name in list(names)[:20]))
        rests = [rest for other, _, rest in paths if other == first]
        chosen[names[first]] = _choose(state[names[first]], rests if all(rests) else None, f"{above}{first}/")
    return chosen


class _Unread(NamedTuple):
    number: int


def _fill(value: Any, read: Callable[[int], Any]) -> Any:
    if isinstance(value, _Unread):
        return read(value.number)
    if type(value) is dict:
        return {key: _fill(item, read) for key, item in value.items()}
    return type(value)(_fill(item, read) for item in value) if type(value) in (list, tuple) else value


def _read_sharded(shards: ShardFile, place: Dict[str, Any]) -> Any:
    shape, bits = place["shape"], re.search(r"\d+", place["type"])  # Only "bool" has no number of bits.
    row_bytes = math.prod(shape[1:]) * (int(bits[0]) // 8 if bits else 1)
    content = memoryview(bytearray(shape[0] * row_bytes))
    shards.read(place["shard_at"], shape[0], row_bytes, range(shape[0]), content)
    dense = {"owner": "torch", "type": place["type"], "shape": shape, "bytes": len(content), "sparse": 0,
             "strides": [math.prod(shape[i + 1:]) for i in range(len(shape))]}
    return packing.read_tensor(dense, content, False)


def _read_packed(file: "h5py.File", at: int, size: int) -> memoryview:
    """The packed state is kept.bytes and then kept.tail. No tensor lies in both."""
    kept = file[KEPT]
    if at < kept.shape[1] or not size:
        return kept[0, at:at + size].data
    width = file[TAIL].shape[1]
    row, first = divmod(at - kept.shape[1], width)
    return file[TAIL][row:row + -(-(first + size) // width)].reshape(-1)[first:first + size].data


def _read_frozen(master: pathlib.Path, place: Dict[str, Any]) -> Any:
    content, = frozen_file.read(frozen_file.folder_of(str(master.parents[1])), place["frozen"],
                                [memoryview(bytearray(place["frozen_bytes"]))])
    return packing.read_tensor({**place, "bytes": len(content)}, content, False)


def _read_kept(master: pathlib.Path, file: "h5py.File", pickled: bool, keys: Optional[Iterable[str]]) -> Any:
    """Reads the text of kept.bytes, and then only the tensors that are asked for."""
    packed = packing.Packed(functools.partial(_read_packed, file))
    shards = ShardFile(master, file) if SHARDS in file else None

    def read(number: int) -> Any:
        place = packed.places[number]
        if "frozen" in place:
            return _read_frozen(master, place)
        if "shard_at" not in place:
            return packing.read_tensor(place, packed.bytes_of(place), False)
        if not shards:
            raise ValueError(f"{master}: {place['path']} is sharded; expected {SHARDS} in the checkpoint")
        return _read_sharded(shards, place)

    try:
        return _fill(_choose(tree.whole(packed.tree["values"], _Unread, pickled), keys), read)
    finally:
        if shards:
            shards.close()


def _read(file: "h5py.File", pickled: bool) -> Checkpoint:
    names = [_text(name) for name in file.attrs["array_names"]] if file.attrs["array_count"] else []
    arrays = {name: file[name][()] for name in names}
    text = arrays.pop(TEXT, None)
    if text is None:
        return Checkpoint(arrays)
    content = json.loads(text.tobytes().rstrip(b"\0"))
    tensors = [_take(arrays, place) for place in content["tensors"]]
    others = {name: array for name, array in arrays.items() if not name.startswith("state.")}
    return Checkpoint({**others, **tree.whole(content["tree"], tensors.__getitem__, pickled)})


def _take(arrays: Dict[str, "numpy.ndarray[Any, Any]"], place: List[Any]) -> Any:
    """Cuts a tensor out of the array that has all tensors of its type."""
    import numpy
    _, kind, shape, name, at = place
    dtype, _, owner = kind.partition(" ")
    known: "numpy.dtype[Any]" = numpy.dtype(dtype if dtype in numpy.sctypeDict else "uint16")  # for bfloat16
    count = int(numpy.prod(shape, dtype=numpy.int64))
    array = numpy.empty(shape, known)
    if count:
        raw = arrays[name].view(numpy.uint8)[at:at + array.nbytes]
        array = raw.copy().view(known).reshape(shape)
    if owner == "numpy":
        return array
    try:
        import torch
    except ImportError:
        return array
    tensor = torch.from_numpy(array.view(numpy.int16) if dtype == "bfloat16" else array)
    return tensor.view(torch.bfloat16) if dtype == "bfloat16" else tensor


def metrics(task: str, *, directory: Optional[str] = None) -> Dict[str, "numpy.ndarray[Any, Any]"]:
    """Reads the numbers of task.metric(). If a step was repeated, its last number counts.

    Args:
        task: The name of a task, or the path of its run directory.
        directory: The folder of the run directories. The default is ONWARD_DIR, or onward-runs.

    Returns:
        Arrays of equal length: "step", and one for each name. A step without such a number has NaN.

    Raises:
        FileNotFoundError: There is no such task, or it has no metrics.
    """
    import numpy
    rows: Dict[int, Dict[str, float]] = {}
    with open(run_directory(task, directory) / METRICS) as file:
        for line in file:
            try:
                row = json.loads(line)
            except ValueError:
                continue  # a worker was lost while it wrote this line
            rows.setdefault(row.pop("step"), {}).update(row)
    steps = sorted(rows)
    names = sorted({name for row in rows.values() for name in row})
    return {"step": numpy.array(steps, "int64"),
            **{name: numpy.array([rows[step].get(name, numpy.nan) for step in steps]) for name in names}}
