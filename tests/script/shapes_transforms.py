"""Trainings with torch.func. shapes.py has the rules."""
import torch
from shapes import Items, main, tick
from torch import nn
from torch.func import functional_call, grad, grad_and_value, jacfwd, stack_module_state, vjp, vmap
from torch.nn.functional import mse_loss
from torch.utils.data import DataLoader


def network():
    return nn.Sequential(nn.Linear(4, 8), nn.Tanh(), nn.Linear(8, 1))


def begin():
    net = network()

    def loss_of(weights, x):
        return mse_loss(functional_call(net, weights, (x,)), x.sum(-1, keepdim=True))

    return net, {name: each.detach() for name, each in net.named_parameters()}, loss_of


def descend(weights, gradients):
    return {name: each - 0.01 * gradients[name] for name, each in weights.items()}


def by_hand(differentiate):
    _, weights, loss_of = begin()
    for _ in range(3):
        for x in DataLoader(Items(32), 4, shuffle=True):
            weights = descend(weights, differentiate(loss_of)(weights, x))
            tick()
    return weights


def functional():
    return by_hand(grad)


def forward_mode():
    return by_hand(jacfwd)


def pulled_back():
    _, weights, loss_of = begin()
    for _ in range(24):
        loss, pull_back = vjp(loss_of, weights, torch.randn(4, 4))
        weights = descend(weights, pull_back(torch.ones_like(loss))[0])
        tick()
    return weights


def meta_learning():
    _, weights, loss_of = begin()

    def adapted_loss(weights, x):
        for _ in range(2):
            weights = descend(weights, grad(loss_of)(weights, x[:4]))
        return loss_of(weights, x[4:])

    for _ in range(24):
        gradients = vmap(grad(adapted_loss), (None, 0))(weights, torch.randn(3, 8, 4))
        weights = descend(weights, {name: each.mean(0) for name, each in gradients.items()})
        tick()
    return weights


def clipped_for_each_sample():
    net, weights, loss_of = begin()
    optimizer, losses = torch.optim.AdamW(net.parameters(), 1e-2), []
    for _ in range(24):
        gradients, loss = vmap(grad_and_value(loss_of), (None, 0))(weights, torch.randn(4, 4))
        for name, each in net.named_parameters():
            each.grad = gradients[name].clamp(-1, 1).mean(0) + 0.1 * torch.randn_like(each)
        optimizer.step()
        losses.append(loss)
        tick()
    return net, losses


def ensemble():
    loss_of, weights = begin()[2], stack_module_state([network() for _ in range(3)])[0]
    optimizer = torch.optim.AdamW(weights.values(), 1e-2)
    for _ in range(24):
        optimizer.zero_grad()
        vmap(loss_of, (0, None))(weights, torch.randn(4, 4)).sum().backward()
        optimizer.step()
        tick()
    return weights


if __name__ == "__main__":
    main(globals())
