"""Writes the parts of the Java binding that follow from the manifest and the C header."""
