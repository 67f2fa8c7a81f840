"""State in compiled code and in libraries' globals is copied or named, and other use draws no warning.

A case has the lines before the loop, those of each step, and the result or the beginning of the warning.
"""
import importlib.util
import os
import subprocess
import sysconfig

import pytest
from test_shapes import needs

SCRIPT = """import sys, numpy, torch
from shapes import begin, main, update
def run():
    {}
    model, optimizer = begin()
    seen = []
    for step in range(12):
        loss = update(model, optimizer, torch.randn(4, 4))
        {}
    return model, seen, {}
main(globals())
"""
LIBRARY = """import collections, itertools, random, numpy
history, by_name, counter, mean = [], collections.defaultdict(list), itertools.count(), numpy.zeros(2)
mode, _best, _ready, _next_id, _lazy, plugins, own = "easy", 0.0, 0, 0, None, [], random.Random(1)
class Meter:
    total = 0
    monitor = type("TMonitor", (), {"__module__": "tqdm._monitor"})()
    monitor.woken = 0.0
def set_mode(new):
    global mode
    mode = new
def note(value):
    global _best
    if value > _best:
        _best = value
def draw():
    global _lazy
    if _lazy is None:
        _lazy = random.Random(1)
    return _lazy.random()
def prepare():
    global _ready, _next_id
    _next_id += 1
    if _ready >= 2:
        return
    plugins.append(("png", prepare))
    _ready = 2
"""
COMPILED = """#include <Python.h>
static long state;
long count(void) { return ++state; }
long twice(int number) { return 2 * number; }
static PyObject *seed(PyObject *self, PyObject *number) { state = PyLong_AsLong(number); Py_RETURN_NONE; }
static PyObject *noise(PyObject *self, PyObject *none) { return PyLong_FromLong(count()); }
static PyMethodDef calls[] = {{"set_seed", seed, METH_O}, {"noise", noise, METH_NOARGS}, {0}};
static PyModuleDef module = {PyModuleDef_HEAD_INIT, "in_c", 0, -1, calls};
PyMODINIT_FUNC PyInit_in_c(void) { return PyModule_Create(&module); }
"""
PYPLOT = "import matplotlib.pyplot as plt"
PICTURE = "plt.savefig('end.png'), hash(plt.imread('end.png').tobytes()), plt.get_fignums()"
ARROW = "import pyarrow, pyarrow.parquet; row = pyarrow.table({'a': [1]}); "
PARQUET = ARROW + "writer = pyarrow.parquet.ParquetWriter(%s, row.schema)"
BY_CTYPES = "import ctypes, in_c; own = ctypes.CDLL(in_c.__file__)"

RIGHT = {
    "current figure": (PYPLOT, "if step % 3 == 2: plt.plot(step, loss, 'o')", PICTURE),
    "figure of the setup": (PYPLOT + "; figure, axes = plt.subplots()",
                            "axes.plot(step, loss, 'o'); step in (0, 4) and figure.savefig('a.png')",
                            PICTURE),
    "open figures and a style": (PYPLOT, "if step in (2, 5): plt.rc('lines', linewidth=step); "
                                 "figure = plt.figure(); plt.plot([0, loss]); plt.savefig('a.png')",
                                 "len(plt.plot([1, 0])), " + PICTURE),
    "generator of numba": ("import numba; numba.njit(lambda: numpy.random.seed(1))(); "
                           "draw = numba.njit(lambda: numpy.random.randn())", "seen.append(draw())", "0"),
    "lazy setup": ("import library", "if step > 2: library.prepare()", "0"),
    "monitor of a progress bar": ("import library", "library.Meter.monitor.woken += 1", "0"),
    "later board": ("import torch.utils.tensorboard as board", "if step == 3: board.SummaryWriter().close()",
                    "0"),
    "seed in each step": ("import in_c", "in_c.set_seed(step); seen.append(in_c.noise())", "0"),
    "draws of the setup": ("import in_c; in_c.set_seed(1); in_c.noise()", "pass", "0"),
    "function without state": (BY_CTYPES, "seen.append(own.twice(step))", "0"),
    "closed writer": (PARQUET % "'a'" + "; writer.close(); log = open('log', 'wb')", "log.write(b'a')", "0"),
    "reader": (ARROW + "pyarrow.parquet.write_table(row, 'a'); file = pyarrow.parquet.ParquetFile('a')",
               "seen.append(len(file.read_row_group(0)))", "0"),
}
NAMED = {
    "list": ("import library", "library.history.append(loss)", "library.history"),
    "lists": ("import library", "if step > 2: library.by_name['a'].append(loss)", "library.by_name"),
    "counter": ("import library", "next(library.counter)", "library.counter"),
    "array": ("import library", "library.mean[0] += loss", "library.mean"),
    "class": ("from library import Meter", "Meter.total += 1", "library.Meter.total"),
    "option": ("import library", "if step == 3: library.set_mode('hard')", "library.mode"),
    "maximum": ("import library", "library.note(step)", "library._best"),
    "lazy generator": ("import library", "if step > 2: library.draw()", "library._lazy"),
    "late import": ("pass", "if step > 1:\n            import library; library.own.random()", "library.own"),
    "draws": ("import in_c; in_c.set_seed(1)", "if step == 3: in_c.noise()", "in_c.noise draws"),
    "draws by a global": ("global noise\n    from in_c import noise", "noise()", "in_c.noise draws"),
    "draws of a worker": ("import in_c; batches = iter(torch.utils.data.DataLoader(range(12), num_workers=1, "
                          "collate_fn=lambda _: in_c.noise()))", "next(batches)", "onward cannot copy the"),
    "static": (BY_CTYPES, "own.count()", "own changes"),
    "rand": ("import ctypes; libc = ctypes.CDLL(None)", "libc.rand()", "libc draws"),
    "writer": (PARQUET % "'a'", "getattr(writer, 'write_table')(row)", "writer."),
    "writer over a file": (PARQUET % "open('a', 'wb')", "writer.write_table(row)", "writer.writer may"),
}


@pytest.fixture(scope="module")
def libraries(tmp_path_factory):
    folder = tmp_path_factory.mktemp("libraries")
    (folder / "site-packages").mkdir()
    (folder / "site-packages" / "library.py").write_text(LIBRARY)
    headers = sysconfig.get_path("include")
    if os.path.exists(f"{headers}/Python.h"):
        subprocess.run(["cc", "-shared", "-fPIC", f"-I{headers}", "-o", folder / "in_c.so", "-xc", "-"],
                       input=COMPILED, text=True, check=True)
    return folder


@pytest.fixture
def case(task, tmp_path, libraries, monkeypatch):
    def make(*lines):
        for each in (libraries, libraries / "site-packages"):
            monkeypatch.syspath_prepend(each)
        for module in ("matplotlib.pyplot", "numba", "pyarrow.parquet", "torch.utils.tensorboard"):
            needs(module if module in lines[0] else "torch")
        if "in_c" in lines[0] and not importlib.util.find_spec("in_c"):
            pytest.skip("this Python has no headers")
        (tmp_path / "script.py").write_text(SCRIPT.format(*lines))
        return task(f"{tmp_path}/script.run")

    return make


@pytest.mark.parametrize("name", RIGHT)
def test_comes_back_without_a_warning(case, name):
    made = case(*RIGHT[name])
    expected = made.run_plain()
    for step, saved in ((0, (3, 7)), (7, (10,)), (10, ())):
        outcome = made.start(step, saves=saved.__contains__)
        assert (outcome.difference, outcome.warnings) == (None, []), (step, made.text("work.err"))
        assert outcome.result.get("value") == expected["value"], (step, made.text("work.err"))


@pytest.mark.parametrize("name", NAMED)
def test_is_named(case, name):
    setup, step, words = NAMED[name]
    made = case(setup, step, "0")
    warnings = made.start(saves=(3, 7).__contains__).unsaved
    assert [each[:len(words)] for each in warnings] == [words], (warnings, made.text("work.err"))


LOADED = """#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>
static pthread_t thread;
static void *make_link(void *none) { return symlinkat("made", AT_FDCWD, "link") == 0 ? none : &thread; }
__attribute__((constructor)) static void begin(void)
{
    alarm(60);
    pthread_create(&thread, NULL, make_link, NULL);
    sleep(1);
    fclose(fopen("made", "w"));
}
void end(void) { pthread_join(thread, NULL); alarm(600); }
"""


def test_library_loads_while_a_thread_writes(case, tmp_path):
    """The loader's lock is held during a constructor, and the thread has onward's lock."""
    subprocess.run(["cc", "-shared", "-fPIC", "-pthread", "-o", tmp_path / "loaded.so", "-xc", "-"],
                   input=LOADED, text=True, check=True)
    made = case("import ctypes; ctypes.CDLL('../loaded.so').end()", "pass", "0")
    assert made.start(saves=lambda _: False).status == 0
    assert (made.work / "link").exists()
