"""The calls of a worker that the others have left behind in the middle of a step.

The worker computes all parts of that step itself, so its program sees the totals that the others had.
"""
from typing import Any, Callable, Tuple

from . import library
from .alone import Alone

_OWN = {"sum_buffer", "sum_add", "ok", "poll", "waiting"}
_SHARED = {"take_turn", "next", "finish", "give_up", "discard", "go_back"}


class Detour:
    """Stands in for `calls` until the step ends. A call that needs other workers ends this one."""

    def __init__(self, calls: library.Calls, parts: int, drop_out: Callable[[str], None]) -> None:
        self.calls, self._parts, self._drop_out, self._alone = calls, parts, drop_out, Alone(parts)

    def __getattr__(self, name: str) -> Any:
        if name in _SHARED:
            self.allow_rejoin(False)
        return getattr(self._alone if name in _OWN else self.calls, name)

    def allow_rejoin(self, allows: bool) -> bool:
        if not allows:
            self._drop_out("it has fallen behind, and cannot end its step without the others")
        return False

    def gather(self, handle: Any, kind: int, length: int, role: library.Role) -> Tuple[int, int]:
        role.first, role.count = 0, self._parts
        return self._alone.gather(handle, kind, length, library.Role())

    gather_pieces = gather
