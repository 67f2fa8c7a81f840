"""Workers that have not met share what the main process prepares. Usage: FILES [dies | HOST]

Each program notes what it has got in FILES.seen, and each that prepares notes itself in FILES.prepared.
With `dies' the first preparation kills its process. With HOST that host makes it, and any preparation lasts
until FILES.go exists.
"""
import os
import pathlib
import signal
import socket
import sys
import time

import onward
from onward._runtime import channel
from onward.trainers import process
from onward.trainers.writer import writer

FILES, STORY = sys.argv[1], sys.argv[2:]


def note(suffix, *words):
    with open(FILES + suffix, "a", encoding="utf-8") as file:
        file.write(" ".join(map(str, words)) + "\n")


def prepare():
    is_first = not os.path.exists(FILES + ".prepared")
    note(".prepared", socket.gethostname(), os.getpid())
    time.sleep(1)  # The others are there first.
    if STORY == ["dies"] and is_first:
        os.kill(os.getpid(), signal.SIGKILL)
    while STORY not in ([], ["dies"]) and not os.path.exists(FILES + ".go"):
        time.sleep(0.1)
    return os.urandom(8).hex()


def take_turn():
    busy = pathlib.Path(FILES + ".busy")
    busy.touch(exist_ok=False)
    time.sleep(0.1)
    busy.unlink()


while STORY not in ([], ["dies"], [socket.gethostname()]) and not os.path.exists(FILES + ".prepared"):
    time.sleep(0.1)
agreed = process.agree("name", os.urandom(8).hex())
name = writer.do(prepare)
assert writer.do(lambda: name * 100000) == name * 100000
channel.once(process.directory(), "download", lambda: note(".once", name))
with channel.in_turn("turn"):
    take_turn()
note(".seen", agreed, name)
task = onward.Task(parts=4)
for batch in task.steps([[0] * 4] * 100000):
    if task.once(lambda: time.sleep(0.05) or os.path.exists(FILES + ".end")):
        break
