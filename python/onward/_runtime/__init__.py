"""Membership in a task, through the library, a relay, or alone."""
