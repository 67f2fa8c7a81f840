"""Sums the gradients of all parts, so that the model has the same bits for any number of workers.

The body of the program's loop runs once for each part of this worker. When backward() ends, the gradients
of the part are added to the sum. After the last part they are replaced by the mean over all parts of all
workers. So clipping, unscaling and the optimizer see the gradients of the whole batch. For earlier parts
the optimizer does nothing.
"""
import contextlib
import math
from typing import Any, Dict, Iterator, List

import torch

from .._runtime import runtime
from .._runtime.member import Member
from .._torch import torch_private
from .buffers import Buffers
from .leftovers import Leftovers
from .misuse import Misuse, refuse

_MARKS = 3  # at the end of the vector: whether a part had a backward(), and the two of misuse.py


class Gradients:
    """The gradients of all parameters that the optimizers train."""

    def __init__(self, task: Member, objects: Dict[str, Any], buffers: Buffers, leftovers: Leftovers,
                 misuse: Misuse) -> None:
        self._task, self._buffers, self._leftovers, self._misuse = task, buffers, leftovers, misuse
        self._has_scaler = any(hasattr(each, "unscale_") for each in objects.values())
        self.is_finite = True  # all gradients so far
        self._has_backward = False  # the body has called it for this part
        self._optimizers = [each for each in objects.values() if isinstance(each, torch.optim.Optimizer)]
        self._parameters: List[torch.nn.Parameter] = []
        self._hooks: List[Any] = []
        self._total = torch.empty(0, device="cpu")
        self._part, self._weight = 0, 1.0
        self.is_last = False  # of this worker's parts in this step
        self._is_queued = self._is_added = self._is_held = False

    # ---- a step ----------------------------------------------------------------------------------
    def _trained(self) -> List[torch.nn.Parameter]:
        return [parameter for optimizer in self._optimizers for group in optimizer.param_groups
                for parameter in group["params"] if parameter.requires_grad]

    def find(self) -> None:
        """Finds the parameters, since a program may freeze or add some, and makes room for their sum."""
        found = self._trained()
        if len(found) != len(self._parameters) or any(a is not b for a, b in zip(found, self._parameters)):
            self._watch(found)

    def begin_step(self) -> None:
        """Begins the sum over all parts."""
        self.find()
        self._task.runtime.begin_sum(self._kind, len(self._total))

    def _watch(self, parameters: List[torch.nn.Parameter]) -> None:
        for hook in self._hooks:
            hook.remove()
        self._parameters = parameters
        self._hooks = [parameter.register_hook(self._meet) for parameter in parameters]
        double = any(parameter.dtype == torch.float64 for parameter in parameters)
        self._kind = runtime.DOUBLE if double else runtime.FLOAT
        flags = len(parameters) + len(self._buffers) + _MARKS
        length = sum(each.numel() for each in parameters) + flags
        dtype, width = (torch.float64, 8) if double else (torch.float32, 4)
        shared = self._task.runtime.lend(length * width)
        total = (torch.empty(length, dtype=dtype, device="cpu") if shared is None
                 else torch.frombuffer(shared, dtype=dtype))
        self._total = total.zero_()

    def begin_part(self, part: int, share: float, is_last: bool) -> None:
        """`share` is the part's fraction of the items in the batch."""
        self._part, self._weight, self.is_last = part, share * self._task.parts, is_last
        self._is_added = self._has_backward = False
        for parameter in self._parameters:
            parameter.grad = None

    # ---- the end of backward() -------------------------------------------------------------------
    def _meet(self, _gradient: torch.Tensor) -> None:
        """The first gradient of a backward() asks to be called at its end."""
        self._has_backward = True
        if not self._is_queued and not self._is_held:
            self._is_queued = True
            torch_private.call_after_backward(self._end_backward)

    def _end_backward(self) -> None:
        self._is_queued = False
        if self._is_added:
            raise RuntimeError("backward() was called again after the gradients of this part were summed; "
                               "put every call but the last into `with task.no_sync():', as with "
                               "DistributedDataParallel. For optimizers that step in turn, and for reentrant "
                               "checkpointing, expected task.steps() and task.split() "
                               "(doc/users/reference/python.md)")
        self.settle()

    @contextlib.contextmanager
    def hold(self) -> Iterator[None]:
        """Inside, gradients only accumulate. The next backward(), or the optimizer, adds them to the sum."""
        before, self._is_held = self._is_held, True
        try:
            yield
        finally:
            self._is_held = before

    def settle(self) -> None:
        """Adds this part's gradients to the sum, unless that was done. After the last part, ends the sum."""
        if self._is_added:
            return
        self._is_added = True
        self._leftovers.withdraw()
        with torch.no_grad():
            self._add()
            self._buffers.take(self._part)
            if self.is_last:
                self._end_sum()

    def _add(self) -> None:
        total, trained = self._total, self._trained()
        if len(trained) > len(self._parameters):
            watched = set(map(id, self._parameters))
            if any(each.grad is not None and id(each) not in watched for each in trained):
                refuse("a parameter was unfrozen or added in the middle of a step")
        buffer = torch.frombuffer(self._task.runtime.contribution(), dtype=total.dtype)
        pieces = [torch.zeros_like(each) if each.grad is None else each.grad
                  for each in self._parameters]
        pieces = [(each.to_dense() if each.is_sparse else each).reshape(-1).to("cpu", total.dtype)
                  for each in pieces]
        used = [float(each.grad is not None) for each in self._parameters] + self._buffers.moved()
        used += [float(self._has_backward), self._misuse.rate_mark, self._misuse.data_mark]
        if self._weight != 1:  # the batch could not be cut into equal parts
            pieces = [each * self._weight for each in pieces]
        torch.cat([*pieces, torch.tensor(used, dtype=total.dtype, device="cpu")], out=buffer)
        self._task.runtime.add(self._part, buffer)

    def _end_sum(self) -> None:
        """Replaces each gradient by the mean over all parts, or by None if no part had one."""
        if not self._task.runtime.end_sum(self._total):
            return
        at, flags = 0, self._total[-len(self._parameters) - len(self._buffers) - _MARKS:].tolist()
        self._check_marks(*flags[-_MARKS:])
        del flags[-_MARKS:]
        self._total.div_(self._task.parts)
        if self.is_finite and not self._has_scaler and not math.isfinite(self._total.sum()):
            self.is_finite = False
            if self._task.rank == 0:
                self._task.runtime.warn(f"the gradient of step {self._task.step} is not finite. The last "
                                        "finite checkpoint is kept: see `onward resume --from'")
        sparse = {id(parameter) for each in self._optimizers if isinstance(each, torch.optim.SparseAdam)
                  for group in each.param_groups for parameter in group["params"]}
        for parameter, is_used in zip(self._parameters, flags):
            end = at + parameter.numel()
            mean = self._total[at:end].view(parameter.shape)
            # A fused optimizer pairs the elements of a parameter and its gradient by their addresses.
            mean = (mean.to(parameter.device, parameter.dtype) if parameter.is_contiguous()
                    else torch.empty_like(parameter).copy_(mean))
            parameter.grad = (mean.to_sparse(1) if id(parameter) in sparse else mean) if is_used else None
            at = end
        self._buffers.average([i for i, count in enumerate(flags[len(self._parameters):]) if count])

    def _check_marks(self, backwards: float, rates: float, data: float) -> None:
        parts = self._task.parts
        if data != self._misuse.data_mark * parts:
            raise ValueError("batches: the workers have different data; expected a seeded random_split()")
        if rates != self._misuse.rate_mark * parts:
            refuse("the workers have different learning rates: a schedule follows the loss of one part")
        if 0 < backwards < parts:
            refuse(f"only {backwards:.0f} of {parts} parts called backward(): one part cannot drop a step")

    def is_due(self) -> bool:
        """Whether the optimizer may step now: once a step, after the gradients of all parts were summed."""
        if self.is_last:
            self.settle()
        return self.is_last and not self._task.lost
