"""Finds the state of a program in its variables, copies it, and loads it into another process.

State is whatever has changed since a baseline, which both processes take at the same point of the program.
doc/developers/scripts.md has the rules.
"""
