"""Lets a person's edit take effect where the saved state would overrule it (doc/users/reference/edits.md)."""
import contextlib
import os
import weakref
import zlib
from typing import Any, Dict, List, Optional

import torch

from .._torch.rates import list_groups, take_edits
from . import files, guard

_MOST_OPTIMIZERS, _MOST_FILES, _MOST_FILE_BYTES = 64, 64, 1 << 20


def _is_number(value: Any) -> bool:
    return all(isinstance(each, (int, float)) for each in (value if type(value) is tuple else (value,)))


class Rates:
    """Knows the *base rates* that the script has given to its optimizers.

    An optimizer is known by the step of its first update, and by its number among the first updates of that
    step. A new start makes some optimizers at other steps than the first start, and those match none.
    """

    def __init__(self, count_steps: Any) -> None:
        self.saved: Dict[str, List[Optional[float]]] = {}  # goes into each manifest
        self.settings: Dict[str, str] = {}  # all plain options of the groups that the setup has added
        self._count_steps, self._groups = count_steps, 0
        self._given: Any = weakref.WeakKeyDictionary()  # the rate of each group, as it was added
        self._updated: Dict[str, Any] = {}
        guard.SAVING.replace(torch.optim.Optimizer, "add_param_group", self._add_group)

    def _add_group(self, plain: Any, optimizer: Any, *arguments: Any, **options: Any) -> None:
        plain(optimizer, *arguments, **options)
        self._given.setdefault(optimizer, []).extend(each.get("lr") for each in list_groups(optimizer)[-1:])
        for group in list_groups(optimizer)[-1:] if self._count_steps() == 0 else ():
            self.settings.update((f"{name} of parameter group {self._groups}", repr(value))
                                 for name, value in group.items() if _is_number(value))
            self._groups += 1

    def note_update(self, optimizer: Any) -> None:
        given = self._given.pop(optimizer, None)
        if given is None:
            return
        step = f"{self._count_steps()}/"
        key = step + str(sum(each.startswith(step) for each in self.saved))
        bases = [group.get("initial_lr", rate) for group, rate in zip(list_groups(optimizer), given)]
        self.saved[key] = [each if isinstance(each, (int, float)) else None for each in bases]
        self._updated[key] = weakref.ref(optimizer)
        for old in [each for each, weak in self._updated.items() if weak() is None][:-_MOST_OPTIMIZERS]:
            del self.saved[old], self._updated[old]

    def take_edits(self, saved: Dict[str, List[Optional[float]]]) -> List[str]:
        """Call this once the state is loaded. Returns a text for each rate that the person has edited."""
        texts = []
        for key, olds in saved.items():
            optimizer = self._updated[key]() if key in self._updated else None
            texts += take_edits(optimizer, olds, self.saved[key]) if optimizer else []
        return texts


def _read(path: str) -> Optional[bytes]:
    with contextlib.suppress(OSError):
        if os.path.isfile(path) and os.path.getsize(path) <= _MOST_FILE_BYTES:
            with open(path, "rb") as file:
                return file.read()
    return None


class SetupFiles:
    """Knows the small files that the setup has written, such as a config.json.

    A repeated setup changes no file. But after an edit, a file that only the setup writes has to be its own.
    """

    def __init__(self) -> None:
        self.saved: Dict[str, int] = {}  # the checksums, which go into each manifest
        self._written: Dict[str, bytes] = {}

    def end_setup(self, keeps_bytes: bool) -> None:
        """Call this before the first gradient, since the files of step 1 belong to the training."""
        open_paths = files.list_open()
        for path in [each for each in files.written() if each not in open_paths][:_MOST_FILES]:
            if (data := _read(path)) is not None:
                self.saved[path] = zlib.crc32(data)
                self._written.update({path: data} if keeps_bytes else {})

    def take_edits(self, saved: Dict[str, int]) -> None:
        """Call this once the files are real. One that has changed since the setup stays as it is."""
        for path, data in self._written.items():
            real = _read(path)
            is_new = path not in saved and not os.path.lexists(path)
            if is_new or real is not None and real != data and zlib.crc32(real) == saved.get(path):
                os.makedirs(os.path.dirname(path), exist_ok=True)
                with open(path, "wb") as file:
                    file.write(data)
        self._written = {}


class Edits:
    """`start` is the Start of this rank. A person's start begins a new *edition* of the task's inputs."""

    def __init__(self, start: Any, count_steps: Any) -> None:
        self.rates, self._files, self._start = Rates(count_steps), SetupFiles(), start
        self.has_new_rate = False

    @guard.FILES.guarded
    def end_setup(self) -> None:
        self._files.end_setup(self._start.may_be_edited)

    def describe(self) -> Dict[str, Any]:
        return {"edition": self._start.edition, "rates": self.rates.saved, "setup_files": self._files.saved,
                "optimizer_settings": self.rates.settings}

    def refuse_other_settings(self) -> None:
        """A start that no person has begun takes no edit. The noise of a GPU would hide this one."""
        saved = {} if self._start.may_be_edited else self._start.manifest.get("optimizer_settings", {})
        # A repeated setup may skip an optimizer along with its cached result, which shifts the numbers.
        for name, new in self.rates.settings.items() if saved.keys() == self.rates.settings.keys() else ():
            if new != saved[name]:
                self._start.doubts.refuse("the setup has made another optimizer than in the first start: "
                                          f"{name} is {new}, and was {saved[name]}")

    def take(self, manifest: Dict[str, Any]) -> None:
        """Call this once the state is loaded."""
        if not self._start.may_be_edited:
            self._files.saved = manifest.get("setup_files", {})
            return
        for text in self.rates.take_edits(manifest["rates"]):
            self.has_new_rate = True
            self._start.warn(text)
        self._files.take_edits(manifest["setup_files"])
