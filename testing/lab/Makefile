# make demo     one cluster in all languages on loopback; VERBOSE=1 shows what each node reports
# make lab      real processes in network namespaces (root); ONLY=words, LONG=1
# make soak     hours of work and trouble for one cluster (root); MINUTES=10, LONG=1, SEED=
# make lead     `seafoam lead` on three hosts, whose leader is harmed again and again; MINUTES=10, SEED=, LOAD=, JOB=
# make agents   the programs of the nodes, and what they need

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c

TOP := $(abspath ../..)
export CARGO_TARGET_DIR := $(abspath $(or $(CARGO_TARGET_DIR),$(TOP)/target))
# The developers' environment, or the small one of `make demo`.
VENV := $(firstword $(wildcard $(TOP)/.venv $(TOP)/.tools/demo) $(TOP)/.venv)
export PATH := $(VENV)/bin:$(PATH)
PYTHON := $(VENV)/bin/python
OUT := $(CARGO_TARGET_DIR)/lab
export PYTHONPATH := $(TOP)/py/python
PROFILE ?= $(if $(filter demo,$(MAKECMDGOALS)),quick,release)
TARGET := $(CARGO_TARGET_DIR)
include $(TOP)/tools/library.mk
LINK := -L$(OUT) -Wl,-rpath,$(OUT)
# C++ and Go take part where they are installed, and Go is not too old for the package.
CPP := $(if $(shell command -v c++),cpp-agent)
GO := $(if $(shell go env GOVERSION 2>/dev/null | grep -E '^go1\.(2[3-9]|[3-9][0-9])'),go-agent)
# Java takes part in the demo only.
JAVA := $(if $(shell python3 $(TOP)/tools/jdk.py 2>/dev/null),java-agent)

.PHONY: help demo lab soak lead engine agents c-agent cpp-agent rust-agent go-agent java-agent

help:
	@sed -n 's/^# //p' Makefile

demo: agents $(JAVA)
	@$(PYTHON) demo.py $(if $(VERBOSE),--verbose) $(ARGS)

lab: agents
	@$(PYTHON) lab.py $(if $(ONLY),--only '$(ONLY)') $(if $(LONG),--long) $(ARGS)

soak: agents
	@$(PYTHON) soak.py $(if $(LONG),--long) $(if $(MINUTES),--minutes $(MINUTES)) $(if $(SEED),--seed $(SEED)) $(ARGS)

lead:
	@cd $(TOP) && cargo build --locked -p seafoam-cli
	@$(PYTHON) $(TOP)/cli/tests/soak.py $(if $(MINUTES),--minutes $(MINUTES)) $(if $(SEED),--seed $(SEED)) $(if $(LOAD),--load $(LOAD)) $(if $(JOB),--job $(JOB))

agents: rust-agent c-agent $(CPP) $(GO)

engine:
	@python3 $(TOP)/tools/bindings.py
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

c-agent: engine
	@echo "build: the member in C"
	@cc $(STRICT_C) -g agents/agent.c agents/work.c -o $(OUT)/agent-c $(LINK) -lseafoam -lpthread

cpp-agent: engine
	@echo "build: the member in C++"
	@c++ $(STRICT_CXX) agents/agent.cpp -o $(OUT)/agent-cpp $(LINK) -lseafoam -lpthread

rust-agent: engine
	@ln -sf $(TARGET)/$(PROFILE)/agent-rust $(OUT)/agent-rust

go-agent: engine
	@echo "build: the member in Go"
	@cd agents/go && CGO_ENABLED=1 GOTOOLCHAIN=local GOWORK=off go build -o $(OUT)/agent-go .

java-agent: engine
	@echo "build: the member in Java"
	@$(MAKE) --no-print-directory -C agents/java BUILT=1
