"""Which worker the passes of an audit outvote."""
from onward._steps import vote


def passes(size, wrong):
    def result(part, shift):
        worker = (part - shift) % size
        return vote.Result(True, worker, worker, part + 9 * wrong(worker, shift))

    return [[result(part, shift) for part in range(6)] for shift in range(3)]


def test_only_a_worker_that_two_others_outvote_is_blamed():
    assert vote.outvote(passes(3, lambda worker, _: worker == 1)) == vote.Verdict({1}, True)
    assert vote.outvote(passes(2, lambda worker, _: worker == 1)) is None
    assert vote.outvote(passes(3, lambda _, shift: shift)) is None
