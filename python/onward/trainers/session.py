"""The task of a trainer, and the choice of the worker that writes its files and logs."""
import contextlib
import math
import os
import sys
from typing import Any, Callable, Container, Dict, Iterator, List, Mapping, Optional, Sequence, Set

import torch

from .._data.ranks import RankBatch
from .._ranks.world import choose_size, world
from .._runtime.member import Setting, number
from .._steps import parcels, shared_map
from .._torch import torch_private
from .._values import digests, seeds
from .._values.tensor_pieces import pieces
from ..task import Task, is_launched
from . import finished, process, proofs
from .attributes import replaced
from .gathering import once_whole
from .writer import BARRIER, writer

_PIECE_NUMBERS = 1 << 22
_MOST_METRICS, _MOST_NAME_BYTES = 7, 31  # The library has room for 8 names, and one is onward's own.
_launched: List["Session"] = []


def choose_ranks(told: Optional[int], options: Container[str]) -> int:
    """The ranks of a trainer with these further options. A program that runs alone has one by default.

    For several workers no default is safe, since the number of ranks multiplies the batch of a step.
    """
    ranks, cutting = choose_size(told), [name for name in ("parts", "weight") if name in options]
    with process.mpi_shown():
        if (ranks or not is_launched()) and not cutting:
            return ranks or 1
        if is_launched() and not world.has_task:
            # An error ends an open task, with one traceback. A stored task opens only with its own parts.
            Task(parts=process.agree("parts", None) or process.first_workers(), ranks=told)
    raise ValueError(f"onward's trainers {f'take no {cutting[0]}=' if cutting else 'need ranks'}; expected "
                     "`onward run --ranks N' or ranks=N, each rank with the script's batch (ranks=1 keeps "
                     "it), or a plain trainer under `onward torchrun'")


def _check_ranks(ranks: int) -> None:
    """A stored task that has agreed on parts has cut its batches, and cannot go on with whole ones."""
    agreed = process.agree("ranks", 0 if process.agree("parts", None) else ranks)
    if agreed != ranks:
        raise ValueError(f"the task began with {agreed or 'no'} ranks, and now has {ranks}; expected "
                         f"{'the same, or ' if agreed else ''}a new task")


class Session:
    """A launched process has one task. A program that runs alone has one for each training."""

    def __init__(self, ranks: int, settings: Dict[str, Setting]) -> None:
        with process.mpi_shown():
            self.task = Task(ranks=ranks, **settings)  # type: ignore[arg-type]
        self.task.at_end = self._end_script
        self.task.step_loop.catches_up, self.task.step_loop.has_trainer = False, True
        world.is_writer, world.share, world.write = writer.answer, self._share, self._write_alone
        writer.choose(writer.is_chosen or not process.directory())
        self.is_writer = writer.is_chosen
        self.on_role: Callable[[], None] = lambda: None  # is called when is_writer may have changed
        self.trainings = 0  # that have begun
        self._epochs: Any = None
        self._unsaved: Optional[finished.Result] = None  # Gathering shards pays only if a training follows.
        self._steps_begun, self._name = 0, os.urandom(8).hex()
        self._shown: Set[str] = {"loss"}

    @classmethod
    def open(cls, ranks: int, settings: Dict[str, Setting]) -> "Session":
        """The session of this process."""
        _check_ranks(ranks)
        if _launched:
            return _launched[0]
        session = cls(ranks, settings)
        if session.task.runtime.is_launched or process.REPETITION in os.environ:
            _launched.append(session)
        return session

    @property
    def is_arriving(self) -> bool:
        """Whether this is a newcomer on its way to the other workers' step. It joins the task, if needed."""
        self.task.step_loop.join()
        return self.task.step_loop.is_arriving

    @property
    def has_shards(self) -> bool:
        """Whether the model or the state of its optimizer is sharded."""
        return bool(self.task.step_loop.sharded or self.task.shard_optimizer)

    def own_ranks(self) -> Sequence[int]:
        """The ranks that this worker will most likely play next."""
        return self.task.own_parts if self.is_arriving else self.task.step_loop.dealt_parts()

    # ---- trainings -------------------------------------------------------------------------------
    def close_training(self, keeps_shards: bool) -> None:
        """Is called before the next training, which may have the same model, shards or keeps anything."""
        if self._epochs is None:
            return
        if self._unsaved:
            once_whole(self, self._unsaved, self._save_result)
        self._epochs.close()
        self._epochs = self._unsaved = None
        steps = self.task.step_loop
        steps.kept.clear()
        steps.variables = steps.at_pass = None
        if steps.sharded and not keeps_shards and (steps.sharded.units or not self.task.shard_optimizer):
            steps.sharded.release()
            steps.sharded = None

    @property
    def is_past_next_training(self) -> bool:
        """Whether the other workers have finished it, so that this one will only load its result."""
        return process.REPETITION in os.environ or self.is_arriving and self.task.step_loop.skips_next_epochs

    def begin_training(self, progress: Any) -> Optional[Iterator[int]]:
        """Keeps `progress`, begins the first epoch, and returns the others. None: the training is finished.

        A newcomer has the kept values afterwards.
        """
        self.trainings += 1
        self._steps_begun = 0
        if process.REPETITION in os.environ:
            return None
        self.task.keep(trainer=progress)
        self._epochs = iter(self.task.epochs(sys.maxsize))
        return None if next(self._epochs, None) is None and self.is_arriving else self._epochs

    def begin_pass(self) -> None:
        """Code for the main process may have drawn numbers, and a sampler will."""
        if not self.is_arriving:
            seeds.restore(self.once(seeds.snapshot))
            if not self._steps_begun and not self.task.step_loop.sharded:
                self._share_weights()

    def _share_weights(self) -> None:
        """DDP begins with the weights of rank 0, so a script may seed each process by its RANK."""
        model = self.task.step_loop.model()
        buffers = (each for module in model.modules for each in torch_private.own_buffers(module).values())
        tensors = [each.detach() for each in (*model.parameters, *buffers)
                   if torch_private.has_plain_memory(each)]
        if not self.task.runtime.is_launched or not tensors:
            return
        self.announce_work()
        own = [digests.digest(each) for each in tensors]
        told = world.workers.ask_ranks(lambda _rank: own, range(self.task.parts))
        for tensor, first, *others in zip(tensors, *told):
            if any(digests.differ(first, each) for each in others):
                for piece in pieces(tensor, _PIECE_NUMBERS):
                    piece.copy_(self._on_main(piece))

    def _on_main(self, value: Any) -> Any:
        """The writer's value, of any size. If the writer is lost, it is that of rank 0's worker."""
        return (self._on_chosen(lambda: value) or world.workers.ask_ranks(lambda _rank: value, [0]))[0]

    def end_training(self, model: Any, describe: Callable[[], Any]) -> None:
        """Keeps the model, the variables and describe() for load_result()."""
        def collect() -> finished.Result:
            return finished.collect(model, describe(), self.task.step_loop.variables.save())

        writer.has_trained = True
        if self.task.step_loop.variables:
            self.task.step_loop.variables.check()
        if process.directory() and self.has_shards:
            self._unsaved = collect()
        elif process.directory():
            self.once(lambda: self._save_result(collect()))

    def load_result(self, model: Any, like: Any) -> Any:
        """Takes the place of a training that is finished. Returns what describe() has given."""
        steps = self.task.step_loop
        rest, variables = finished.load(self.trainings, model, like)
        if variables:
            steps.variables.load(variables)
        steps.variables = None
        return rest

    def _save_result(self, result: finished.Result) -> None:
        try:
            finished.save(self.trainings, result)
        except (OSError, RuntimeError) as error:  # PyTorch reports a full disk as a RuntimeError.
            self.task.runtime.warn(f"the result of training {self.trainings} is not kept: {error}")

    def _end_script(self) -> None:
        def complete() -> Optional[str]:
            if writer.has_skipped_work:
                if not finished.exists(self.trainings):
                    return "the trained model is not kept whole"
                self.task.runtime.warn("the writer was lost, and the script had left work to it; the script "
                                       "runs again with the trained model")
                if status := finished.repeat_script():
                    return f"its repetition ended with status {status}"
            return None

        if not writer.has_trained or self.task.step_loop.open_call:
            return
        if fault := self.once(complete):
            self.task.runtime.give_up(f"no writer has run the script to its end, and {fault}; `onward "
                                      "resume' goes on from the newest checkpoint")
        if self.is_writer:
            finished.remove(self.trainings)

    @contextlib.contextmanager
    def in_trainer(self) -> Iterator[None]:
        """All workers are in the same call of the trainer, and take over from a lost writer themselves."""
        with replaced(writer, is_in_trainer=True):
            yield

    # ---- the writer ------------------------------------------------------------------------------
    def _set_writer(self, is_writer: bool) -> None:
        writer.choose(is_writer)
        self.is_writer = is_writer
        self.on_role()

    def follow_lineup(self) -> None:
        """A writer stays one, since scripts rely on that. But it writes nothing while it is a newcomer."""
        if self.is_arriving:
            self.is_writer = False
            self.on_role()
        else:
            self._set_writer(writer.is_chosen)

    def sign(self, record: Dict[str, Any]) -> Dict[str, Any]:
        """A record for task.collect() that also tells whether the writer has made it."""
        return {**record, "writer": self._name * writer.is_chosen}

    def replace_lost_writer(self, records: Sequence[Dict[str, Any]] = ()) -> None:
        """As follow_lineup(), after a round. All workers must call it.

        If the signed `records` of the newest sum show one writer, the round is not needed.
        """
        writers = {each.get("writer", "") for each in records} - {""}
        if self.task.runtime.is_launched and not self.is_arriving and len(writers) != 1:
            if self.task.runtime.sum_over_workers(1, lambda: [writer.is_chosen]) != [1]:
                writer.choose(self.task.rank == 0)
        self.follow_lineup()

    def _on_chosen(self, work: Callable[[], Any]) -> List[Any]:
        """The result of the writer, or none if that is lost."""
        task = self.task
        results: List[Any] = []

        def compute(part: int) -> bytes:
            if writer.is_chosen and not results:
                task.runtime.busy()
                generators = seeds.snapshot()
                results.append(work())
                seeds.restore(generators)
            return parcels.wrap(results if part == task.own_parts.start else [])

        if task.step_loop.sharded:
            task.step_loop.sharded.reshard()
        return sum(shared_map.exchange(task, task.step_loop, compute), [])

    def once(self, work: Callable[[], Any]) -> Any:
        """As Task.once(), and the worker that does the work is the writer from then on."""
        if self.task.step_loop.open_call or writer.is_working:
            return work()
        if self.is_arriving:
            return None
        has_worked = False

        def as_writer() -> Any:
            nonlocal has_worked
            has_worked = True
            self._set_writer(True)
            return work()

        results = self._on_chosen(as_writer)
        result = results[0] if results else self.task.once(as_writer)
        self._set_writer(has_worked)
        if not self.task.step_loop.source:
            self.announce_work()
        return result

    def _has_loss(self) -> Optional[bool]:
        if self.task.runtime.phase != "forward":
            return None
        has_loss = not self.task.runtime.poll()
        self.announce_work()
        return has_loss

    def write(self, work: Callable[[], Any], site: str = "") -> Any:
        """As once(), for a call of the script. Outside of the trainer, the writer may make it alone."""
        def as_writer() -> Any:
            self._set_writer(True)
            return work()

        if writer.is_in_trainer or self.task.step_loop.open_call:
            return self.once(work)
        return writer.do(as_writer, self._has_loss, site)

    def _write_alone(self, work: Callable[[], Any]) -> Any:
        """A callback may come here on the writer alone, so there must be no round."""
        if writer.is_in_trainer or self.task.step_loop.open_call:
            return work() if writer.is_chosen else None
        return self.write(work)

    def _share(self, value: Any) -> Any:
        return self.decide(lambda: value) if writer.is_in_trainer else self.write(lambda: value, BARRIER)

    def decide(self, decision: Callable[[], Any]) -> Any:
        """The writer's answer to a question on which workers may differ, such as one about the time."""
        return decision() if self.is_arriving else self.once(decision)

    def map_ranks(self, work: Callable[[int], Any],
                  accepts: Callable[[List[Any]], bool] = lambda _results: True) -> List[Any]:
        """work(rank) as each rank, shared out."""
        results = shared_map.map_ranks(self.task, self.task.step_loop, work, accepts)
        self.replace_lost_writer()
        self.announce_work()
        return results

    # ---- words to the user -----------------------------------------------------------------------
    def announce_work(self) -> None:
        """A validation may take far longer than a step."""
        if self.task.runtime.phase == "forward":
            self.task.runtime.busy()

    def begin_ranks(self, what: str, batch: RankBatch, shares_ranks: bool = False) -> None:
        """Is called before each step. An optimizer has its state only in the second.

        `shares_ranks`: several workers can compute one rank (shared_ranks.py).
        """
        self._steps_begun += 1
        ranks, steps = self.task.ranks, self.task.step_loop
        if self._steps_begun <= 2 and not steps.sharded:
            self.announce_work()
            proofs.prove_state(steps, loads=self._steps_begun == 1 and steps.index == 0)
        if self._steps_begun > 1:
            return
        if steps.index == 0 and not proofs.prove_ranks_differ(batch):
            self.warn("the ranks have the same first batch, as they have under torchrun with equal seeds")
        if self.is_writer and ranks > 1:
            print(f"onward: {what} trains as under `torchrun --nproc-per-node {ranks}'. The workers play "
                  f"those {ranks} ranks, each with its own whole batches", file=sys.__stderr__, flush=True)
        if self.is_writer and self.task.workers > 1 and (not shares_ranks or steps.sharded):
            self._tell_cost_of_loss(ranks, self.task.workers)

    def _tell_cost_of_loss(self, ranks: int, workers: int) -> None:
        factor = math.ceil(ranks / (workers - 1)) / math.ceil(ranks / workers)
        if factor > 1:
            print(f"onward: while one of the {workers} workers is missing, a step takes {factor:.3g} times "
                  "as long. A spare (--spares 1) avoids that, and more ranks than workers lower it",
                  file=sys.__stderr__, flush=True)

    def warn(self, text: str) -> None:
        """The writer says the text, once."""
        if self.is_writer:
            self.task.step_parts.doubts.warn(text)

    def show(self, metrics: Mapping[str, Any], most: int = _MOST_METRICS) -> None:
        """Gives numbers to `onward top` and the report, as far as the library has room for their names."""
        on_gpu = {}
        for name, value in metrics.items():
            is_number = isinstance(value, (int, float)) or getattr(value, "shape", None) == ()
            has_room = name in self._shown or len(self._shown) < most
            if is_number and has_room and 0 < len(name.encode()) <= _MOST_NAME_BYTES:
                self._shown.add(name)
                if getattr(value, "is_cuda", False):
                    on_gpu[name] = value.detach().double()
                else:
                    self.task.metric(name, number(value))
        for each in zip(on_gpu, torch.stack(list(on_gpu.values())).tolist() if on_gpu else ()):  # one wait
            self.task.metric(*each)
