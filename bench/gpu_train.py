"""The scripts of bench/gpu.py: gpu_train.py TRAINING WAY STEPS [tiny]

medium, large  a GPT of 160 million or 1.6 billion weights, with AdamW and autocast to bfloat16
resnet         ResNet-50 on small images, with PyTorch's default kernels, which do not repeat their bits
lora           Hugging Face's Trainer tunes adapters on a frozen Llama of 7 billion weights in bfloat16

A GPT saves by async_save if WAY is `async`, and trains in onward's own loop if WAY is `loop`.
"""
import sys
from typing import Any

import torch
from torch import nn
from torch.nn import functional

TRAINING, WAY, STEPS, IS_TINY = sys.argv[1], sys.argv[2], int(sys.argv[3]), "tiny" in sys.argv
DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
WIDTH, LAYERS, LENGTH, BATCH, WORDS = (64, 2, 16, 4, 64) if IS_TINY else \
    (1600, 48, 1024, 8, 50304) if TRAINING == "large" else (768, 12, 1024, 16, 50304)
SAVE_STEPS = 20


class Block(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.first, self.second = nn.LayerNorm(WIDTH), nn.LayerNorm(WIDTH)
        self.attend, self.mix = nn.Linear(WIDTH, 3 * WIDTH), nn.Linear(WIDTH, WIDTH)
        self.up, self.down = nn.Linear(WIDTH, 4 * WIDTH), nn.Linear(4 * WIDTH, WIDTH)

    def forward(self, x: torch.Tensor) -> torch.Tensor:
        q, k, v = self.attend(self.first(x)).unflatten(2, (3, -1, 64)).permute(2, 0, 3, 1, 4)
        attended = functional.scaled_dot_product_attention(q, k, v, is_causal=True)
        x = x + self.mix(attended.transpose(1, 2).flatten(2))
        return x + self.down(functional.gelu(self.up(self.second(x))))


class GPT(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.words, self.places = nn.Embedding(WORDS, WIDTH), nn.Embedding(LENGTH, WIDTH)
        self.blocks = nn.Sequential(*(Block() for _ in range(LAYERS)))
        self.last, self.head = nn.LayerNorm(WIDTH), nn.Linear(WIDTH, WORDS, bias=False)

    def forward(self, text: torch.Tensor) -> torch.Tensor:
        with torch.autocast(DEVICE, torch.bfloat16, enabled=DEVICE == "cuda"):
            scores = self.head(self.last(self.blocks(self.words(text[:, :-1]) + self.places.weight)))
            return functional.cross_entropy(scores.flatten(0, 1), text[:, 1:].flatten())


def draw_texts(count: int, length: int = LENGTH + 1) -> torch.Tensor:
    """Each word is a little larger than the one before, so a model can learn the texts."""
    return torch.randint(1, 9, (count, length)).cumsum(1) % WORDS


def train_gpt() -> None:
    with torch.device(DEVICE):
        model = GPT()
    optimizer, saving = torch.optim.AdamW(model.parameters(), 3e-4, fused=True), None
    if WAY == "async":
        from torch.distributed import checkpoint
        from torch.distributed.checkpoint.staging import DefaultStager, StagingOptions
        stager = DefaultStager(StagingOptions(DEVICE == "cuda", False, True, DEVICE == "cuda"))
    for step in range(1, STEPS + 1):
        loss = model(draw_texts(BATCH).to(DEVICE))
        loss.backward()
        nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        if saving:
            saving.staging_completion.result()
        optimizer.step()
        optimizer.zero_grad()
        print(f"step {step} loss {loss.item():.4f}", flush=True)
        if WAY == "async" and step % SAVE_STEPS == 0 and step < STEPS - SAVE_STEPS \
                and (not saving or saving.upload_completion.done()):
            print("saving", step, flush=True)
            saving = checkpoint.async_save(
                {"model": model.state_dict(), "optimizer": optimizer.state_dict()["state"]},
                checkpoint_id="checkpoint", async_stager=stager, no_dist=True)


def train_gpt_in_own_loop() -> None:
    import onward

    task = onward.Task(parts=1, seed=0)
    with torch.device(DEVICE):
        model = GPT()
    optimizer = torch.optim.AdamW(model.parameters(), 3e-4, fused=True)
    task.keep(model=model, optimizer=optimizer)
    for step, batch in task.enumerate(torch.utils.data.DataLoader(draw_texts(STEPS * BATCH), BATCH)):
        for texts in task.split(batch):
            loss = model(texts.to(DEVICE))
            loss.backward()
            task.metric("loss", loss)
        nn.utils.clip_grad_norm_(model.parameters(), 1.0)
        optimizer.step()
        optimizer.zero_grad()
        print(f"step {step + 1} loss {task.means['loss']:.4f}", flush=True)


def train_resnet() -> None:
    import torchvision

    torch.backends.cudnn.benchmark = True
    batch, epoch_steps = (2, 10) if IS_TINY else (128, 101)
    labels = torch.randint(10, (epoch_steps * batch,))
    images = 0.05 * torch.randn(10, 3, 32, 32)[labels] + torch.randn(len(labels), 3, 32, 32)
    loader = torch.utils.data.DataLoader(torch.utils.data.TensorDataset(images, labels), batch, shuffle=True,
                                         num_workers=2, pin_memory=DEVICE == "cuda")
    model = torchvision.models.get_model("resnet18" if IS_TINY else "resnet50", num_classes=10)
    model.to(DEVICE, memory_format=torch.channels_last)
    optimizer = torch.optim.SGD(model.parameters(), 0.05, 0.9, weight_decay=5e-4)
    schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, STEPS // epoch_steps)
    scaler = torch.amp.GradScaler(DEVICE)
    for epoch in range(STEPS // epoch_steps):
        for step, (x, y) in enumerate(loader, epoch * epoch_steps + 1):
            with torch.autocast(DEVICE, enabled=DEVICE == "cuda"):
                loss = functional.cross_entropy(model(x.to(DEVICE, non_blocking=True)),
                                                y.to(DEVICE, non_blocking=True))
            optimizer.zero_grad()
            scaler.scale(loss).backward()
            scaler.step(optimizer)
            scaler.update()
            print(f"step {step} loss {loss.item():.4f}", flush=True)
        schedule.step()
        torch.save(model.state_dict(), "last.pt")


def train_lora() -> None:
    import peft
    import transformers

    class Show(transformers.TrainerCallback):
        def on_step_end(self, _arguments: Any, state: Any, _control: Any, **_: Any) -> None:
            print("step", state.global_step, flush=True)

    width, layers, length, words = (128, 1, 8, 100) if IS_TINY else (4096, 32, 512, 32000)
    config = transformers.LlamaConfig(vocab_size=words, hidden_size=width, intermediate_size=43 * width // 16,
                                      num_hidden_layers=layers, num_attention_heads=width // 128)
    with torch.device(DEVICE):
        model = transformers.AutoModelForCausalLM.from_config(config, dtype=torch.bfloat16)
    model = peft.get_peft_model(model, peft.LoraConfig(
        r=16, lora_dropout=0.05, target_modules=["q_proj", "v_proj"], task_type="CAUSAL_LM"))
    texts = [{"input_ids": each, "labels": each} for each in draw_texts(2000, length)]
    arguments = transformers.TrainingArguments(
        "out", max_steps=STEPS, per_device_train_batch_size=4, learning_rate=2e-4, bf16=DEVICE == "cuda",
        logging_steps=10, save_strategy="no", report_to=[], disable_tqdm=True)
    transformers.Trainer(model, arguments, train_dataset=texts, callbacks=[Show()]).train()
    model.save_pretrained("adapter")


torch.manual_seed(0)
train = train_resnet if TRAINING == "resnet" else train_lora if TRAINING == "lora" else \
    train_gpt_in_own_loop if WAY == "loop" else train_gpt
train()
