"""`onward doctor --gpus` and `onward drill --rehearse`: a small training that suffers faults."""
