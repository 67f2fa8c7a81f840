"""The loop over task.steps(), which never goes back."""
