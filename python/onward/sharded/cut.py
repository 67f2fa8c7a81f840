"""Which rows of a tensor are in which shard, and which workers hold a shard. There is no I/O here."""
import math
from typing import Dict, Iterator, List, Optional, Sequence, Tuple


class Cut:
    """One shard for each entry of `hosts`, which names the host of the shard's owner.

    A worker goes by the number of the shard that it owns. holders[shard] has the owner, and then the
    partners, which keep mirrors of the shard.
    """

    def __init__(self, hosts: Sequence[int], host_failures: int) -> None:
        self.hosts, self.host_failures, self.size = list(hosts), host_failures, len(hosts)
        on_host: Dict[int, List[int]] = {}
        for shard, host in enumerate(hosts):
            on_host.setdefault(host, []).append(shard)
        groups = list(on_host.values())
        self.holders: List[List[int]] = [[] for _ in hosts]
        for at, group in enumerate(groups):
            next_hosts = [groups[(at + i) % len(groups)] for i in range(min(host_failures + 1, len(groups)))]
            for place, shard in enumerate(group):
                # With too few hosts, the next workers are partners, too.
                chosen = [*(each[place % len(each)] for each in next_hosts),
                          *((shard + i) % self.size for i in range(host_failures + 1))]
                self.holders[shard] = list(dict.fromkeys(chosen))[:host_failures + 1]

    def most_rows(self, count: int) -> int:
        """The rows of the first shard, in a tensor that has `count`."""
        return -(-count // self.size)

    def rows(self, count: int, shard: int) -> range:
        """The rows of a shard, as FSDP2 cuts. The last shards may have none."""
        most = self.most_rows(count)
        return range(min(shard * most, count), min((shard + 1) * most, count))

    def overlaps(self, count: int, rows: range) -> Iterator[Tuple[int, range]]:
        """Each shard that has some of `rows`, and which those are."""
        most = self.most_rows(count)
        for shard in range(rows.start // most, -(-rows.stop // most)) if rows else ():
            yield shard, range(max(rows.start, shard * most), min(rows.stop, (shard + 1) * most))

    def mirrored_by(self, worker: int) -> List[int]:
        """The shards of which a worker keeps mirrors."""
        return [shard for shard, holders in enumerate(self.holders) if worker in holders[1:]]

    def living_holders(self, owned: Sequence[Optional[int]]) -> List[List[int]]:
        """For each shard, the ranks that hold it. The first one serves it. Rank i owns shard owned[i]."""
        ranks = {shard: rank for rank, shard in reversed(list(enumerate(owned)))}
        return [[ranks[each] for each in holders if each in ranks] for holders in self.holders]

    def least_workers(self, state_bytes: int, host_bytes: int, free_gpu_bytes: Optional[int]) -> int:
        """On how few workers the state fits, if each has `host_bytes` for its rows and mirrors."""
        mirrors, shard_bytes = min(self.host_failures, self.size - 1), state_bytes / self.size
        own = 1 if free_gpu_bytes is None else 0
        # A worker has two generations of each mirror. While it cuts anew it has one, and the new rows.
        rooms = [host_bytes / (own + 2 * mirrors or 1),
                 (host_bytes - (own + mirrors) * shard_bytes) / (1 + mirrors)]
        if free_gpu_bytes is not None:
            rooms.append(shard_bytes + free_gpu_bytes)
        return max(1, min(self.size, math.ceil(state_bytes / max(min(rooms), 1))))
