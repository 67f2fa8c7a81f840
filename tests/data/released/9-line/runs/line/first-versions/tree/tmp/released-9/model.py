"""The task keeps the first version of this module, and of config.json."""
import torch


def make_net(width):
    return torch.nn.Sequential(torch.nn.Linear(4, width), torch.nn.Tanh(), torch.nn.Dropout(0.1),
                               torch.nn.Linear(width, 1))
