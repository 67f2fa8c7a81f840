"""An unchanged script with Hydra, which trains with Lightning and then with Hugging Face's Trainer.

    stack.py +result=FILE [+marks=FOLDER]       with marks, rank 1 dies once in each training
    stack.py compare FILE FILE TOLERANCE
"""
import json
import os
import signal
import sys
import time

if sys.argv[1:2] == ["compare"]:
    one, other = (json.load(open(each)) for each in sys.argv[2:4])
    sys.exit(len(one) != len(other) or not all(abs(a - b) <= float(sys.argv[4]) for a, b in zip(one, other)))

import hydra
import torch
from torch import nn
from torch.utils.data import DataLoader


def make_items():
    return list(torch.randn(96, 4, generator=torch.Generator().manual_seed(1)))


def make_network():
    torch.manual_seed(0)
    return nn.Sequential(nn.Linear(4, 8), nn.Tanh(), nn.Linear(8, 1))


def compute_loss(network, x):
    return (network(x) - x.sum(1, keepdim=True)).square().mean()


def strike(config, training, step):
    """ONWARD_LOCAL_STEPS=4 has made copies by then. The pause lets the members keep up."""
    if "marks" in config:
        time.sleep(0.1)
        if step == 18 and os.environ["RANK"] == "1" and not os.path.exists(f"{config.marks}/{training}"):
            os.mkdir(f"{config.marks}/{training}")
            os.kill(os.getpid(), signal.SIGKILL)


def fit_with_lightning(config):
    import lightning

    class Module(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.network = make_network()

        def training_step(self, x, _index):
            strike(config, "lightning", self.global_step)
            return compute_loss(self.network, x)

        def configure_optimizers(self):
            return torch.optim.SGD(self.parameters(), 0.05, 0.5)

    module = Module()
    loader = DataLoader(make_items(), 4, shuffle=True, num_workers=1, persistent_workers=True)
    lightning.Trainer(accelerator="cpu", devices=2, strategy="ddp", max_epochs=2, enable_progress_bar=False,
                      logger=False, enable_checkpointing=False).fit(module, loader)
    return module


def train_with_transformers(config):
    import transformers

    class Model(nn.Module):
        def __init__(self):
            super().__init__()
            self.network = make_network()

        def forward(self, x):
            return {"loss": compute_loss(self.network, x)}

    class Striker(transformers.TrainerCallback):
        def on_step_end(self, _arguments, state, _control, **_):
            strike(config, "transformers", state.global_step)

    vars(torch.cpu).setdefault("set_device", lambda device: None)  # PyTorch 2.1 lacks it.
    arguments = transformers.TrainingArguments(
        "out", per_device_train_batch_size=4, num_train_epochs=2, learning_rate=0.05, optim="sgd",
        use_cpu=True, ddp_backend="gloo", report_to=[], save_strategy="no", disable_tqdm=True)
    trainer = transformers.Trainer(Model(), arguments, train_dataset=[{"x": each} for each in make_items()],
                                   callbacks=[Striker()] if "marks" in config else [])
    trainer.train()
    return trainer.model


@hydra.main(version_base=None)
def main(config):
    with open(__file__) as file:
        file.readline()
    models = fit_with_lightning(config), train_with_transformers(config)
    if os.environ["RANK"] == "0":
        with open(config.result, "w") as file:
            json.dump([number for model in models for each in model.parameters()
                       for number in each.flatten().tolist()], file)


if __name__ == "__main__":
    main()
