"""After a failure of the process group, finds the pairs of hosts that cannot talk (doc/developers/links.md).

Two workers at a time connect over the group's backend. Rounds of the library keep the pairs in step, and give
all workers the same results. The launcher then chooses the hosts to leave out.
"""
import contextlib
import functools
import os
import socket
import threading
import time
from typing import Callable, Dict, List, Optional, Sequence, Set, Tuple

import torch

from .._runtime import channel
from .._runtime.runtime import Runtime
from .._torch import sum_plan
from .._torch.connection import Connection

Pair = Tuple[int, int]  # of ranks, the lower one first

_PROBE_BYTES, _NAME_BYTES = 1 << 18, 64
_LOOK_S, _ANSWER_S, _VERDICT_S = 0.02, 0.2, 90
_MARGIN = 4  # A probe has failed only if it had so many times as long as the slowest good one.


def detect_s() -> float:
    """The launcher's --detect."""
    return float(os.environ.get("ONWARD_DETECT_S") or 5)


def standstill_s() -> float:
    """How long the launcher has seen all workers wait for transfers."""
    with contextlib.suppress(OSError):
        return float(channel.ask("standstill", _ANSWER_S))
    return 0


def _along_rails(pair: Pair, hosts: Sequence[int], rank_at: Dict[Tuple[int, int], int]) -> Set[Pair]:
    """The pairs of the same two hosts whose GPUs have one number, preferably a number of `pair`.

    Many networks connect only such GPUs. A large group gets there over NVLink, which a group of two cannot.
    """
    first, second = (hosts[rank] for rank in pair)
    same = [(rank, rank_at[second, rail]) for (host, rail), rank in rank_at.items()
            if host == first and (second, rail) in rank_at]
    return {each for each in same if each[0] == pair[0] or each[1] == pair[1]} or set(same[:1]) or {pair}


def plan_waves(plan: sum_plan.Plan, hosts: Sequence[int], rails: Sequence[int]) -> List[List[Pair]]:
    """The pairs for the links between hosts that a sum or a ring uses. No rank is twice in a wave."""
    size = len(hosts)
    used = {(rank, peer) for rank in range(size) for level in plan.levels(rank, size * size * sum_plan.UNIT)
            for peer, _ in level.targets} | {(rank, (rank + 1) % size) for rank in range(size)}
    used = {each for each in used if hosts[each[0]] != hosts[each[1]]}
    if any(rails):
        rank_at = {place: rank for rank, place in enumerate(zip(hosts, rails))}
        used = {each for pair in used for each in _along_rails(pair, hosts, rank_at)}
    waves: List[Dict[int, Pair]] = []
    for pair in sorted({(min(each), max(each)) for each in used}):
        wave: Dict[int, Pair] = next((each for each in waves if each.keys().isdisjoint(pair)), {})
        if not wave:
            waves.append(wave)
        wave.update(dict.fromkeys(pair, pair))
    return [sorted(set(wave.values())) for wave in waves]


class _LineupChanged(Exception):
    """All workers raise this after the same round."""


class LinkProbe:
    """`number` is the same on all workers. is_current() tells whether the lineup is still that of `hosts`."""

    def __init__(self, runtime: Runtime, backend: str, device: torch.device, number: int, rank: int,
                 hosts: Sequence[int], is_current: Callable[[], bool]) -> None:
        self._runtime, self._backend, self._device, self._number = runtime, backend, device, number
        self._rank, self._hosts, self._is_current = rank, hosts, is_current
        self._connection: Optional[Connection] = None

    def run(self, waves: List[List[Pair]], has_worked: bool) -> None:
        """All workers call this. has_worked tells whether any group has ever carried a transfer."""
        # If no pair can talk, the cause is shared. But two hosts have only one link, and one can go on alone.
        may_all_fail = has_worked and len(set(self._hosts)) == 2
        with contextlib.suppress(_LineupChanged):
            for attempt in range(3):
                limit_s = detect_s() / 2 * _MARGIN ** attempt
                failed, slowest_s = self._try_waves(waves, limit_s)
                if not failed or attempt and not slowest_s and not may_all_fail:
                    return
                if _MARGIN * slowest_s < limit_s and (slowest_s or attempt):
                    return self._report(failed)

    def _gather(self, width: int, find: Callable[[], Sequence[float]]) -> List[List[float]]:
        """One round, which gives up to `width` numbers of each worker."""
        def numbers() -> List[float]:
            return [0.0] * (1 + width * self._rank) + list(find()) if self._is_current() else [1]

        has_changed, *found = self._runtime.sum_over_workers(1 + width * len(self._hosts), numbers)
        if self._connection and not self._connection.close():  # The peer has needed it until now.
            self._runtime.drop_out(f"{self._backend} did not end a probe")
        self._connection = None
        if has_changed:
            raise _LineupChanged
        return [found[at:at + width] for at in range(0, len(found), width)]

    def _try_waves(self, waves: List[List[Pair]], limit_s: float) -> Tuple[List[Pair], float]:
        """Each failure takes the whole limit, so a host that has failed with two others is tried no more."""
        hosts, slowest_s = self._hosts, 0.0
        failed: List[Pair] = []
        unreached: Dict[int, Set[int]] = {host: set() for host in hosts}
        for wave in waves:
            pairs = [(a, b) for a, b in wave if hosts[b] not in unreached[hosts[a]]
                     and max(len(unreached[hosts[a]]), len(unreached[hosts[b]])) < 2]
            own = next((pair for pair in pairs if self._rank in pair), None)
            seconds = self._gather(1, lambda: [self._try_pair(own, limit_s)] if own else [])
            for a, b in pairs:
                if all(seconds[a] + seconds[b]):
                    slowest_s = max(slowest_s, *seconds[a], *seconds[b])
                    continue
                failed.append((a, b))
                unreached[hosts[a]].add(hosts[b])
                unreached[hosts[b]].add(hosts[a])
        return failed, slowest_s

    def _try_pair(self, pair: Pair, limit_s: float) -> float:
        """Returns the seconds that the probe took, or 0 after a failure."""
        began, index = time.monotonic(), pair.index(self._rank)
        folder = os.path.join(self._runtime.directory, f"torch.{self._number}.{pair[0]}.{pair[1]}.{limit_s}")
        with torch.inference_mode(False):
            sent, received = torch.zeros(2, _PROBE_BYTES, dtype=torch.uint8, device=self._device)
        self._connection = connection = Connection(self._backend, self._device, folder, index, 2)
        connection.submit(functools.partial(connection.exchange, [(1 - index, sent)],
                                            [(1 - index, received)]))

        def wait(is_idle: threading.Event) -> bool:
            while not is_idle.wait(_LOOK_S):
                if not self._runtime.poll() or time.monotonic() > began + limit_s:
                    connection.abort("no answer")
            if connection.error is not None:
                connection.close()
            return connection.error is None

        return time.monotonic() - began if connection.finish(wait) else 0

    def _report(self, failed: List[Pair]) -> None:
        rows = self._gather(_NAME_BYTES, lambda: list(socket.gethostname().encode()[:_NAME_BYTES]))
        names = [bytes(map(int, row)).rstrip(b"\0").decode(errors="replace") for row in rows]

        def tell() -> List[float]:
            if self._rank == 0:
                self._await_launcher([[names[a], names[b]] for a, b in failed])
            return []
        self._gather(1, tell)

    def _await_launcher(self, pairs: List[List[str]]) -> None:
        """The launcher restarts mpirun, or answers if no host can go."""
        runtime = self._runtime
        try:
            with contextlib.suppress(TimeoutError):
                channel.ask("dead_links", _VERDICT_S, runtime.waiting, incarnation=int(runtime.incarnation),
                            backend=self._backend, pairs=pairs)
        except OSError as error:
            runtime.warn(f"{' and '.join(pairs[0])} cannot talk, and the launcher cannot be told: {error}")
        runtime.poll()
