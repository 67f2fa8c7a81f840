"""What a part does beside its body: it plays a rank, and leaves the model as the next part needs it."""
import contextlib
from typing import Any, Iterator, List, Optional, Tuple

from .._ranks.exchange import Exchange, Sent
from .._ranks.world import Rank
from .._runtime.doubts import Doubts


class Stage:
    """Lives from step to step."""

    def __init__(self, has_ranks: bool, doubts: Doubts) -> None:
        self._has_ranks, self._doubts = has_ranks, doubts
        self.exchange = Exchange()
        self._model: Any = None
        self._followers: Any = None
        self._stored_ranks: List[Tuple[Any, str]] = []  # as after `self.rank = dist.get_rank()' in a loss
        self._layers: Any = None  # undoes a `self.calls += 1', so that each rank begins alike

    def begin(self, model: Any, is_careful: bool, generators: Optional[List[Any]]) -> None:
        """Is called before the parts of a split(). `model` is None without PyTorch.

        `generators` are seeded for each part. They are None under a trainer, which undoes each part itself.
        """
        is_new = not self._model or not model or self._model.modules != model.modules
        self.exchange, self._model = Exchange(), model
        if not model:
            return
        from .._torch.followers import Followers
        self._followers = Followers() if is_new else self._followers
        self._followers.begin(model, is_careful)
        if self._has_ranks and (is_new or is_careful):
            self._stored_ranks = [(each, name) for each in model.modules for name, value in vars(each).items()
                                  if isinstance(value, Rank)]
            if any(type(each).__name__ == "SyncBatchNorm" and each.training for each in model.modules):
                raise ValueError("onward does not support SyncBatchNorm; expected BatchNorm")
        if self._has_ranks and generators is not None:
            from .._variables.layers import Layers
            self._layers = Layers(model.modules, generators, None if is_new else self._layers)

    def _store_rank(self, rank: int) -> None:
        for module, name in self._stored_ranks:
            vars(module)[name] = rank

    def undo_part(self) -> bool:
        """After a piece of a part. Returns whether it had changed frozen weights."""
        return bool(self._followers.undo_part())

    @contextlib.contextmanager
    def running(self, part: int, items: int) -> Iterator[Sent]:
        """The body runs within this. The result has its collective calls."""
        with contextlib.ExitStack() as stack:
            if self._model:
                self._followers.begin_part()
            if self._model and items == 1 and not self._has_ranks:
                stack.enter_context(self._model.sparing_batch_norm(lambda: self._doubts.warn(
                    "a part has one item, so BatchNorm uses its running statistics there")))
            if self._layers:
                self._layers.undo()
            self._store_rank(part)
            stack.callback(self._store_rank, Rank())
            yield stack.enter_context(self.exchange.playing(part)) if self._has_ranks else []
        fault = self._model and self._followers.end_part()
        if fault and self._has_ranks:
            raise RuntimeError(f"{fault}; expected that change after the step, or a buffer")
        if fault:
            self._doubts.record(fault)
