"""Reads what a task left in its run directory: its state and its metrics. Needs h5py, and no MPI.

    state = onward.load("fashion")
    model.load_state_dict(state["model"])
    history = onward.metrics("fashion")
    plt.plot(history["step"], history["loss"])
"""
import json
import os
import pathlib
from typing import TYPE_CHECKING, Any, Dict, List, Optional

from . import packing, tree

if TYPE_CHECKING:
    import h5py
    import numpy

TEXT = "state.text"
KEPT = "kept.bytes"
METRICS = "metrics.jsonl"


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


def load(task: str, step: Optional[int] = None, *, directory: Optional[str] = None,
         pickled: bool = False) -> Checkpoint:
    """The newest whole checkpoint of a task, or that of `step`.

    Tensors are PyTorch's where it is installed, else NumPy arrays. `pickled` allows what the program
    stored as pickled Python objects, which can run any code: only for checkpoints that you trust.
    """
    import h5py
    run = run_directory(task, directory)
    masters = sorted((run / "ckpt").glob("step-*.h5" if step is None else f"step-{step:08}.h5"), reverse=True)
    faults = []
    for master in masters:
        with h5py.File(master, "r") as file:
            fault = _find_fault(master, file)
            if not fault:
                result = _read(file, pickled)
                result.step, result.path = int(file.attrs["step"]), str(master)
                return result
        faults.append(f"{master}: {fault}")
    raise FileNotFoundError("; ".join(faults) or f"{run}: expected a checkpoint"
                            + ("" if step is None else f" of step {step}"))


def _read(file: "h5py.File", pickled: bool) -> Checkpoint:
    names = [_text(name) for name in file.attrs["array_names"]] if file.attrs["array_count"] else []
    arrays = {name: file[name][()] for name in names}
    if KEPT in arrays:
        return Checkpoint(packing.unpack(arrays[KEPT].reshape(-1).data, pickled, key="values"))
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
    known = numpy.dtype(dtype if dtype in numpy.sctypeDict else "uint16")  # bfloat16 alone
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
    """The numbers of task.metric(), as arrays of equal length: "step", and one for each name.

    A step without a number of that name has NaN. If a step was repeated, its last number counts.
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
