"""Finds the loops of the user's own files that train. All other code stays as the user has written it.

A file is judged together with all of the user's files that it imports, also those that have not run yet.
flows.py reads each file, and has the terms. A loop that is left out wrongly costs a restart (updates.py).
"""
import contextlib
import functools
import importlib.machinery
import importlib.util
import os
from typing import Dict, FrozenSet, Iterable, Iterator, List, NamedTuple, Set, Tuple

from .._variables.ownership import is_own_file
from . import cache, flows
from .flows import (CALL, DRIVER, FIT, GRADIENT, ITERATOR, LASTING, LOOKUP, NAME, NEW, PULL, UNKNOWN, UPDATE,
                    File, Position)

_MOST_FOLDERS_UP = 3  # Scripts add the folders around them to sys.path.
# Of files that the script has not imported yet. A library's checkout names far more than any script uses.
_MOST_AHEAD_BYTES = 4 << 20
_FLOWING = (CALL, PULL, ITERATOR, LASTING)


class Marks(NamedTuple):
    """The positions in one file that rewriting.py has to change. flows.File describes the fields."""
    loops: FrozenSet[Position]
    makers: FrozenSet[Position]
    takers: FrozenSet[Position]


@functools.lru_cache(maxsize=None)
def _find_file(stem: str) -> str:
    """Returns the user's own file for a module's path without its ending, or ""."""
    return next((path for path in (stem + ".py", stem + "/__init__.py")
                 if os.path.isfile(path) and is_own_file(path)), "")


@functools.lru_cache(maxsize=None)
def _find_roots(package: str, folder: str) -> List[str]:
    """Returns the folders that may have a package or module of the user's. `folder` has its importer."""
    with contextlib.suppress(ImportError, ValueError, AttributeError):
        if spec := importlib.util.find_spec(package):
            paths = spec.submodule_search_locations or [spec.origin or ""]
            return [os.path.dirname(each) for each in paths if os.path.isabs(each) and is_own_file(each)]
    around = [os.path.normpath(folder + "/.." * count) for count in range(_MOST_FOLDERS_UP)]
    return [*around, *(each + "/src" for each in around)]


def _list_imported(path: str, file: File) -> Iterator[str]:
    folder = os.path.dirname(path)
    for dots, module in file.imports:
        names = module.split(".")
        roots = [os.path.normpath(folder + "/.." * (dots - 1))] if dots else _find_roots(names[0], folder)
        yield from filter(None, (_find_file(os.path.join(root, *names[:count + 1]))
                                 for root in roots for count in range(len(names))))


def _select(places: Dict[Position, List[str]], facts: List[Set[str]]) -> FrozenSet[Position]:
    return frozenset(place for place, causes in places.items()
                     if not all(each.isdisjoint(causes) for each in facts))


class _Facts:
    """All that follows from the given facts, except by way of facts with the letter `left_out`."""

    def __init__(self, graph: File, left_out: str, *given: str) -> None:
        self.found, self._graph, self._left_out = set(given), graph, left_out

    def _list_results(self, fact: str, file: File) -> Iterator[str]:
        letter, key = fact[0], fact[1:]
        yield from file.rules.get(fact, ())
        if letter in _FLOWING:
            yield from (letter + each for each in file.flows.get(key, ()))
        if letter == ITERATOR and (key[0] == "." or self._graph.homes.get(key) in self.found):
            yield LASTING + key
        elif letter == ITERATOR and key in self._graph.homes:  # Its function may yet turn out to train.
            self._graph.rules[self._graph.homes[key]].append(LASTING + key)

    def conclude(self, facts: Iterable[str]) -> None:
        waiting = list(facts)
        for fact in waiting:
            if fact not in self.found and fact[0] != self._left_out:
                self.found.add(fact)
                waiting += self._list_results(fact, self._graph)

    def add(self, file: File) -> None:
        """The graph has the file already."""
        causes = self.found.intersection([*file.rules, *(letter + key for key in file.flows
                                                         for letter in _FLOWING)])
        self.conclude([result for cause in causes for result in self._list_results(cause, file)])


class Project:
    """The files that have been read so far."""

    def __init__(self) -> None:
        self._graph = flows.begin_file()
        self._sure = _Facts(self._graph, LASTING, GRADIENT, FIT)
        self._likely = _Facts(self._graph, PULL, GRADIENT, FIT, UPDATE, LOOKUP, ITERATOR + NEW,
                              LASTING + UNKNOWN)
        self._names: Set[str] = set()  # the facts of the kinds NAME and DRIVER that new files ask for
        self._files: Dict[str, Tuple[int, File]] = {}  # with the hash of the source, and without the graph
        self._marks: Dict[Tuple[str, int], Marks] = {}
        self._ahead_bytes = 0

    def _add(self, path: str, source: bytes, keep: cache.Keep) -> None:
        file, graph = File(*keep(path, "flows", source, lambda: flows.read(source, path))), self._graph
        self._files[path] = hash(source), file._replace(flows={}, rules={}, homes={}, defined=set())
        for whole, part in ((graph.flows, file.flows), (graph.rules, file.rules)):
            for key, targets in part.items():
                whole[key] += targets
        graph.homes.update(file.homes)
        graph.defined.update(file.defined)
        self._names.update(fact for facts in (file.rules, *file.loops.values()) for fact in facts
                           if fact[0] in (NAME, DRIVER))
        self._sure.add(file)
        self._likely.add(file)

    def _add_with_imports(self, path: str, source: bytes, keep: cache.Keep) -> None:
        self._add(path, source, keep)
        importers = [path]
        for importer in importers:
            for each in _list_imported(importer, self._files[importer][1]):
                if each not in self._files and self._ahead_bytes < _MOST_AHEAD_BYTES:
                    # Python tells the user of a bad file, if the script ever imports that file.
                    with contextlib.suppress(OSError, SyntaxError, ValueError, RecursionError):
                        imported = importlib.machinery.SourceFileLoader("", each).get_data(each)
                        self._ahead_bytes += len(imported)
                        self._add(each, imported, cache.keep)
                        importers.append(each)
        defined = self._graph.defined
        self._likely.conclude(each for each in self._names
                              if each[1:] not in defined and (each[0] == NAME or GRADIENT not in defined))
        self._names.clear()

    def mark(self, path: str, source: bytes, keep: cache.Keep) -> Marks:
        """A file keeps its first marks, since a restore looks for a function in the code of its module."""
        if (path, hash(source)) not in self._marks:
            if path not in self._files or self._files[path][0] != hash(source):
                self._add_with_imports(path, source, keep)
            file, sure = self._files[path][1], [self._sure.found]
            likely = [*sure, self._likely.found]
            # A comprehension that is followed keeps its items as state, so it needs the better evidence.
            self._marks[path, hash(source)] = Marks(
                _select(file.loops, likely), _select(file.makers, sure), _select(file.takers, likely))
        return self._marks[path, hash(source)]
