# make check           builds and plays both programs in each language
# make check-job       two processes of each language take turns as the leader
# make check-crawler   three processes of each language share feeds
# make all             builds the programs into target/examples-fenced
# What a language needs for the database is fetched into its folder, or into target; where the system
# lacks it (libpq, Go, a JDK), that language is skipped and the report says so.
# LIBRARY_DIR=folder takes a library that was built elsewhere, PROFILE=debug the debug build.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c

TOP := $(abspath ../..)
PYTHON := $(TOP)/.venv/bin/python
export PATH := $(TOP)/.venv/bin:$(PATH)
export CARGO_TARGET_DIR := $(abspath $(or $(CARGO_TARGET_DIR),$(TOP)/target))
TARGET := $(CARGO_TARGET_DIR)
include $(TOP)/tools/library.mk
OUT := $(CARGO_TARGET_DIR)/examples-fenced
CLIENT := $(OUT)/python

CC ?= cc
CXX ?= c++
LINK = -L$(OUT) -Wl,-rpath,$(OUT) -lseafoam

# Where libpq is, if it is installed; Go takes part where it is not too old for the package.
PQ := $(shell pkg-config --cflags --libs libpq 2>/dev/null)
GO := $(if $(shell go env GOVERSION 2>/dev/null | grep -E '^go1\.(2[3-9]|[3-9][0-9])'),go)
LANGUAGES := python node $(if $(PQ),c cpp) $(GO)
# Java has only the job.
JAVA := $(if $(shell command -v mvn >/dev/null && python3 $(TOP)/tools/jdk.py 2>/dev/null),java)

.PHONY: all check check-job check-crawler library rust java $(LANGUAGES)

check: check-job check-crawler

check-job: $(LANGUAGES) $(JAVA)
	@PYTHONPATH=$(CLIENT):$(TOP)/testing/lab $(PYTHON) run_job.py $(OUT) $(LANGUAGES) $(JAVA)

check-crawler: $(LANGUAGES) rust
	@PYTHONPATH=$(CLIENT):$(TOP)/testing/lab $(PYTHON) run_crawler.py $(OUT) $(LANGUAGES) rust

all: $(LANGUAGES) $(JAVA) rust

python: library $(CLIENT)/.requirements

$(CLIENT)/.requirements: python/requirements.txt
	@$(PYTHON) -m pip install --quiet --disable-pip-version-check --upgrade --target $(CLIENT) --requirement $<
	@touch $@

node: library node/node_modules/.package-lock.json

node/node_modules/.package-lock.json: node/package.json node/package-lock.json
	@npm --prefix node ci --silent --no-audit --no-fund
	@touch $@

c: $(OUT)/job-c $(OUT)/crawler-c
cpp: $(OUT)/job-cpp $(OUT)/crawler-cpp

$(OUT)/%-c: c/%.c $(TOP)/include/seafoam.h Makefile | library
	@$(CC) $(STRICT_C) -g -O1 $< -o $@ $(LINK) $(PQ)

$(OUT)/%-cpp: cpp/%.cpp $(wildcard $(TOP)/include/*.hpp $(TOP)/include/seafoam/*.hpp) Makefile | library
	@$(CXX) $(STRICT_CXX) -g -O1 $< -o $@ $(LINK) $(PQ)

go: library
	@cd go && export CGO_LDFLAGS="-L$(OUT) -Wl,-rpath,$(OUT)" CGO_ENABLED=1 GOTOOLCHAIN=local GOWORK=off && \
	  go build -o $(OUT)/job-go . && go build -o $(OUT)/crawler-go ./crawler

java: library
	@$(MAKE) --no-print-directory -C ../java fenced BUILT=1

# With the packages and features of the tests, cargo does not compile the engine again.
rust:
	@cd $(TOP)/tools && RUSTC_WORKSPACE_WRAPPER=$(TOP)/tools/rustc_for_tests.sh cargo build --quiet --locked --example crawler $$(python3 -c 'import bindings; print(bindings.TESTED)')
	@mkdir -p $(OUT) && ln -sf ../debug/examples/crawler $(OUT)/crawler-rust

library:
	@python3 $(TOP)/tools/bindings.py
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))
