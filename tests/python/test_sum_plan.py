"""The sum along the tree: its bits for any hosts and shares, and its costs up to 512 workers."""
import collections
import concurrent.futures
import math
import queue
import random
import types

import pytest

from onward._torch.sum_plan import Node, Plan, deal_by_hosts, most_nodes

torch = pytest.importorskip("torch")
from onward._sums.link_probe import plan_waves  # noqa: E402
from onward._torch.tree_sum import TreeSum  # noqa: E402


def by_the_tree(values):
    half = 1 << (len(values) - 1).bit_length() - 1 if len(values) > 1 else 0
    return by_the_tree(values[:half]) + by_the_tree(values[half:]) if half else values[0]


@pytest.mark.parametrize("seed", range(40))
def test_any_hosts_and_shares_give_the_bits_of_the_tree(seed):
    draw = random.Random(seed)
    size, most_hosts, room = draw.randint(2, 40), draw.choice([1, 3, 20, 99]), draw.choice([1, 50, 3000])
    ends = sorted(draw.sample(range(1, draw.choice([1, 4]) * size + 1), size))
    hosts = [draw.randrange(most_hosts) for _ in ends]
    shares = deal_by_hosts(draw.sample(list(map(range, [0, *ends], ends)), size), hosts)
    plan, links = Plan(shares, hosts), [[queue.SimpleQueue() for _ in ends] for _ in ends]

    def make(rank):
        def exchange(sent, received):
            for peer, each in sent:
                links[rank][peer].put(each.clone())
            for peer, each in received:
                each.copy_(links[peer][rank].get(timeout=60).view(each.shape))
        return TreeSum(types.SimpleNamespace(rank=rank, exchange=exchange), plan)

    def add_up(rank):
        summing, nodes = make(rank), [Node(part, part + 1, values[part].clone()) for part in shares[rank]]
        summing.add_up(nodes, torch.empty(summing.scratch_length(room)))
        return nodes[-1].values

    values = torch.randn(ends[-1], make(0).bucket_length(room) - seed % 4)
    with concurrent.futures.ThreadPoolExecutor(size) as pool:
        assert all(torch.equal(each, by_the_tree(values)) for each in pool.map(add_up, range(size)))


def costs(size, per_host):
    """With one part each, and ranks dealt round the hosts: the most that any worker does for a bucket."""
    hosts, most = [rank % -(-size // per_host) for rank in range(size)], collections.Counter()
    shares, length = deal_by_hosts([range(rank, rank + 1) for rank in range(size)], hosts), 1 << 16
    plan, vector = Plan(shares, hosts), torch.zeros(length)
    for rank in {*range(0, size, 1 + size // 40),
                 *(rank for rank in range(size) if hosts[rank] == max(hosts))}:
        calls = []
        summing = TreeSum(types.SimpleNamespace(rank=rank, exchange=lambda *both: calls.append(both)), plan)
        summing.add_up([Node(shares[rank].start, shares[rank].stop, vector)], torch.empty(4 * length))
        sent = [(peer, len(each)) for some, _ in calls for peer, each in some]
        most |= {"calls": len(calls), "peers": len({peer for peer, _ in sent if hosts[peer] != hosts[rank]}),
                 "rings": sum(count for _, count in sent) / (2 * length * (size - 1) / size),
                 "away": sum(count for peer, count in sent if hosts[peer] != hosts[rank]) / length}
    return most


@pytest.mark.parametrize("size, per_host", [(4, 2), (8, 8), (16, 8), (24, 8), (64, 8), (264, 8), (504, 8),
                                            (511, 8), (512, 8), (12, 4), (512, 4), (3, 1), (19, 1), (512, 1)])
def test_costs_grow_as_the_logarithm(size, per_host):
    most = costs(size, per_host)
    assert most["rings"] <= 1.1
    assert most["peers"] <= 4 * math.log2(size) and most["calls"] <= 2 * math.ceil(math.log(size, 8)) + 2
    assert most["away"] <= 3 / per_host, "the host's own workers sum first"


def test_most_nodes():
    assert [most_nodes(*each) for each in ((8, 8), (8, 4), (6, 2), (8, 1))] == [1, 1, 2, 3]


@pytest.mark.parametrize("seed", range(10))
def test_probes_stay_on_their_rails_and_reach_the_same_hosts(seed):
    draw = random.Random(seed)
    places = [(host, rail) for host in range(draw.randint(2, 12))
              for rail in draw.sample(range(8), draw.randint(5, 8))]
    hosts, rails = zip(*places)
    plan = Plan([range(rank, rank + 1) for rank in range(len(hosts))], hosts)
    waves = plan_waves(plan, hosts, rails)
    assert all(rails[a] == rails[b] for wave in waves for a, b in wave)
    assert all(len({rank for pair in wave for rank in pair}) == 2 * len(wave) for wave in waves)
    assert {(hosts[a], hosts[b]) for wave in waves for a, b in wave} \
        == {(hosts[a], hosts[b]) for wave in plan_waves(plan, hosts, [0] * len(hosts)) for a, b in wave}


@pytest.mark.parametrize("batches", [2, 3, 6, 32])
def test_shared_ranks_keep_their_order_and_their_bound(batches):
    from onward._values.cutting import span
    from onward.trainers.shared_ranks import plan
    for ranks, workers in (64, 63), *((ranks, less) for ranks in (3, 4, 8, 13) for less in range(2, ranks)):
        shares = [range(ranks)[span(ranks, worker, workers)] for worker in range(workers)]
        slacks = range(1, batches) if ranks % workers else ()
        plans = [(slack, plan(shares, batches, slack, ranks)) for slack in slacks]
        for slack, turns in (each for each in plans if each[1]):
            done, holders, length = [0] * ranks, {}, 0
            for stints in turns:
                loads = [0] * workers
                for worker, rank, end, heir in stints:
                    assert holders.get(rank, worker) == worker and done[rank] < end < batches
                    loads[worker] += end - done[rank]
                    done[rank], holders[rank] = end, heir
                length += max(loads)
            assert all(rank in shares[worker] for rank, worker in holders.items())
            length += max(sum(batches - done[rank] for rank in share) for share in shares)
            assert length <= ranks // workers * batches + slack
        if ranks % workers == 1:  # One worker is lost.
            assert next(slack for slack, turns in plans if turns) == -(-batches // workers)
