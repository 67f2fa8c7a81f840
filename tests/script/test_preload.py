"""Which ranks may be forks of the preloader, and how such a rank ends."""
import os
import socket
import subprocess
import sys

from onward._script import preload


def test_only_variables_that_an_import_asks_for_have_to_be_equal(tmp_path, monkeypatch):
    (tmp_path / "reading_library.py").write_text(
        "import os\ncopies = dict(os.environ), os.environ.copy(), list(os.environ.items())\n"
        "colour = os.environ.get('COLOUR')\n")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setenv("OF_THE_KEEPER", "1")
    monkeypatch.setattr(preload, "_execute", lambda *_: None)  # Other tests have left threads.
    with socket.socket() as listener:
        preloader = preload._Preloader(str(tmp_path), {"listener": os.dup(listener.fileno()), "left_out": []})
    preloader.load({"steps": ["reading_library"], "uses_gpus": False, "origins": {}})
    assert preloader._fits({**os.environ, "OF_THE_KEEPER": "2"})
    assert not preloader._fits({**os.environ, "COLOUR": "red"})


def test_preloaded_objects_are_finalized_at_exit():
    program = """
import os
from onward._script import preload

class Handle:
    def __del__(self, write=os.write):
        write(1, b"closed")

handle = Handle()
handle.cycle = handle
preload._freeze_objects()
"""
    assert subprocess.check_output([sys.executable, "-c", program], timeout=600) == b"closed"


def test_package_that_fails_halfway_is_left_out(tmp_path, monkeypatch):
    (tmp_path / "halfway").mkdir()
    (tmp_path / "halfway" / "__init__.py").write_text("from . import part\nraise AttributeError\n")
    (tmp_path / "halfway" / "part.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(preload, "_execute", lambda *_: None)
    monkeypatch.setattr(preload.threading, "active_count", lambda: 1)
    with socket.socket() as listener:
        plan = {"listener": os.dup(listener.fileno()), "left_out": []}
    preload._Preloader(str(tmp_path), plan).load(
        {"steps": ["absent_library", "halfway"], "uses_gpus": False, "origins": {}})
    assert plan["left_out"] == ["halfway"]
