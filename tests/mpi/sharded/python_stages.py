"""Two stages of one model, and then a new model: python_stages.py transformers|lightning FOLDER

The script has no word of onward. FSDP=yes shards the models. The result is that of python_ranks.py.
"""
import json
import pathlib
import sys

import python_ranks_transformers as hf
import torch

trainer, folder = sys.argv[1:]
if trainer == "lightning":
    from python_ranks_lightning import Validated as make
    from python_ranks_lightning import fit as train
else:
    make = hf.model

    def train(folder, model):
        rows = [dict.fromkeys(("input_ids", "labels"), hf.tokens(i, 5)) for i in range(12)]
        return hf.train(hf.transformers.Trainer(model, hf.settings(folder), None, rows, rows))

torch.distributed.init_process_group("gloo")
first = make()
results = {name: train(f"{folder}/{name}", first) for name in ("first", "second")}
results["fold"] = train(f"{folder}/fold", make())
if torch.distributed.get_rank() == 0:
    pathlib.Path(folder, "result.json").write_text(json.dumps(results))
