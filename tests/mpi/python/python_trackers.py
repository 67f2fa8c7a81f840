"""A script for torchrun under Hydra. Lightning and then transformers log 8 steps to MLflow and W&B.

The main process dies in the middle of each training.
"""
import os
import signal

import hydra
import lightning.pytorch as pl
import python_ranks_lightning as lit
import python_ranks_transformers as hf
import torch
import wandb


def die_if(condition):
    if condition:
        os.kill(os.getpid(), signal.SIGKILL)


class Tested(lit.Plain):
    test_step = lit.Plain.training_step

    def on_train_epoch_start(self):
        die_if(self.global_step == 4 and self.trainer.is_global_zero)


class Dying(hf.transformers.TrainerCallback):
    def on_step_begin(self, _args, state, _control, **_):
        die_if(state.global_step == 4 and state.is_world_process_zero)


@hydra.main(version_base=None)
def main(_config):
    loggers = [pl.loggers.MLFlowLogger(save_dir="mlruns"), pl.loggers.WandbLogger(offline=True)]
    trainer = pl.Trainer(accelerator="cpu", devices=int(os.environ["WORLD_SIZE"]), strategy="ddp",
                         max_steps=8, log_every_n_steps=1, enable_progress_bar=False, logger=loggers)
    module = Tested()
    trainer.fit(module)
    trainer.test(module, module.train_dataloader(), ckpt_path="best")
    wandb.finish()
    rows = [dict.fromkeys(("input_ids", "labels"), hf.tokens(i, 5)) for i in range(12)]
    settings = hf.settings("out", max_steps=8, logging_steps=1, report_to=["mlflow", "wandb"])
    hf.train(hf.transformers.Trainer(hf.model(), settings, None, rows, callbacks=[Dying()]))
    print("ranks", torch.distributed.get_world_size())


main()
