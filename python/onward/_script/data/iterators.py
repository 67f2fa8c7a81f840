"""Counts the items that a script takes from its iterators, and brings a new start to those counts.

An iterator cannot be copied, so its items are taken again. A pull that has drawn random numbers, as at the
start of a shuffled epoch, gets the same state of the generators again. A queue that a thread fills counts as
an iterator. A pull is *nested* if it is a part of another iterator's.
"""
import builtins
import functools
import itertools
import queue
import sys
import time
import weakref
from types import GeneratorType
from typing import Any, Callable, Dict, List, Optional, Tuple

from torch.utils.data import DataLoader

from ..._variables.fields import ABSENT
from ..._variables.generator_calls import first_call
from ..._variables.restore import Mismatch
from ..._variables.rules import Kind, kind_of
from .. import guard
from . import generators, loaders
from .loaders import Loaders, is_loader_iterator
from .records import TRANSPARENT, Record, feeds_of, find_draws, sources_of
from .threads import Threads

_SAMPLES: Any = ([], (), range(1), range(1 << 64), {}, {}.values(), {}.items(), set(), "a", "ä", b"")
_PLAIN = frozenset(type(iter(each)) for each in _SAMPLES) | {type(reversed([])), reversed}
_CONTAINERS = (list, tuple, range, dict, set, str)
_MOST_RECORDS, _PROGRESS_S, _RUN = 256, 5.0, 1024
_QUEUE_S = 600.0  # for one item of a thread


def _call_of(iterator: Any) -> Any:
    """Returns the function and the options that make a generator again, or None."""
    call = type(iterator) is GeneratorType and first_call(iterator)
    return (call, {}) if call else None


def _set_epochs(samplers: List[Any], epochs: List[Any]) -> None:
    for sampler, epoch in zip(samplers, epochs):
        sampler.epoch = epoch


def _is_indexed_loader(iterator: Any) -> bool:
    return is_loader_iterator(iterator) and loaders.is_indexed(iterator)


def _taker(iterator: Any) -> Callable[[], Any]:
    """The function of a map may be the training step, and its results are of no use in skipping."""
    if type(iterator) is map:
        return zip(*iterator.__reduce__()[1][1:]).__next__
    return functools.partial(iterator.get, timeout=_QUEUE_S) if isinstance(iterator, queue.Queue) else \
        iterator.__next__


def _list_teams(record: Record) -> List[Tuple[Any, Any]]:
    iterators = [each() for each in record.loaders.values()]
    return [(each, None if getattr(each, "_shutdown", True) else loaders.team_of(each)) for each in iterators]


class LoopPulls:
    """Takes the items of a for loop. The first record is the loop's own."""

    def __init__(self, owner: "Iterators", loop: Any, records: List[Record]) -> None:
        self.records, self._owner, self._loop = records, owner, weakref.ref(loop)
        self._always_notes = len(records) > 1 or loop.place.has_steps(loop.site)

    def take(self, plain_next: Callable[[Any], Any], iterator: Any) -> Any:
        loop: Any = self._loop()
        return self._owner.pull(self.records, functools.partial(plain_next, iterator),
                                self._always_notes or loop.has_gradient)


class Iterators:
    def __init__(self, note_batch: Callable[[Any, Any], None], note_indices: Callable[[Any], None],
                 tell: Callable[[str], None], show_life: Callable[[], None],
                 name_unsaved: Callable[[str], None]) -> None:
        self.step = 0
        self.met: List[Any] = [0, {}]  # a step, and its newest ordinal for each name. This is state.
        self.loaders = Loaders(self._fetch, self._open, note_batch, note_indices, name_unsaved)
        self.threads = Threads(lambda line, get: self.pull([self._record(line)], get, False), show_life,
                               lambda: self.loaders.settle(show_life), lambda each: self.is_of_baseline(each))
        self.pending: List[Callable[[], Any]] = []  # to call once the variables are loaded
        self.is_of_baseline: Callable[[Any], Any] = lambda _: None
        self._records: Dict[int, Record] = {}
        self._pulling: List[Record] = []  # the records of the running pulls, from the outermost
        self._fetching: List[Any] = []  # the loaders' iterators that load a batch now
        self._nested: List[Record] = []  # those that the outermost pull has advanced, and that take no notes
        self._tell, self._show_life = tell, show_life
        self._has_opened = False

    # ---- counting

    def _find(self, iterator: Any) -> Optional[Record]:
        record = self._records.get(id(iterator))
        return record if record and record.get() is iterator else None

    def _add(self, iterator: Any, origin: Any) -> Record:
        if len(self._records) >= _MOST_RECORDS:
            self.forget_dead()
        self._records.pop(id(iterator), None)
        record = self._records[id(iterator)] = Record(iterator, self.step, origin)
        if self.met[0] != self.step:
            self.met = [self.step, {}]
        record.ordinal = self.met[1][record.name] = self.met[1].get(record.name, -1) + 1
        record.makers = [weakref.ref(each) for each in self._pulling]
        return record

    def _record(self, iterator: Any) -> Record:
        record = self._find(iterator)
        if not record:
            record = self._add(iterator, _call_of(iterator))
            if record.origin:  # The arguments of a generator's call must not outlive that generator.
                weakref.finalize(iterator, setattr, record, "origin", None).atexit = False
            record.feeds = [self._record(each) for each in feeds_of(iterator)]
        return record

    def _with_feeds(self, records: List[Record], take: Callable[[], Any]) -> Callable[[], Any]:
        feeds = [feed for record in records for feed in record.feeds]
        return (lambda: self.pull(feeds, take, True, is_feed=True)) if feeds else take

    def forget_dead(self) -> None:
        self._records = {
            key: record
            for key, record in self._records.items()
            if (record.weak() is not None if record.weak else sys.getrefcount(record.strong) > 2)
        }

    def _records_of(self, iterator: Any) -> List[Record]:
        shared = [each for each in sources_of(iterator) if each is not iterator
                  and (type(each) not in _PLAIN or self._find(each))]
        return [self._record(each) for each in (iterator, *shared)]

    def note_step(self) -> None:
        for record in self._pulling:
            record.trains = True
        self._pulling = []

    def pull(self, records: List[Record], take: Callable[[], Any], notes: bool, is_feed: bool = False) -> Any:
        outer, own = self._pulling, records[0]
        if own.trains:
            item = take()
            own.count += 1
            return item
        if outer:
            records = [record for record in records if record not in outer]
            for record in records:
                if record.outer != outer[0].number:
                    record.outlives |= record.outer is not None or any(each.is_expression for each in outer)
                    record.outer, record.count_before_outer = outer[0].number, record.count
            notes = notes and (own.outlives or own.count == 0 and bool(own.loaders)) and own in records
        else:
            self._has_opened, self._nested, own.outer = False, [], None
        for record in records:
            if record.samplers:
                record.note_epochs()
            record.turn_states = None
        of_loaders = list(dict.fromkeys(each for record in records for each in record.generators)) if notes \
            else []
        watched = [*generators.on_host(), *of_loaders] if notes else []
        before = generators.read(watched)
        self._pulling = outer + records
        try:
            item = take() if is_feed else self._with_feeds(records, take)()
        except StopIteration:
            own.has_ended |= not is_feed
            raise
        finally:
            self._pulling = outer if self._pulling else []
        for record in records:
            record.count += 1
        if notes and not own.trains:
            self._note_draws(records + ([] if outer else self._nested), of_loaders, before,
                             generators.read(watched))
        elif outer and records and own.loaders and own not in self._nested:
            self._nested.append(own)
        return item

    def _note_draws(self, records: List[Record], of_loaders: List[Any], before: List[Any],
                    after: List[Any]) -> None:
        """The states are those of on_host(), and then those of `of_loaders`."""
        changed = generators.keep_changed(before, after)
        for record in records if any(each is not None for each in changed) else ():
            if record.turn_states:
                states = generators.keep_changed(record.turn_states,
                                                 generators.read(record.list_generators()))
            else:
                states = [*changed[:3], *map(dict(zip(of_loaders, changed[3:])).get, record.generators)]
            record.note(states, self._has_opened or record.count == 1)

    def _fetch(self, iterator: Any, fetch: Callable[[], Any]) -> Any:
        def fetch_and_count() -> Any:
            self._fetching.append(iterator)
            try:
                batch = fetch()
                self._count_fetch(iterator, inner)
            finally:
                self._fetching.pop()
            return batch

        self._show_life()  # No loop of an evaluation is followed.
        own = self._record(iterator)
        inner = None if own in self._pulling else own
        return self.pull([own], fetch_and_count, True)

    def _count_fetch(self, iterator: Any, inner: Optional[Record]) -> None:
        """One pull of a zip advances its sources in turn, and a restore may advance each of them alone. So a
        batch counts only for the source that has loaded it, and the next ones begin with the present chance.

        `inner` is the loader's record, unless the loader is such a source itself.
        """
        key, waiting = id(iterator._dataset), []
        self._record(iterator).takers = [record.number for record in self._pulling]
        for record in self._pulling:
            if record.is_idle(self._fetching):
                waiting.append(record)
                continue
            waiting = waiting if record is inner else []
            record.fetches[key] = record.fetches.get(key, 0) + 1
            if key not in record.loaders or record.loaders[key]() is not iterator:
                record.meet_loader(iterator)
            record.most_ahead = max(record.most_ahead, record.fetches[key] - record.count - 1)
            if record.most_ahead > 0 and loaders.stream_of(iterator) is not None:
                self.loaders.remember_states(iterator)
        for record in waiting if not self.loaders.to_skip else ():
            record.turn_states = generators.read(record.list_generators())

    @staticmethod
    def _generators_of(source: Any) -> List[Any]:
        """The first five are those that copies of format 1 have."""
        owners = (source, getattr(source, "sampler", None)) if isinstance(source, DataLoader) else ()
        return [*generators.on_host(), *(getattr(each, "generator", None) for each in owners),
                *find_draws(source)[0]]

    def _open(self, source: Any, make: Callable[[], Any], is_plain_loader: bool = False) -> Any:
        is_needed = is_plain_loader or not self._pulling and type(source) not in _CONTAINERS
        states = generators.read(self._generators_of(source)) if is_needed else None
        epochs = [each.epoch for each in find_draws(source)[1]]
        iterator = make()
        self._has_opened = True
        if iterator is not source and kind_of(type(iterator)) is Kind.ITERATOR:
            record = self._find(iterator)
            is_reset = is_plain_loader or is_loader_iterator(iterator) and iterator._num_yielded == 0
            if is_reset or not record or record.count == 0:  # Otherwise all epochs share it.
                record = self._add(iterator, source)
                record.opening, record.is_plain_loader = (states, epochs), is_plain_loader
                if is_loader_iterator(iterator) and isinstance(source, DataLoader):
                    loaders.note_loader(iterator, source)
                    record.meet_loader(iterator)
        return iterator

    def _next(self, plain: Callable[..., Any], iterator: Any, *default: Any) -> Any:
        if len(default) > 1 or is_loader_iterator(iterator) or not hasattr(type(iterator), "__next__") \
                or kind_of(type(iterator)) not in (Kind.ITERATOR, Kind.CALLS):
            return plain(iterator, *default)
        try:
            return self.pull(self._records_of(iterator), functools.partial(plain, iterator),
                             type(iterator) not in _PLAIN)
        except StopIteration:
            if default:
                return default[0]
            raise

    def _iter(self, plain: Callable[..., Any], source: Any, *more: Any) -> Any:
        if more or type(source).__dict__.get("__iter__") is DataLoader.__iter__:
            return plain(source, *more)
        return self._open(source, lambda: plain(source))

    def counted(self, function: Any) -> Any:
        hook = self._next if function is builtins.next else self._iter if function is builtins.iter else None
        return functools.partial(guard.SAVING.around, hook, function) if hook else function

    def follow(self, loop: Any, items: Any) -> None:
        iterator = loop.iterator
        if type(iterator) in _PLAIN and iterator is not items:
            return
        sources = sources_of(iterator) if iterator is items else []
        if sources and all(type(each) in _PLAIN and not self._find(each) for each in sources):
            return
        shared = [self._record(each) for each in sources if kind_of(type(each)) is Kind.ITERATOR
                  and (type(each) not in _PLAIN or self._find(each))]
        own = Record(iterator, self.step, items if iterator is not items else None)
        loop.pulls = LoopPulls(self, loop, [own, *shared])

    # ---- copying

    def _is_taker(self, record: Record, loader: Any) -> bool:
        """A wrapper may outlive its use of a loader. A restore must not resume the workers at its place."""
        own = self._find(loader)
        return not own or not own.takers or record.number in own.takers

    def describe_record(self, record: Record) -> Dict[str, Any]:
        ahead, loader, stream = record.ahead(), record.loader(), []
        if (
            ahead == record.most_ahead
            and record.loader_count == 1
            and loader is not None
            and loaders.stream_of(loader) is not None
        ):
            stream = self.loaders.stream_state(loader, ahead)
        is_bare = not (record.fetches or record.outer or record.has_ended) and record.count > 0 \
            and loaders.has_state(record.origin)
        return {"count": record.count, "notes": list(record.notes.items()), "stream": stream,
                "epochs": list(record.epochs.items()), "trains": record.trains,
                "teams": [team.describe(each) if team and self._is_taker(record, each) else None
                          for each, team in _list_teams(record)],
                "shared": self.loaders.read_shared() if any(dict(_list_teams(record)).values()) else [],
                "ahead": ahead if record.is_indexed or stream else None, "has_ended": record.has_ended,
                "bare_stream": [record.origin.state_dict()] if is_bare else []}

    def _twins(self, step: int, name: str) -> List[Record]:
        return [each for each in self._records.values()
                if (each.step, each.name) == (step, name) and each.get() is not None]

    def list_replayed(self, loops: List[Any], has_later: bool) -> List[Any]:
        """Unless `has_later`, this leaves out the iterators that have begun after step 1."""
        return [*(each.iterator for each in loops if has_later or each.steps_before == 0),
                *self.threads.list_producers_variables(),
                *(each.get() for each in self._records.values()
                  if (has_later or each.step == 0) and self._is_replayed(each, loops))]

    def _is_made_by_outer(self, record: Record, loops: List[Any]) -> bool:
        return any(each and self._is_replayed(each, loops) and not (each.trains or each.has_ended)
                   for each in (maker() for maker in record.makers))

    def _is_made_on_the_way(self, record: Record, loops: List[Any]) -> bool:
        """A new start runs the head and the first step of each running loop, and skips the others."""
        return bool(self.is_of_baseline(record.get())) or self._is_made_by_outer(record, loops) or any(
            record.step == loop.steps_before or loop.pulls and record in loop.pulls.records for loop in loops)

    def _is_replayed(self, record: Record, loops: List[Any]) -> bool:
        """Outside of a running loop, a wrapper such as zip is copied by its protocol, and an object by its
        fields. An iterator that a new start will lack, and has no call for, goes by its protocol too."""
        iterator = record.get()
        if any(loop.iterator is iterator for loop in loops if iterator is not None):
            return True
        has_protocol = not record.has_ended if type(iterator) is GeneratorType else \
            kind_of(type(iterator)) is Kind.ITERATOR and not is_loader_iterator(iterator)
        if has_protocol and record.origin is None \
                and not (record.trains or self._is_made_on_the_way(record, loops)):
            return False
        return type(iterator) not in TRANSPARENT and kind_of(type(iterator)) in (Kind.ITERATOR, Kind.CALLS)

    def describe(self, loops: List[Any], iterator: Any) -> Optional[Dict[str, Any]]:
        """`loops` are the running ones."""
        record = self._find(iterator)
        if not record or not self._is_replayed(record, loops):
            return None
        if _is_indexed_loader(iterator) and iterator._num_yielded > record.count:  # by another thread
            record.count, record.outer, record.is_indexed = iterator._num_yielded, 0, False
        return {
            **self.describe_record(record),
            "step": record.step,
            "name": record.name,
            "origin": record.origin,
            "ordinal": record.ordinal,
            "is_nested": record.outer is not None,
            "is_made_by_outer": self._is_made_by_outer(record, loops),
            "count_before_outer": record.count_before_outer,
            "is_plain_loader": record.is_plain_loader,
            "opening": record.opening and record.opening[0],
            "opening_epochs": record.opening[1] if record.opening else [],
        }

    # ---- restoring

    def find_again(self, saved: Dict[str, Any], of_baseline: Any) -> Any:
        """Returns this start's iterator for a saved one, or ABSENT if that has to be made again."""
        if saved["bare_stream"]:
            return ABSENT
        if of_baseline is not ABSENT:
            record = self._find(of_baseline)
            is_reused = record and is_loader_iterator(of_baseline) and record.step != saved["step"] \
                and not saved["has_ended"]
            return ABSENT if is_reused else of_baseline
        twins = self._twins(saved["step"], saved["name"])
        twins = twins[saved["twin"]:] if "twin" in saved else \
            [each for each in twins if each.ordinal == saved["ordinal"]]  # Format 1 counts the living ones.
        return twins[0].get() if twins else ABSENT

    def make_again(self, saved: Dict[str, Any], origin: Any) -> Any:
        """An outer iterator makes its inner ones again, and leaves them in their variables."""
        if origin is None or origin is ABSENT or saved.get("is_made_by_outer", saved["is_nested"]) \
                or saved.get("trains"):
            return ABSENT
        if saved["bare_stream"]:
            self.pending.append(lambda: origin.load_state_dict(saved["bare_stream"][0]))
            iterator = loaders.resumed(origin)
            self._add(iterator, origin).count = saved["count"]
        elif type(origin) is tuple and len(origin) == 2 and callable(origin[0]) and type(origin[1]) is dict:
            iterator = origin[0](**origin[1])
        else:
            generators.write(self._generators_of(origin), saved["opening"] or [])
            _set_epochs(find_draws(origin)[1], saved.get("opening_epochs", []))
            iterator = loaders.open_plainly(origin) if saved.get("is_plain_loader") else \
                self._iter(iter, origin)
        record = self._record(iterator)
        record.step, record.ordinal = saved["step"], saved.get("ordinal", 0)
        return iterator

    def advance(self, iterator: Any, saved: Dict[str, Any]) -> None:
        """Call this for nested iterators last, since the outer ones may bring them to their places."""
        records = self._records_of(iterator)
        if saved["is_nested"] and _is_indexed_loader(iterator):
            self.threads.settle()
            records[0].count = iterator._num_yielded
        if saved.get("trains") or saved["is_nested"] and records[0].count > saved["count"]:
            return
        if saved["has_ended"] and is_loader_iterator(iterator) and iterator._persistent_workers:
            self._resume_workers(records[0], saved)  # The next epoch begins by dropping what is left.
            return
        self._advance(iterator, records, saved)
        if saved["has_ended"]:
            self._next(next, iterator, None)

    def approach(self, iterator: Any, saved: Dict[str, Any]) -> None:
        """Brings a nested iterator to where its present outer one has found it."""
        records, count = self._records_of(iterator), saved.get("count_before_outer", 0)
        if records[0].count < count and not saved["has_ended"]:
            self._advance(iterator, records, {
                **saved, "count": count, "stream": [], "teams": [], "shared": [],
                "ahead": None if saved["stream"] else saved["ahead"]})

    def _resume_workers(self, record: Record, saved: Dict[str, Any]) -> None:
        for (iterator, team), described in zip(_list_teams(record), saved.get("teams", ())):
            has_ended = saved["has_ended"] and record.get() is iterator
            # A careful start has loaded each batch, and loading some again would repeat their writes.
            if team and described and (self.loaders.stand_ins is not None
                                       or iterator._persistent_workers and (has_ended or not team.writes)):
                team.resume(iterator, described, has_ended)
        self.loaders.release_workers()

    def skip(self, loop: Any, saved: Optional[Dict[str, Any]], turn: int) -> None:
        """`loop.turn` items are taken already."""
        if not loop.pulls or not saved:
            count = turn - loop.turn
            items = iter(_taker(loop.iterator), self) if type(loop.iterator) is map else loop.iterator
            if count > 0 and next(itertools.islice(items, count - 1, None), self) is self:
                raise Mismatch(f"the loop {loop.site} has fewer than {turn} items in this start")
        elif saved["bare_stream"]:
            record, state = loop.pulls.records[0], saved["bare_stream"][0]
            self.pending.append(lambda: record.origin.load_state_dict(state))
            loop.iterator, record.count = loaders.resumed(record.origin), turn
        else:
            self._advance(loop.iterator, loop.pulls.records, {**saved, "count": turn})

    def _advance(self, iterator: Any, records: List[Record], saved: Dict[str, Any]) -> None:
        record, goal, ahead, notes = records[0], saved["count"], saved["ahead"], dict(saved["notes"])
        epochs = dict(saved.get("epochs", ()))
        if saved.get("trains"):  # yields.py hands out stand-ins.
            ahead, notes, epochs, record.trains = None, {}, {}, True
        if record.count > goal:
            raise Mismatch(
                f"this start has taken {record.count} items from {record.name}, and the first {goal}"
            )
        if ahead is not None and self.loaders.stand_ins is not None and record.count < goal - ahead:
            if saved["stream"] and record.loader() is None:
                self._take_until(iterator, records, record.count + 1, notes, epochs)
            self.loaders.begin_skipping(goal - ahead - record.count)
            self._take_until(iterator, records, goal - ahead, notes, epochs)
            if not self.loaders.end_skipping():
                raise Mismatch(f"{record.name} keeps the batches of its loader, so they cannot be skipped")
            for each in self._records.values():  # Skipping leaves out the records of nested loaders.
                loader = each.get()
                if _is_indexed_loader(loader):
                    each.count = each.fetches[id(loader._dataset)] = loader._num_yielded
            for each in records:
                each.fetches = dict.fromkeys(each.fetches, each.count + ahead)
            self.loaders.write_shared(saved.get("shared", ()))
            if saved["stream"]:
                self.pending.append(lambda: self.loaders.resume_stream(record.loader(), *saved["stream"]))
                if ahead > 0 or loaders.team_of(record.loader()):
                    self.pending.pop()()
        if ahead is not None:
            self._resume_workers(record, saved)
        self._take_until(iterator, records, goal, notes, epochs)
        record.notes, record.epochs = notes, epochs

    def _take_until(self, iterator: Any, records: List[Record], goal: int, notes: Dict[int, Any],
                    epochs: Dict[int, Any]) -> None:
        record, tell_s = records[0], time.monotonic() + _PROGRESS_S
        while record.count < goal:
            if record.count in notes:
                generators.write(record.list_generators(), notes[record.count][1])
            since = max((each for each in epochs if each <= record.count), default=0)
            _set_epochs(record.samplers, epochs.get(since, []))  # A load may have brought a later epoch.
            end = min(each for each in (goal, record.count + _RUN, *notes, *epochs) if each > record.count)
            if not self._take_run(iterator, records, end - record.count if self.loaders.to_skip else 1):
                raise Mismatch(f"{record.name} ends after {record.count} items, and had {goal} in the first "
                               "start")
            if time.monotonic() > tell_s:
                tell_s = time.monotonic() + _PROGRESS_S
                self._show_life()
                self._tell(f"reading the data again up to the saved position: item {record.count} of {goal}")

    def _take_run(self, iterator: Any, records: List[Record], count: int) -> bool:
        """As so many calls of pull() without notes, in less time. False: the iterator has ended."""
        loaders, take, self._pulling = self.loaders, self._with_feeds(records, _taker(iterator)), records
        try:
            for _ in range(count):
                take()
                loaders.to_skip -= loaders.to_skip > 0
                for record in records:
                    record.count += 1
        except (StopIteration, queue.Empty):
            return False
        finally:
            self._pulling = []
        return True
