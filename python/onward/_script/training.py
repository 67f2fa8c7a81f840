"""Puts together the parts that need PyTorch, once the script has imported it."""
from typing import Any

from . import refusals
from .check.fingerprints import Collector
from .data import generators
from .data.iterators import Iterators
from .edits import Edits
from .place import Place
from .restoring import Restorer
from .saving import Saver
from .spill import Spill
from .state import FORMAT, State
from .steps import Steps
from .transfer import Transfer
from .updates import Updates


def begin(start: Any, where: Place) -> Steps:
    """`start` is the Start of this rank."""
    def tell(text: str) -> None:
        if start.rank == 0:
            start.output.write(text)

    if start.manifest and start.manifest["format"] > FORMAT:
        raise SystemExit(f"onward: the saved state has format {start.manifest['format']}; expected at most "
                         f"{FORMAT}")
    refusals.install()
    generators.watch_rnns()
    collector, transfer = Collector(), Transfer(start)
    iterators = Iterators(collector.note_batch, collector.note_indices, tell, start.show_life,
                          start.doubts.lack)
    spill = Spill(start.member)
    state = State(start, iterators)
    edits = Edits(start, lambda: iterators.step)
    updates = Updates(start, where, collector.note_loss, edits.rates.note_update)
    updates.before_first_gradient += [iterators.threads.end_setup, edits.end_setup]
    saver = Saver(start, where, state, transfer, updates, iterators.threads, spill)
    steps = Steps(start, where, collector, iterators, state, updates, saver, edits)
    if start.manifest and not start.member.facts["is_careful"]:
        iterators.loaders.stand_ins = {}
    where.attach(steps, saver, Restorer(start, where, state, transfer, iterators, spill), iterators)
    return steps
