"""onward.keep and onward.ignore, by which a script corrects what onward takes for its state."""
from typing import Any, Callable, Dict, List, Optional, Tuple, TypeVar

Value = TypeVar("Value")

is_used = False  # In a program that runs without onward both functions hold on to nothing.
kept: List[Any] = []
kept_by_calls: List[Tuple[Callable[[], Any], Callable[[Any], Any]]] = []
ignored: Dict[int, Any] = {}


def keep(value: Value, get: Optional[Callable[[], Any]] = None,
         put: Optional[Callable[[Any], Any]] = None) -> Value:
    """Adds an object to the state that onward finds and saves, and returns it.

    Call it in the script's setup. It has no effect in a program that runs without onward.

    Args:
        value: An object that no variable reaches, such as a library's global, or one whose state is in C.
        get: Returns the object's state as numbers, texts, containers, tensors and arrays. The default is
            `value.state_dict`; an object without that method is copied by its attributes.
        put: Takes such a state after a restart. The default is `value.load_state_dict`.
    """
    if (get is None) != (put is None):
        raise TypeError("onward.keep: expected both get and put, or neither")
    get, put = get or getattr(value, "state_dict", None), put or getattr(value, "load_state_dict", None)
    if is_used and get and put:
        kept_by_calls.append((get, put))
        ignore(value)
    elif is_used:
        kept.append(value)
    return value


def ignore(value: Value) -> Value:
    """Leaves an object out of the state that onward finds and saves, and returns it.

    After a restart the object is as the script's setup and first step leave it. That suits a cache.

    Args:
        value: A container, array, tensor or other object. A number or text has no identity to go by.
    """
    if isinstance(value, (int, float, str, bytes, type(None))):
        raise TypeError(
            f"onward.ignore: got the {type(value).__name__} {value!r}; expected an object that holds it"
        )
    if is_used:
        ignored[id(value)] = value
    return value
