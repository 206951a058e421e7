"""Builds everything that users install, for all platforms, on one Linux machine."""
