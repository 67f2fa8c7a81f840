"""Tells libonward-files of the files that mmap or np.memmap map for writing. No wrapper sees such writes."""
import contextlib
import os
import weakref
from typing import Any

from .. import guard
from .libfiles import library, path_of, suspended

_descriptors: Any = weakref.WeakKeyDictionary()  # of the writable mappings


def hook(module: Any) -> None:
    plain = module.mmap

    class Kind(type):
        def __instancecheck__(cls, value: Any) -> bool:
            return isinstance(value, plain) if cls is mmap else super().__instancecheck__(value)

    class mmap(plain, metaclass=Kind):  # type: ignore[misc,valid-type]
        __slots__ = ("onward_origin",)  # the path, the offset and the access, for _variables/open_files.py
        __module__, __qualname__, __doc__ = "mmap", "mmap", plain.__doc__

        def __new__(cls, fileno: int, length: int, *arguments: Any, **options: Any) -> Any:
            if fileno < 0:
                return super().__new__(cls, fileno, length, *arguments, **options)
            own = os.dup(fileno)  # mmap duplicates the descriptor unseen, and will get this number.
            os.close(own)
            new = super().__new__(cls, fileno, length, *arguments, **options)
            given = {**dict(zip(("flags", "prot", "access", "offset"), arguments)), **options}
            access = given.get("access") or (
                module.ACCESS_READ if not given.get("prot", module.PROT_WRITE) & module.PROT_WRITE else
                module.ACCESS_COPY if given.get("flags", 0) & module.MAP_PRIVATE else module.ACCESS_WRITE)
            with guard.FILES, contextlib.suppress(OSError):
                with suspended():
                    new.onward_origin = path_of(fileno), given.get("offset", 0), access
                if access == module.ACCESS_WRITE and given.get("trackfd", True) \
                        and os.path.sameopenfile(fileno, own):
                    _descriptors[new] = os.dup2(fileno, own, inheritable=False)
                    library.onward_files_mapped(own)
            return new

        def __repr__(self) -> str:  # The built-in type has its module in its name.
            return str(super().__repr__()).replace("<mmap ", "<mmap.mmap ", type(self) is mmap)

    module.mmap = mmap


def arrive() -> None:
    for mapping, descriptor in list(_descriptors.items()):
        if not mapping.closed:
            library.onward_files_mapped(descriptor)
