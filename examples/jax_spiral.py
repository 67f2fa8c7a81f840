"""A small network in JAX and Optax that tells two spirals apart, and survives the loss of its processes.

    onward run -n 4 -- python3 jax_spiral.py
"""
from typing import Any

import jax
import jax.numpy as jnp
import numpy as np
import optax

import onward


def make_layer(key: jax.Array, inputs: int, outputs: int) -> Any:
    return {"w": jax.random.normal(key, (inputs, outputs)) / inputs ** 0.5, "b": jnp.zeros(outputs)}


def predict(layers: Any, x: Any) -> Any:
    for layer in layers[:-1]:
        x = jnp.tanh(x @ layer["w"] + layer["b"])
    return (x @ layers[-1]["w"] + layers[-1]["b"])[:, 0]


@jax.jit
@jax.value_and_grad
def loss_and_gradient(layers: Any, x: Any, y: Any) -> Any:
    return optax.sigmoid_binary_cross_entropy(predict(layers, x), y).mean()


task = onward.Task(parts=4, seed=0)
angles, labels = np.random.uniform(1, 9, 1024), np.random.randint(0, 2, 1024)
points = np.stack([np.cos(angles), np.sin(angles)], 1) * (angles * (labels - 0.5))[:, None]
layers = list(map(make_layer, jax.random.split(jax.random.key(0), 3), (2, 32, 32), (32, 32, 1)))
adam = optax.adam(0.02)
moments = adam.init(layers)

task.keep(layers=layers, moments=moments)
for epoch in task.epochs(30):
    for items in task.steps(np.arange(1024).reshape(8, 128)):
        for x, y in task.split((points[items], labels[items]), like=layers):
            loss, gradient = loss_and_gradient(layers, x, y)
            task.add(gradient)
            task.metric("loss", loss)
        updates, moments = adam.update(task.gradient, moments)
        layers = optax.apply_updates(layers, updates)
task.once(lambda: print(f"accuracy {np.mean((predict(layers, points) > 0) == labels):.4f}"))
