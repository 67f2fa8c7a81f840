"""How far a walk over a program's variables looks."""
import contextlib
import sys
from types import FunctionType, MethodType, ModuleType
from typing import Any, Container, Dict, Iterator, Optional, Set, Tuple

import torch

from .._ranks.world import FRAMEWORKS
from .._torch import torch_private
from . import arrays, choices, fields, insides, names, settings
from .fields import is_flat, items_of
from .ownership import is_own_file, is_own_module
from .rows import cached
from .rules import CONTAINERS, SCALARS, Kind, kind_of
from .shells import shell_row
from .trainer_types import is_kept_apart, is_process_bound, is_trainer_part, kind_for_trainers


@contextlib.contextmanager
def undisturbed() -> Iterator[None]:
    with settings.suspended(), torch_private.without_overrides():
        yield


@cached
def _shows_dictionary(kind: type) -> bool:
    return fields.has_only_dictionary(kind) and not shell_row(kind) and kind_of(kind) is not Kind.ARRAY


def _is_of_library(cache: Any) -> bool:
    """Such a cache is one of the library's globals, which a new process builds by itself."""
    return bool(names.own_name(cache)) and not is_own_module(sys.modules.get(cache.__module__))


class Sight:
    """Sees all that the script has not given to onward.ignore()."""
    # True: the items of a long container are constants, so a baseline notes only which item is where.
    has_constant_items = False
    # True: each object is copied, seen to be constant, or named. A restore may run code for that.
    is_complete = True
    kind_of = staticmethod(kind_of)

    def __init__(self) -> None:
        self.ignored: Container[int] = choices.ignored  # ids

    def kind(self, value: Any, is_new: bool = False) -> Kind:
        """`is_new`: the object is younger than the baseline, so another process may lack it."""
        if value is not None and id(value) in self.ignored:
            return Kind.ALONE
        if type(value) is insides.CACHE and _is_of_library(value):
            return Kind.ALONE
        kind = self.kind_of(type(value))
        is_own = kind is Kind.ALONE and not is_new and (
            is_own_module(value) or issubclass(type(value), type) and fields.is_own_class(value))
        return Kind.OBJECT if is_own else kind

    def fields(self, value: Any) -> Dict[str, Any]:
        """The result may be the object's own dictionary: do not change it."""
        if _shows_dictionary(type(value)):
            return object.__getattribute__(value, "__dict__")  # type: ignore[no-any-return]
        named, shell = fields.read(value), shell_row(type(value))
        if shell and shell.hidden:
            return {name: each for name, each in named.items() if name not in shell.hidden}
        if kind_of(type(value)) is Kind.ARRAY and type(owner := arrays.owner_of(value)).__name__ == "mmap":
            return {**named, "mapping": owner}  # The mapping has the array's bytes.
        hooks = issubclass(type(value), torch.Tensor) and torch_private.hooks_of(value)
        return {**named, **hooks} if hooks else named

    def young_fields(self, value: Any) -> Dict[str, Any]:
        """The fields by which an object that the baseline lacks is made."""
        return self.fields(value)

    def is_handle(self, value: Any) -> bool:
        """Whether a restore has to leave this young object in its variable."""
        return False

    def is_setup(self, value: Any, has_new_handle: bool) -> bool:
        """Whether an object has only prepared itself for its work, as it will in any other process."""
        return False


def package_of(kind: type) -> str:
    return str(kind.__module__).partition(".")[0]


class WorkerSight(Sight):
    """Sees only data, for the workers of one training. It takes the objects of whole packages for handles."""
    is_complete = False
    kind_of = staticmethod(kind_for_trainers)

    def fields(self, value: Any) -> Dict[str, Any]:
        return fields.read(value)

    def young_fields(self, value: Any) -> Dict[str, Any]:
        return fields.read(value)


class TrainerSight(WorkerSight):
    """Sees the user's objects around a trainer, and not the trainer's machinery.

    A newcomer takes the state before it has run a step, so it must not get a library's flags of lazy setups.
    """

    def __init__(self) -> None:
        super().__init__()
        self.ignored: Set[int] = set()
        self.owners: Dict[int, Container[str]] = {}  # the trainer's objects, with the fields to leave out

    def kind(self, value: Any, is_new: bool = False) -> Kind:
        kind = type(value)
        if id(value) in self.owners:
            return Kind.OBJECT
        if id(value) in choices.ignored or is_trainer_part(kind) or is_process_bound(kind):
            return Kind.ALONE
        if is_new and callable(value) and not isinstance(value, (torch.nn.Module, MethodType)):
            if kind is FunctionType and "<locals>" not in value.__qualname__:
                return Kind.OPAQUE
            if not fields.is_own_class(kind):
                return Kind.ALONE
        return super().kind(value, is_new)

    def fields(self, value: Any) -> Dict[str, Any]:
        named, kind = fields.read(value), type(value)
        left_out = self.owners.get(id(value))
        if isinstance(value, torch.nn.Module):
            is_foreign = left_out is None and package_of(kind) in FRAMEWORKS \
                and package_of(kind) != "torchmetrics"
            named = torch_private.changeable_fields(value, is_foreign)
        if left_out:
            named = {name: each for name, each in named.items() if name not in left_out}
        # The methods of a class that a function has defined may keep state in that function's variables.
        if "<locals>" in kind.__qualname__ and fields.is_own_class(kind):
            named = {**named, "__class__": kind}
        return named

    def is_handle(self, value: Any) -> bool:
        return type(value) not in SCALARS and self.kind(value, True) in (
            Kind.ALONE, Kind.OPAQUE, Kind.ITERATOR)

    def is_setup(self, value: Any, has_new_handle: bool) -> bool:
        return has_new_handle and id(value) not in self.owners and not is_own_module(value) \
            and not isinstance(value, (type, FunctionType, torch.nn.Module, torch.utils.data.Dataset)) \
            and not fields.is_own_class(type(value))

    def is_data(self, value: Any, above: Optional[Tuple[int, ...]] = None) -> bool:
        """Whether a copy of it means the same in another process: it holds no handle, model or function."""
        kind, how = type(value), TrainerSight.kind(self, value, True)
        if how in (Kind.VALUE, Kind.CALLS) or kind.__name__ == "Deferred":
            return True
        if how is Kind.TENSOR:
            return kind is torch.Tensor and (above is None or value.grad_fn is None)
        if how is Kind.ARRAY:
            return bool(value.dtype.kind in "biufcSU")
        if how is not Kind.OBJECT or id(value) in (above or ()):
            return False
        if kind not in CONTAINERS and (kind.__module__ != "collections" or "User" in kind.__name__):
            if callable(value) or package_of(kind) in FRAMEWORKS or "<locals>" in kind.__qualname__ \
                    or isinstance(value, dict):
                return False
            above = above or ()  # A tensor within another object is pickled, and cannot take its graph along.
        inner = [*(value if isinstance(value, (dict, set, frozenset)) else ()), *(items_of(value) or ()),
                 *(() if kind in CONTAINERS else fields.read(value).values())]
        below = above if above is None else (*above, id(value))
        return is_flat(inner) or all(self.is_data(each, below) for each in inner)


class StepSight(TrainerSight):
    """Sees what onward can undo after a part without harm, and so no weights, buffers or metrics."""

    def __init__(self) -> None:
        super().__init__()
        self.packages: Set[str] = set()  # Their objects count as the user's own.
        self._are_data: Dict[int, Tuple[Any, bool]] = {}

    def forget(self) -> None:
        """Lets go of the libraries' objects that it has judged."""
        self._are_data.clear()

    def kind(self, value: Any, is_new: bool = False) -> Kind:
        how, kind = super().kind(value, is_new), type(value)
        if how is Kind.TENSOR:
            return how if kind is torch.Tensor and not value.requires_grad else Kind.ALONE
        if how is not Kind.OBJECT or isinstance(value, (type, ModuleType, *CONTAINERS)) \
                or id(value) in self.owners:
            return how
        if is_kept_apart(kind):
            return Kind.ALONE
        if kind is FunctionType:
            return how if is_own_file(value.__code__.co_filename) else Kind.ALONE
        if isinstance(value, torch.nn.Module) or fields.is_own_class(kind) \
                or package_of(kind) in self.packages:
            return how
        if id(value) not in self._are_data:  # Undoing half of an object with handles would break it.
            self._are_data[id(value)] = value, self.is_data(value)
        return how if self._are_data[id(value)][1] else Kind.ALONE

    def fields(self, value: Any) -> Dict[str, Any]:
        named = super().fields(value)
        if isinstance(value, torch.nn.Module):
            return {name: each for name, each in named.items() if name not in torch_private.TENSOR_TABLES}
        return named
