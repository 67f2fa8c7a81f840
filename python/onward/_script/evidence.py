"""Finds the loops of the user's own files that train. All other code stays as the user has written it.

A file is judged together with all of the user's files that it imports, also those that have not run yet.
flows.py reads each file, and has the terms. A loop that is left out wrongly costs a restart (updates.py).
"""
import collections
import contextlib
import functools
import importlib.machinery
import importlib.util
import os
from typing import Dict, FrozenSet, Iterable, Iterator, List, NamedTuple, Set, Tuple

from .._variables.ownership import is_own_file
from . import cache, flows
from .flows import (CALL, DRIVER, FIT, GRADIENT, ITERATOR, LASTING, NAME, NEW, PULL, UNKNOWN, UPDATE, File,
                    Position)

_MOST_FOLDERS_UP = 3  # Scripts add the folders around them to sys.path.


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


class Project:
    """The files that have been read so far."""

    def __init__(self) -> None:
        self._files: Dict[str, File] = {}
        self._marks: Dict[Tuple[str, bytes], Marks] = {}
        self._flows: Dict[str, List[str]] = collections.defaultdict(list)
        self._rules: Dict[str, List[str]] = collections.defaultdict(list)
        self._homes: Dict[str, str] = {}
        self._defined: Set[str] = set()
        self._names: Set[str] = set()  # the facts of the kinds NAME and DRIVER that some call has
        self._sources: Dict[str, bytes] = {}

    def _add(self, path: str, source: bytes, keep: cache.Keep) -> None:
        self._sources[path] = source
        file = self._files[path] = File(*keep(path, "flows", source, lambda: flows.read(source, path)))
        for whole, part in ((self._flows, file.flows), (self._rules, file.rules)):
            for key, targets in part.items():
                whole[key] += targets
        self._homes.update(file.homes)
        self._defined |= file.defined
        self._names.update(fact for facts in (file.rules, *file.loops.values()) for fact in facts
                           if fact[0] in (NAME, DRIVER))
        vars(self).pop("_facts", None)

    def _add_with_imports(self, path: str, source: bytes, keep: cache.Keep) -> None:
        self._add(path, source, keep)
        importers = [path]
        for importer in importers:
            for each in _list_imported(importer, self._files[importer]):
                if each not in self._sources:
                    # Python tells the user of a bad file, if the script ever imports that file.
                    with contextlib.suppress(OSError, SyntaxError, ValueError, RecursionError):
                        loader = importlib.machinery.SourceFileLoader("", each)
                        self._add(each, loader.get_data(each), cache.keep)
                        importers.append(each)

    def _conclude(self, given: Iterable[str]) -> Set[str]:
        found = set(given)
        waiting = list(found)
        for fact in waiting:
            letter, key = fact[0], fact[1:]
            targets = self._flows.get(key, ()) if letter in (CALL, PULL, ITERATOR, LASTING) else ()
            new = {*self._rules.get(fact, ()), *(letter + each for each in targets)} - found
            found |= new
            waiting += new
        return found

    @functools.cached_property
    def _facts(self) -> Tuple[Set[str], Set[str]]:
        """Returns what follows from gradients alone, and what follows from all evidence."""
        names = [each for each in self._names if each[1:] not in self._defined
                 and (each[0] == NAME or GRADIENT not in self._defined)]
        facts = self._conclude([GRADIENT, FIT, UPDATE, ITERATOR + NEW, *names])
        lasting = [LASTING + fact[1:] for fact in facts
                   if fact[0] == ITERATOR and (fact[1] == "." or self._homes.get(fact[1:]) in facts)]
        return self._conclude([GRADIENT, FIT]), facts | self._conclude([LASTING + UNKNOWN, *lasting])

    def mark(self, path: str, source: bytes, keep: cache.Keep) -> Marks:
        """A file keeps its first marks, since a restore looks for a function in the code of its module."""
        if (path, source) not in self._marks:
            if self._sources.get(path) != source:
                self._add_with_imports(path, source, keep)
            file, (sure, likely) = self._files[path], self._facts
            # A comprehension that is followed keeps its items as state, so it needs the better evidence.
            self._marks[path, source] = Marks(*(
                frozenset(place for place, causes in places.items() if not facts.isdisjoint(causes))
                for places, facts in ((file.loops, likely), (file.makers, sure), (file.takers, likely))))
        return self._marks[path, source]
