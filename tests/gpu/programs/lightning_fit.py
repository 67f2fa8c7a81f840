"""Lightning on GPUs, with a validation after the training.

    lightning_fit.py NOTES [fsdp] [early]    early: CUDA is asked before onward's strategy is imported.
"""
import torch

from common import NOTES, has, report

if has("early"):
    torch.cuda.is_available()
from onward.lightning import OnwardStrategy  # noqa: E402
import lightning  # noqa: E402
import torchmetrics  # noqa: E402


class Net(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.layers = torch.nn.Sequential(torch.nn.Linear(16, 128), torch.nn.Dropout(0.1),
                                          torch.nn.Linear(128, 5))
        self.accuracy = torchmetrics.Accuracy("multiclass", num_classes=5)

    def training_step(self, batch):
        self.log("loss", loss := torch.nn.functional.cross_entropy(self.layers(batch[0]), batch[1]))
        return loss

    def validation_step(self, batch):
        self.accuracy(self.layers(batch[0]), batch[1])
        self.log("accuracy", self.accuracy)

    def configure_optimizers(self):
        return torch.optim.AdamW(self.parameters(), 0.01)


model, x = Net(), torch.randn(64, 16)
loader = torch.utils.data.DataLoader(torch.utils.data.TensorDataset(x, x[:, :5].argmax(1)), 8)
trainer = lightning.Trainer(
    strategy=OnwardStrategy(ranks=2, **{"auto_wrap_policy": {torch.nn.Linear}} if has("fsdp") else {}),
    max_epochs=3, precision="16-mixed", default_root_dir=NOTES, logger=False, enable_progress_bar=False,
    enable_model_summary=False)
trainer.fit(model, loader, loader)
assert trainer.validate(model, loader, verbose=False)[0]["accuracy"] > 0.6
report(model)
