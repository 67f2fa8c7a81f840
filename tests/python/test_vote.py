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


def test_norms_outvote_only_a_gross_fault():
    def with_norms(factor):
        return [[each._replace(checksum=number, norm=number / 1000 + (factor if each.worker == 1 else 1))
                 for each in results] for number, results in enumerate(passes(3, lambda *_: False))]

    assert vote.disputed_parts(with_norms(1.005))
    assert not vote.disputed_parts(with_norms(1.005), by_norms=True)
    assert vote.outvote(with_norms(1.1)) is None
    assert vote.outvote(with_norms(1.1), by_norms=True) == vote.Verdict({1}, True)
