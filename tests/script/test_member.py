"""When a script waits for its member, and when it runs ahead."""
import concurrent.futures
import os
import socket

import pytest

from onward._runtime.wire import HEAD
from onward._script import member, snapshot


@pytest.fixture
def ends():
    """The script's Member, the member's socket, and a thread for calls of the script that wait."""
    address = f"onward-test/{os.getpid()}/member"
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as listener, \
            concurrent.futures.ThreadPoolExecutor(1) as thread:
        listener.bind("\0" + address)
        listener.listen()
        listener.settimeout(600)
        script = member.Member()
        connecting = thread.submit(script.connect, address)
        with listener.accept()[0] as connection:
            connection.settimeout(600)
            socket.send_fds(connection, [HEAD.pack(member.WELCOME, member.VERSION, 0, 0, 0) + b"{}"], [0])
            connecting.result()
            yield script, connection, thread


def receive(connection):
    """The kind, the step, and whether the script can save."""
    kind, code, step, _, _ = HEAD.unpack_from(connection.recv(4096))
    return kind, step, bool(code)


def ask_to_save(connection, step, runs_ahead=False):
    head = HEAD.pack(member.SAVE, runs_ahead, step, 0, 0)
    socket.send_fds(connection, [head + bytes(snapshot.TARGET.size)], [0, 0])


def test_a_script_runs_ahead_of_a_long_copy_and_saves_again_afterwards(ends):
    script, connection, thread = ends
    ask_to_save(connection, 1, runs_ahead=True)
    assert [script.end_step(step, 0, True, None)[0] for step in (1, 2, 3)] == [member.SAVE, *[member.GO] * 2]
    assert [receive(connection) for _ in range(3)] == [(member.STEP, step, step == 1) for step in (1, 2, 3)]

    connection.send(HEAD.pack(member.GO, 0, 2, 0, 0))  # The member is back, and still a step behind.
    fourth = thread.submit(script.end_step, 4, 0, True, None)
    assert not concurrent.futures.wait([fourth], 0.2).done
    connection.send(HEAD.pack(member.GO, 0, 3, 0, 0))
    assert receive(connection) == (member.STEP, 4, True)
    ask_to_save(connection, 4)
    assert fourth.result() == (member.SAVE, False)
