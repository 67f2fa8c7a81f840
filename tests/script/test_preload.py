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
