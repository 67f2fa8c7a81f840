"""The functions of onward.h for a program that runs without onward, as one worker. Nothing is saved."""
import ctypes as C
import os
import sys
import tempfile
from typing import Any, Dict, List, NoReturn, Optional, Tuple

from . import library


def _add(kind: int, left: Any, right: Any) -> None:
    """left += right, for two buffers of floats or doubles."""
    module = sys.modules.get("numpy") or sys.modules["torch"]
    dtype = module.float32 if kind == library.FLOAT else module.float64
    total = module.frombuffer(left, dtype=dtype)
    if module.__name__ == "torch":
        total += module.frombuffer(right, dtype=dtype)
        return
    with module.errstate(all="ignore"):
        total += module.frombuffer(right, dtype=dtype)


class Alone(library.Calls):
    """Adds in the order of the library's tree (doc/developers/sum.md), so the result has the same bits."""

    is_launched, asks_for_state, incarnation = False, False, "0"

    def __init__(self, parts: int = 0) -> None:
        self._parts = parts
        self._step_count = self._kind = self._sum_bytes = 0
        self._step = -1
        self._stack: List[Tuple[int, Any]] = []  # partial sums, each with its number of parts
        self._free: List[Any] = []
        self._is_summing = self._has_turn = False
        self._directory: Optional[tempfile.TemporaryDirectory[str]] = None

    def open(self, settings: Dict[str, str], handle: library.Handle) -> None:
        for name in ("WORLD_SIZE", "SLURM_STEP_NUM_TASKS"):
            if os.environ.get(name, "1") != "1":
                raise library.Error(f"{name} is {os.environ[name]}, and each process would train alone; "
                                    "expected a start by `onward run -n 4 -- python3 "
                                    f"{os.path.basename(sys.argv[0])}'", library.ERR_NO_FAULT_TOLERANCE)
        self._settings = settings
        self._parts, self._step_count = int(settings["subtask_count"]), int(settings["step_count"])
        if self._parts < 1:
            raise library.Error(f"parts is {self._parts}, expected at least 1", library.ERR_ARGUMENT)

    def is_controller(self, _handle: Any) -> bool:
        return False

    is_for_newcomer = is_controller

    def need_mpi(self, reason: str) -> None:
        raise library.Error(f"the program needs MPI: {reason}; expected a start by `onward run'",
                            library.ERR_NO_FAULT_TOLERANCE)

    def run_directory(self, _handle: Any) -> bytes:
        self._directory = self._directory or tempfile.TemporaryDirectory(prefix="onward-")
        return os.fsencode(self._directory.name)

    def warn(self, _handle: Any, text: bytes) -> None:
        print(f"onward: {text.decode(errors='replace')}", file=sys.stderr)

    def _succeed(self, *_arguments: Any) -> int:
        return library.OK

    def _is_well(self, _handle: Any) -> bool:
        return True

    protect = busy = metric = share_saving = finish = _succeed
    ok = poll = waiting = _is_well

    def discard(self, _handle: Any) -> int:
        raise library.Error("task.discard(): a program that runs alone keeps no state to go back to",
                            library.ERR_NO_FAULT_TOLERANCE)

    def _give_role(self, role: library.Role) -> None:
        role.rank, role.size, role.first, role.count, role.epoch = 0, 1, 0, self._parts, 1
        role.step = max(self._step, 0)

    def next(self, _handle: Any, role: Any) -> int:
        self._step += 1
        self._give_role(role._obj)
        role._obj.changed = self._step == 0
        return library.STEP if self._step < self._step_count else library.FINISH

    def sum_begin(self, _handle: Any, kind: int, length: int) -> int:
        self._free += [buffer for _, buffer in self._stack]
        self._kind, self._sum_bytes, self._stack = kind, length * library.WIDTHS[kind], []
        self._free = [each for each in self._free if len(each) == self._sum_bytes]
        return library.OK

    def sum_buffer(self, _handle: Any) -> int:
        if not self._free:
            self._free.append(C.create_string_buffer(self._sum_bytes))
        return C.addressof(self._free[-1])

    def sum_add(self, handle: Any, part: int, address: int) -> int:
        if address != self.sum_buffer(handle):
            C.memmove(self._free[-1], address, self._sum_bytes)
        stack, is_last = self._stack, part == self._parts - 1
        stack.append((1, self._free.pop()))
        while len(stack) > 1 and (is_last or stack[-1][0] == stack[-2][0]):
            (count, left), (more, right) = stack[-2:]
            _add(self._kind, left, right)
            stack[-2:] = [(count + more, left)]
            self._free.append(right)
        return library.OK

    def sum_end(self, _handle: Any, address: int) -> int:
        C.memmove(address, self._stack[0][1], self._sum_bytes)
        return library.OK

    def join(self, handle: Any, save: library.Save, role: library.Role) -> Tuple[int, library.Arrival]:
        self._give_role(role)
        return library.STEP, library.Arrival(None, False)

    def gather(self, handle: Any, kind: int, length: int, role: library.Role) -> Tuple[int, int]:
        self._is_summing = not self._is_summing
        if not self._is_summing:
            return library.OK, C.addressof(self._stack[0][1])
        self._give_role(role)
        self.sum_begin(handle, kind, length)
        return library.STEP, 0

    def take_turn(self, handle: Any, result: bytes) -> Tuple[int, bytes]:
        self._has_turn = not self._has_turn
        return library.STEP if self._has_turn else library.OK, result

    def abandon_round(self) -> bool:
        self._is_summing = self._has_turn = False
        return True

    def need_workers(self, handle: Any, count: int) -> None:
        if count > 1:
            raise library.Error(f"the program needs at least {count} workers; expected a start by "
                                f"`onward run -n {count}'", library.ERR_NO_FAULT_TOLERANCE)

    def go_back(self, handle: Any, text: str) -> NoReturn:
        raise library.Error(f"{text}; a program that runs alone has no checkpoint to go back to",
                            library.ERR_NO_FAULT_TOLERANCE)
