"""Reports the exception that ended the program."""
import os
import traceback
import types
from typing import Optional, Type


def summary(kind: Type[BaseException], error: BaseException, trace: Optional[types.TracebackType]) -> str:
    """The exception and its place in one line, which the launcher prints at the end."""
    frames = traceback.extract_tb(trace)
    place = f" ({os.path.basename(frames[-1].filename)}, line {frames[-1].lineno})" if frames else ""
    lines = str(error).strip().splitlines()
    return ": ".join([kind.__name__, *lines[:1]])[:200] + place


def is_first(directory: str, start: str, kind: Type[BaseException], error: BaseException,
             trace: Optional[types.TracebackType]) -> bool:
    """Writes the traceback to the run directory. False: another worker has done so since the task started.

    Mostly all workers raise the same exception at once, and one traceback is enough.
    """
    try:
        os.makedirs(os.path.join(directory, "logs"), exist_ok=True)
        with open(os.path.join(directory, "logs", f"exception.{start}"), "x") as file:
            file.write("".join(traceback.format_exception(kind, error, trace)))
    except FileExistsError:
        return False
    except OSError:
        pass  # where the directory cannot be written, each worker prints its own
    return True
