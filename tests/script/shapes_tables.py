"""Trainings with long containers of records. shapes.py has the rules."""
import collections
import dataclasses
import os
import pathlib
import random
import tracemalloc

import numpy
import torch
from shapes import STEPS, begin, counts, main, update

COUNT = 1000
Pair = collections.namedtuple("Pair", "path tags")


@dataclasses.dataclass
class Example:
    weight: float
    tags: list


class Slotted:
    __slots__ = ("weight", "later")

    def __init__(self):
        self.weight = 1.0

    def __repr__(self):
        return repr((self.weight, getattr(self, "later", None)))


def records(count=COUNT):
    count = int(os.environ.get("RECORDS", count))
    return [{"text": f"row {index}", "weight": 1.0, "tags": [index]} for index in range(count)]


def late_changes():
    (model, optimizer), rows, by_name = begin(), records(), {str(each): [each] for each in range(COUNT)}
    examples, slotted = [Example(1.0, []) for _ in rows], [Slotted() for _ in rows]
    pairs = [Pair(pathlib.Path(str(index)), []) for index in range(COUNT)]
    for step in range(STEPS):
        loss, index = update(model, optimizer, torch.randn(4, 4)), step * 27
        rows[index]["weight"] = examples[index].weight = slotted[index].later = loss
        rows[index + 1]["tags"].append(loss)
        pairs[index].tags.append(loss)
        by_name[str(index)][0] = True if step == 1 else loss
        rows[-1 - index]["name"] = rows[-1 - index].pop("text")
        if step == 7:
            rows[500]["code"], examples[500].extra = torch.randn(2), numpy.arange(3)
            del slotted[3].weight
            slotted[3].weight = -1
    return rows, by_name, [vars(each) for each in examples], slotted, pairs


def shared_records():
    """Only the identity of a record or of its list carries these changes."""
    (model, optimizer), rows, hard, by_address = begin(), records(), [], {}
    checks, tags = rows[600:], [5]
    for step in range(STEPS):
        row = rows[step * 27]
        loss = update(model, optimizer, torch.randn(4, 4) * row["weight"])
        hard.append(row["tags"] if step % 2 else row)
        by_address[id(row)] = step
        if step == 1:
            rows[5]["tags"], rows[900] = tags, dict(rows[900])
        if step == STEPS - 1:
            tags.append(loss)
            checks[300]["weight"] = checks[301]["weight"] = loss
            for each in hard:
                each.clear()
    return rows, checks, [by_address.get(id(each)) for each in rows]


def shuffled_and_filtered():
    (model, optimizer), rows = begin(), records()
    for epoch in range(4):
        random.shuffle(rows)
        rows = rows[:-10] if epoch == 2 else rows
        for step in range(9):
            rows[step]["weight"] = update(model, optimizer, torch.randn(4, 4) * rows[step]["tags"][0] / COUNT)
    return model, rows


def chosen_by_the_model():
    """The repeated step of a new start has other weights, and so changes another record."""
    (model, optimizer), rows = begin(), records(20 * COUNT)
    for _ in range(4):
        for _ in range(9):
            rows[hash(update(model, optimizer, torch.randn(4, 4))) % len(rows)]["weight"] += 1
    return [index for index, row in enumerate(rows) if row["weight"] > 1]


def columns_of_an_array():
    model, optimizer = begin()
    whole = numpy.zeros((400, 1001), order="F")
    left, right = whole[:, :500:2], numpy.zeros((3, 300000))[:, 1:]
    del whole
    for step in range(STEPS):
        loss = update(model, optimizer, torch.randn(4, 4))
        if step == 7:
            left[399, 249] = right[2, -1] = loss
    return left.sum(), right.sum()


def constants():
    """Its `items` are the most bytes that Python has allocated during the training."""
    count = int(os.environ.get("RECORDS", 100_000))
    (model, optimizer), rows = begin(), [{"text": f"row {index}", "label": 1} for index in range(count)]
    inputs = numpy.ones((count // 10, 1000))[:, :-1]
    tracemalloc.start()
    for step in range(4):
        update(model, optimizer, torch.randn(4, 4) * rows[step]["label"] * inputs[step, 0])
    counts.items = tracemalloc.get_traced_memory()[1]
    return model


if __name__ == "__main__":
    main(globals())
