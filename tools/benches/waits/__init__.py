"""The rows of commands.py, with one module for each area of the product."""
