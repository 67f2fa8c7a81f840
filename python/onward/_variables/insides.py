"""Shows what the containers of the standard library hold, where their attributes do not.

A walk then treats them as any other object with fields and items.
"""
import collections
import contextlib
import contextvars
import ctypes
import functools
import gc
import threading
import types
from typing import Any, Dict, List, Optional, Tuple

from .rows import Inside, cached, find_row

CACHE: Any = type(functools.lru_cache(len))
VIEWS: Any = (types.MappingProxyType, type({}.keys()), type({}.values()), type({}.items()))
_COUNTS = {"hits": -1, "misses": 2}  # how many words these lie behind the cache's pointer to its function


def _words(cache: Any) -> Any:
    count = CACHE.__basicsize__ // ctypes.sizeof(ctypes.c_ssize_t)
    return (ctypes.c_ssize_t * count).from_address(id(cache))


def _table(cache: Any) -> Dict[Any, Any]:
    """Is right for a cache without a limit."""
    return next(each for each in gc.get_referents(cache) if type(each) is dict)


def _probe(size: Optional[int], *calls: int) -> Any:
    cache = functools.lru_cache(size)(lambda key: [key])
    for each in calls:
        cache(key=each)
    return cache


# In a cache's key this object stands before the keyword arguments. A copy names it, so it keeps its name.
KEYWORDS_FOLLOW = next(iter(_table(_probe(None, 1))))[0]


@functools.lru_cache(maxsize=None)
def _layout() -> Tuple[int, int, int, int]:
    """Learns from a sample where this Python's caches have their parts, and raises if that fails.

    Returns the word that points to the function. The collector sees the entries from the oldest on, and the
    other numbers say how many of its objects come before them, belong to each, and come behind them.
    """
    sample = _probe(9, 1, 2, 2, 2, 2)
    word, held = list(_words(sample)).index(id(sample.__wrapped__)), gc.get_referents(sample)
    first, second = held.index([1]) - 1, held.index([2]) - 1
    if [_words(sample)[word + each] for each in _COUNTS.values()] != [3, 2] or held[first][-1] != 1:
        raise TypeError("this Python has other caches")
    return word, first, second - first, len(held) - second - (second - first)


def _read_cache(cache: Any) -> Dict[str, Any]:
    named = {name: each for name, each in vars(cache).items()
             if name not in ("cache_parameters", "__annotate__", "__annotations__", "__type_params__")}
    return {**named, **{name: getattr(cache.cache_info(), name) for name in _COUNTS}}


def _write_cache(cache: Any, name: str, value: Any) -> None:
    if name in _COUNTS:
        _words(cache)[_layout()[0] + _COUNTS[name]] = value
    else:
        vars(cache)[name] = value


def _list_results(cache: Any) -> Tuple[List[Any], List[Any]]:
    if cache.cache_info().maxsize is None:
        table = _table(cache).copy()
        return list(table), list(table.values())
    (_, first, each, rest), held = _layout(), gc.get_referents(cache)
    return held[first:-rest:each], held[first + 1:-rest:each]


def _call_of(key: Any, is_typed: bool) -> Tuple[Any, Dict[str, Any]]:
    """A key has the arguments, then the names and values of the keyword arguments, and then their types."""
    if type(key) is not tuple:
        return (key,), {}
    count = next((index for index, each in enumerate(key) if each is KEYWORDS_FOLLOW), None)
    if count is None:
        return key[:len(key) // 2] if is_typed else key, {}
    end = count + 1 + (len(key) - 2 * count - 1) // 3 * 2 if is_typed else len(key)
    return key[:count], dict(zip(key[count + 1:end:2], key[count + 2:end:2]))


def _put_results(cache: Any, keys: List[Any], results: List[Any]) -> None:
    """Only a call enters a result. So the cache points to a stand-in for its function meanwhile."""
    def stand_in(*arguments: Any, **options: Any) -> Any:
        return result if threading.get_ident() == thread else function(*arguments, **options)

    words, word, thread, counts = _words(cache), _layout()[0], threading.get_ident(), cache.cache_info()
    function: Any = ctypes.cast(words[word], ctypes.py_object).value
    is_typed = cache.cache_parameters()["typed"]
    cache.cache_clear()
    words[word] = id(stand_in)
    try:
        for key, result in zip(keys, results):
            arguments, options = _call_of(key, is_typed)
            cache(*arguments, **options)
    finally:
        words[word] = id(function)
    for name in _COUNTS:
        _write_cache(cache, name, getattr(counts, name))


def make_cache(options: Dict[str, Any]) -> Any:
    """The function comes later, as a field, since its closure may hold the cache."""
    cache: Any = functools.lru_cache(**options)(lambda *given, **named: cache.__wrapped__(*given, **named))
    return cache


def _list_callbacks(stack: Any) -> Tuple[List[Any], List[Any]]:
    callbacks = [each for _, each in getattr(stack, "_exit_callbacks", ())]
    return list(range(len(callbacks))), callbacks


def _put_callbacks(stack: Any, _: List[Any], callbacks: List[Any]) -> None:
    stack._exit_callbacks = collections.deque((True, each) for each in callbacks)


def _read_context(variable: Any) -> Dict[str, Any]:
    context = contextvars.copy_context()
    return {"value": context[variable]} if variable in context else {}


def describe_variable(variable: Any) -> Tuple[str, Dict[str, Any]]:
    """Returns the arguments that have made a context variable."""
    try:
        return variable.name, {"default": contextvars.Context().run(variable.get)}
    except LookupError:
        return variable.name, {}


def _read_view(view: Any) -> Dict[str, Any]:
    """The names of a class or a module are walked through that class or module, if they are the user's."""
    return {"mapping": each for each in gc.get_referents(view)[:1]
            if not (type(each) is dict and "__doc__" in each)}


_ROWS: Dict[Any, Inside] = {
    CACHE: Inside(_read_cache, _write_cache, _list_results, _put_results),
    contextlib.ExitStack: Inside(
        lambda stack: {name: each for name, each in vars(stack).items() if name != "_exit_callbacks"},
        lambda stack, name, value: vars(stack).update({name: value}), _list_callbacks, _put_callbacks),
    contextvars.ContextVar: Inside(_read_context, lambda variable, _, value: variable.set(value)),
    property: Inside(lambda each: {"fget": each.fget, "fset": each.fset, "fdel": each.fdel}),
    **dict.fromkeys(VIEWS, Inside(_read_view)),
}


@cached
def inside_row(kind: type) -> Optional[Inside]:
    return find_row(_ROWS, kind)
