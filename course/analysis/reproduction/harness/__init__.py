"""Runs the test in reproduce.py on real processes. It needs only Python's standard library."""

from .plan import Call, Fault, Test
from .runner import main

__all__ = ["Call", "Fault", "Test", "main"]
