# make sharded_cache      the main example in five languages, as one cluster under restarts and kills
# make sessions           gateways and workers in two zones, under a deployment and failures
# make three_nodes-rust   three nodes in one process; also -c, -cpp, -python, -node, -go, -java
# make hello              the greeting programs of all languages, as one cluster
# make sharing            workers in all languages that share work (docs/reference/work.md)
# make guides             type-checks the passages of the guides in C, C++ and Node
# PROFILE=debug takes what `make build` has built.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c

TOP := $(abspath ..)
# The developers' environment, or the small one of `make demo`.
export VIRTUAL_ENV := $(firstword $(wildcard $(TOP)/.venv $(TOP)/.tools/demo) $(TOP)/.venv)
PYTHON := $(VIRTUAL_ENV)/bin/python
export PATH := $(VIRTUAL_ENV)/bin:$(PATH)
# Go takes part where it is installed, and not too old for the language that the package needs.
GO := $(if $(shell go env GOVERSION 2>/dev/null | grep -E '^go1\.(2[3-9]|[3-9][0-9])'),programs-go)
# So does Java.
JAVA := $(if $(shell python3 $(TOP)/tools/jdk.py 2>/dev/null),programs-java)
export CARGO_TARGET_DIR := $(abspath $(or $(CARGO_TARGET_DIR),$(TOP)/target))

export PYTHONPATH := $(TOP)/py/python:$(TOP)/testing/lab
TARGET := $(CARGO_TARGET_DIR)
include $(TOP)/tools/library.mk

says = @echo "build: $(1)"

.PHONY: guides help hello sharing programs three_nodes-rust three_nodes-c three_nodes-cpp three_nodes-python three_nodes-node
.PHONY: three_nodes-go engine programs-c programs-go three_nodes-java programs-java sharded_cache sessions

help:
	@sed -n 's/^# //p' Makefile

hello: programs
	@$(PYTHON) mixed/hello.py

sharing: programs
	@$(MAKE) --no-print-directory -C cpp all BUILT=1
	@$(PYTHON) mixed/sharing.py

NODE_MODULES ?= $(TOP)/node/node_modules

# Node finds the package of this tree only from a directory inside it.
sharded_cache: programs-c programs-go
	@$(MAKE) --no-print-directory -C cpp all BUILT=1
	@$(NODE_MODULES)/.bin/tsc --strict --target es2023 --module nodenext --typeRoots $(NODE_MODULES)/@types \
	  --types node --rootDir node --outDir $(TOP)/build/examples node/sharded_cache.mts
	@$(PYTHON) mixed/shards.py

sessions: engine
	@$(PYTHON) mixed/sessions.py

guides:
	@$(CC) $(STRICT_C) -fsyntax-only -Wno-unused-parameter c/guides.c
	@$(CXX) $(STRICT_CXX) -fsyntax-only cpp/guides.cpp
	@$(NODE_MODULES)/.bin/tsc --noEmit --strict --allowJs --checkJs --skipLibCheck --target es2023 \
	  --module nodenext --typeRoots $(NODE_MODULES)/@types --types node node/guides.mjs

programs: programs-c $(GO) $(JAVA)

three_nodes-rust: engine
	@$(CARGO_TARGET_DIR)/$(PROFILE)/three_nodes

three_nodes-c: programs-c
	@$(MAKE) --no-print-directory -C c run BUILT=1

three_nodes-cpp:
	@$(MAKE) --no-print-directory -C cpp run

three_nodes-python: engine
	@$(PYTHON) python/three_nodes.py

three_nodes-node: engine
	@node node/three_nodes.mjs

three_nodes-go:
	@$(MAKE) --no-print-directory -C go run

three_nodes-java:
	@$(MAKE) --no-print-directory -C java run

engine:
	@python3 $(TOP)/tools/bindings.py

programs-c: engine
	$(call says,programs in C)
	@$(MAKE) --no-print-directory -C c all BUILT=1

programs-go: engine
	$(call says,programs in Go)
	@$(MAKE) --no-print-directory -C go all BUILT=1

programs-java: engine
	$(call says,programs in Java)
	@$(MAKE) --no-print-directory -C java all BUILT=1
