"""Scripts with kernels that only a real GPU has: real.py NOTES HABIT [dies]

convolution  cuDNN in float16 with a gradient scaler, and a loader whose workers fill pinned memory
prefetch     the same in bfloat16, with the next batch on its way in a second stream
attention    flash attention with dropout in bfloat16, and the fused AdamW
compiled     that under torch.compile
overhead     that with mode="reduce-overhead", which replays CUDA graphs
large        that with 2.4 GB of state, so the next steps run beside a copy
ddp          that under DDP over NCCL, on one rank
huggingface  GPT-2 under the Trainer
lightning    the convolutions under Lightning
loop         the attention in onward's own loop, whose workers share the GPU
"""
import torch
from torch import nn

from common import NOTES, has, pace, report

torch.use_deterministic_algorithms(True)
torch.manual_seed(0)


def make_convolutions():
    return nn.Sequential(nn.Conv2d(3, 32, 3), nn.BatchNorm2d(32), nn.ReLU(), nn.Dropout(0.1),
                         nn.Conv2d(32, 32, 3), nn.ReLU(), nn.Flatten(), nn.Linear(32 * 12 * 12, 10))


def load_images():
    images = torch.utils.data.TensorDataset(torch.randn(160, 3, 16, 16), torch.randint(10, (160,)))
    return torch.utils.data.DataLoader(images, 16, shuffle=True, num_workers=2, pin_memory=True)


def make_attention(width=128, layers=2):
    return nn.Sequential(*(nn.TransformerEncoderLayer(width, width // 64, 4 * width, 0.1, batch_first=True)
                           for _ in range(layers))).cuda()


def prefetch(loader):
    stream, ready = torch.cuda.Stream(), None
    for batch in loader:
        with torch.cuda.stream(stream):
            coming = [each.cuda(non_blocking=True) for each in batch]
        if ready:
            yield ready
        torch.cuda.current_stream().wait_stream(stream)
        for each in coming:
            each.record_stream(torch.cuda.current_stream())
        ready = coming
    yield ready


def train_convolutions():
    model, loader, step = make_convolutions().cuda(), load_images(), 0
    optimizer = torch.optim.SGD(model.parameters(), 0.01, 0.9)
    scaler = torch.amp.GradScaler(growth_interval=7, enabled=has("convolution"))
    for _ in range(5):
        for x, y in prefetch(loader) if has("prefetch") else loader:
            with torch.autocast("cuda", torch.bfloat16 if has("prefetch") else torch.float16):
                loss = nn.functional.cross_entropy(model(x.cuda(non_blocking=True)), y.cuda())
            optimizer.zero_grad()
            scaler.scale(loss).backward()
            scaler.step(optimizer)
            scaler.update()
            pace(step)
            step += 1
    return model


def train_attention():
    width = 1024 if has("large") else 128
    model = forward = make_attention(width, 16 if has("large") else 2)
    if has("compiled") or has("overhead"):
        forward = torch.compile(model, mode="reduce-overhead" if has("overhead") else None)
    if has("ddp"):
        torch.distributed.init_process_group("nccl", store=torch.distributed.HashStore(),
                                             rank=0, world_size=1)
        forward = nn.parallel.DistributedDataParallel(model)
    optimizer = torch.optim.AdamW(model.parameters(), 1e-4, fused=True)
    for step in range(50):
        x = torch.randn(8, 64, width, device="cuda")
        with torch.autocast("cuda", torch.bfloat16):
            loss = (forward(x) - x.roll(1, 1)).square().mean()
        loss.backward()
        optimizer.step()
        optimizer.zero_grad()
        pace(step)
    if has("ddp"):
        torch.distributed.destroy_process_group()
    return model


def train_huggingface():
    import transformers

    class Pace(transformers.TrainerCallback):
        def on_step_end(self, _arguments, state, _control, **_):
            pace(state.global_step - 1)

    model = transformers.GPT2LMHeadModel(transformers.GPT2Config(vocab_size=100, n_embd=128, n_layer=2,
                                                                 n_head=2))
    texts = [{"input_ids": each, "labels": each} for each in torch.randint(100, (160, 32))]
    arguments = transformers.TrainingArguments(
        str(NOTES / "trainer"), max_steps=50, bf16=True, save_strategy="no", report_to=[], disable_tqdm=True)
    transformers.Trainer(model, arguments, train_dataset=texts, callbacks=[Pace()]).train()
    return model


def train_lightning():
    import lightning

    class Module(lightning.LightningModule):
        def __init__(self):
            super().__init__()
            self.net = make_convolutions()

        def training_step(self, batch):
            return nn.functional.cross_entropy(self.net(batch[0]), batch[1])

        def on_train_batch_end(self, *_):
            pace(self.global_step - 1)

        def configure_optimizers(self):
            return torch.optim.AdamW(self.parameters())

    lightning.seed_everything(0)
    model = Module()
    lightning.Trainer(max_epochs=5, accelerator="cuda", devices=1, precision="16-mixed", deterministic=True,
                      logger=False, enable_checkpointing=False, enable_progress_bar=False
                      ).fit(model, load_images())
    return model


def train_loop():
    import onward

    task = onward.Task(parts=6, seed=0)
    model, loader = make_attention(), torch.utils.data.DataLoader(torch.randn(120, 64, 128), 12, True)
    optimizer = torch.optim.AdamW(model.parameters(), 1e-4, fused=True)
    task.keep(model=model, optimizer=optimizer)
    for _ in task.epochs(5):
        for batch in task.steps(loader):
            for x in task.split(batch):
                x = x.cuda()
                with torch.autocast("cuda", torch.bfloat16):
                    loss = (model(x) - x.roll(1, 1)).square().mean()
                loss.backward()
            optimizer.step()
            optimizer.zero_grad()
    return model


train = train_convolutions if has("convolution") or has("prefetch") else \
    train_huggingface if has("huggingface") else train_lightning if has("lightning") else \
    train_loop if has("loop") else train_attention
report(train())
