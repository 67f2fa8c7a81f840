"""Makes the setup of a new start repeat the first one: the same seeds, the same clock, the same names.

Until the first step has ended, each function of the table notes its results by the line that calls it. A
later start gets those results again. So a script without a seed splits its data alike, and a folder that
is named by the clock keeps its name. Names are made of the local time, and requests are signed in UTC. So a
library gets only the local time again.
"""
import atexit
import ctypes
import datetime
import functools
import gc
import os
import random
import sys
import time
from typing import Any, Callable, Dict, List, NamedTuple, Optional, Tuple

from .._variables.ownership import is_own_file
from . import clocks, guard, place
from .unbound import Unbound

_MOST_CALLS, _MOST_LINES = 16, 1000
_CLOCKS = [name + unit for name in clocks.NAMES for unit in ("", "_ns")]


def _same(value: Any) -> Any:
    return value


class Row(NamedTuple):
    module: str
    name: str
    for_libraries: bool = False  # A library's timeouts and secrets must not repeat.
    most_arguments: int = 0  # With more, the result is no chance.
    store: Callable[[Any], Any] = _same
    load: Callable[[Any], Any] = _same


_TABLE = (
    *(Row("time", name) for name in _CLOCKS), Row("time", "ctime"), Row("time", "asctime"),
    Row("time", "strftime", True, 1),
    Row("time", "localtime", True, 1, list, lambda parts: time.struct_time(parts)),
    Row("time", "gmtime", False, 0, list, lambda parts: time.struct_time(parts)),
    Row("os", "urandom", False, 1, bytes.hex, bytes.fromhex),
    Row("secrets", "token_hex", False, 1), Row("secrets", "randbits", False, 1),
    Row("uuid", "uuid4", False, 0, str, lambda text: sys.modules["uuid"].UUID(text)),
    Row("numpy.random.bit_generator", "randbits", True, 1),
)


class _Repeatable:
    """Unlike a function, this does not become a method when a class stores it."""

    def __init__(self, chance: "Chance", row: Row, plain: Any) -> None:
        functools.update_wrapper(self, plain)
        self._chance, self._row, self._plain = chance, row, plain

    def __call__(self, *arguments: Any, **options: Any) -> Any:
        plain, row = self._plain, self._row
        value = plain.read_for(sys._getframe(1)) if type(plain) is clocks.Clock else \
            plain(*arguments, **options)
        if place.is_on() and self._chance.is_on and not options and len(arguments) <= row.most_arguments:
            with guard.CHANCE:
                return row.load(self._chance.repeat(row.name, row.store(value), row.for_libraries))
        return value

    def __reduce__(self) -> Any:
        return clocks.import_name, self._row[:2]


class Chance:
    def __init__(self, record: Optional[Dict[str, Any]]) -> None:
        self.record = record or {"seed": int.from_bytes(os.urandom(4), "little"), "results": {},
                                 "began": dict(zip(clocks.NAMES, clocks.read()))}
        self.is_on = True
        self._counts: Dict[str, int] = {}
        self._undo: List[Tuple[Any, str, Any]] = []
        if record:
            clocks.install(record["began"], record.get("trainers"))
        seed = self.record["seed"]
        random.seed(seed)
        guard.CHANCE.after_import("numpy.random", lambda module: module.seed(seed))
        guard.CHANCE.after_import("torch", self._seed_torch)
        for row in _TABLE:
            guard.CHANCE.after_import(row.module, functools.partial(self._wrap, row))
        self._wrap_clock(bool(record))
        self._wrap_seeding()

    def repeat(self, name: str, value: Any, for_libraries: bool = True) -> Any:
        """Returns what the first start got in the place of `value`. The caller's caller is the line."""
        frame = sys._getframe(2)
        if not self.is_on or not (for_libraries or is_own_file(frame.f_code.co_filename)
                                  or name in _CLOCKS and clocks.package_of(frame) in clocks.trainers):
            return value
        key, results = (
            f"{os.path.basename(frame.f_code.co_filename)}:{frame.f_lineno}:{name}",
            self.record["results"],
        )
        count = self._counts[key] = self._counts.get(key, -1) + 1
        if count < len(results.get(key, ())):
            if name in _CLOCKS:
                clocks.go_on_from_one(name, results[key][count])
            return results[key][count]
        if count < _MOST_CALLS and (key in results or len(results) < _MOST_LINES):
            results.setdefault(key, []).append(value)
        return value

    def note_trainers(self, frames: List[Any]) -> None:
        """`frames` are running at the end of a step."""
        self.record["trainers"] = sorted({*self.record.get("trainers", ()), *map(clocks.package_of, frames)})

    def _replace(self, names: Dict[str, Any], name: str, new: Any) -> None:
        if self.is_on and name in names:
            self._undo.append((names, name, names[name]))
            names[name] = new

    def _wrap(self, row: Row, module: Any) -> None:
        self._replace(vars(module), row.name, _Repeatable(self, row, getattr(module, row.name, None)))

    def _seed_torch(self, torch: Any) -> None:
        def seed() -> int:
            number = random.SystemRandom().getrandbits(63)
            with guard.CHANCE:
                number = self.repeat("seed", number)
            torch.manual_seed(number)
            return number

        torch.manual_seed(self.record["seed"])
        self._replace(vars(torch), "seed", seed)

    def _wrap_seeding(self) -> None:
        plain = random.Random.seed

        def seed(generator: Any, a: Any = None, version: int = 2) -> None:
            caller = sys._getframe(1)
            caller = caller.f_back if caller.f_back and caller.f_globals is vars(random) else caller
            with guard.CHANCE:
                if a is None and place.is_on() and is_own_file(caller.f_code.co_filename):
                    a = self.repeat("seed", random.SystemRandom().getrandbits(64))
            plain(generator, a, version)

        self._replace(vars(random), "seed", Unbound(seed, vars(random)["_inst"]))
        self._replace(gc.get_referents(vars(random.Random))[0], "seed", seed)
        _notice_change(random.Random)

    def _wrap_clock(self, is_restored: bool) -> None:
        """A subclass in the place of datetime would break isinstance(), so the class itself is changed."""
        for kind, name in (
            (datetime.datetime, "now"),
            (datetime.datetime, "utcnow"),
            (datetime.date, "today"),
        ):
            def read(asking: Any, *zone: Any, plain: Any = vars(kind)[name], **named: Any) -> Any:
                value = plain(asking, *zone, **named)
                if asking not in (datetime.datetime, datetime.date):
                    return value
                with guard.CHANCE:
                    if asking is datetime.datetime:
                        value += datetime.timedelta(seconds=clocks.offset_s("time", sys._getframe(1)))
                    if place.is_on():
                        is_local = plain.__name__ != "utcnow" and not getattr(value, "tzinfo", None)
                        first = asking.fromisoformat(self.repeat("now", value.isoformat(), is_local))
                        return first.astimezone(value.tzinfo) if getattr(value, "tzinfo", None) else first
                return value

            self._replace(gc.get_referents(vars(kind))[0], name, classmethod(read))
            if is_restored:  # Python never frees these classes, so they must not hold the modules at its end.
                atexit.register(_put_back, [self._undo.pop()])
            _notice_change(kind)

    def end(self) -> None:
        self.is_on = False
        _put_back(self._undo)


def _put_back(replaced: List[Tuple[Any, str, Any]]) -> None:
    for names, name, plain in replaced:
        names[name] = plain
    for kind in (random.Random, datetime.date, datetime.datetime):
        _notice_change(kind)


def _notice_change(kind: type) -> None:
    ctypes.pythonapi.PyType_Modified(ctypes.py_object(kind))
