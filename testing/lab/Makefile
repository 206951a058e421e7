# make demo     one cluster in all languages on loopback; VERBOSE=1 shows what each node reports
# make lab      real processes in network namespaces (root); ONLY=words, LONG=1
# make soak     hours of work and trouble for one cluster (root); MINUTES=10, LONG=1, SEED=
# make lead     `seafoam lead` on three hosts, whose leader is harmed again and again; MINUTES=10, SEED=, LOAD=, JOB=

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c

TOP := $(abspath ../..)
export CARGO_TARGET_DIR := $(abspath $(or $(CARGO_TARGET_DIR),$(TOP)/target))
# The developers' environment, or the small one of `make demo`.
VENV := $(firstword $(wildcard $(TOP)/.venv $(TOP)/.tools/demo) $(TOP)/.venv)
export PATH := $(VENV)/bin:$(PATH)
PYTHON := $(VENV)/bin/python
export PYTHONPATH := $(TOP)/py/python
export PROFILE ?= $(if $(filter demo,$(MAKECMDGOALS)),quick,release)

.PHONY: help demo lab soak lead

help:
	@sed -n 's/^# //p' Makefile

demo:
	@$(PYTHON) demo.py $(if $(VERBOSE),--verbose) $(ARGS)

lab:
	@$(PYTHON) lab.py $(if $(ONLY),--only '$(ONLY)') $(if $(LONG),--long) $(ARGS)

soak:
	@$(PYTHON) soak.py $(if $(LONG),--long) $(if $(MINUTES),--minutes $(MINUTES)) $(if $(SEED),--seed $(SEED)) $(ARGS)

lead:
	@cd $(TOP) && cargo build --locked -p seafoam-cli
	@$(PYTHON) $(TOP)/cli/tests/soak.py $(if $(MINUTES),--minutes $(MINUTES)) $(if $(SEED),--seed $(SEED)) $(if $(LOAD),--load $(LOAD)) $(if $(JOB),--job $(JOB))
