"""Gives each rank the batches that DDPStrategy would give it."""
import contextlib
import copy
import functools
import os
from typing import Any, Callable, Dict, Iterator, List, Optional, Sequence

from torch.utils.data import DataLoader, IterableDataset

from .._data import ranks
from .._ranks.world import world
from .._torch import torch_private
from .._values import copies, seeds
from .._variables.fields import items_of
from .._variables.watch import is_same
from ..trainers.attributes import replaced
from ..trainers.wrapper import Wrapper
from .private import pl

_connector = pl.trainer.connectors.data_connector


class OfRanks(Wrapper):
    """Acts as the loader of rank 0, and gives RankBatches."""

    _joined: Optional[ranks.RankLoader]

    def __init__(self, loaders: List[Any], trainer: pl.Trainer, own: Callable[[], Sequence[int]]) -> None:
        super().__init__(loaders[0], _loaders=loaders, _trainer=trainer, _own=own, _joined=None)

    def for_pass(self) -> ranks.RankLoader:
        """Lightning has told the epoch only to rank 0's sampler."""
        for each in self._loaders[1:]:
            _connector._set_sampler_epoch(each, self._trainer.fit_loop.epoch_progress.current.processed)
        self._joined = self._joined or ranks.RankLoader.of(self._loaders)
        return self._joined

    def __iter__(self) -> Iterator[ranks.RankBatch]:
        seed = seeds.mix(int(os.environ.get("PL_GLOBAL_SEED", 0)), self._trainer.current_epoch)
        return self.for_pass().read(seed, self._own)


def as_one(batch: Any) -> Optional[ranks.RankBatch]:
    """A batch of a CombinedLoader has a RankBatch for each loader. None: `batch` is one rank's."""
    found: List[Any] = []
    copies.map_leaves(batch, found.append)
    if not any(isinstance(each, ranks.RankBatch) for each in found):
        return None
    found = [each for each in found if each is not None]
    return batch if batch is found[0] else ranks.RankBatch(
        lambda rank: copies.map_leaves(batch, lambda each: None if each is None else each.peek(rank)),
        lambda: max((each.compare_ranks() for each in found), key=lambda each: each[1:]),
        lambda: [each.share() for each in found])


def _flatten(loaders: Any) -> List[Any]:
    combined = pl.utilities.CombinedLoader
    return list((loaders if isinstance(loaders, combined) else combined(loaders)).flattened)


def _copy_attributes(attributes: Dict[str, Any]) -> Dict[str, Any]:
    return {name: copy.copy(each) if isinstance(each, (dict, list, set)) else each
            for name, each in attributes.items()}


def _is_unchanged(old: Any, new: Any) -> bool:
    if isinstance(old, (dict, list)) and type(new) is type(old):
        return len(old) == len(new) and all(map(is_same, items_of(old), items_of(new)))
    return is_same(old, new) or isinstance(old, set) and old == new


class Sharding:
    """During one fit(), validate() or test()."""

    def __init__(self, trainer: pl.Trainer, stack: contextlib.ExitStack) -> None:
        self._trainer = trainer
        self._siblings: Dict[int, Sequence[Any]] = {}  # by the id of rank 0's loader
        self._setups: Dict[int, Callable[[int], Dict[str, Any]]] = {}  # by the id of their owner
        for loop in (trainer.fit_loop, trainer.fit_loop.epoch_loop.val_loop, trainer.validate_loop,
                     trainer.test_loop):
            source = loop._data_source
            stack.enter_context(replaced(source, dataloader=functools.partial(self._make, source,
                                                                              source.dataloader)))
        call = pl.trainer.call
        set_up = functools.partial(self._set_up, call._call_setup_hook)
        stack.enter_context(replaced(call, _call_setup_hook=set_up))

    def _set_up(self, call: Callable[[pl.Trainer], None], trainer: pl.Trainer) -> None:
        with contextlib.ExitStack() as stack:
            owners = trainer.datamodule, trainer.lightning_module
            for owner in (each for each in owners if each is not None):
                setup = functools.partial(self._note_setup, owner, owner.setup)
                stack.enter_context(replaced(owner, setup=setup))
            call(trainer)

    def _note_setup(self, owner: Any, setup: Callable[..., Any], **options: Any) -> Any:
        """A setup() that takes its rank as a number will run as each other rank, if a loader needs that."""
        before, generators, numbers = _copy_attributes(vars(owner)), seeds.snapshot(), world.numbers
        result = setup(**options)

        @functools.lru_cache(maxsize=None)
        def attributes_of(rank: int) -> Dict[str, Any]:
            own, outside, now = vars(owner), seeds.snapshot(), dict(vars(owner))
            own.clear()
            own.update(_copy_attributes(before))
            seeds.restore(generators)
            try:
                setup(**options)
                return {name: each for name, each in own.items() if name not in torch_private.MODULE_TABLES
                        and not _is_unchanged(before.get(name), each) and not is_same(now.get(name), each)}
            finally:
                own.clear()
                own.update(now)
                seeds.restore(outside)

        if world.numbers > numbers:
            self._setups[id(owner)], world.numbers = attributes_of, numbers
        return result

    def _make(self, source: Any, make: Callable[[], Any]) -> Any:
        """A hook that asks for its rank is called as each rank."""
        made, generators, questions = [], seeds.snapshot(), world.questions
        attributes_of = self._setups.get(id(source.instance))
        for rank in range(world.size):
            seeds.restore(generators)
            with world.playing(rank), contextlib.ExitStack() as stack:
                if rank and attributes_of:
                    stack.enter_context(replaced(source.instance, **attributes_of(rank)))
                made.append(make())
            if world.questions == questions and not attributes_of:
                return made[0]
        self._siblings.update({id(each[0]): each for each in zip(*map(_flatten, made))})
        return made[0]

    def _shard(self, rank: int, loader: Any) -> Any:
        trainer = self._trainer
        if not isinstance(loader, DataLoader) or isinstance(loader.dataset, IterableDataset) \
                or ranks.is_sharded(loader) or not trainer._accelerator_connector.use_distributed_sampler:
            return loader
        is_shuffled = trainer.training or _connector._is_dataloader_shuffled(loader)
        return _connector._update_dataloader(loader, _connector._get_distributed_sampler(
            loader, is_shuffled, trainer.overfit_batches, num_replicas=world.size, rank=rank))

    def wrap(self, loader: Any, own: Callable[[], Sequence[int]]) -> OfRanks:
        """own() gives the ranks that this worker loads ahead."""
        if isinstance(loader, OfRanks):  # A CombinedLoader of the script's keeps it.
            return loader
        loaders = self._siblings.pop(id(loader), [loader])
        return OfRanks([self._shard(*each) for each in enumerate(loaders)], self._trainer, own)
