"""The state with which the running step began, for the checkpoint of a task that its program fails.

Small values are pickled when the step begins. Models, optimizers and tensors are only referred to, and
their counts of changes show whether they still belong to that state. The first finished split() ends all
that, since the update follows it.
"""
import io
import pickle
import sys
import time
from typing import Any, Callable, Dict, List, Optional

from .._variables.kept import has_state_dict

_SHARE_OF_TIME, _MOST_CREDIT_S = 0.005, 0.1  # Steps that are too short for that go without.
_MOST_ARRAY_BYTES = 16 << 20
State = Dict[str, Any]


def _is_large(value: Any) -> bool:
    torch = sys.modules.get("torch")
    return bool(torch and isinstance(value, (torch.nn.Module, torch.optim.Optimizer)))


def _refer(*_arguments: Any) -> None:
    """Stands in the pickle for _Reader.find()."""


class _Writer(pickle.Pickler):
    def __init__(self, file: io.BytesIO, referred: List[Any]) -> None:
        super().__init__(file, pickle.HIGHEST_PROTOCOL)
        self._referred, self._array_bytes = referred, 0

    def reducer_override(self, value: Any) -> Any:
        kind = type(value)
        if _is_large(value) or hasattr(kind, "is_sparse") or hasattr(kind, "block_until_ready"):
            self._referred.append(value)
            groups = value.param_groups if hasattr(value, "add_param_group") else ()
            return _refer, (len(self._referred) - 1, [{**each, "params": None} for each in groups])
        self._array_bytes += value.nbytes if hasattr(kind, "nbytes") else 0
        if self._array_bytes > _MOST_ARRAY_BYTES:
            raise MemoryError
        return NotImplemented


class _Reader(pickle.Unpickler):
    def __init__(self, content: bytes, referred: List[Any]) -> None:
        super().__init__(io.BytesIO(content))
        self._referred = referred

    def find(self, number: int, groups: List[Dict[str, Any]]) -> Any:
        """A program may have set the learning rate in the unfinished step."""
        value = self._referred[number]
        for i, old in enumerate(groups):
            value.param_groups[i].update(old, params=value.param_groups[i]["params"])
        return value.state_dict() if has_state_dict(value) else value

    def find_class(self, module: str, name: str) -> Any:
        return self.find if (module, name) == (__name__, "_refer") else super().find_class(module, name)


class StepStart:
    """Has that state, if the step is long enough to pay for it."""

    def __init__(self) -> None:
        self.step = self._count = 0
        self._content: Optional[bytes] = None
        self._referred: List[Any] = []
        self._watch: Any = None
        self._credit_s, self._credited_s = _MOST_CREDIT_S, time.monotonic()
        self._is_possible = True

    def note(self, step: int, state: Callable[[Callable[[Any], bool]], State], model: Callable[[], Any],
             is_urgent: bool = False) -> None:
        """state(is_large) leaves the large objects as they are. model() gives a model.Model, or None."""
        self.forget()
        now_s = time.monotonic()
        self._credit_s = min(self._credit_s + _SHARE_OF_TIME * (now_s - self._credited_s), _MOST_CREDIT_S)
        self._credited_s = now_s
        if step == 0 or not (is_urgent or self._is_possible and self._credit_s > 0):
            return
        began_s, file = time.thread_time(), io.BytesIO()
        try:
            _Writer(file, self._referred).dump(state(_is_large))
            if found := model():
                from .._torch.change_watch import ChangeWatch
                self._watch = ChangeWatch(found, self._referred, reads_values=self._count == 0)
            self.step, self._content, self._count = step, file.getvalue(), self._count + 1
        except Exception:  # The next checkpoint tells what is wrong with the state.
            self._is_possible = False
        self._credit_s -= time.thread_time() - began_s

    def enter_split(self) -> None:
        """Is called before the gradients are put aside, and before a part can change a buffer."""
        if self._watch:
            self._is_possible &= self._watch.enter_split()

    def forget(self) -> None:
        """Lets go of the tensors."""
        self._content, self._referred, self._watch = None, [], None

    def restore(self) -> Optional[State]:
        """Returns the state, or None if it is gone. The program cannot go on afterwards."""
        if self._content is None or self._watch and not self._watch.restore():
            return None
        state: State = _Reader(self._content, self._referred).load()
        return state
