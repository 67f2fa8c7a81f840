"""The file that keeps a task from ending with status 0 (src/base/doubt.h)."""
import contextlib
import os


def write(run: str, text: str) -> None:
    with contextlib.suppress(OSError):  # Another process was first, or the disk is full.
        with open(os.path.join(run, "doubt.txt"), "x", errors="replace",
                  opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
            file.write(text + "\n")
