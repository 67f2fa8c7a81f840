# Tells the points of an inner ring from those of an outer one.
trainer: mlp
data: {file: rings.h5}
model: {hidden: [16], seed: 1}
train: {batch: 16, subtasks: 4, steps: 2000, optimizer: {name: adam, learning_rate: 0.01}}
