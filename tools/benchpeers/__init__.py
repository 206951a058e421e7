"""Seafoam beside its peers on one machine, in alternation (docs/internals/benchmarks.md)."""
