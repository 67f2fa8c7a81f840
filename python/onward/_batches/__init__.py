"""The older loop over task.batches(), which repeats a step after a loss."""
