"""Writes the generated files and comments of all languages. `tools/generate.py` runs it."""
