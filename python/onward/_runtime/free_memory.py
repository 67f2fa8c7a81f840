"""How much memory this host and the control groups of this process have left. Nothing here needs PyTorch."""
import contextlib
import pathlib
import re
from typing import Iterator

_CGROUPS = (("", "memory.max", "anon shmem"), ("", "memory.high", "anon shmem"),
            ("memory", "memory.limit_in_bytes", "total_rss total_shmem"))


def read_field(text: str, name: str) -> int:
    found = re.search(rf"^{name}:?\s+(\d+)", text, re.MULTILINE)
    return int(found[1]) if found else 0


def _free_in_cgroups(peak_bytes: int) -> Iterator[int]:
    """Batch systems and containers set their limit on the process's cgroup, or on one above it."""
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        for controller, limit, used in _CGROUPS:
            own = pathlib.PurePath(path.lstrip("/"))
            for folder in (own, *own.parents) if controller in controllers.split(",") else ():
                with contextlib.suppress(OSError, ValueError):  # "max" is no limit.
                    group = pathlib.Path("/sys/fs/cgroup", controller, folder)
                    most, statistics = int((group / limit).read_text()), (group / "memory.stat").read_text()
                    private, shared = (read_field(statistics, name) for name in used.split())
                    yield most - max(private, peak_bytes) - shared


def free_bytes(peak_bytes: int = 0) -> int:
    """The private memory of a group's processes counts as at least `peak_bytes`."""
    available = read_field(pathlib.Path("/proc/meminfo").read_text(), "MemAvailable") << 10
    return min([available, *_free_in_cgroups(peak_bytes)])
