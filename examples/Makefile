# make three_nodes-rust   three nodes in one process; also -c, -cpp, -python, -node, -go, -java
# make hello              the programs of README.md, all at once
# make sharing            workers in all languages that share work (docs/work.md)
# make guides             type-checks the passages of the guides in C, C++ and Node
# What `make build` has built is not built again.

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

# A first build takes minutes, so it names its parts.
comma := ,
says = @echo "build: $(1)"

.PHONY: guides help hello sharing programs three_nodes-rust three_nodes-c three_nodes-cpp three_nodes-python three_nodes-node
.PHONY: three_nodes-go programs-rust programs-c module-python addon-node programs-go three_nodes-java programs-java

help:
	@sed -n 's/^# //p' Makefile

hello: programs
	@$(PYTHON) mixed/hello.py

sharing: programs
	@$(MAKE) --no-print-directory -C cpp all
	@$(PYTHON) mixed/sharing.py

NODE_MODULES ?= $(TOP)/node/node_modules
SYNTAX := -fsyntax-only -Wall -Wextra -Werror -pedantic -I$(TOP)/include

guides:
	@$(CC) -std=c11 $(SYNTAX) -Wno-unused-parameter c/guides.c
	@$(CXX) -std=c++17 $(SYNTAX) cpp/guides.cpp
	@$(NODE_MODULES)/.bin/tsc --noEmit --strict --allowJs --checkJs --skipLibCheck --target es2023 \
	  --module nodenext --typeRoots $(NODE_MODULES)/@types --types node node/guides.mjs

programs: programs-rust
	@$(MAKE) --no-print-directory -j2 programs-c addon-node module-python $(GO) $(JAVA)

three_nodes-rust: programs-rust
	@$(CARGO_TARGET_DIR)/release/three_nodes

three_nodes-c: programs-c
	@$(MAKE) --no-print-directory -C c run

three_nodes-cpp:
	@$(MAKE) --no-print-directory -C cpp run

three_nodes-python: module-python
	@$(PYTHON) python/three_nodes.py

three_nodes-node: addon-node
	@node node/three_nodes.mjs

three_nodes-go:
	@$(MAKE) --no-print-directory -C go run

three_nodes-java:
	@$(MAKE) --no-print-directory -C java run

# All of this in one call, so that cargo keeps every core busy. The other targets find the engine
# compiled: each of these packages uses it with the same features.
programs-rust:
	$(call says,engine$(comma) programs in Rust$(comma) library for C and addon for Node)
	@cd $(TOP) && cargo build --quiet --locked --release -p seafoam-examples -p seafoam-lab -p seafoam-ffi \
	  -p seafoam-node --features seafoam-node/bench

programs-c:
	$(call says,programs in C)
	@$(MAKE) --no-print-directory -C c all

# Editable: once it is there, only changes of its Rust part need another build.
module-python:
	$(call says,module for Python)
	@cd $(TOP) && maturin develop --quiet --release --locked -m py/Cargo.toml

addon-node:
	$(call says,addon for Node)
	@npm --prefix $(TOP)/node run --silent build

# After the programs in C, which build the library.
programs-go: programs-c
	$(call says,programs in Go)
	@$(MAKE) --no-print-directory -C go all

programs-java: programs-c
	$(call says,programs in Java)
	@$(MAKE) --no-print-directory -C java all
