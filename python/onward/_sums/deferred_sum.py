"""A sum whose parts reach the library only after the last one, so that the host waits for a GPU once.

Flags and notes are whole numbers, or belong to one part alone. Their total does not depend on the order, so a
worker adds all that it has to its first part in the library, whichever parts it has computed.
"""
from typing import Any, Dict, List, Optional

import torch

from .._runtime.member import Member
from .._runtime.runtime import Vector, clear
from .process_group import Meetings
from .summand import Fill
from .torch_sum import TorchSum

_UNMET = -1  # the place of one more flag


class DeferredSum(TorchSum):
    """The common part of the sums on a process group."""

    _MORE_FLAGS = 1
    is_piecewise = False

    def __init__(self, member: Member, meetings: Meetings) -> None:
        super().__init__()
        self._member, self._meetings, self._parts = member, meetings, member.parts
        self._fills: List[Fill] = []

    def fetch(self, value: Any) -> Any:
        if isinstance(value, torch.Tensor) and value.is_cuda and value.device == self._meetings.device:
            return value.detach().to("cpu", non_blocking=True)
        return super().fetch(value)

    def write_absence(self, vector: Vector) -> None:
        self._numbers(vector)[_UNMET] = 1

    def widen(self, total: Vector) -> bool:
        if self._numbers(total)[_UNMET]:
            self._meetings.meet()
            return True
        return super().widen(total)

    def hand_in(self, member: Member, part: Optional[int], fill: Fill) -> None:
        if part is not None:
            self._fills.append(fill)

    def _add_parts(self, values: Dict[int, torch.Tensor]) -> None:
        """Is called after the wait. `values` has the beginning of the vector of each own part, if any."""
        runtime = self._member.runtime
        for part in runtime.own_parts:
            vector = clear(runtime.contribution())
            numbers = torch.frombuffer(vector, dtype=self._dtype)
            while self._fills:
                more = memoryview(bytearray(vector.nbytes)).cast(vector.format)
                self._fills.pop()(more)
                numbers += torch.frombuffer(more, dtype=self._dtype)
            if part in values:
                numbers[:len(values[part])] = values[part]
            runtime.add(part, vector)
