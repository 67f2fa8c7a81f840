"""Computes gathered metrics after the step, so that they cost no second pass (see exchange.py).

A gather returns a Deferred, which notes each operation on it as a formula. The formulas travel with the
step's sum, and are then evaluated on the values of all ranks. A branch on a Deferred follows the rank's own
value, and is checked afterwards. Any other use of the value spoils the tape, and the step needs passes.
"""
import operator
from typing import Any, Callable, Dict, List, Tuple

from .._values.copies import map_leaves

_METHODS = ("sum", "mean", "nanmean", "min", "max", "item", "float", "detach", "cpu")
_OPERATORS = ("add", "sub", "mul", "truediv", "floordiv")
_COMPARISONS = ("lt", "le", "gt", "ge", "eq", "ne")


class Formula:
    """An operation on numbers and other formulas. "gather" has the number of a call."""

    def __init__(self, name: str, *operands: Any) -> None:
        self.name, self.operands = name, operands


def _apply(name: str, operands: List[Any]) -> Any:
    return getattr(operands[0], name)() if name in _METHODS else getattr(operator, name)(*operands)


class Tape:
    """The deferred gathers of one rank in one step."""

    def __init__(self) -> None:
        self._record: Dict[str, Any] = {"sent": [], "branches": [], "is_spoiled": False}

    def gather(self, tensor: Any, guess: Callable[[Any], Any]) -> "Deferred":
        """Stands for the tensors of all ranks, joined. Formulas run on the host, and wait for no GPU."""
        self._record["sent"].append(own := tensor.detach().to("cpu", copy=True))
        self._record["device"] = str(tensor.device)
        return Deferred(self._record, Formula("gather", len(self._record["sent"]) - 1), guess(own))

    def dump(self) -> Dict[str, Any]:
        """The record for Gathered."""
        return self._record


class Deferred:
    """A tensor or a number that depends on other ranks. It is pickled as its formula."""

    def __init__(self, record: Dict[str, Any], formula: Formula, guess: Any) -> None:
        self._record, self._formula, self._guess = record, formula, guess

    def __reduce__(self) -> Tuple[Any, ...]:
        return Formula, (self._formula.name, *self._formula.operands)

    def _spoil(self) -> Any:
        self._record["is_spoiled"] = True
        return self._guess.to(self._record["device"]) if hasattr(self._guess, "to") else self._guess

    def _derive(self, name: str, *operands: Any) -> Any:
        if not all(isinstance(each, (Deferred, int, float)) for each in operands):
            return _apply(name, _spoiled(list(operands)))
        return Deferred(self._record, Formula(name, *(getattr(each, "_formula", each) for each in operands)),
                        _apply(name, [getattr(each, "_guess", each) for each in operands]))

    def __getattr__(self, name: str) -> Any:
        def method(*arguments: Any, **options: Any) -> Any:
            return getattr(self._spoil(), name)(*arguments, **options) if arguments or options \
                else self._derive(name, self)

        getattr(self._guess, name)  # A mere hasattr() spoils nothing.
        return method if name in _METHODS else getattr(self._spoil(), name)

    def __bool__(self) -> bool:
        self._record["branches"].append((self._formula, bool(self._guess)))
        return bool(self._guess)

    @classmethod
    def __torch_function__(cls, function: Any, _types: Any, arguments: Any = (), options: Any = None) -> Any:
        return function(*_spoiled(arguments), **_spoiled(options or {}))


def _spoiled(value: Any) -> Any:
    return map_leaves(value, lambda each: each._spoil() if isinstance(each, Deferred) else each)


def _define_operators() -> None:
    for name in (*_OPERATORS, *_COMPARISONS):
        setattr(Deferred, f"__{name}__", lambda self, other, name=name: self._derive(name, self, other))
    for name in _OPERATORS:
        setattr(Deferred, f"__r{name}__", lambda self, other, name=name: self._derive(name, other, self))
    for name in "float int index len iter getitem format repr round neg abs pow rpow mod rmod".split():
        setattr(Deferred, f"__{name}__",
                lambda self, *more, name=name: getattr(self._spoil(), f"__{name}__")(*_spoiled(more)))


_define_operators()


class Gathered:
    """The tapes of all ranks. `join` makes one tensor of the ranks' tensors."""

    def __init__(self, records: List[Dict[str, Any]], join: Callable[[List[Any]], Any]) -> None:
        self._records = records
        self._values = [join(list(each)) for each in zip(*(record["sent"] for record in records))]

    def is_valid(self) -> bool:
        """Whether each rank has done what it would have done with the true values."""
        return all(not record["is_spoiled"] and len(record["sent"]) == len(self._values)
                   and all(bool(self._evaluate(formula)) == taken for formula, taken in record["branches"])
                   for record in self._records)

    def _evaluate(self, value: Any) -> Any:
        if not isinstance(value, Formula):
            return value
        if value.name == "gather":
            return self._values[value.operands[0]]
        return _apply(value.name, list(map(self._evaluate, value.operands)))

    def resolve(self, value: Any) -> Any:
        """A nested value with the result in place of each formula."""
        return map_leaves(value, self._evaluate) if self._values else value
