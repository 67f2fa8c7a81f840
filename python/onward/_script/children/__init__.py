"""Saves the child processes that wait for a script's commands, as the environments of Gymnasium do."""
