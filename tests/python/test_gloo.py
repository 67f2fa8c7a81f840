"""A peer falls silent in the middle of a message, which gloo does not fail when its socket closes."""
import contextlib
import os
import signal
import socket
import subprocess
import sys
import time

import pytest

torch = pytest.importorskip("torch")
from torch.multiprocessing.reductions import StorageWeakRef  # noqa: E402

from onward._torch.connection import Connection  # noqa: E402

LENGTH = 1 << 18
STOP_BYTES = 300_000  # in the second quarter, behind which an all-reduce has posted no further message
CPU = torch.device("cpu")


def shrink_socket_buffers():
    """Then no message fits into them."""
    for descriptor in map(int, os.listdir("/proc/self/fd")):
        with contextlib.suppress(OSError), socket.fromfd(descriptor, socket.AF_INET, 0) as each:
            for option in socket.SO_SNDBUF, socket.SO_RCVBUF:
                each.setsockopt(socket.SOL_SOCKET, option, 4096)


def call_for_ever(connection, call, values):
    shrink_socket_buffers()
    while True:
        if call == "all_reduce":
            connection.all_reduce(values)
        elif call == "all_gather":
            connection.all_gather(values, values.chunk(2)[connection.rank])
        elif (call == "send") == (connection.rank == 0):
            connection.exchange([(1 - connection.rank, values)], [])
        else:
            connection.exchange([], [(1 - connection.rank, values)])


def begin(call, folder, rank, values):
    """Returns the function that closes the group."""
    connection = Connection("gloo", CPU, folder, rank, 2)
    connection.submit(lambda: call_for_ever(connection, call, values))
    return connection.close


def written_bytes(pid):
    with open(f"/proc/{pid}/io") as file:
        return int(dict(line.split(":") for line in file)["wchar"])


def close_beside_a_stopped_peer(call, folder):
    peer = os.fork()
    values = torch.zeros(LENGTH)
    memory, before = StorageWeakRef(values.storage()), written_bytes("self")
    close = begin(call, folder, int(peer == 0), values)
    del values
    if peer == 0:
        time.sleep(300)
        os._exit(1)
    try:
        while (written_bytes("self") - before if call == "send" else written_bytes(peer)) < STOP_BYTES:
            time.sleep(0.001)
        os.kill(peer, signal.SIGSTOP)
        time.sleep(0.2)  # gloo reads what has arrived.
        assert close(), "the call did not end"
        assert memory.expired(), "the call keeps its tensor"
    finally:
        os.kill(peer, signal.SIGKILL)


@pytest.mark.parametrize("call", ["send", "receive", "all_gather", "all_reduce"])
def test_a_group_closes_in_the_middle_of_a_message(call, tmp_path):
    subprocess.run([sys.executable, __file__, call, tmp_path / "store"], timeout=300, check=True,
                   env={**os.environ, "GLOO_SOCKET_IFNAME": "lo", "OMP_NUM_THREADS": "1"})


def test_sums_of_changing_sizes_and_types_are_right(tmp_path, monkeypatch):
    monkeypatch.setenv("GLOO_SOCKET_IFNAME", "lo")
    pair = [Connection("gloo", CPU, str(tmp_path / "store"), rank, 2) for rank in (0, 1)]
    for first in torch.arange(5.), torch.arange(900.), torch.arange(2.), torch.arange(7).double():
        values = [first.clone(), 2 * first]
        for each in pair:
            each.submit(lambda each=each: each.all_reduce(values[each.rank]))
        assert all(each.finish(lambda is_idle: is_idle.wait(300)) for each in pair)
        assert all(torch.equal(each, 3 * first) for each in values)
    assert all([each.close() for each in pair])


if __name__ == "__main__":
    close_beside_a_stopped_peer(*sys.argv[1:])
