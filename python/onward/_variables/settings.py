"""The state of a process that no variable holds: its settings, its loggers and PyTorch's global hooks."""
import contextlib
import ctypes
import decimal
import functools
import gc
import importlib
import logging
import operator
import os
import struct
import sys
from typing import Any, Callable, Container, Dict, Iterator, NamedTuple

import torch

from .._torch import torch_private

SCOPE = "0:process"
_MORE_FRAMES = 10000  # A walk recurses as deep as the program's objects nest.
_suspended: Dict[str, Any] = {}  # the program's values of the settings that onward has changed for a while


class Setting(NamedTuple):
    """`get` raises if this PyTorch lacks the setting, or if its library is not imported."""
    get: Callable[[], Any]
    put: Callable[[Any], Any]


def _attribute(path: str) -> Setting:
    owner, _, name = path.rpartition(".")
    return Setting(lambda: operator.attrgetter(path)(torch),
                   lambda value: setattr(operator.attrgetter(owner)(torch), name, value))


def _calls(getter: str, setter: str) -> Setting:
    return Setting(lambda: operator.attrgetter(getter)(torch)(),
                   lambda value: operator.attrgetter(setter)(torch)(value))


def _get_umask() -> int:
    """os.umask() could only tell the mask by changing it, under the feet of other threads."""
    with open("/proc/self/status") as status:
        return next(int(line.split()[1], 8) for line in status if line.startswith("Umask:"))


def _put_path(folders: Any) -> None:
    sys.path[:] = folders


def _put_next_hook(number: int) -> None:
    handle = torch.utils.hooks.RemovableHandle
    handle.next_id = max(handle.next_id, number)


def _flushes_denormals() -> bool:
    return sys.float_info.min / 2 == 0


def _numpy() -> Any:
    return sys.modules["numpy"]


def _of_numba(name: str) -> Setting:
    """numba's call for a generator's state leaves out the spare normal number, so this takes the bytes."""
    def show(helper: Any) -> Any:
        address = getattr(helper, f"rnd_get_{name}_state_ptr")()
        return (ctypes.c_char * struct.calcsize("i624Iid")).from_address(address)

    return Setting(lambda: show(sys.modules["numba._helperlib"]).raw,
                   lambda data: setattr(show(importlib.import_module("numba._helperlib")), "raw", data))


def _of_decimal(name: str) -> Setting:
    return Setting(lambda: getattr(decimal.getcontext(), name),
                   lambda value: setattr(decimal.getcontext(), name, value))


def _get_style() -> Dict[str, Any]:
    return {name: each for name, each in dict.items(sys.modules["matplotlib"].rcParams) if name != "backend"}


GENERATORS = {f"numba {name} generator": _of_numba(name) for name in ("np", "py")}
# A setting comes before those that it changes along with itself.
ROWS: Dict[str, Setting] = {
    "sys.path": Setting(lambda: [str(each) for each in sys.path], _put_path),
    "working directory": Setting(os.getcwd, os.chdir),
    "umask": Setting(_get_umask, os.umask),
    "recursion limit": Setting(sys.getrecursionlimit, sys.setrecursionlimit),
    "gc": Setting(gc.isenabled, lambda is_on: gc.enable() if is_on else gc.disable()),
    "gc thresholds": Setting(gc.get_threshold, lambda counts: gc.set_threshold(*counts)),
    "logging.disable": Setting(lambda: logging.root.manager.disable, logging.disable),
    **{f"decimal {name}": _of_decimal(name) for name in ("prec", "rounding")},
    "numpy errors": Setting(lambda: _numpy().geterr(), lambda ways: _numpy().seterr(**ways)),
    "numpy printing": Setting(
        lambda: {name: each for name, each in _numpy().get_printoptions().items() if name != "override_repr"},
        lambda options: _numpy().set_printoptions(**options)),
    **GENERATORS,
    "matplotlib style": Setting(
        _get_style, lambda style: dict.update(importlib.import_module("matplotlib").rcParams, style)),
    "grad mode": Setting(torch.is_grad_enabled, torch.set_grad_enabled),
    "default dtype": Setting(torch.get_default_dtype, torch.set_default_dtype),
    "default device": Setting(torch_private.default_device, lambda device: torch.set_default_device(device)),
    "threads": Setting(torch.get_num_threads, torch.set_num_threads),
    "denormals": Setting(_flushes_denormals, torch.set_flush_denormal),
    "deterministic algorithms": Setting(
        lambda: (torch.are_deterministic_algorithms_enabled(),
                 torch.is_deterministic_algorithms_warn_only_enabled()),
        lambda flags: torch.use_deterministic_algorithms(flags[0], warn_only=flags[1])),
    "anomaly mode": Setting(lambda: (torch.is_anomaly_enabled(), torch.is_anomaly_check_nan_enabled()),
                            lambda flags: torch.set_anomaly_enabled(*flags)),
    "torch printing": Setting(lambda: dict(torch_private.print_options()),
                              lambda options: torch_private.print_options().update(options)),
    "next hook": Setting(lambda: torch.utils.hooks.RemovableHandle.next_id, _put_next_hook),
    "matmul precision": _calls("get_float32_matmul_precision", "set_float32_matmul_precision"),
    **{f"{name} attention": _calls(f"backends.cuda.{name}_sdp_enabled", f"backends.cuda.enable_{name}_sdp")
       for name in ("flash", "mem_efficient", "math", "cudnn")},
    **{name: _attribute(f"backends.{name}") for name in """
        cudnn.enabled cudnn.benchmark cudnn.deterministic cudnn.allow_tf32 mkldnn.enabled mkldnn.deterministic
        cuda.matmul.allow_fp16_reduced_precision_reduction cuda.matmul.allow_bf16_reduced_precision_reduction
        cuda.matmul.allow_fp16_accumulation fp32_precision cudnn.fp32_precision cuda.matmul.fp32_precision
        cudnn.conv.fp32_precision cudnn.rnn.fp32_precision mkldnn.matmul.fp32_precision
        mkldnn.conv.fp32_precision mkldnn.rnn.fp32_precision""".split()},
}


def _put_variable(name: str, value: Any) -> None:
    os.environ.pop(name, None) if value is None else os.environ.update({name: value})


def _row(name: str) -> Setting:
    """A name that begins with $ is a variable of the environment."""
    if name in _suspended:
        return Setting(functools.partial(_suspended.get, name),
                       functools.partial(_suspended.__setitem__, name))
    return ROWS.get(name) or Setting(functools.partial(os.environ.get, name[1:]),
                                     functools.partial(_put_variable, name[1:]))


def read() -> Dict[str, Any]:
    found = {}
    for name in ROWS:
        with contextlib.suppress(Exception):
            found[name] = _row(name).get()
    return {**found, **{f"${name}": value for name, value in os.environ.items()}}


def changes(before: Dict[str, Any]) -> Dict[str, Any]:
    now = read()
    return {**{name: None for name in before if name[0] == "$" and name not in now},
            **{name: each for name, each in now.items() if name not in before or before[name] != each}}


def write(before: Dict[str, Any], changed: Dict[str, Any]) -> None:
    """Also takes back what only this process has changed since `before`."""
    wanted = {**{name: None for name in read() if name[0] == "$"}, **before, **changed}
    for name in (*(each for each in ROWS if each in wanted), *(each for each in wanted if each[0] == "$")):
        row = _row(name)
        try:
            differs = row.get() != wanted[name]
        except Exception:
            differs = name in changed
        if differs:
            row.put(wanted[name])


@contextlib.contextmanager
def suspended() -> Iterator[None]:
    """Gives a walk the settings that it needs. read() and write() go on to see those of the program.

    A walk makes many small objects, and each full collection would visit all of the program's.
    """
    own = {} if _suspended else {
        "gc": False, "grad mode": False, "recursion limit": sys.getrecursionlimit() + _MORE_FRAMES}
    for name, value in own.items():
        _suspended[name] = ROWS[name].get()
        ROWS[name].put(value)
    try:
        yield
    finally:
        for name in own:
            ROWS[name].put(_suspended.pop(name))


def objects(is_left_out: Container[str] = ()) -> Dict[str, Any]:
    """Returns the tables of global hooks, and the loggers that are set up, unless of such a package."""
    loggers: Dict[str, Any] = {"": logging.root, **logging.root.manager.loggerDict}
    store = getattr(sys.modules.get("pyro.primitives"), "_PYRO_PARAM_STORE", None)  # It has Pyro's weights.
    return {**torch_private.global_hooks(), **({"pyro": store} if store is not None else {}), **{
        f"logging.getLogger({name!r})": each for name, each in loggers.items()
        if isinstance(each, logging.Logger)
        and (each.level or each.handlers or each.filters or each.disabled or not each.propagate or not name)
        and name.partition(".")[0] not in is_left_out}}


def reset_loggers(kept: Container[str], is_left_out: Container[str]) -> None:
    """Takes back the setup of the loggers in objects() whose names are not `kept`."""
    for name, each in objects(is_left_out).items():
        if isinstance(each, logging.Logger) and name not in kept:
            vars(each).update(level=logging.NOTSET, handlers=[], filters=[], disabled=False, propagate=True)
    logging.root.setLevel(logging.root.level)  # Each logger remembers which levels are on.
