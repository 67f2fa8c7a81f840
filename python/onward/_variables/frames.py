"""Reads and writes the variables of a running function. This file needs no PyTorch."""
import ctypes
import inspect
import sys
from typing import Any, Dict

_HAS_LIVE_LOCALS = sys.version_info >= (3, 13)  # Before, f_locals is a copy that has to be written back.


def read(frame: Any) -> Dict[str, Any]:
    own = frame.f_locals
    variables = dict(own)
    # The frame, `own` and the call's argument refer to the copy. So does a script that has kept its locals().
    if not _HAS_LIVE_LOCALS and sys.gettrace() is None and frame.f_code.co_flags & inspect.CO_OPTIMIZED \
            and sys.getrefcount(own) <= 3:
        own.clear()  # The frame's copy would keep this step's tensors alive.
    return variables


def write(frame: Any, variables: Dict[str, Any]) -> None:
    own = frame.f_locals
    for name, value in variables.items():
        own[name] = value
    if not _HAS_LIVE_LOCALS:
        ctypes.pythonapi.PyFrame_LocalsToFast(ctypes.py_object(frame), 0)
        del own
        read(frame)
