"""Composes a training script from kinds of loop, data, state, late change, output, sweep and surroundings.

    python composer.py SEED

A *part* has lines for the setup, for the head of each epoch and for each step, and a resulting expression.
The lines of a step see the batch `x`, the step's `loss` and its number `step`. AT stands for a random step.
"""
import ast
import random
import sys
import textwrap
from typing import NamedTuple


class Part(NamedTuple):
    setup: str = ""
    step: str = ""
    result: str = "None"
    head: str = ""
    may_be_named: bool = False  # onward may warn in place of bringing it back.


PREAMBLE = """
import collections, concurrent.futures, copy, csv, functools, glob, hashlib, heapq, itertools, json, logging
import os, pathlib, queue, random, shutil, sqlite3, tempfile, threading, time
import h5py, numpy, pandas, sweeper, torch
from torch.utils.data import DataLoader, DistributedSampler, TensorDataset, WeightedRandomSampler
from shapes import Cycle, Items, Stream, endless, loading_ahead, main, network, tick
from shapes_loops import Augmented, Lasting, produce
torch.manual_seed(0), random.seed(0), numpy.random.seed(0)
"""

# The result is an iterable with the five batches of an epoch.
DATA = {
    "random": Part(result="(torch.randn(4, 4) for _ in range(5))"),
    "split": Part("table = torch.randn(20, 4)", result="table[torch.randperm(20)].split(4)"),
    "shuffled_list": Part("rows = list(torch.randn(5, 4, 4))", head="random.shuffle(rows)", result="rows"),
    "loader": Part("loader = DataLoader(Items(20, 0.1), 4, shuffle=True)", result="loader"),
    "own_generator": Part("order = torch.Generator().manual_seed(1)\n"
                          "loader = DataLoader(Items(20), 4, shuffle=True, generator=order)",
                          result="loader"),
    "new_loader": Part("items = Items(20)", result="DataLoader(items, 4, shuffle=True)"),
    "sampler": Part("sampler = DistributedSampler(Items(20), 1, 0)\n"
                    "loader = DataLoader(sampler.dataset, 4, sampler=sampler)",
                    head="sampler.set_epoch(epoch)", result="loader"),
    "workers": Part("loader = DataLoader(Augmented(20), 4, shuffle=True, num_workers=2)", result="loader"),
    "persistent": Part("loader = DataLoader(Augmented(20), 4, True, num_workers=1, persistent_workers=True)",
                       result="loader"),
    "ahead": Part("loader = DataLoader(Items(20, 0.1), 4, shuffle=True)", result="loading_ahead(loader)"),
    "lasting": Part("loader = Lasting(Items(20, 0.1), 4, shuffle=True)", result="loader"),
    "lasting_workers": Part("sampler = DistributedSampler(Augmented(20), 1, 0)\n"
                            "loader = Lasting(sampler.dataset, 4, sampler=sampler, num_workers=1)",
                            head="sampler.set_epoch(epoch)", result="loader"),
    "endless": Part("batches = endless(DataLoader(Items(28, 0.1), 4, shuffle=True))",
                    result="itertools.islice(batches, 5)"),
    "cycle_class": Part("batches = Cycle(DataLoader(Items(28), 4, shuffle=True))",
                        result="itertools.islice(batches, 5)"),
    "stream": Part("batches = iter(DataLoader(Stream(), 4))", result="(next(batches) for _ in range(5))"),
    "zipped": Part("one, other = (DataLoader(Items(20), 4, shuffle=True) for _ in range(2))",
                   result="(a + b for a, b in zip(one, other))"),
    "labels": Part("table = torch.randn(20, 4)",
                   head="with torch.no_grad():\n    labels = table + model(table)",
                   result="[each.clone() for each in labels.split(4)]"),
    "hard_samples": Part("items = Items(20)", head="weights = model(items.x).detach()[:, 0].softmax(0)",
                         result="DataLoader(items, 4, sampler=WeightedRandomSampler(weights, 20))"),
    "thread": Part("ready = queue.Queue(2)\n"
                   "threading.Thread(target=produce, args=(ready,), daemon=True).start()",
                   result="(ready.get() for _ in range(5))"),
}

# STEP, HEAD and BATCHES are replaced. A function's DECLARE makes the variables around it its own.
LOOPS = {
    "nested": "for epoch in range(4):\n    HEAD\n    for x in BATCHES:\n        STEP",
    "enumerated": "for epoch in range(4):\n    HEAD\n    for i, x in enumerate(BATCHES):\n        STEP",
    "by_next": "epoch = 0\nwhile epoch < 4:\n    HEAD\n    taken = iter(BATCHES)\n"
               "    while (x := next(taken, None)) is not None:\n        STEP\n    epoch += 1",
    "flat": "epoch, taken = -1, iter(())\nwhile step < 20:\n    if step % 5 == 0:\n        epoch += 1\n"
            "        HEAD\n        taken = iter(BATCHES)\n    x = next(taken)\n    STEP",
    "function": "def one_epoch():\n    DECLARE\n    HEAD\n    for x in BATCHES:\n        STEP\n"
                "for epoch in range(4):\n    one_epoch()",
    "guarded": "for epoch in range(4):\n    try:\n        HEAD\n        for x in BATCHES:\n"
               "            with torch.enable_grad():\n                STEP\n"
               "    except KeyError:\n        break",
    "phases": "for epoch in range(2):\n    HEAD\n    for x in BATCHES:\n        STEP\n"
              "for epoch in range(2, 4):\n    HEAD\n    for x in BATCHES:\n        STEP",
    "generator": "def steps():\n    DECLARE\n    for epoch in range(4):\n        HEAD\n"
                 "        for x in BATCHES:\n            STEP\n            yield step\n"
                 "for done in steps():\n    notes.append(done)",
    "generator_list": "def steps():\n    DECLARE\n    HEAD\n    for x in BATCHES:\n        STEP\n"
                      "        yield loss\nfor epoch in range(4):\n    notes.append(list(steps()))",
    "comprehension": "def one_step(x):\n    DECLARE\n    STEP\n    return loss\n"
                     "for epoch in range(4):\n    HEAD\n"
                     "    notes.append([one_step(each) for each in BATCHES])",
    "library": "def one_step(x):\n    DECLARE\n    STEP\n"
               "for epoch in range(4):\n    HEAD\n    sweeper.repeat(one_step, BATCHES)",
    "library_trials": "def one_trial(number):\n    DECLARE\n    epoch = number\n    HEAD\n"
                      "    for x in BATCHES:\n        STEP\nsweeper.repeat(one_trial, range(4))",
    "trials_of_epochs": "for trial in range(2):\n    for epoch in range(2 * trial, 2 * trial + 2):\n"
                        "        HEAD\n        for x in BATCHES:\n            STEP",
}

UPDATES = {
    "plain": "optimizer.zero_grad()\nerror = model(x).sub(x[:, :1]).square().mean()\nerror.backward()\n"
             "optimizer.step()",
    "micro_batches": "for half in x.split(2):\n    error = model(half).square().mean()\n"
                     "    error.backward()\noptimizer.step()\noptimizer.zero_grad()",
    "every_other": "error = model(x).square().mean()\nerror.backward()\nif step % 5 != 2:\n"
                   "    optimizer.step()\n    optimizer.zero_grad()",
    "by_grad": "error = model(x).square().mean()\n"
               "trained = [each for each in model.parameters() if each.requires_grad]\n"
               "for each, gradient in zip(trained, torch.autograd.grad(error, trained)):\n"
               "    each.grad = gradient\noptimizer.step()",
}

STATES = {
    "list": Part("history = []", "history.append((step, loss))", "history"),
    "heap": Part("best = []", "heapq.heappush(best, (loss, step, model[0].bias.detach().clone()))",
                 "heapq.nsmallest(3, best)"),
    "queue": Part("line = queue.PriorityQueue()", "line.put((loss, step))", "sorted(line.queue)"),
    "deque": Part("window = collections.deque(maxlen=3)", "window.append(loss)", "list(window)"),
    "counter": Part("seen = collections.Counter()", "seen[round(loss, 1)] += 1", "dict(seen)"),
    "average": Part("average = copy.deepcopy(model)",
                    "for old, new in zip(average.parameters(), model.parameters()):\n"
                    "    old.data.lerp_(new.data, 0.1)", "average"),
    "best_model": Part("lowest, kept = 9e9, None",
                       "if loss < lowest:\n    lowest, kept = loss, copy.deepcopy(model.state_dict())",
                       "kept"),
    "array": Part("ring = numpy.zeros((7, 200))", "ring[step % 7] += loss", "ring.sum(1).tolist()"),
    "records": Part("records = numpy.zeros(20, [('step', int), ('loss', float)])",
                    "records[step] = step, loss", "records.tolist()"),
    "objects": Part("texts = numpy.empty(20, object)", "texts[step] = [str(loss)]", "texts.tolist()"),
    "table": Part("frame = pandas.DataFrame(columns=['loss'])", "frame.loc[step] = loss", "frame.to_csv()"),
    "numbers": Part("numbers, drawn = numpy.random.default_rng(2), 0", "drawn += numbers.random()", "drawn"),
    "count": Part("ids, last_id = itertools.count(5), 0", "last_id = next(ids)", "last_id"),
    "closure": Part("def make_sum():\n    total = 0\n    def add(value):\n        nonlocal total\n"
                    "        total += value\n        return total\n    return add\nadd = make_sum()",
                    "add(loss)", "add(0)"),
    "schedule": Part("plateau = torch.optim.lr_scheduler.ReduceLROnPlateau(optimizer, patience=1)",
                     "plateau.step(loss)", "plateau.best"),
    "digest": Part("digest = hashlib.sha256()", "digest.update(str(loss).encode())", "digest.hexdigest()",
                   may_be_named=True),
}

CHANGES = {
    "none": Part(),
    "optimizer": Part(step="if step == AT:\n    optimizer = torch.optim.SGD(model.parameters(), 0.01, 0.9)"),
    "schedule": Part("late_schedule = None", "if step == AT:\n    late_schedule = torch.optim.lr_scheduler."
                     "LambdaLR(optimizer, lambda i: 1 / (1 + i))\n"
                     "if late_schedule:\n    late_schedule.step()"),
    "thaw": Part("model[0].requires_grad_(False)", "if step == AT:\n    model.requires_grad_(True)"),
    "tensor_hook": Part(step="if step == AT:\n    model[3].weight.register_hook(lambda grad: grad * 0.5)"),
    "module_hook": Part("handle = None", "if step % 7 == AT % 7:\n    handle and handle.remove()\n"
                        "    handle = model[3].register_forward_hook("
                        "lambda _, __, out, by=step: out * (1 + by / 50))"),
    "closure": Part("scale = lambda value: value",
                    "if step == AT:\n    scale = lambda value: value * loss\nnotes.append(scale(2.0))"),
    "partial": Part("bound = abs", "if step == AT:\n    bound = functools.partial(max, loss)\n"
                    "notes.append(bound(0.0))"),
    "layer": Part(step="if step == AT:\n    model.append(torch.nn.Linear(1, 1))\n"
                       "    optimizer.add_param_group({'params': model[-1].parameters()})"),
    "setting": Part(step="if step == AT:\n    torch.set_float32_matmul_precision('medium')\n"
                         "    os.environ['PHASE'] = 'late'",
                    result="torch.get_float32_matmul_precision(), os.environ.get('PHASE')"),
    "view": Part("whole, part = numpy.zeros(8), numpy.zeros(2)", "if step == AT:\n    part = whole[2:4]\n"
                 "part += loss", "whole.tolist()"),
    "handler": Part(step="if step == AT:\n"
                         "    logging.getLogger('late').addHandler(logging.FileHandler('late.log'))"
                         "\nif step >= AT:\n    logging.getLogger('late').error('%d', step)",
                    result="open('late.log').read()"),
    "evaluation": Part("checks = DataLoader(Items(8), 4, shuffle=True)",
                       "if step % 6 == AT % 6:\n    with torch.no_grad():\n        for sample in checks:\n"
                       "            notes.append(model.eval()(sample).sum().item())\n    model.train()"),
}

OUTPUTS = {
    "open_log": Part("log = open('log.txt', 'w')", "print(step, loss, file=log)",
                     "log.close(), open('log.txt').read()"),
    "appended": Part(step="with open('lines.txt', 'a') as file:\n    print(loss, file=file)",
                     result="open('lines.txt').read()"),
    "rewritten": Part(step="pathlib.Path('last.json').write_text(json.dumps([step, loss]))",
                      result="open('last.json').read()"),
    "rotated": Part("os.makedirs('saved')", "if step % 4 == 0:\n    torch.save(model.state_dict(), "
                    "f'saved/{step:02}.pt')\n    list(map(os.remove, sorted(glob.glob('saved/*'))[:-2]))",
                    "{each: torch.load(each) for each in sorted(glob.glob('saved/*'))}"),
    "shell": Part("os.system('rm -rf out; mkdir out')", "open(f'out/{step}', 'w').close()",
                  "sorted(os.listdir('out'))"),
    "temporary": Part("folder = tempfile.TemporaryDirectory()", "open(f'{folder.name}/{step}', 'w').close()",
                      "sorted(os.listdir(folder.name)), folder.cleanup()"),
    "sqlite": Part("base = sqlite3.connect('losses.db')\nbase.execute('create table if not exists t (a, b)')",
                   "base.execute('insert into t values (?, ?)', (step, loss))\nif step % 3 == 0:\n"
                   "    base.commit()", "base.execute('select * from t').fetchall()"),
    "hdf5": Part("store = h5py.File('losses.h5', 'w')\ncolumn = store.create_dataset('loss', (20,), 'f8')",
                 "column[step] = loss\nstore[f'step{step}'] = step", "column[:].tolist(), sorted(store)"),
    "memory_map": Part("mapped = numpy.memmap('seen.bin', 'f8', 'w+', shape=(20,))", "mapped[step:] += loss",
                       "mapped.flush(), numpy.fromfile('seen.bin').tolist()"),
    "background": Part("pool, saves = concurrent.futures.ThreadPoolExecutor(1), []",
                       "if step % 3 == 0:\n    saves.append(pool.submit(torch.save, model[0].bias.detach()"
                       ".clone(), f'bias-{step:02}.pt'))",
                       "[each.result() for each in saves], "
                       "list(map(torch.load, sorted(glob.glob('bias-*'))))"),
}

# These make a training of its own out of an epoch, or out of two.
_NEW_OPTIMIZER = "optimizer = torch.optim.AdamW(model.parameters(), 1e-2 / (1 + epoch))"
SWEEPS = {
    "one_training": Part(),
    "folds": Part(head=f"model = network()\n{_NEW_OPTIMIZER}"),
    "long_folds": Part(head=f"if epoch == 2:\n    model = network()\n    {_NEW_OPTIMIZER}"),
    "list_of_models": Part("models = [network() for _ in range(4)]",
                           head=f"model = models[epoch]\n{_NEW_OPTIMIZER}", result="models"),
}

# The setups of those trainings assert that they find their files as they did the first time.
TRIAL_FILES = {
    "no_files": Part(),
    "own_folder": Part(head="os.makedirs(f'folds/{epoch}')",
                       step="pathlib.Path(f'folds/{epoch}/{step}').write_text(str(loss))",
                       result="sorted(glob.glob('folds/*/*'))"),
    "next_version": Part("events = None", "print(loss, file=events, flush=True)",
                         "[(each, open(each).read()) for each in sorted(glob.glob('version_*'))]",
                         "events = open('version_%d' % len(glob.glob('version_*')), 'x')"),
    "ledger": Part("ledger = pathlib.Path('ledger')\nledger.write_text('0')",
                   "ledger.write_text(str(step + 1))", "ledger.read_text()",
                   "assert ledger.read_text() == str(step)"),
    "cleared_folder": Part("os.mkdir('work')", "pathlib.Path(f'work/{step}').write_text(str(loss))",
                           "sorted(os.listdir('work'))",
                           "assert len(os.listdir('work')) == min(step, 5)\n"
                           "shutil.rmtree('work')\nos.mkdir('work')"),
    "study": Part("book, entry = sweeper.Book('study.db'), 0", "book.tell(entry, loss)", "book.read()",
                  "entry = book.begin(epoch)\nassert entry == epoch + 1"),
}


# Ordinary code around the TRAINING. Each Python lays such blocks out in its own way.
SURROUNDINGS = {
    "bare": "TRAINING",
    "reads_first": "with open(__file__) as source:\n    first_line = source.readline()\nTRAINING",
    "tries_first": "try:\n    import an_absent_module\nexcept ImportError:\n    an_absent_module = None\n"
                   "TRAINING",
    "loops_first": "for word in ('a', 'b'):\n    with open(os.devnull, 'w') as sink:\n"
                   "        sink.write(word)\nsizes = [len(each) for each in 'ab']\nTRAINING",
    "waits_first": "tries = 0\nwhile not os.path.isdir('.') or tries < 2:\n    tries += 1\nTRAINING",
    "within_with": "with open(os.devnull, 'w') as sink, torch.enable_grad():\n    TRAINING",
    "within_try": "try:\n    TRAINING\nexcept MemoryError:\n    raise SystemExit(1)\n"
                  "finally:\n    os.getcwd()",
    "within_retry": "for attempt in range(3):\n    try:\n        TRAINING\n        break\n"
                    "    except MemoryError:\n        continue",
}


def _fill(template, word, text):
    """Puts lines in the place of a word that stands alone in its line."""
    lines = []
    for line in template.splitlines():
        is_hole = line.strip() == word
        lines.append(textwrap.indent(text or "pass", line[:-len(word)]) if is_hole else line)
    return "\n".join(lines)


def _assigned(text):
    return sorted({each.id for statement in ast.parse(text).body if not isinstance(statement, ast.FunctionDef)
                   for each in ast.walk(statement)
                   if isinstance(each, ast.Name) and isinstance(each.ctx, ast.Store)})


def compose(seed):
    """Returns the source, the names of its kinds, and whether onward may name something in it."""
    draw = random.Random(seed)
    names = [draw.choice(list(table)) for table in (LOOPS, UPDATES, DATA, CHANGES, OUTPUTS)]
    names += draw.sample(list(STATES), 2)
    data = DATA[names[2]]
    parts = [CHANGES[names[3]], OUTPUTS[names[4]], *(STATES[each] for each in names[5:])]
    names += [draw.choice(["one_training", *SWEEPS]), draw.choice(list(TRIAL_FILES))]
    parts += [SWEEPS[names[-2]], TRIAL_FILES[names[-1]]]
    head = "\n".join(each.head for each in (*parts, data) if each.head)
    setup = "\n".join(["model, notes, step, epoch, loss = network(), [], 0, 0, 0.0",
                       "optimizer = torch.optim.AdamW(model.parameters(), 1e-2)",
                       *(each.setup for each in (data, *parts))])
    step = "\n".join([UPDATES[names[1]], "loss = error.item()", "tick()", *(each.step for each in parts),
                      "step += 1"]).replace("AT", str(draw.randrange(1, 15)))
    is_module = draw.random() < 0.5
    shared = [each for each in _assigned(setup) if each not in ("x", "each", "_")]
    loop = LOOPS[names[0]].replace("BATCHES", data.result)
    for word, text in (("HEAD", head), ("STEP", step),
                       ("DECLARE", f"{'global' if is_module else 'nonlocal'} {', '.join(shared)}")):
        loop = _fill(loop, word, text)
    names.append(draw.choice(list(SURROUNDINGS)))
    body = f"{setup}\n{_fill(SURROUNDINGS[names[-1]], 'TRAINING', loop)}\n" \
        f"result = model, notes, {', '.join(f'({each.result})' for each in parts)}"
    for function in () if is_module else ("train", "launch", "run")[:draw.randrange(1, 4)]:
        body = f"def {function}():\n{textwrap.indent(body, '    ')}\n    return result\n"
        names.append(draw.choice(list(SURROUNDINGS)))
        body += _fill(SURROUNDINGS[names[-1]], "TRAINING", f"result = {function}()")
    source = f"{PREAMBLE}{body}\nmain({{'run': lambda: result}})\n"
    return source, names, any(each.may_be_named for each in parts)


if __name__ == "__main__":
    print(compose(int(sys.argv[1]))[0])
