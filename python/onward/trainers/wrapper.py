"""The base of the loaders that a trainer gets in place of the script's."""
from typing import Any


class Wrapper:
    """Acts as the loader within it."""

    loader: Any

    def __init__(self, loader: Any, **own: Any) -> None:
        vars(self).update(own, loader=loader)

    def __getattr__(self, name: str) -> Any:
        if name == "loader":  # while it is unpickled
            raise AttributeError(name)
        return getattr(self.loader, name)

    def __setattr__(self, name: str, value: Any) -> None:
        if name in vars(self):
            vars(self)[name] = value
        else:
            setattr(self.loader, name, value)

    def __len__(self) -> int:
        return len(self.loader)

    def __bool__(self) -> bool:
        return True
