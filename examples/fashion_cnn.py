"""A small convolutional network on Fashion-MNIST, whose training survives the loss of its processes.

    onward run -n 4 -- python3 fashion_cnn.py [STEPS]

The lines with "onward" or "task" in them are all that differs from a program for one process.
"""
import gzip
import sys

import numpy
import torch
from torch import nn

import onward

FOLDER = "/usr/share/datasets/fashion-mnist/"  # Debian's package dataset-fashion-mnist


def read(kind):
    """The images of one kind, and what they show."""
    with gzip.open(f"{FOLDER}{kind}-images-idx3-ubyte.gz") as file:
        images = numpy.frombuffer(file.read(), numpy.uint8, offset=16).reshape(-1, 1, 28, 28)
    with gzip.open(f"{FOLDER}{kind}-labels-idx1-ubyte.gz") as file:
        labels = numpy.frombuffer(file.read(), numpy.uint8, offset=8)
    return torch.utils.data.TensorDataset(torch.tensor(images), torch.tensor(labels).long())


def make_model():
    """89 to 91 % of the test images after 1,000 steps."""
    return nn.Sequential(
        nn.Conv2d(1, 16, 3, padding=1), nn.BatchNorm2d(16), nn.ReLU(), nn.MaxPool2d(2),
        nn.Conv2d(16, 32, 3, padding=1), nn.BatchNorm2d(32), nn.ReLU(), nn.MaxPool2d(2),
        nn.Flatten(), nn.Dropout(0.2), nn.Linear(32 * 7 * 7, 10))


def accuracy():
    """The share of the test images that the model gets right."""
    model.eval()
    images, labels = read("t10k").tensors
    with torch.no_grad():
        guesses = torch.cat([model(each / 255).argmax(1) for each in images.split(1000)])
    return (guesses == labels).float().mean().item()


task = onward.Task(steps=int(sys.argv[1]) if len(sys.argv) > 1 else 1000, parts=8, seed=1)
model = make_model()
optimizer = torch.optim.Adam(model.parameters(), lr=0.002)
loader = torch.utils.data.DataLoader(read("train"), batch_size=128, shuffle=True)
task.keep(model=model, optimizer=optimizer)
for epoch in task.epochs(100):
    model.train()
    for batch in task.steps(loader):
        for images, labels in task.split(batch):
            loss = nn.functional.cross_entropy(model(images / 255), labels)
            loss.backward()
            task.metric("loss", loss)
        optimizer.step()
        optimizer.zero_grad()
    right = task.once(accuracy)
    task.metric("accuracy", right)
    task.once(lambda: print(f"accuracy {right:.4f}"))
task.once(lambda: torch.save(model.state_dict(), "fashion_cnn.pt"))
