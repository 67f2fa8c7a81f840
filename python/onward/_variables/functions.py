"""Finds the code and the cells of a function again in another process."""
import base64
import functools
import gc
import importlib.util
import marshal
import operator
import sys
import zlib
from types import CellType, CodeType
from typing import Any, Dict, List, Optional, Set, Tuple

from .fields import ABSENT, is_flat
from .frames import read as read_frame

_Codes = Dict[str, List[CodeType]]  # by the names of the functions and classes that lead to them


def _read_module_code(module: Any) -> Optional[CodeType]:
    frame: Any = sys._getframe()
    while frame and not (frame.f_globals is vars(module) and frame.f_code.co_name == "<module>"):
        frame = frame.f_back
    try:
        return frame.f_code if frame else module.__spec__.loader.get_code(module.__spec__.name)
    except Exception:  # The module has no file, or somebody is editing that file.
        return None


@functools.lru_cache(maxsize=None)
def _codes_of(module: Any) -> _Codes:
    found: _Codes = {}

    def add(code: CodeType, path: str) -> None:
        found.setdefault(path, []).append(code)
        for each in code.co_consts:
            if type(each) is CodeType:
                add(each, f"{path}.{each.co_name}")

    code = _read_module_code(module)
    if code:
        add(code, "")
    return found


def _checksum(code: CodeType) -> int:
    """Is the same wherever the function is in its file."""
    constants = [each for each in code.co_consts if is_flat([each])]
    return zlib.crc32(code.co_code + repr((code.co_names, constants)).encode(errors="replace"))


@functools.lru_cache(maxsize=None)
def describe_code(code: CodeType, module: Any) -> List[Any]:
    """Code that no file has, as that of eval() or of a dataclass's methods, is copied as bytecode."""
    for path, codes in _codes_of(module).items() if module else ():
        if path.endswith(code.co_name) and code in codes:
            return ["in module", path, codes.index(code), len(codes), _checksum(code)]
    return ["bytecode", base64.b64encode(importlib.util.MAGIC_NUMBER + marshal.dumps(code)).decode()]


def find_code(description: List[Any], module: Any) -> Optional[CodeType]:
    """In an edited script a function is found if it, or the number of its namesakes, is as it was."""
    if description[0] == "bytecode":
        data, magic = base64.b64decode(description[1]), importlib.util.MAGIC_NUMBER
        return marshal.loads(data[len(magic):]) if data.startswith(magic) else None
    _, path, index, count, checksum = description
    codes = _codes_of(module).get(path, []) if module else []
    if len(codes) == count:
        return codes[index]
    return next((each for each in (*codes[index:], *codes) if _checksum(each) == checksum), None)


def global_names(code: CodeType) -> Set[str]:
    return set(code.co_names).union(*(global_names(each)
                                      for each in code.co_consts if type(each) is CodeType))


def contents(cell: CellType) -> Any:
    try:
        return cell.cell_contents
    except ValueError:  # The variable has no value yet.
        return ABSENT


def _is_cell_of(cell: CellType, frame: Any, name: str) -> bool:
    """Looks in the frame for a mark in the cell. No bytecode runs meanwhile, and so no other thread."""
    held, mark, partial = contents(cell), object(), functools.partial
    steps = (partial(setattr, cell, "cell_contents", mark),
             partial(next, map(operator.methodcaller("get", name),
                               map(operator.attrgetter("f_locals"), [frame]))),
             partial(delattr, cell, "cell_contents") if held is ABSENT
             else partial(setattr, cell, "cell_contents", held))
    is_marked = list(map(operator.methodcaller("__call__"), steps))[1] is mark
    read_frame(frame)
    return is_marked


def find_frame(cell: CellType, name: str, frames: Dict[str, Any]) -> Optional[str]:
    """Returns the scope of the running function whose variable `name` is the cell."""
    return next((scope for scope, frame in frames.items()
                 if name in frame.f_code.co_cellvars + frame.f_code.co_freevars
                 and _is_cell_of(cell, frame, name)), None)


def cells_of(frames: Dict[str, Any]) -> Dict[Tuple[str, str], CellType]:
    """Returns the cells of running functions. A frame does not show them, so this searches all objects."""
    cells: Dict[int, List[CellType]] = {}
    for each in gc.get_objects():
        if type(each) is CellType:
            cells.setdefault(id(contents(each)), []).append(each)
    return {(scope, name): cell for scope, frame in frames.items()
            for name in frame.f_code.co_cellvars + frame.f_code.co_freevars
            for cell in cells.get(id(read_frame(frame).get(name, ABSENT)), ())
            if _is_cell_of(cell, frame, name)}
