"""Picks the functions of a library whose loops may train, so that rewriting.py can follow them at once.

Rewriting every loop would take many seconds, and slow each step down. So a larger package needs better signs:

    any package     the loop calls a function with a name such as `fit`, also through others of its file
                    the loop calls a function that the library was given, and counts epochs or the like
    up to 512 KiB   the loop calls a function that the library was given
    up to 32 KiB    the loop calls anything

A function that is left out wrongly costs a restart (updates.py). The choice depends only on the library's
files, so it is the same in each start.
"""
import builtins
import dis
import functools
import importlib.util
import inspect
import io
import math
import os
import re
from types import CodeType
from typing import Callable, Iterator, List, NamedTuple, Set, Tuple

# Many trainings import these packages. Their only training loops are in files that rewriting.py knows.
_PASSED_OVER = frozenset("""
    _distutils_hack aiohttp alembic anyio attr boto3 botocore cffi charset_normalizer colorama cuda cv2
    dateutil dill einops filelock fsspec functorch google grpc h11 h5py httpcore httpcore2 httpx httpx2
    huggingface_hub IPython jax jedi jinja2 lightning_fabric lightning_utilities llvmlite mako markdown_it
    matplotlib mpmath multiprocess narwhals networkx numba omegaconf onward opt_einsum packaging pandas peft
    PIL pip pkg_resources pluggy polars prompt_toolkit psutil pyarrow pydantic pygments pyparsing ray regex
    requests rich scipy seaborn setuptools six skimage sqlalchemy sympy tensorboard tensorflow tifffile
    torchdata torchgen torchmetrics torchvision tqdm transformers triton typing_extensions urllib3
    yaml""".split())
TRAINS = re.compile(r"_*((manual_)?backward|zero_grad|(partial_)?fit|fit_(and|model|one|single)\w*|learn"
                    r"|(pre|re)?train|fine_?tune|objective|train(ing)?_(and|one|on|single)_\w+"
                    r"|(train(ing)?|run|do|one)_(one_)?(step|batch|epoch|trial|fold|model|fn|func|loop"
                    r"|iter\w*|train(ing)?|experiment)s?)")
COUNTS = re.compile(r"(?<![a-z])(epochs?|n\w*_trials|folds?|episodes?|iterations?|steps|iters|rounds|seeds"
                    r"|(data)?loader|repeat|sweep)(?![a-z])")
_LOOP = re.compile(r"^([ \t]+)(?:for|while)\b.*\n(?:\1[ \t)\]].*\n|[ \t]*(?:#.*)?\n)*", re.M)
_CALL = re.compile(r"(self\.|\.)?\b(\w+)\(")
# Before Python 3.11, any jump to an absolute offset may be the one that closes a loop.
_JUMPS_BACK = re.compile(b"[%s]" % re.escape(bytes(
    code for name, code in dis.opmap.items() if "BACKWARD" in name or code in dis.hasjabs)))
_BUILT_IN = frozenset(name for kind in (builtins, str, bytes, list, dict, set) for name in dir(kind))
_SMALL_BYTES, _MEDIUM_BYTES, _MOST_FILES = 32 << 10, 512 << 10, 256


class Function(NamedTuple):
    """A function or method that no other function holds."""
    classes: Tuple[str, ...]
    codes: List[CodeType]  # its own, and then those within it


class Choice(NamedTuple):
    functions: List[Function]
    training_names: Set[str]  # whose call probably trains
    lines: List[str]  # of the file


def _list_functions(holder: CodeType, classes: Tuple[str, ...] = ()) -> Iterator[Function]:
    for code in [each for each in holder.co_consts if type(each) is CodeType]:
        if not code.co_flags & inspect.CO_OPTIMIZED:
            yield from _list_functions(code, (*classes, code.co_name))
        elif not (code.co_name.startswith("<") or code.co_name == "forward"
                  or code.co_flags & (inspect.CO_COROUTINE | inspect.CO_ASYNC_GENERATOR)):
            codes = [code]
            for each in codes:
                codes.extend([inner for inner in each.co_consts if type(inner) is CodeType])
            yield Function(classes, codes)


@functools.lru_cache(maxsize=None)
def _measure_bytes(package: str) -> float:
    """`package` is the path of a folder, or of a single module. A large one counts as infinite."""
    paths, size = [package], 0
    for path in paths:
        if path.endswith(".py"):
            size += os.path.getsize(path)
        elif os.path.isdir(path):
            paths.extend(os.path.join(path, name) for name in os.listdir(path) if name != "__pycache__")
        if size > _MEDIUM_BYTES or len(paths) > _MOST_FILES:
            return math.inf
    return size


def _find_package(path: str, module: str) -> str:
    for _ in range(module.count(".") + path.endswith("/__init__.py")):
        path = os.path.dirname(path)
    return path


def _list_names(function: Function) -> Set[str]:
    return set().union(*(code.co_names + code.co_varnames + code.co_cellvars for code in function.codes))


class _Module:
    def __init__(self, functions: List[Function], read_source: Callable[[], bytes]) -> None:
        self._functions, self._read_source = functions, read_source
        self.training_names = self._find_training_names()

    @functools.cached_property
    def _source(self) -> str:
        return importlib.util.decode_source(self._read_source())

    @functools.cached_property
    def lines(self) -> List[str]:
        return io.StringIO(self._source + "\n").readlines()

    def _read(self, function: Function) -> str:
        last = max(line or 0 for code in function.codes for _, line in dis.findlinestarts(code))
        return "".join(self.lines[function.codes[0].co_firstlineno - 1:last])

    def _find_training_names(self) -> Set[str]:
        users = [(each, _list_names(each)) for each in self._functions]
        names: Set[str] = set()
        more = set(filter(TRAINS.fullmatch, set().union(*(used for _, used in users))))
        while more:
            names |= more
            more = {each.codes[0].co_name for each, used in users
                    if any(f"{name}(" in self._read(each) for name in more & used)} - names - {"__init__"}
        return names

    def _calls_back(self, function: Function, text: str, depth: int = 1) -> bool:
        """Whether the text calls a function that the library was given."""
        given = {name for code in function.codes for name in (*code.co_varnames, *code.co_cellvars)
                 if name.islower() and not re.search("cls|class|type", name)}
        return any(not owner and name in given or owner == "self." and f"self.{name} = " in self._source
                   or depth and owner != "." and any(self._calls_back(each, self._read(each), depth - 1)
                                                     for each in self._functions
                                                     if each.codes[0].co_name == name)
                   for owner, name in set(_CALL.findall(text)))

    def may_train(self, function: Function, package_bytes: float) -> bool:
        code, names = function.codes[0], _list_names(function)
        may_call_back = not code.co_flags & inspect.CO_GENERATOR and (
            package_bytes <= _MEDIUM_BYTES or COUNTS.search(" ".join((code.co_name, *names))))
        training_names = self.training_names & names
        if not (may_call_back or training_names):
            return False
        text = self._read(function)
        loops = "".join(found[0] for found in _LOOP.finditer(text))
        called = {name for _, name in _CALL.findall(loops)} & names
        return bool(called & training_names
                    or any(re.search(rf"\b{name}\((?s:.){{0,600}}?[)\]]\s+for .*[^:\n]$", text, re.M)
                           for name in training_names)  # in a comprehension
                    or may_call_back and (package_bytes <= _SMALL_BYTES and called - _BUILT_IN
                                          or self._calls_back(function, loops)))


def choose(code: CodeType, module: str, read_source: Callable[[], bytes]) -> Choice:
    """`code` is that of the whole module, as Python has compiled it."""
    functions = [] if module.partition(".")[0] in _PASSED_OVER else list(_list_functions(code))
    looping = [each for each in functions if any(_JUMPS_BACK.search(one.co_code[::2]) for one in each.codes)]
    if not looping:
        return Choice([], set(), [])
    judge, size = _Module(functions, read_source), _measure_bytes(_find_package(code.co_filename, module))
    chosen = [each for each in looping if judge.may_train(each, size)]
    return Choice(chosen, judge.training_names, judge.lines if chosen else [])
