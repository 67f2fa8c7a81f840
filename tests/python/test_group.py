"""The sum on a process group. The workers are threads, which a scripted library keeps in step."""
import concurrent.futures
import copy
import ctypes
import os
import subprocess
import sys
import threading
import types

import pytest

import onward
from onward._runtime import library
from onward._runtime.alone import Alone

torch = pytest.importorskip("torch")
if not torch.distributed.is_available():
    pytest.skip("needs torch.distributed", allow_module_level=True)
from onward._torch import connection, torch_private  # noqa: E402
from onward._sums import group_sum  # noqa: E402

nn = torch.nn
needs_hooks = pytest.mark.skipif(not hasattr(torch.Tensor, "register_post_accumulate_grad_hook"),
                                 reason="needs PyTorch 2.1")


class Worker(Alone):
    """`deals` has for each step the (first, count) of each rank. It sums only whole numbers."""

    is_launched = True

    def __init__(self, team, rank):
        super().__init__()
        self.team, self.rank, self.warnings = team, rank, []

    def warn(self, _handle, text):
        self.warnings.append(text.decode())

    def run_directory(self, _handle):
        return os.fsencode(self.team.directory)

    def _give_role(self, role):
        super()._give_role(role)
        deal = self.team.deals[role.step % len(self.team.deals)]
        role.rank, role.size, (role.first, role.count) = self.rank, len(deal), deal[self.rank]

    def sum_add(self, _handle, _part, address):
        numbers = library.memory(address, self._sum_bytes).cast("f" if self._kind == library.FLOAT else "d")
        self.team.added[self.rank].append(numbers.tolist())
        return library.OK

    def gather(self, handle, kind, length, role):
        if not self._is_summing:
            self.team.added[self.rank] = []
            return super().gather(handle, kind, length, role)
        self._is_summing = False
        self.team.barrier.wait()
        sums = map(sum, zip(*(each for added in self.team.added.values() for each in added)))
        self.total = ((ctypes.c_float if kind == library.FLOAT else ctypes.c_double) * length)(*sums)
        self.team.barrier.wait()
        return library.OK, ctypes.addressof(self.total)


def keep(task, model):
    """Without an optimizer the first sum would only find out which parameters need room."""
    groups = [{"params": list(model.parameters())}]
    task.keep(model=model, optimizer=types.SimpleNamespace(param_groups=groups))


@pytest.fixture
def make_tasks(monkeypatch, tmp_path):
    monkeypatch.setenv("GLOO_SOCKET_IFNAME", "lo")
    monkeypatch.setattr(group_sum, "BUCKET_BYTES", {"cpu": 100, "cuda": 100})

    def make(deals, workers, **settings):
        team = types.SimpleNamespace(deals=deals, added={}, directory=tmp_path,
                                     barrier=threading.Barrier(workers, timeout=300))
        for rank in range(workers):
            calls = Worker(team, rank)
            calls.is_launched = False  # or the task would take over the end of this process
            monkeypatch.setattr(onward.task, "open_calls", lambda: calls)
            task = onward.Task(parts=sum(count for _, count in deals[0]), **settings)
            calls.is_launched, task.step_metrics._file = True, os.open(os.devnull, os.O_WRONLY)
            yield task
    yield make
    for each in list(connection._connections):
        each.close()


@pytest.fixture
def agree(make_tasks, start):
    """agree(deals, model, body): each worker gets the bits that the library's sum gives to one."""
    def train(task, model, body):
        keep(task, model)
        found = []
        try:
            for batch in task.steps([torch.arange(95.0).view(19, 5).mul(i).sin() for i in range(1, 4)]):
                for x in task.split(batch):
                    body(model, x)
                found.append([None if each.grad is None else (each.grad.layout, each.grad.to_dense().tolist())
                              for each in model.parameters()] + [each.tolist() for each in model.buffers()])
        except BaseException:
            task.runtime._calls.team.barrier.abort() if task.runtime.is_launched else None
            raise
        return found

    def check(deals, model, body=lambda model, x: model(x).square().mean().backward()):
        tasks = list(make_tasks(deals, len(deals[0]), backend="gloo"))
        with concurrent.futures.ThreadPoolExecutor(len(tasks)) as pool:
            found = [pool.submit(train, task, copy.deepcopy(model), body) for task in tasks]
        expected = train(start(tasks[0].parts), model, body)
        assert [each.result() for each in found] == [expected] * len(tasks)
    return check


def network(dtype=torch.float32):
    torch.manual_seed(0)
    return nn.Sequential(nn.Linear(5, 7), nn.Tanh(), nn.Linear(7, 9), nn.Tanh(), nn.Linear(9, 3)).to(dtype)


HALVES = [[(0, 2), (2, 2)]]


@pytest.mark.parametrize("deals", [
    [[(0, 5)]], HALVES, [[(0, 1), (1, 10)], [(0, 7), (7, 4)], [(3, 8), (0, 3)]],
    [[(0, 1), (1, 6), (7, 6)], [(12, 1), (0, 3), (3, 9)]], [[(0, 20), (20, 1), (21, 2), (23, 1)]]])
def test_any_shares_give_the_bits_of_the_librarys_sum(agree, deals):
    agree(deals, network())


@pytest.mark.parametrize("dtype", [torch.float64, torch.bfloat16, torch.complex64])
def test_types(agree, dtype):
    agree(HALVES, nn.Linear(5, 30, dtype=dtype), lambda model, x: model(x.to(dtype)).abs().mean().backward())


def test_sparse_and_unused_gradients_and_buffers(agree):
    def body(model, x):
        loss = model[0](x).square().mean() + model[2]((x.abs() * 8).long()).square().mean()
        (loss + model[3](x).sum() if x[0, 0] > 0.5 else loss).backward()

    agree(HALVES, nn.ModuleList([nn.BatchNorm1d(5), nn.Linear(2, 2), nn.Embedding(9, 4, sparse=True),
                                 network()]), body)


@pytest.mark.parametrize("change", [
    lambda model, x: model(x).mean().backward(), lambda model, x: model[4].weight.grad.data.clamp_(0, 0.01),
    lambda model, x: setattr(model[4].bias, "grad", None)])
def test_a_gradient_that_changes_after_it_was_sent(agree, change):
    def body(model, x):
        model(x).square().mean().backward()
        change(model, x)

    agree(HALVES, network(), body)


@pytest.mark.parametrize("change", [id, lambda model: model[-2].weight.grad.data.neg_()])
def test_small_tensors_travel_together(agree, change):
    def body(model, x):
        model[:1 if x[0, 0] > 0.8 else None](x).square().mean().backward()
        if model[-2].weight.grad is not None:
            change(model)

    torch.manual_seed(0)
    agree([[(0, 1), (1, 3)]], nn.Sequential(nn.Linear(5, 1), *(nn.Linear(1, 1) for _ in range(30))), body)


@needs_hooks
def test_buckets_are_sent_while_backward_runs(agree, monkeypatch):
    has_sent, exchange = threading.Semaphore(0), connection.Connection.exchange
    monkeypatch.setattr(connection.Connection, "exchange",
                        lambda *arguments: (has_sent.release(), exchange(*arguments))[1])

    def await_bucket(_gradient):
        assert threading.current_thread() is threading.main_thread() or has_sent.acquire(timeout=120)

    def body(model, x):
        hidden = model[:2](x)
        hidden.register_hook(await_bucket)
        model[2:](hidden).square().mean().backward()

    agree([[(0, 1), (1, 1)]], network(), body)


def test_backends_are_checked(start, make_tasks):
    with pytest.raises(ValueError, match="backend is 'ucc'; expected"):
        onward.Task(backend="ucc")
    task, = make_tasks([[(0, 2)]], 1, backend="nccl")
    task.keep(model=network())
    with pytest.raises(ValueError, match="the parameters are on cpu; expected all of them on one GPU"):
        next(iter(task.steps([1])))


def test_a_process_ends_although_a_peer_stays_silent(tmp_path):
    program = """if True:
        import sys, threading, torch
        from onward._torch.connection import Connection
        cpu, has_begun = torch.device("cpu"), threading.Event()
        lonely = Connection("gloo", cpu, sys.argv[1] + "/lonely", 0, 2)
        talker, silent = (Connection("gloo", cpu, sys.argv[1] + "/pair", rank, 2) for rank in (0, 1))
        silent.submit(threading.Event().wait)
        talker.submit(lambda: (has_begun.set(), talker.exchange([], [(1, torch.zeros(4))])))
        has_begun.wait()
        assert not any(each.finish(lambda is_idle: is_idle.wait(0.2)) for each in (talker, lonely))
        assert talker.close() and lonely.close()
        print(talker.error, "|", lonely.error)"""
    result = subprocess.run([sys.executable, "-c", program, tmp_path], stdout=subprocess.PIPE, timeout=300,
                            env={**os.environ, "GLOO_SOCKET_IFNAME": "lo"}, text=True, check=True)
    assert result.stdout == "the group was closed | the group was closed\n"


def test_workers_share_a_gpu_only_if_nccl_sees_one_host(monkeypatch):
    monkeypatch.setattr(torch.cuda, "get_device_properties", lambda _device: types.SimpleNamespace(uuid="a"))
    names = []
    for host in "first", "first", "second":
        monkeypatch.setenv("NCCL_HOSTID", host)
        names.append(torch_private.name_gpu(torch.device("cuda", 0)))
    assert names[0] == names[1] != names[2]
