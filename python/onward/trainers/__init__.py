"""What onward.lightning and onward.transformers share. Each trainer believes that it runs in one process."""
