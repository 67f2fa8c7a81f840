"""Scripts with several trainings: python shapes_sweeps.py NAME. Each asserts what its trials' setups find."""
import glob
import os
import pathlib
import shutil
import sqlite3
import sys
import time
import uuid

import sweeper
import torch

from shapes import begin, main, update
from shapes_files import read, tree

TRIALS = range(3)


def train(after_step=lambda step: None):
    model, optimizer = begin()
    for epoch in range(2):
        for step in range(3 * epoch, 3 * epoch + 3):
            loss = update(model, optimizer, torch.randn(4, 4))
            after_step(step)
    return loss


def write(path, value):
    pathlib.Path(path).write_text(str(value))


def train_into(folder):
    with open(f"{folder}/log", "x") as log:
        write(f"{folder}/score", train(lambda step: print(step, file=log)))


def new_folders():
    shutil.rmtree("out", ignore_errors=True)
    for trial in TRIALS:
        os.makedirs(f"out/{trial}")
        assert len(glob.glob("out/*/score")) == trial == len(os.listdir("out")) - 1
        train_into(f"out/{trial}")
    return tree("out")


def one_after_another():
    def run():
        folder = f"version_{len(glob.glob('version_*'))}"
        assert os.system(f"mkdir {folder}") == 0
        os.chdir(folder)
        assert os.path.samefile(os.getcwd(), f"{home}/{folder}")
        train_into(".")
        os.chdir(home)

    home = os.getcwd()
    run(), run(), run()
    return tree(".")


def made_up_names():
    for _ in TRIALS:
        folder = f"out/{uuid.uuid4().hex}"
        os.makedirs(folder)
        with open(f"{folder}/events.{time.time_ns()}.{os.getpid()}", "w") as log:
            train(lambda step: print(step, file=log))
    return sorted(map(str, tree("out").values()))


def ledgers():
    def append(step):
        with open("lines", "a") as file:
            print(step, file=file)
        print(step, file=log, flush=True)
        write("last", f"{trial} {step}")

    write("next", 0), write("lines", ""), write("last", "-1 5")
    log = open("log", "w")
    for trial in TRIALS:
        assert (read("next"), read("last")) == (str(trial), f"{trial - 1} 5")
        assert len(read("lines").split()) == len(read("log").split()) == 6 * trial
        write("next", trial + 1)
        train(append)
    return tree(".")


def shared_folder():
    """Each trial takes a file from a queue, and puts the folder of the trial before aside."""
    os.mkdir("queue")
    for trial in TRIALS:
        write(f"queue/{trial}", trial)
    for trial in TRIALS:
        assert min(os.listdir("queue")) == read(f"queue/{trial}")
        os.remove(f"queue/{trial}")
        if trial:
            assert sorted(os.listdir("work")) == ["log", "score"]
            assert os.listdir(f"spare{trial - 1}/deep") == ["file"]
            os.rename("work", f"done{trial}")
            shutil.rmtree(f"spare{trial - 1}")
        os.mkdir("work")
        train_into("work")
        os.makedirs(f"spare{trial}/deep")
        write(f"spare{trial}/deep/file", trial)
    return tree(".")


def database_of_library():
    def run(trial):
        assert [row[2] for row in book.read()] == [5] * trial
        number = book.begin(trial)
        assert number == trial + 1
        train(lambda step: book.tell(number, step))

    book = sweeper.Book("book.db")
    sweeper.repeat(run, TRIALS)
    return book.read()


def database_for_each_trial():
    for trial in TRIALS:
        train(sweeper.Book(f"{trial}.db").begin)
    return [sqlite3.connect(f"{trial}.db").execute("select * from entries").fetchall() for trial in TRIALS]


def study():
    import optuna

    def score(trial):
        shift = trial.suggest_float("shift", 0, 1)
        os.mkdir(f"trial{trial.number}")
        return shift + train(lambda step: trial.report(step * shift, step))

    storage = os.environ["STORAGE"] or None
    if storage == "journal":
        storage = optuna.storages.JournalStorage(optuna.storages.journal.JournalFileBackend("journal.log"))
    made = optuna.create_study(storage=storage, study_name="shifts",
                               sampler=optuna.samplers.TPESampler(seed=0, n_startup_trials=2))
    made.optimize(score, len(TRIALS))
    return [(each.number, each.state.name, each.value, each.intermediate_values) for each in made.trials]


def starts_from_the_trial_before():
    for trial in range(2):
        assert not trial or read("last") == "0 29"
        model, optimizer = begin()
        for step in range(30):
            update(model, optimizer, torch.randn(4, 4))
            write("last", f"{trial} {step}")
    return model


def epochs_read_the_last_file():
    """One file is emptied, one is replaced, and one has a new name in each epoch."""
    model, optimizer = begin()
    for epoch in range(20):
        assert not epoch or read("last") == read("replaced") == read(f"epoch{epoch - 1}") == str(epoch - 1)
        for _ in range(3):
            update(model, optimizer, torch.randn(4, 4))
            for name in ("last", "new", f"epoch{epoch}"):
                write(name, str(epoch))
            os.replace("new", "replaced")
            if os.path.exists(f"epoch{epoch - 1}"):
                os.remove(f"epoch{epoch - 1}")
    return model, sorted(os.listdir())


def long_after_short():
    model, optimizer = begin()
    for length in 8 * [3] + [30]:
        if "TRIALS" in os.environ:
            model, optimizer = begin()
        for _ in range(length):
            update(model, optimizer, torch.randn(4, 4))
    return model


def probe_in_a_step():
    model, optimizer = begin()
    for step in range(6):
        update(model, optimizer, torch.randn(4, 4))
        if step == 3:
            probe, own_optimizer = begin()
            for _ in range(30):
                update(probe, own_optimizer, torch.randn(4, 4))
    return model


def found_late():
    def work(step):
        print("begins", step)
        return book.tell(book.begin(step), update(model, optimizer, torch.randn(4, 4)))

    print("setup", file=sys.stderr)
    os.mkdir("out")
    book, (model, optimizer) = sweeper.Book("out/book.db"), begin()
    list(sweeper.lazily(work, range(8)))
    return book.read()


if __name__ == "__main__":
    main(globals())
