"""The loops over epochs and steps. Every worker runs the same program, and never goes back.

The state is asked for between two steps: after a batch was fetched, and before the program gets it. A
newcomer runs the program from its top. Its loops skip to that batch, and once() skips the work on the way.
"""
import contextlib
import dataclasses
import gc
import os
import pickle
import sys
import weakref
from typing import Any, Callable, Dict, Iterable, Iterator, List, NamedTuple, Optional, Sequence, Tuple, Union

from .._data import sources
from .._runtime import evidence, first_versions, runtime
from .._runtime.doubts import Doubts
from .._runtime.member import Member
from .._values import packing, seeds, tree
from .._variables.kept import Kept
from . import ending, results
from .loop import Loop
from .rollback import Rollback
from .step_start import StepStart

_MOST_WAITING = 8
_LEFT_EARLY = "its training has not ended by a number of epochs or steps that onward knows"
_CHECKED_STEPS = (1, 2, 4, 8)  # Before these, onward looks for changes that it cannot follow.
_CHANGES = " changes"  # ends the key of what a once() before the first loop has changed


@dataclasses.dataclass
class Position:
    """Where the program is. It is a part of the state."""

    seed: Optional[int] = None  # from which the parts get theirs
    step_loops: int = 0  # loops over steps that have begun
    # For each loop over epochs that has begun: its epoch, or None once it has ended, and step_loops then.
    epoch_loops: List[List[Any]] = dataclasses.field(default_factory=list)
    results: Dict[str, bytes] = dataclasses.field(default_factory=dict)  # of once() outside of steps
    summed: List[int] = dataclasses.field(default_factory=list)  # see torch_sum.py
    is_finite: bool = True  # no gradient was found that is not
    parcel_bytes: int = 0  # the room of each part for task.collect()
    cut: List[int] = dataclasses.field(default_factory=list)  # of sharded state: host failures, then hosts
    sums_bfloat16: bool = False  # A task of onward 0.4 keeps its bits, and so sums in float32.
    finds_state: bool = False  # A task of an earlier release has only what task.keep() names.
    epoch_stops: Dict[str, int] = dataclasses.field(default_factory=dict)  # of the loops that have run out


class _Arrival(NamedTuple):
    packed: packing.Packed
    is_stored: bool  # The state is from a checkpoint, which may be somebody else's.


class Steps:
    """The progress of a program through its loops, and the state that lets another process take it up."""

    def __init__(self, member: Member) -> None:
        self._member, self._runtime = member, member.runtime
        self.kept, self.position = Kept(), Position()
        self.source: Optional[sources.Source] = None  # while a loop over steps runs
        self.index = 0  # of the batch in that loop
        self.splits = 0  # calls of split() in this step
        self.open_call = ""  # the call whose round has begun and not ended
        self._arrival: Optional[_Arrival] = None  # until this newcomer has reached `_goal`
        self._goal = Position()
        self._onces = 0  # since a loop began or ended
        self._ending: Union[ending.Ending, str] = "it has no steps"  # or why the task could not train on
        self._rates: Any = None  # a rates.BaseRates
        self._has_ended_pass = False  # The last step of the limit was the last one of its pass.
        self._has_begun = self._has_warned = self._has_threads = False
        limit = os.environ.get("ONWARD_STEPS") if self._runtime.is_launched else None
        self._limit = int(limit) if limit else member.step_count
        self.lacks_tensors = False  # They will come over the process group; see handover.py.
        self.is_new = False  # This worker has joined others, and has yet to prove itself; see audit.py.
        self.catches_up = True  # False: the program cannot take a state in the middle of its loop.
        self.rollback, self._is_last_epoch = Rollback(self._runtime), False
        self.start = StepStart()
        self._model: Any = None
        self._saver: Any = None
        self._meetings: Any = None
        self.doubts, self._messages = Doubts(self._runtime), results.Messages(self._runtime)
        self.has_trainer = False  # A trainer makes `variables` itself, and undoes what each part changes.
        self.variables: Any = None  # a variables.Variables
        self.at_pass: Any = None  # those that the running pass over the data has begun with
        self._at_epoch: Any = None  # those that the running epoch has begun with, and the generators
        self._persistent: Any = None  # refers weakly to the newest pass's loader, if its processes stay
        self._streams: List[Dict[str, Any]] = []  # the facts of each pass over a stream within this loop
        self._passes, self._is_fetching = 0, False  # So many of those have begun in this process.
        self.sharded: Any = None  # a sharded.state.ShardedState
        member.whereabouts.is_in_round = lambda: bool(self.open_call)
        self._limit_threads()

    # ---- the library -----------------------------------------------------------------------------
    def join(self) -> None:
        """Waits until this process is a worker. A process that is never needed ends here."""
        if self._runtime.phase == "forward":
            return
        if self._runtime.phase != "start" or self._runtime.protected:
            raise RuntimeError("task.steps(), task.epochs() and task.once() do not mix with task.array() "
                               "or `for step in task'; expected one kind of loop")
        if "ONWARD_SPAWNED" in os.environ and evidence.bars_successors(self._runtime.directory):
            self._runtime.retire("earlier successors have computed other numbers than the first workers")
        self.prepare_join(self.kept.objects())
        self._expect(self._runtime.join(self._save))
        self.is_new = self._runtime.is_joining

    def _expect(self, arrival: runtime.Arrival) -> None:
        if arrival.content is not None:
            packed = packing.Packed.of(arrival.content)
            if packed.tree["mark"] is None:
                self._reopen(packed)
            self._arrival = _Arrival(packed, arrival.is_stored)
            self._goal = Position(**packed.unpack(packed.tree["position"], False))

    def _may_be_edited(self) -> bool:
        """Whether a person has started the task since the checkpoint of this step was written."""
        run = self._runtime.directory
        try:
            written_ns = os.stat(os.path.join(run, "ckpt", f"step-{self._member.step:08}.h5")).st_mtime_ns
        except OSError:
            return False
        return written_ns <= first_versions.find_edition(run)

    def _reopen(self, packed: packing.Packed) -> None:
        """The program had run to its end. It runs again, from its last loop's end, only if a person asks."""
        is_asked = self._may_be_edited()
        obstacle = ending.go_back(packed) if is_asked else ""
        if is_asked and not obstacle:
            return
        if is_asked and any(os.path.exists(os.path.join(self._runtime.directory, name))
                            for name in ("complete.json", "reopened.json")):
            raise ValueError(f"the complete task cannot train on, since {obstacle}; expected `onward resume "
                             "--from STEP' with an earlier checkpoint, or a new task")
        self._runtime.finish()
        while self._runtime.go_forward() > 0:
            pass
        self._runtime.leave()

    def prepare_join(self, objects: List[Any]) -> None:
        """Looks at the frozen weights of objects that will be kept, while no other worker waits."""
        if "torch" in sys.modules and self._runtime.is_launched and self._runtime.phase == "start":
            from .._torch.model import Model
            self._tensor_saver().frozen.prepare(Model(objects))

    @property
    def is_arriving(self) -> bool:
        """Whether this is a newcomer that has not reached the others' step."""
        return self._arrival is not None

    @property
    def skips_next_epochs(self) -> bool:
        """Whether the other workers have ended the loop over epochs that this newcomer begins next."""
        return any(epoch is None for epoch, _ in self._goal.epoch_loops[len(self.position.epoch_loops):][:1])

    def begin_round(self, call: str) -> None:
        """All workers have to come here at the same point of the program."""
        if self.rollback.is_pending and not self.source:
            self._runtime.go_back("a worker was outvoted, and the program has left its loop in that step")
        if self.open_call and not self._runtime.abandon_round():
            raise RuntimeError(f"task.{call}() was called inside task.{self.open_call}(), or after that was "
                               "left by `break' or an exception; to drop a batch, expected task.skip()")
        self.open_call = call

    def _next(self, may_rejoin: bool = False) -> int:
        self.begin_round("steps")
        self.open_call, self.splits, self._has_begun = "", 0, True
        self._member.step_metrics.report()
        verdict = self._runtime.go_forward(may_rejoin)
        if self._runtime.is_behind:
            return verdict
        # After a loss, the workers meet as soon as a sum finds that their group does not fit.
        may_meet = self.sharded or not self._meetings or self._runtime.begins_with_meeting
        meetings = self.meetings() if verdict == runtime.STEP and self.source and may_meet else None
        if meetings and self.sharded:
            self.sharded.begin_step()
        elif meetings and self._runtime.is_launched and self._runtime.begins_with_meeting:
            meetings.meet()
        elif self._meetings:
            self._meetings.compiling.look()
        if self.lacks_tensors:
            self._runtime.drop_out("the other workers send the state over a process group; expected the "
                                   "same backend and the same kind of device on all")
        return verdict

    def meetings(self, model: Any = None) -> Any:
        """A process_group.Meetings if a process group sums the gradients of the kept model, or else None."""
        torch, backend = sys.modules.get("torch"), self._member.backend or self.sharded and "gloo"
        if not torch or backend == "mpi" or not (backend or torch.cuda.is_initialized()):
            return None
        from .._sums.process_group import find_device
        model = model or self.model()
        device = find_device(model, backend)
        if device is None:
            return None
        return self.all_meetings().use(model, device)

    def all_meetings(self) -> Any:
        """The one process_group.Meetings of the task."""
        from .._sums.process_group import Meetings
        self._meetings = self._meetings or Meetings(self._member, self)
        return self._meetings

    def shard(self) -> Any:
        """The sharded state, which the first call makes."""
        if not self.sharded:
            from ..sharded import private
            private.check()
            from ..sharded.state import ShardedState
            self.sharded, self._model = ShardedState(self._member, self), None
        return self.sharded

    def _adopt_shards(self) -> None:
        if self.sharded or self._member.shard_optimizer:
            self.shard().adopt()

    def cut_early(self) -> None:
        """Makes the first cut now, and not when the first step begins. A newcomer waits for its step."""
        self.join()
        self._adopt_shards()
        if not self._arrival:
            self._runtime.busy()
            self.meetings()
            self.sharded.begin_step()

    def finish(self) -> None:
        """Ends the task, when the program has run to its end."""
        self.join()
        if self._arrival or self.open_call:
            self._runtime.give_up(f"the program ended inside task.{self.open_call}()" if self.open_call else
                                  "the program ended before it reached the task's step; expected the loops "
                                  "that the task began with, and task.epochs() in place of range()")
        self.source = None
        if not self.has_trainer:
            self.variables = self.at_pass = self._at_epoch = None
        self.rollback.tell_unchecked()
        self._runtime.finish()
        while self._next() > 0:
            pass
        self._messages.remove_files()
        self._runtime.close()

    # ---- the state -------------------------------------------------------------------------------
    def model(self) -> Any:
        """The kept objects of PyTorch as a model.Model, or None without PyTorch."""
        if "torch" not in sys.modules:
            return None
        from .._torch.model import Model
        if self.sharded:
            self.sharded.reshard()
        objects = self.kept.objects()
        model = self._model if self._model and self._model.is_of(objects) else Model(objects)
        self._model = None if self.sharded else model  # Sharding frees the tensors that it replaces.
        return model

    @property
    def _loop_variables(self) -> Any:
        """A loop_variables.LoopVariables, or None."""
        return None if self.has_trainer else self.variables

    def _find_state(self) -> None:
        """Is called as an outermost loop begins. Every process comes there, also one that skips the loop."""
        if any(epoch is not None for epoch, _ in self.position.epoch_loops):
            return
        self.position.finds_state = self._goal.finds_state if self._arrival else \
            self.position.finds_state or self._is_before_loops
        if self.has_trainer or not self.position.finds_state or not _can_search():
            return
        from .loop_variables import LoopVariables, keep_trained
        self._runtime.busy()
        keep_trained(self.kept)
        if not self.variables and self._runtime.asks_for_state:
            self.variables = LoopVariables(self.kept, self.doubts)

    @property
    def _is_before_loops(self) -> bool:
        return not self.position.step_loops and not self.position.epoch_loops

    def _state(self, is_for_undoing: bool = False, is_ending: bool = False) -> Dict[str, Any]:
        model = self.model()
        values, how = self.kept.dump()
        state = {"configs": self._configs(), "shards": self.sharded and self.sharded.describe(),
                 "values": values, "how": how, "position": dataclasses.asdict(self.position),
                 "torch": model and model.dump(), "generators": seeds.snapshot(), **self._describe_pass(),
                 "mark": self.source and (self.source.place() if is_ending else self.source.mark()),
                 "variables": self.variables and (self.variables.save_for_undoing() if is_for_undoing
                                                  else self.variables.save())}
        if not self.source and not is_ending:
            state["ending"] = ending.refuse(self._ending) if isinstance(self._ending, str) else \
                self._ending.describe(state)
        return state

    def note_ending(self, obstacle: str = "") -> None:
        """Is called at the end of a step or of an epoch that may be the task's last. See ending.py."""
        self._ending = obstacle or ("its state is sharded" if self.sharded else "")
        if self._ending or self._arrival or not self._runtime.asks_for_state:
            return
        self._runtime.busy()
        try:
            self._ending = ending.Ending({**self._state(is_ending=True), "is_done": True})
        except Exception as error:  # The training itself has succeeded.
            self._ending = f"the state at its loop's end was not kept ({error!r:.100})"

    def note_rates(self, optimizers: Optional[List[Any]] = None) -> Any:
        """Is called before a state is loaded into the optimizers. By default those are the kept ones."""
        if "torch" not in sys.modules:
            return None
        from .._torch.rates import BaseRates
        self._rates = self._rates or BaseRates()
        return self._rates.note(optimizers or self._list_optimizers())

    def _list_optimizers(self) -> List[Any]:
        return [each for each in self.kept.objects() if hasattr(each, "param_groups")]

    def _load_rates(self) -> None:
        if self._rates and (saved := self._unpack("rates")):
            for text in self._rates.load(self._list_optimizers(), saved, self._may_be_edited()):
                if self._runtime.role.rank == 0:
                    self.doubts.warn(text)

    def _describe_pass(self) -> Dict[str, Any]:
        found = {"streams": self._streams, "at_pass": self.at_pass, "at_epoch": self._at_epoch,
                 "unjudged": self.rollback.unjudged, "rates": self.note_rates()}
        return {name: each for name, each in found.items() if each}

    def _configs(self) -> Dict[str, str]:
        """For `onward ckpt export'."""
        return {name: each.config.to_json_string() for name, each in self.kept.named().items()
                if hasattr(getattr(each, "config", None), "to_json_string")}

    def _note_start(self, source: sources.Source, has_batch: bool) -> None:
        """Without `has_batch` the data have raised an exception, so that the next step cannot begin."""
        def state(is_large: Callable[[Any], bool]) -> Dict[str, Any]:
            values, how = self.kept.dump(is_large)
            if self.variables:
                self.variables.note_start()
            return {"values": values, "how": how, "position": vars(self.position),
                    "mark": {**source.place(), "index": source.index + (not has_batch)},
                    "generators": seeds.snapshot() if has_batch else []}

        if "ONWARD_INCARNATION" in os.environ and not self.sharded and not self._arrival:
            self.start.note(self._member.step + (self._has_begun and not has_batch), state, self.model,
                            is_urgent=not has_batch)

    def forget_start(self) -> None:
        """The step has gone too far to be taken back."""
        self.start.forget()
        if self._loop_variables:
            self._loop_variables.forget_start()

    def pack_start(self) -> Optional[Tuple[int, memoryview]]:
        """After an exception: the unfinished step, and the state with which it began, if that is known."""
        state, model = self.start.restore(), self.model()
        if not state or not self.position.is_finite and tree.has_nan(state["values"]):
            return None
        state.update(variables=self.variables and self.variables.save_start(), configs=self._configs(),
                     shards=None, torch=model and model.dump(), **self._describe_pass())
        if self.variables and not state["variables"]:
            return None
        return self.start.step, (self._tensor_saver().pack_alone(state, model, _allocate) if model
                                 else packing.pack(state, _allocate))

    def _pack(self, allocate: runtime.Allocate) -> memoryview:
        return packing.pack(self._state(), allocate)

    def _pack_for_undoing(self, allocate: runtime.Allocate) -> memoryview:
        return packing.pack(self._state(is_for_undoing=True), allocate)

    def _tensor_saver(self) -> Any:
        from .._state.saving import Saver
        self._saver = self._saver or Saver(self._runtime)
        return self._saver

    def _save(self, allocate: runtime.Allocate, is_for_newcomer: bool) -> Tuple[int, Dict[bytes, float]]:
        if self.lacks_tensors and not is_for_newcomer:
            self._runtime.retire("it was asked for the whole state before it had got it")
        model = self.model()
        if not model:
            content = self._pack(allocate)
        elif is_for_newcomer and self.source and (meetings := self.meetings(model)):
            content = self._tensor_saver().pack_apart(self._state(), model, allocate, meetings.device)[0]
        else:
            content = self._tensor_saver().pack(self._state, model, allocate)
        if self.position.is_finite:
            return len(content), {}
        return len(content), {b"not_finite": float(tree.has_nan(self.kept.dump()[0]))}

    def give(self, device: Any) -> Tuple[memoryview, List[Any]]:
        """See handover.State."""
        return self._tensor_saver().pack_apart(self._state(), self.model(), _allocate, device)

    def take(self, rest: memoryview, receive: Callable[[List[Any]], bool]) -> None:
        """See handover.State."""
        self._arrival = _Arrival(packing.Packed.of(rest), False)
        loader = self._make_loader()
        if receive([loader.room_for(each) for each in self._arrival.packed.places if "apart" in each]):
            self._load(True, loader)
            self.lacks_tensors = self._runtime.is_joining = False
        self._arrival = None

    def _make_loader(self) -> Any:
        """An in_place.Loader, or None without PyTorch."""
        model = self.model()
        if not model:
            return None
        from .._state.in_place import Loader
        _use_gpu_of(model)
        return Loader(self.kept, model, self._unpack("how"), self._tensor_saver().frozen)

    def _unpack(self, key: str, loader: Any = None, only_kept: bool = False) -> Any:
        def make(place: packing.Place, content: memoryview) -> Any:
            if "shard_at" in place:
                return self.sharded.stand_in(place) if self.sharded else _refuse_shards(place)
            return loader.make(place, content) if loader else None

        assert self._arrival
        pickled: Union[bool, tree.Names] = True
        if self._arrival.is_stored and not self._member.pickled:
            pickled = tree.classes_in(tree.plain(self.kept.dump()[0], lambda _path, _tensor: 0))
        branch = self._arrival.packed.tree.get(key)  # Earlier releases lack some.
        if only_kept:  # The tensors of an object that is yet to be kept would take memory for nothing.
            branch = {name: each for name, each in branch.items() if name in self.kept.named()}
        return self._arrival.packed.unpack(branch, pickled, True, make)

    def _load_variables(self, key: str = "variables") -> None:
        assert self._arrival
        if self.variables and (branch := self._arrival.packed.tree.get(key)):
            self.variables.load(self._arrival.packed.unpack(branch, False))

    def _load(self, is_whole: bool, loader: Any = None) -> None:
        self._adopt_shards()
        if self.sharded:
            self.sharded.arrive(self._goal.cut)
        loader = loader or self._make_loader()
        if loader and (of_torch := self._unpack("torch", loader)):
            self.model().load(of_torch, is_whole)
        self._load_variables()
        self.kept.load(self._unpack("values", loader, not is_whole), self._unpack("how"), is_whole)
        seeds.restore(self._unpack("generators"))
        if is_whole:
            self._load_rates()
        if loader and is_whole:
            loader.end()
        if is_whole and self.sharded and self._goal.cut and self.sharded.describe() != self._unpack("shards"):
            raise ValueError("the task has other sharded tensors than this program; expected the same names, "
                             "shapes and types")

    def _share_generators(self) -> None:
        """Generators that the program has not seeded get the state of the first worker's."""
        states = self._share(seeds.snapshot, 0)
        seeds.restore(states)
        # Python's and NumPy's generators are mostly left unseeded, and must not decide PyTorch's numbers.
        torch = sys.modules.get("torch")
        self.position.seed = seeds.mix(self._member.seed, *(states[2][:64].tolist() if torch else ()))

    # ---- the loops -------------------------------------------------------------------------------
    def _is_over(self) -> bool:
        begun = self._member.step + 1 if self._has_begun else 0 if self._arrival else self._member.step
        return self._limit is not None and begun >= self._limit

    def epochs(self, numbers: range) -> Iterator[int]:
        """See Task.epochs()."""
        self.join()
        self._find_state()
        self.note_rates()
        position, number = self.position, len(self.position.epoch_loops)
        entry: List[Any] = [None, position.step_loops]
        position.epoch_loops.append(entry)
        stop = numbers.stop
        if self._arrival and number < len(self._goal.epoch_loops):
            numbers = self._skip_epochs(numbers, number)
        try:
            for epoch in numbers:
                if self._is_over():
                    if self._has_ended_pass:
                        self.note_ending()
                    return
                entry[:], self._onces = (epoch, position.step_loops), 0
                position.results = {key: each for key, each in position.results.items()
                                    if not key.startswith(f"epoch {number} ")}
                self._is_last_epoch = epoch == numbers[-1]
                self._begin_epoch()
                yield epoch
            if entry[0] is not None and (self._has_ended_pass or not self._is_over()):
                self.note_ending()
            if not self._is_over():
                position.epoch_stops[str(number)] = stop
        finally:
            entry[:], self._onces = (None, position.step_loops), 0

    def _skip_epochs(self, numbers: range, number: int) -> range:
        """Returns the epochs that are left for a newcomer in the loop of that number."""
        epoch, self.position.step_loops = self._goal.epoch_loops[number]
        if epoch is None:
            if (stop := self._goal.epoch_stops.get(str(number), numbers.stop)) != numbers.stop:
                raise ValueError(f"epochs: the task has ended this loop at {stop}, and is in a later one; "
                                 f"expected {stop} in place of {numbers.stop}, or a new task")
            return range(0)
        if epoch not in numbers:
            raise ValueError(f"epochs: the task is in epoch {epoch}; expected one of {numbers}")
        if self._has_mark:
            self._load(is_whole=False)
            return numbers[numbers.index(epoch):]
        self.position.seed, self.position.step_loops = self._goal.seed, self._goal.step_loops
        self.position.epoch_loops[number][0] = epoch
        self._arrive()  # A complete task trains on, behind the end of that epoch.
        return numbers[numbers.index(epoch) + 1:]

    def _begin_epoch(self) -> None:
        """A newcomer runs the code before the epoch's first batch with the variables that the others had."""
        generators = list(filter(seeds.is_generator, self.kept.objects()))
        if self._loop_variables and not self._arrival:
            self._at_epoch = [self.variables.save(is_light=True), seeds.snapshot(generators)]
        elif self._loop_variables and (found := self._unpack("at_epoch")):
            self._at_epoch = found
            self.variables.load(found[0])
            seeds.restore(found[1], generators)

    def _limit_threads(self) -> None:
        """Happens once, so that the program can choose another number."""
        if "torch" in sys.modules and not self._has_threads:
            from .._torch.model import use_one_thread
            use_one_thread()
            self._has_threads = True

    def _open(self, data: Iterable[Any]) -> sources.Source:
        if "torch" not in sys.modules:
            return sources.Source(data)
        from .._data import loaders
        self._limit_threads()
        if not loaders.has_indices(data):
            return sources.Source(data)
        seed = seeds.mix(self.position.seed or 0, -1, self.position.step_loops)
        return loaders.Loader(data, seed, self._member.parts, self.dealt_parts)  # type: ignore[arg-type]

    def dealt_parts(self) -> Sequence[int]:
        """The parts that this worker computes in split()."""
        dealer = self.sharded if self.sharded and self.sharded.units else self._meetings
        return dealer.dealt_parts() if dealer else self._member.own_parts

    def batches(self, data: Iterable[Any]) -> Iterator[Any]:
        """See Task.steps()."""
        self.join()
        self.kept.check()
        self._find_state()
        self.note_rates()
        self._adopt_shards()
        self.position.step_loops += 1
        self._onces, mark = 0, None
        if self._is_over() or self._arrival and self._is_behind_goal():
            self._has_ended_pass = False
            return
        _use_gpu_of(self.model())
        if self._arrival:
            self.position.seed, mark = self._goal.seed, self._unpack("mark")
        elif self.position.seed is None:
            self._share_generators()
            self.position.sums_bfloat16 = True
        source = self._open(data)
        self._begin_pass(source)
        if self._loop_variables:
            self._loop_variables.begin_pass(data)
        self.rollback.begin_loop(data, self._is_last_epoch if self.position.epoch_loops
                                 else self.position.step_loops == 1)
        self._runtime.may_detour = lambda: self._may_detour(data)
        try:
            for batch in self._fetch(source, mark):
                if self._arrival and self._arrive():
                    if self._is_over():
                        break
                    continue
                if self.source is not source and (model := self.model()):
                    self._tensor_saver().begin_loop(model)
                self.source, self.index = source, source.index
                self._next(may_rejoin=self._can_begin_again(data))
                if self._runtime.is_behind:
                    break
                if self._loop_variables and self._member.step in _CHECKED_STEPS:
                    self._loop_variables.refuse_uncopyable(self.model())
                pack = self._pack_for_undoing if self._can_begin_again(data) else None
                self.rollback.begin_step(self.index, self._is_over(), pack)
                self._note_start(source, has_batch=True)
                self._ending = _LEFT_EARLY
                self._member.enter_step()
                yield batch
                self.forget_start()
                if self.source is not source:
                    raise RuntimeError("steps: another loop over task.steps() ran within this one; expected "
                                       "one at a time, as in task.steps(zip(first, second))")
                self._end_step(data)
                if self._is_over() or self._runtime.is_behind or self.rollback.is_pending:
                    break
        finally:
            self._member.whereabouts.leave_loop()
            self._onces = 0
            if self.source is source:
                self.source, self._runtime.may_detour = None, bool
            if self._runtime.phase == "forward":
                self._runtime.busy()
        if self._runtime.is_behind or self.rollback.is_pending:
            yield from self._catch_up(data)

    @property
    def _has_mark(self) -> bool:
        return bool(self._arrival and self._arrival.packed.tree["mark"])

    def _is_behind_goal(self) -> bool:
        """A goal without a mark lies behind its loop over steps."""
        return self.position.step_loops < self._goal.step_loops + (not self._has_mark)

    def _end_step(self, data: Any) -> None:
        """The step may be the last by the limit, or as the last one of a program's only loop."""
        if self.has_trainer or self._runtime.is_behind or self.rollback.is_pending \
                or not (self._is_over() or self.position.step_loops == 1 and not self.position.epoch_loops):
            return
        is_last = False
        with contextlib.suppress(TypeError, NotImplementedError):
            is_last = self.index + 1 == len(data)
        if is_last or self._is_over():
            self._has_ended_pass = is_last and self._is_over()
            self.note_ending()

    def _begin_pass(self, source: sources.Source) -> None:
        """A newcomer opens the data with the variables that the others had when they did."""
        self._streams, self._passes = self._arrival and self._unpack("streams") or [], 0
        before, persistent = self._persistent and self._persistent(), source.find_persistent()
        self._persistent = None if persistent is None else weakref.ref(persistent)
        if self._arrival:
            self.at_pass = self._unpack("at_pass")
            self._load_variables()
            self._load_variables("at_pass")
            source.on_found = self._load_variables
        elif persistent is None or persistent is not before or not self.at_pass:
            self.at_pass = self.variables and self.variables.save(is_light=True)

    def open_pass(self) -> Optional[Dict[str, Any]]:
        """See streams.Workers. In a state of onward 0.4 every worker has read all ranks."""
        if not self._is_fetching:
            return None
        if self._passes == len(self._streams):
            self._streams.append({"are_independent": False} if self._arrival else {})
        self._passes += 1
        return self._streams[self._passes - 1]

    def _fetch(self, source: sources.Source, mark: Optional[sources.Mark]) -> Iterator[Any]:
        try:
            self._is_fetching = True
            for batch in source.batches(mark, self._runtime.busy):
                self._is_fetching = False
                yield batch
                self._is_fetching = True
        except Exception:
            self._note_start(source, has_batch=False)
            raise
        finally:
            self._is_fetching = False

    def _can_begin_again(self, data: Any) -> bool:
        return self.catches_up and not self.sharded and not hasattr(data, "__next__")

    def _may_detour(self, data: Any) -> bool:
        """The others wait while this worker computes all parts, so they must be few."""
        return (self._can_begin_again(data) and self.open_call == "split" and not self._meetings
                and self._runtime.role.size <= _MOST_WAITING)

    def _catch_up(self, data: Iterable[Any]) -> Iterator[Any]:
        """Begins this loop again, as a newcomer. The code behind the loop must not run on an old state."""
        was_behind = self._runtime.is_behind
        self._expect(self._runtime.rejoin() if was_behind
                     else runtime.Arrival(self.rollback.take(), False))
        self.rollback.is_pending = False
        if not self._arrival or self._goal.step_loops != self.position.step_loops:
            end = self._runtime.leave_outdated if was_behind else self._runtime.retire
            end("it has fallen behind, and the others are in another loop over steps")
        self.position.step_loops -= 1
        self._has_begun = False
        yield from self.batches(data)

    def _arrive(self) -> bool:
        """Returns whether the state is from the end of its step, so that the batch is done."""
        assert self._arrival
        is_done = bool(self._unpack("is_done"))
        self._runtime.busy()
        self._load(is_whole=True)
        self.lacks_tensors = any("apart" in each for each in self._arrival.packed.places)
        position, goal = self.position, self._goal
        position.results, position.summed, position.is_finite = goal.results, goal.summed, goal.is_finite
        position.parcel_bytes, position.sums_bfloat16 = goal.parcel_bytes, goal.sums_bfloat16
        position.epoch_stops = goal.epoch_stops
        self.rollback.unjudged = self._unpack("unjudged") or []
        self._member.step_metrics.pending.clear()
        self._arrival, self._runtime.is_joining, self._runtime.is_loading = None, self.lacks_tensors, False
        return is_done

    def warn_of_counter(self, loop: Loop) -> None:
        """Warns once if enumerate() counts the steps."""
        if self._has_warned or self._runtime.role.rank != 0 or not self._runtime.is_launched:
            return
        self._has_warned = True
        if any(type(each) is enumerate for each in gc.get_referrers(loop)):
            self._runtime.warn("enumerate(task.steps(...)) counts from 0 on a worker that joins or resumes "
                               "in mid-epoch; task.enumerate(...) has the right numbers")

    # ---- work that is done once ------------------------------------------------------------------
    def _share(self, work: Callable[[], Any], busy_s: float, key: str = "", watched: Any = None) -> Any:
        """The other workers repeat what the `watched` function changes. The work calls that function."""
        has_worked, is_lasting = False, self._is_before_loops  # No baseline will have such changes.

        def message() -> bytes:
            nonlocal has_worked
            self._runtime.busy(busy_s)
            recording, has_worked = watched and self._record(watched), True
            result = results.dump(work())
            return self._messages.write(result, recording.end() if recording else b"", is_lasting)

        self.begin_round("once")
        result, changes = self._messages.take(self._runtime.once(message), is_lasting)
        self.open_call = ""
        if key and result:
            self.position.results[key] = result
        if changes and is_lasting:
            self.position.results[key + _CHANGES] = changes
        if changes and not has_worked:
            self._repeat(watched, self._messages.read_changes(changes))
        return pickle.loads(result) if result else None

    def _record(self, work: Callable[[], Any]) -> Any:
        """A once_changes.Recording, or None if no other process needs one or onward cannot search."""
        if self.has_trainer or not _can_search() or not self._runtime.asks_for_state:
            return None
        from .once_changes import Recording
        return Recording(work, self.model().modules if self.sharded and self.sharded.units else [])

    def _repeat(self, work: Callable[[], Any], changes: bytes) -> None:
        from . import once_changes
        once_changes.apply(work, changes)

    def _key_of_once(self) -> str:
        loops = self.position.epoch_loops
        where = f"epoch {len(loops) - 1}" if loops and loops[-1][0] is not None else f"after {len(loops)}"
        self._onces += 1
        return f"{where} {self.position.step_loops} {self._onces}"

    def once(self, work: Callable[[], Any], busy_s: float) -> Any:
        """See Task.once(). The work leaves the generators and the models' modes as the others have them."""
        def without_trace() -> Any:
            generators, model = seeds.snapshot(), self.model()
            modes = model and model.modes()
            result = work()
            seeds.restore(generators)
            if model:
                model.set_modes(modes)
            return result

        self.join()
        if self.sharded:
            self.sharded.reshard()  # The work does that on one worker, and all must stay alike.
        key = "" if self.source else self._key_of_once()
        if self._arrival:
            if changes := self._goal.results.get(key + _CHANGES):
                self._repeat(work, self._messages.read_changes(changes, is_trusted=False))
            stored = self._goal.results.get(key)
            is_trusted = not self._arrival.is_stored or self._member.pickled
            harmless_alone: tree.Names = set()
            return None if stored is None else tree.unpickle(stored, True if is_trusted else harmless_alone)
        result = self._share(without_trace, busy_s, key, work)
        if not self.source:
            self._runtime.busy()
        return result


def _can_search() -> bool:
    """The search for state needs PyTorch 2."""
    return "torch" in sys.modules and hasattr(sys.modules["torch"].Tensor, "untyped_storage")


def _allocate(size: int) -> memoryview:
    return memoryview(bytearray(size))


def _use_gpu_of(model: Any) -> None:
    """Tensors of other workers arrive on the current GPU, which the program need not have set."""
    devices = {each.device for each in model.parameters if each.is_cuda} if model else set()
    if len(devices) == 1:
        sys.modules["torch"].cuda.set_device(*devices)


def _refuse_shards(place: Dict[str, Any]) -> Any:
    raise ValueError(f"{place['path']} is sharded in the task, and not in this program; expected the same "
                     "fully_shard() or shard_optimizer")
