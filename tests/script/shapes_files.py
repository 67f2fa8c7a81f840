"""Scripts with files: python shapes_files.py NAME. Each returns what its files hold in the end."""
import bz2
import ctypes
import glob
import gzip
import lzma
import mmap
import os
import shutil
import sqlite3
import subprocess
import sys
import tempfile
import threading
import time

import numpy
import torch

import onward
from shapes import begin, counts, main, update

STEPS = 12


def steps(count=STEPS):
    model, optimizer = begin()
    return lambda: update(model, optimizer, torch.randn(4, 4)), range(count)


def read(path):
    with open(path) as file:
        return file.read()


def tree(folder):
    paths = glob.glob(f"{folder}/**", recursive=True)
    return {path: os.path.isfile(path) and read(path) for path in sorted(paths)}


def count(what):
    """Onward does not follow a lock file, so this counts the work of all starts."""
    with open(f"{what}.lock", "a") as file:
        file.write("x")


def own_checkpoints():
    """It has no gradients, so onward saves nothing."""
    first = len(glob.glob("own-*"))
    for step in range(first, 6):
        open(f"own-{step}", "x").close()
        if step == int(os.environ.get("END", -1)):
            os._exit(1)
    return first


def commands():
    train, numbers = steps()
    assert os.system("rm -rf out old; mkdir -p out/a/b old; echo seed >out/a/b/s; cp -r out/a old/copy") == 0
    subprocess.run("mv old/copy out/moved && tar cf old/t.tar -C out moved && tar xf old/t.tar -C old"
                   " && rm old/t.tar", shell=True, check=True)
    subprocess.run([sys.executable, "-Sc", "open('out/python', 'x').write('once')"], check=True)
    if shutil.which("git"):
        subprocess.run("git init -q out/git && cd out/git && echo a >a && git add a", shell=True, check=True)
    seen = os.popen("ls out; env | grep -c 'ONWARD_FOLLOW\\|libonward-files.*libonward-files'").read()
    tee = subprocess.Popen(["tee", "out/teed"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    onward.ignore(tee)
    for step in numbers:
        loss = train()
        os.system(f"echo {step} >>out/log; /bin/echo {loss} >>out/buffered; echo {step} >out/{step % 3}")
        tee.stdin.write(b"%d\n" % step)
        tee.stdout.readline()
        while not read("out/teed").endswith(f"{step}\n") and time.sleep(0.01) is None and counts.items < 200:
            counts.items += 1
    tee.communicate()
    return tree("out"), tree("old"), seen


def learned_loop():
    with open("log", "a") as file:
        file.write("setup")
    model, optimizer = begin()
    [eval("update")(model, optimizer, torch.randn(4, 4)) for _ in range(STEPS)]
    return read("log")


def saves_in_the_background():
    """A process that the setup has started writes the checkpoints, as that of async_save does."""
    found = os.listdir("out")
    code = "import sys\nfor line in sys.stdin: open('out/' + line.strip(), 'x').close(); print(flush=True)"
    saver = subprocess.Popen([sys.executable, "-Sc", code], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                             bufsize=0)
    train, numbers = steps()
    for step in numbers:
        train()
        saver.stdin.write(b"%d\n" % step)
        assert saver.stdout.readline() and not found
    saver.communicate()
    return sorted(os.listdir("out"))


def stages():
    train, numbers = steps()
    os.system("test -d local || { mkdir -p part/a && echo data >part/a/b && mv part local; }")
    for step in numbers:
        train()
        if step == 7 and not os.path.exists("died"):
            os.system("touch died; sleep 0.1")  # as on a busy host
            os.kill(os.getpid(), 9)
    return tree("local")


def static_program():
    train, numbers = steps()
    subprocess.run([os.environ["STATIC"], "--version"], stdout=subprocess.DEVNULL)
    for _ in numbers:
        train()


def prepares():
    train, numbers = steps()
    os.environ["HF_HOME"] = "hub"
    if not os.path.exists("hub/blob"):
        count("work")
        os.makedirs("hub")
        open("hub/blob", "w").close()
    if not os.path.isdir("corpus"):
        count("work")
        os.makedirs("corpus.part/shards")
        numpy.arange(9).tofile("corpus.part/shards/0")
        os.rename("corpus.part", "corpus")
    words = numpy.fromfile("corpus/shards/0", int).sum()
    folder = f"logs/version_{len(glob.glob('logs/*'))}"
    os.makedirs(folder, exist_ok=False)
    assert not os.listdir(folder) and not os.path.exists("last.pt")
    if not os.path.exists(f"{folder}/tokens.npy"):
        count("work")
        numpy.save(f"{folder}/tokens", numpy.arange(3))
    with open(f"{folder}/config", "x") as file:
        file.write("config")
    read(f"{folder}/config")
    for step in numbers:
        train()
        if step % 8 == 0:
            torch.save(step, "last.pt")
    return words, folder, sorted(glob.glob("logs/*/*")), read("work.lock")


def compiles():
    train, numbers = steps()
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["cc", "-shared", "-xc", "-o", f"{folder}/a.so", "-"], input=b"int f() { return 7; }",
                       check=True)
        seven = ctypes.CDLL(f"{folder}/a.so").f()
    for _ in numbers:
        train()
    return seven


def shared_table():
    train, numbers = steps()
    for step in numbers:
        train()
        with open("table", "a") as file:
            file.write(f"own {step}\n")
        if step == 7 and "KILL" in os.environ:
            os.mkfifo("pause.lock")
            read("pause.lock")
    return read("table")


def hdf5():
    import h5py
    train, numbers = steps()
    with h5py.File("history.h5", "w", libver=os.environ.get("LIBVER")) as file:
        losses, notes = file.create_dataset("a/loss", (0,), "f8", maxshape=(None,)), file["a"].attrs
        for step in numbers:
            losses.resize((step + 1,))
            losses[-1] = notes[str(step)] = train()
            if step % 4 == 2:
                late = h5py.File(f"late{step}.h5", "w")
                group = late.create_group("g")
            if step >= 2:
                group[str(step)] = file[f"at{step}"] = step
        late.close()
    with h5py.File("history.h5") as file, h5py.File("late6.h5") as late:
        return file["a/loss"][:].tolist(), dict(file["a"].attrs), list(file), list(late["g"])


def database():
    train, numbers = steps()
    base, memory = sqlite3.connect("losses.db"), sqlite3.connect(":memory:")
    base.row_factory = sqlite3.Row
    base.create_function("twice", 1, lambda value: 2 * value)
    base.execute(f"pragma journal_mode = {os.environ.get('JOURNAL', 'delete')}")
    base.executescript("""create table losses (id integer primary key autoincrement, loss, data);
                          create table best (name primary key, step) without rowid;
                          insert into best values ('count;', 0);""")
    memory.execute("create table seen (step)")
    cursor = base.cursor()
    for step in numbers:
        cursor.execute("insert into losses (loss, data) values (twice(?), ?)", (train(), bytes([step])))
        cursor.execute("update best set step = step + 1 where name = 'count;'")
        base.execute("replace into best values ('last', ?)", [step])
        memory.execute("insert into seen values (?)", [step])
        if step == 4:
            late = sqlite3.connect("late.db", isolation_level=None)
            late.execute("create table t as select 1 as step")
            rows = late.execute("select * from (values (1), (2), (3), (4), (5), (6), (7), (8))")
        if step >= 4:
            late.execute("insert into t values (?)", rows.fetchone())
        if step % 3 == 2:
            (base.rollback if step == 8 else base.commit)()
    return [[tuple(row) for row in each.execute(f"select * from {table}")]
            for each, table in ((base, "losses"), (base, "best"), (memory, "seen"), (late, "t"))]


def shared_database():
    train, numbers = steps()
    for step in numbers:
        train()
        with sqlite3.connect("shared.db") as base:
            base.execute("create table if not exists t (who, step)")
            base.execute("insert into t values ('own', ?)", [step])
    return base.execute("select who, count(*) from t group by who").fetchall()


def mapped():
    train, numbers = steps()
    sums = numpy.lib.format.open_memmap("sums.npy", "w+", "f8", (3, 2))
    given = numpy.memmap("given", "u1", "r+")
    given += 1
    with open("raw", "w+b") as file:
        file.truncate(STEPS)
        raw = mmap.mmap(file.fileno(), 0)
    for step in numbers:
        if step > 0:
            row += train()  # noqa: F821
        else:
            train()
        row, doubled = sums[step % 3], sums * 2  # noqa: F841
        given[0] += 1
        raw.write(bytes([step]))
        if step == 3:
            late = numpy.memmap("late", "i4", "w+", shape=2)
        if step >= 3:
            late[step % 2] += step
    return numpy.load("sums.npy").tolist(), [numpy.fromfile(name, "u1").tolist()
                                             for name in ("given", "raw", "late")]


def compressed():
    train, numbers = steps()
    files = [gzip.open("a.gz", "wt"), bz2.open("a.bz2", "wb"), lzma.open("a.xz", "wt", preset=0)]
    for step in numbers:
        line = f"{train()}\n"
        if step == 3:
            files.append(gzip.open("late.gz", "wt"))
        for file in files:
            file.write(line.encode() if file is files[1] else line)
    for file in files:
        file.close()
    return [module.open(name).read() for module, name in ((gzip, "a.gz"), (bz2, "a.bz2"), (lzma, "a.xz"),
                                                          (gzip, "late.gz"))]


def temporary():
    train, numbers = steps()
    best, named, nameless = tempfile.mkdtemp(), tempfile.NamedTemporaryFile("w+"), tempfile.TemporaryFile()
    with tempfile.TemporaryDirectory() as folder:
        for step in numbers:
            train()
            if step == 3:
                late, other = tempfile.TemporaryDirectory(), tempfile.NamedTemporaryFile()
            for each in (best, folder, *([late.name] if step >= 3 else ())):
                with open(f"{each}/log", "a") as file:
                    file.write(str(step))
            named.write(str(step))
            for file in (nameless, *([other] if step >= 3 else ())):
                file.write(bytes([step]))
        found = [read(f"{each}/log") for each in (best, folder, late.name)]
    late.cleanup()
    shutil.rmtree(best)
    for file in (named, nameless, other):
        file.seek(0)
        found.append(file.read())
        file.close()
    return found, [os.path.exists(each) for each in (folder, late.name, named.name, other.name)]


def unfinished():
    def write():
        descriptor = os.open("by-thread", os.O_WRONLY | os.O_CREAT)
        begun.set()
        may_end.wait()
        os.close(descriptor)

    train, numbers = steps()
    begun, may_end = threading.Event(), threading.Event()
    for step in numbers:
        train()
        if step == 4:
            threading.Thread(target=write, daemon=True).start()
            child = subprocess.Popen("exec 3>by-child; echo; read line", shell=True, stdin=subprocess.PIPE,
                                     stdout=subprocess.PIPE)
            child.stdout.readline()
            begun.wait()
        if step == 6:
            may_end.set()
            child.communicate()


def slow_writer():
    def write():
        descriptor = os.open("saved", os.O_WRONLY | os.O_CREAT)
        begun.set()
        may_end.wait()
        os.write(descriptor, b"whole")
        os.close(descriptor)
        has_ended.set()

    train, numbers = steps()
    begun, may_end, has_ended, fate = *(threading.Event() for _ in range(3)), os.environ["FATE"]
    for event in (begun, may_end, has_ended):
        onward.ignore(event)
    for step in numbers:
        train()
        if step == 2:
            threading.Thread(target=write, daemon=True).start()
            begun.wait()
        if step == 5 and begun.is_set():
            may_end.set()
            has_ended.wait()
    if fate == "removed":
        os.remove("saved")
    elif fate:
        text = read("saved") if fate == "reread" else "new"
        with open("new" if fate == "replaced" else "saved", "w") as file:
            file.write(text)
        if fate == "replaced":
            os.replace("new", "saved")


def static_command():
    train, numbers = steps()
    program, when = os.environ["STATIC"], os.environ["WHEN"]
    with open("log", "w", buffering=1) as log:
        if when in ("setup", "clears"):
            subprocess.run([program, *["log"] * (when == "clears")], check=True)
        for step in numbers:
            train()
            print(step, file=log)
            if when == str(step):
                subprocess.run([program], check=True)


def draws_its_data_once():
    if not os.path.exists("data.npy"):
        numpy.save("data.npy", numpy.random.randn(40, 4).astype("float32"))
    data, held_out = torch.from_numpy(numpy.load("data.npy")), numpy.random.permutation(40)[:8].tolist()
    model, optimizer = begin()
    for step in range(8):
        update(model, optimizer, data[step:step + 4])
    return model.eval()(data[held_out])


if __name__ == "__main__":
    main(globals())
