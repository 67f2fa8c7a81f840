"""The values that a program names in task.keep(): reads their state, and puts a state into them."""
import sys
import types
import weakref
from typing import Any, Callable, Dict, Iterator, List, Optional, Set, Tuple

from .._values import seeds
from . import frames

_PLAIN = (type(None), bool, int, float, complex, str, bytes, tuple, frozenset)
How = Dict[str, str]  # by the path of a value: "same" if it is the object that was named, or its class


def has_state_dict(value: Any) -> bool:
    """Whether it is a model, an optimizer, or the like."""
    return hasattr(value, "state_dict") and hasattr(value, "load_state_dict")


def _is_array(value: Any) -> bool:
    return hasattr(value, "shape") and hasattr(value, "dtype")


def _is_pytree(value: Any) -> bool:
    """Whether JAX can take it apart, as it can the states of Optax and Flax."""
    jax = sys.modules.get("jax")
    return bool(jax and value is not None and not jax.tree_util.all_leaves([value]))


def _children(value: Any) -> Iterator[Tuple[Any, Any]]:
    if isinstance(value, dict):
        yield from value.items()
    elif type(value) in (list, tuple):
        yield from enumerate(value)


def load_state_dict(target: Any, state: Any) -> None:
    """As target.load_state_dict(state), for a state that has passed through JSON."""
    torch = sys.modules.get("torch")
    if not torch or not isinstance(target, torch.nn.Module):
        target.load_state_dict(state)
        return
    # The state_dict() of a model has version numbers of its layers as well. load_state_dict() reads them.
    named = target.state_dict()
    own = dict(named)
    named.clear()
    named.update(state)
    try:
        target.load_state_dict(named)
    except RuntimeError:
        if own.keys() != state.keys():
            raise
        # A quantized layer saves its scales, and has no code to load them.
        unread = target.load_state_dict(named, strict=False).unexpected_keys
        for key in unread:
            own[key].copy_(state[key])
        loaded = target.state_dict()
        if not all(torch.equal(loaded[key].cpu(), state[key].cpu()) for key in unread):
            raise


class _Variable:
    """A named value. If the caller has it in a variable of that name, the value follows that variable."""

    def __init__(self, name: str, value: Any, frame: Optional[types.FrameType]) -> None:
        self._name, self._value = name, value
        self._frame: Optional[types.FrameType] = None  # of a local variable
        self._globals: Optional[Dict[str, Any]] = None
        scope = {} if not frame else frame.f_locals if name in frame.f_locals else frame.f_globals
        if frame and name in scope and scope[name] is value:
            self._frame, self._globals = (None, scope) if scope is frame.f_globals else (frame, None)
        self.is_followed = self._frame is not None or self._globals is not None

    def get(self) -> Any:
        scope = self._frame.f_locals if self._frame else self._globals or {}
        self._value = scope.get(self._name, self._value)
        return self._value

    def set(self, value: Any) -> None:
        self._value = value
        if self._globals is not None:
            self._globals[self._name] = value
        elif self._frame:
            frames.write(self._frame, {self._name: value})


class Values:
    """The result of task.keep(). Each kept value is an attribute, which can be assigned."""

    def __init__(self, variables: Dict[str, _Variable]) -> None:
        vars(self)["_variables"] = variables

    def _find(self, name: str) -> _Variable:
        variables: Dict[str, _Variable] = vars(self).get("_variables", {})
        if name not in variables:
            raise AttributeError(f"{name} is not kept; expected task.keep({name}=...)")
        return variables[name]

    def __getattr__(self, name: str) -> Any:
        return self._find(name).get()

    def __setattr__(self, name: str, value: Any) -> None:
        self._find(name).set(value)


class Kept:
    """All values of task.keep()."""

    def __init__(self) -> None:
        self._variables: Dict[str, _Variable] = {}
        self._found: Set[str] = set()  # the names that the program has not given
        self._named: Set[int] = set()  # the ids of the containers and arrays, as they were named
        self._loose: Dict[str, "weakref.ref[Values]"] = {}  # plain values that only their Values can change

    def add(self, named: Dict[str, Any], frame: types.FrameType) -> Values:
        """See Task.keep()."""
        values = Values(self._variables)
        for name, value in named.items():
            if hasattr(value, "batch_sampler"):
                continue  # task.steps() knows the position of a DataLoader.
            self._variables[name] = variable = _Variable(name, value, frame)
            self._found.discard(name)
            self._note_ids(value)
            self._loose.pop(name, None)
            is_immutable = isinstance(value, _PLAIN) or type(value).__module__.startswith("jax")
            if is_immutable and not variable.is_followed:
                self._loose[name] = weakref.ref(values)
        return values

    def add_found(self, name: str, value: Any) -> None:
        """Keeps an object that the program has not named. It replaces one that was found by that name."""
        while name in self._variables and name not in self._found:
            name += "_"
        self._found.add(name)
        self._variables[name] = _Variable(name, value, None)

    def clear(self) -> None:
        """Forgets all values, before a trainer's next training."""
        self._variables.clear()
        self._named.clear()

    def _note_ids(self, value: Any) -> None:
        if isinstance(value, (dict, list)) or _is_array(value):
            self._named.add(id(value))
        for _, child in _children(value):
            self._note_ids(child)

    def check(self) -> None:
        """Refuses a plain value that the program has no way to change."""
        for name, values in self._loose.items():
            if values() is None:
                raise ValueError(f"keep: onward cannot see changes of {name}; expected a variable of that "
                                 f"name, as in keep({name}={name}), or `state = task.keep(...)' and "
                                 f"state.{name}")

    def named(self) -> Dict[str, Any]:
        """The kept values by their names."""
        return {name: each.get() for name, each in self._variables.items()}

    def objects(self) -> List[Any]:
        """The kept values. Dicts and lists of models, optimizers or tensors give their items instead."""
        found = []
        for variable in self._variables.values():
            value = variable.get()
            first = next(_children(value), (None, None))[1]
            has_objects = has_state_dict(first) or seeds.is_generator(first) or hasattr(first, "grad")
            found += [child for _, child in _children(value)] if has_objects else [value]
        return found

    def walk(self) -> Iterator[Any]:
        """The kept values, and the models and the like among their items."""
        yield from self.named().values()
        yield from self.objects()

    def dump(self, is_left: Callable[[Any], bool] = lambda _value: False) -> Tuple[Dict[str, Any], How]:
        """The state of each value, and how load() has to put it back.

        An object for which is_left() holds stands in the place of its state_dict().
        """
        how: How = {}
        return {name: self._dump(each, name, how, is_left) for name, each in self.named().items()}, how

    def _dump(self, value: Any, path: str, how: How, is_left: Callable[[Any], bool]) -> Any:
        if type(value) in _PLAIN and type(value) is not tuple:
            return value
        if has_state_dict(value) or seeds.is_generator(value):
            how[path] = type(value).__name__
            if is_left(value):
                return value
            return value.state_dict() if has_state_dict(value) else seeds.state_of(value)
        if id(value) in self._named:
            how[path] = "same"
        if type(value) in (list, tuple):
            return type(value)(self._dump(each, f"{path}/{i}", how, is_left) for i, each in enumerate(value))
        if isinstance(value, dict) and (type(value) is dict or path in how):
            return {key: self._dump(each, f"{path}/{key}", how, is_left) for key, each in value.items()}
        if isinstance(value, dict) or _is_array(value):
            return value
        if _is_pytree(value):
            how[path] = type(value).__name__
            return sys.modules["jax"].tree_util.tree_leaves(value)
        if "/" not in path and hasattr(value, "__dict__"):
            how[path] = type(value).__name__
            return {key: self._dump(each, f"{path}/{key}", how, is_left) for key, each in vars(value).items()}
        return value

    def load(self, states: Dict[str, Any], how: How, is_whole: bool) -> None:
        """The reverse of dump(). Unless `is_whole`, the program may not have made all its objects yet."""
        if is_whole and states.keys() != self._variables.keys():
            raise ValueError(f"the task keeps {', '.join(states) or 'nothing'}, and this program "
                             f"{', '.join(self._variables) or 'nothing'}; expected the same task.keep()")
        for name in [name for name in states if name in self._variables]:
            variable = self._variables[name]
            try:
                variable.set(self._load(variable.get(), states[name], name, how))
            except (ValueError, RuntimeError, KeyError):
                if is_whole:
                    raise

    def _load(self, value: Any, state: Any, path: str, how: How) -> Any:
        """Returns `value` with the state in it, or else what takes its place."""
        way = how.get(path)
        if way not in (None, "same"):
            return self._load_object(value, state, path, how)
        if isinstance(state, (dict, list, tuple)):
            old = dict(_children(value))
            items = {key: self._load(old.get(key), each, f"{path}/{key}", how)
                     for key, each in _children(state)}
            if way and isinstance(value, dict) and isinstance(state, dict):
                value.clear()
                value.update(items)
                return value
            if way and isinstance(value, list):
                value[:] = items.values()
                return value
            return type(state)(items if isinstance(state, dict) else items.values())
        if way and isinstance(value, type(state)) and value.shape == state.shape:
            if hasattr(value, "detach"):
                value.detach().copy_(state)
                return value
            if hasattr(value, "fill"):
                value[...] = state
                return value
        return state

    def _load_object(self, value: Any, state: Any, path: str, how: How) -> Any:
        if type(value).__name__ != how[path]:
            raise ValueError(f"keep: {path} is a {how[path]} in the task, and a {type(value).__name__} in "
                             "this worker; expected that the program makes it before the loop")
        if has_state_dict(value):
            load_state_dict(value, state)
        elif seeds.is_generator(value):
            seeds.set_state(value, state)
        elif _is_pytree(value):
            util = sys.modules["jax"].tree_util
            return util.tree_unflatten(util.tree_structure(value), state)
        else:
            own = vars(value)
            own.update({key: self._load(own.get(key), each, f"{path}/{key}", how)
                        for key, each in state.items()})
        return value
