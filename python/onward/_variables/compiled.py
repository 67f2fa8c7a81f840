"""Finds evidence of state in compiled code, which no object of Python shows."""
import contextlib
import ctypes
import functools
import os
import re
import struct
import sys
import zlib
from types import ModuleType
from typing import Any, Dict, List, Optional, Set, Tuple

from . import choices, fields, ownership

_SEEDS = re.compile(r"(set|manual)?_?(rng|random|global)?_?seed|srand.*", re.IGNORECASE)
_DRAWS = re.compile(r".?rand|.*random|shuffle|kmeans$", re.IGNORECASE)
_KNOWN = ("torch", "numpy", "numba", "scipy", "onward")  # A copy holds the generators of these.
_FUNCTIONS = ("builtin_function_or_method", "cython_function_or_method", "nb_func")
_MOST_BYTES = 64 << 20
_ELF_HEAD, _SECTION = struct.Struct("=40xQ12xHH"), struct.Struct("=I12xQQQ24x")

_searched: Set[str] = set()  # modules
_seeded: Set[str] = set()  # the packages that have got a seed since the last look
_drawn: Dict[str, Any] = {}  # the functions that have drawn without such a seed, with their packages


def _is_compiled(value: Any) -> bool:
    if type(value).__name__ not in _FUNCTIONS:
        return False
    homes = (value.__module__, type(getattr(value, "__self__", None)).__module__)
    return not any(str(each).partition(".")[0] in (*_KNOWN, "random", "posix") for each in homes)


def _watched(module: str, name: str, plain: Any) -> Any:
    package, is_seed = module.partition(".")[0], _SEEDS.fullmatch(name)

    @functools.wraps(plain)
    def call(*arguments: Any, **options: Any) -> Any:
        if is_seed:
            _seeded.add(package)
        elif package not in _seeded:
            _drawn[f"{module}.{name}"] = sys.modules.get(package)
        return plain(*arguments, **options)

    call.__module__, call.__qualname__ = module, name  # pickle finds it by these.
    return call


def _watch_module(name: str, named: Dict[str, Any]) -> None:
    functions = {key: each for key, each in named.items() if _is_compiled(each)}
    seeds = set(filter(_SEEDS.fullmatch, functions))
    if not seeds:
        return
    draws = set(filter(_DRAWS.match, functions)) - seeds
    if not draws and name in ownership.imported_packages():
        draws = set(functions)
    watched = {id(functions[key]): _watched(name, key, functions[key]) for key in seeds | draws}
    table: Any
    for table in (named, *map(vars, ownership.own_modules().values())):
        table.update({key: watched[id(each)] for key, each in table.items() if id(each) in watched})


def watch_draws() -> None:
    """Notes the draws of each module that takes a seed by a compiled function, and so has a generator."""
    for name in sorted(sys.modules.keys() - _searched):
        _searched.add(name)
        module = sys.modules.get(name)
        if name.partition(".")[0] not in _KNOWN and fields.is_a(module, ModuleType):
            named = fields.own_dictionary(module)
            with contextlib.suppress(Exception):  # No odd module may end the search of the others.
                if re.search("seed|srand", " ".join(named).lower()) and not ownership.is_own_module(module):
                    _watch_module(name, named)


def list_draws() -> List[str]:
    """Returns the functions whose numbers have depended on draws from before an earlier call of this."""
    _seeded.clear()
    return [name for name, package in list(_drawn.items()) if id(package) not in choices.ignored]


@functools.lru_cache(maxsize=None)
def _find_statics(handle: int) -> List[Tuple[int, int]]:
    """Returns the addresses and sizes of the variables of the user's own shared library.

    A handle of dlopen() points to a struct link_map, which begins with the base address and the path.
    """
    base, name = (ctypes.c_size_t * 2).from_address(handle)
    path = ctypes.string_at(name).decode(errors="surrogateescape")
    if not ownership.is_own_file(path) or path.startswith(("/lib", "/usr/", "/opt/", sys.base_prefix + "/")):
        return []
    with contextlib.suppress(OSError, struct.error, IndexError), open(path, "rb") as file:
        offset, count, of_names = _ELF_HEAD.unpack(file.read(_ELF_HEAD.size))
        file.seek(offset)
        sections = list(_SECTION.iter_unpack(file.read(count * _SECTION.size)))
        file.seek(sections[of_names][2])
        names = file.read(sections[of_names][3])
        return [(base + address, size) for begin, address, _, size in sections
                if names.startswith((b".data\0", b".bss\0"), begin)]
    return []


def fingerprint(library: Any) -> Optional[List[int]]:
    """Sums the variables of a ctypes.CDLL. None: the script has looked up a function of it that draws."""
    statics = _find_statics(library._handle)
    if not statics and any(_DRAWS.match(each) and not _SEEDS.fullmatch(each) for each in vars(library)):
        return None
    # The file may be of a later build, so a wrong address has to give an error, and no crash.
    with contextlib.suppress(OSError), open("/proc/self/mem", "rb", buffering=0) as own:
        return [zlib.crc32(os.pread(own.fileno(), min(size, _MOST_BYTES), at)) for at, size in statics]
    return []
