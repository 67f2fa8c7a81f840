"""Gives the batches of any iterable, and lets a newcomer find the batch that the others have reached."""
import copy
import sys
from typing import Any, Callable, Dict, Iterator, List, Optional

from .._values import digests, seeds

Mark = Dict[str, Any]  # where a source is; it is a part of the state
_END = object()


def samplers(data: Any) -> List[Any]:
    """A loader, and the samplers within it."""
    found = [data]
    for each in found:
        inner = [getattr(each, name, None) for name in ("batch_sampler", "sampler")]
        inner += getattr(each, "__dict__", {}).get("flattened", [])  # several loaders that are read together
        if hasattr(each, "num_replicas"):  # Lightning shards a sampler by making it a dataset.
            inner.append(getattr(getattr(each, "dataset", None), "_sampler", None))
        found += [one for one in inner if hasattr(one, "__dict__") and all(one is not old for old in found)]
    return found


def order_of(data: Any) -> Any:
    """All that decides the order of a pass that begins now: generators, and the counters of samplers."""
    def attributes(each: Any) -> Dict[str, Any]:
        return {name: seeds.state_of(value) if seeds.is_generator(value) else value
                for name, value in getattr(each, "__dict__", {}).items()
                if seeds.is_generator(value) or each is not data and type(value) in (int, float)}

    return seeds.snapshot(), [attributes(each) for each in samplers(data)]


def set_order(data: Any, order: Any) -> None:
    """The reverse of order_of()."""
    seeds.restore(order[0])
    for each, attributes in zip(samplers(data), order[1]):
        for name, state in attributes.items():
            if seeds.is_generator(vars(each).get(name)):
                seeds.set_state(vars(each)[name], state)
            elif type(state) in (int, float):
                vars(each)[name] = state


class Source:
    """One pass over some data. Every worker reads all batches."""

    def __init__(self, data: Any) -> None:
        self._data = data
        self.index = -1  # of the newest batch
        self._order: Any = None
        self._batch: Any = None
        torch = sys.modules.get("torch")
        # The state_dict() of other iterables may leave out a buffer for shuffling, or outlast the pass.
        self._is_stateful = bool(torch and isinstance(data, torch.utils.data.DataLoader)
                                 and hasattr(data, "state_dict"))
        self._first_state = self._state = self._generators = None
        self.on_found: Callable[[], None] = lambda: None  # A newcomer's pass has come to the marked batch.

    def find_persistent(self) -> Any:
        """A loader whose processes outlast the pass, with the variables as they found them. Or else None."""
        return next((each for each in samplers(self._data) if getattr(each, "persistent_workers", 0)), None)

    def batches(self, mark: Optional[Mark], stay_alive: Callable[[], None]) -> Iterator[Any]:
        """The batches from the first on, or from the marked one."""
        if mark:
            self._order, self._first_state = mark["order"], mark["first_state"]
            batches = self._find(mark, stay_alive)
            yield self._batch
        else:
            self._order = order_of(self._data)
            batches = iter(self._data)
            self._first_state = self._data.state_dict() if self._is_stateful else None
        while self._fetch(batches):
            yield self._batch

    def _fetch(self, batches: Iterator[Any]) -> bool:
        self._generators = seeds.snapshot()  # type: ignore[assignment]
        self._state = self._data.state_dict() if self._is_stateful else None
        self._batch = next(batches, _END)
        self.index += 1
        return self._batch is not _END

    def _find(self, mark: Mark, stay_alive: Callable[[], None]) -> Iterator[Any]:
        """A loader with a state jumps to the batch. If that gives another batch, all before it are read."""
        ways = [(mark["state"], 0)] if self._is_stateful else []
        for state, skipped in [*ways, (mark["first_state"], mark["index"])]:
            set_order(self._data, mark["order"])
            if self._is_stateful:
                self._data.load_state_dict(copy.deepcopy(state))
            batches = iter(self._data)
            for _ in range(skipped):
                stay_alive()
                next(batches, _END)
            seeds.restore(mark["generators"])
            self.index = mark["index"] - 1
            if self._fetch(batches) and not digests.differ(mark["digest"], digests.digest(self._batch)):
                return batches
        raise ValueError(f"steps: batch {mark['index']} of this worker is not the one that the task had "
                         "reached; expected data that give the same batches when they are read again")

    def place(self) -> Mark:
        """As mark(), for a batch that the user may yet repair."""
        return {"index": self.index, "order": self._order, "generators": self._generators,
                "first_state": self._first_state, "state": self._state, "digest": None}

    def mark(self) -> Mark:
        """Describes the newest batch. The program must not have had it yet."""
        return {**self.place(), "digest": digests.digest(self._batch)}

    def checksum(self) -> int:
        """Is equal on workers that are at the same items, as far as that is cheap to know."""
        return self.index

    def sample(self) -> Any:
        """Some of the data that split() does not see, for a comparison between the workers."""
        return self._batch
