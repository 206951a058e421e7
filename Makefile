# Every task of the project. `make` alone lists them.
# What a check consists of is declared once, in tools/testrun/steps.py; the targets here only choose from it.

.DEFAULT_GOAL := help
.DELETE_ON_ERROR:
SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c

PYTHON ?= python3
RUN := $(PYTHON) tools/run_tests.py
VENV := .venv
# Tools of the project come before those of the machine.
export PATH := $(CURDIR)/$(VENV)/bin:$(CURDIR)/node/node_modules/.bin:$(PATH)
# What `make demo` needs, if the developers' tools are not there.
DEMO := .tools/demo
DEMO_READY := $(if $(wildcard $(VENV)/.ready),,$(DEMO)/.ready)
# A stamp lies inside of what it vouches for, so removing the folder removes the stamp too.
PYTHON_READY := $(VENV)/.ready
NODE_READY := $(if $(wildcard node/package.json),node/node_modules/.ready)

.PHONY: help setup system build check test unit release-check nightly weekly model fuzz demo from-source lab rig soak gate bench bench-bindings bench-frameworks bench-wide bench-peers bench-rivals bench-requests sim seeds traces docs lint deny compat fmt bless key names packages wheels install uninstall clean

help: ## List the targets
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "  make %-14s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

setup: system $(PYTHON_READY) $(NODE_READY) ## Install the tools that the project needs, inside its own folder where possible
	@for site in $(VENV)/lib/python*/site-packages; do echo '$(CURDIR)/py/python' >"$$site/seafoam.pth"; done
	@# Tests run this checker in isolated networks, if Go is installed.
	@cd testing/histories && go mod download 2>/dev/null || true

system:
	@bash tools/setup_system.sh

$(PYTHON_READY): tools/requirements-dev.txt
	@echo "setup: Python tools into $(VENV)"
	@$(PYTHON) -m venv --clear $(VENV)
	@$(VENV)/bin/python -m pip install --quiet --disable-pip-version-check --no-compile --requirement $<
	@touch $@

$(DEMO)/.ready: tools/requirements-demo.txt
	@bash tools/setup_system.sh --needed-only
	@echo "setup: a Python library into $(DEMO)"
	@$(PYTHON) -m venv --clear $(DEMO)
	@$(DEMO)/bin/python -m pip install --quiet --disable-pip-version-check --requirement $<
	@touch $@

node/node_modules/.ready: node/package.json node/package-lock.json
	@echo "setup: Node packages into node/node_modules"
	@npm --prefix node ci --no-audit --no-fund
	@touch $@

build: ## Build the engine and every binding, as the tests use them
	@$(RUN) --again --only builds/

# CHANGED=1 compares the working tree with HEAD. Any other value is a commit, such as CHANGED=main.
CHOICE = $(if $(CHANGED),--changed '$(if $(filter 1,$(CHANGED)),HEAD,$(CHANGED))') $(ARGS)

# These variables must not reach the steps that call make themselves.
CHECKS := MAKEFLAGS= env -u ARGS -u CHANGED -u PART -u SEED $(RUN)
PARTS = $(if $(PART),--part $(PART)) $(if $(SEED),--seed $(SEED))

check: ## Check an edit: the linters and the closest tests of the uncommitted changes; CHANGED=main compares with a branch
	@$(CHECKS) --edit '$(or $(filter-out 1,$(CHANGED)),HEAD)' $(ARGS)

test: ## Run the checks of each push that have not yet passed with this content; ARGS=--again, ARGS='--only PATTERN', ARGS=--list, CHANGED=1
	@$(CHECKS) $(CHOICE)

unit: ## Run the unit tests of proto/ without optimisation; ARGS=tasks:: chooses
	@RUSTC_WORKSPACE_WRAPPER='$(CURDIR)/tools/rustc_for_tests.sh' cargo test --locked --profile quick -p seafoam-proto --features ring --lib $(ARGS)

release-check: ## Run all that a release must pass, including `make test`, and resume by itself (root; docs/internals/testing.md); PART='go lab', ARGS=--list, ARGS=--again
	@$(CHECKS) --release $(PARTS) $(CHOICE)

nightly: ## Explore with new seeds and short leases, which gates nothing (root; hours); PART=, SEED=, ARGS=--list, ARGS=--resume
	@$(CHECKS) --nightly $(PARTS) $(CHOICE)

weekly: ## Explore further: all states of the models, long rigs, the rejection of older nodes, other platforms (root; hours); options as for nightly
	@$(CHECKS) --weekly $(PARTS) $(CHOICE)

DOCS := .tools/docs

$(DOCS)/.ready: tools/requirements-docs.txt
	@echo "setup: the site generator into $(DOCS)"
	@$(PYTHON) -m venv --clear $(DOCS)
	@$(DOCS)/bin/python -m pip install --quiet --disable-pip-version-check --requirement $<
	@touch $@

docs: $(DOCS)/.ready ## Build the manual as a site: build/site/html/index.html; REFERENCES=0 leaves out the languages' references (minutes)
	@$(PYTHON) tools/site_pages.py
	@$(DOCS)/bin/zensical build --strict --config-file build/site/zensical.toml
	@$(if $(filter 0,$(REFERENCES)),true,$(PYTHON) tools/references.py)

lint: ## Run only the checks that read the sources
	@$(RUN) --only lint/

deny: ## Check licences, sources and known vulnerabilities of the Rust dependencies (cargo-deny); ARGS='check licenses' chooses
	@command -v cargo-deny >/dev/null || cargo install --quiet --locked --root .tools/cargo-deny cargo-deny@0.22.3
	@PATH='$(CURDIR)/.tools/cargo-deny/bin':"$$PATH" cargo deny $(or $(ARGS),check)

compat: build ## Check the stored data of all releases, and the nodes and documented programs of the last one (testing/compat/README.md)
	@BUILT=1 pytest testing/compat --ignore testing/compat/test_rejection.py

TIME ?= 600

fuzz: ## Look for inputs that break decoders or engine, for TIME=600 seconds in all (docs/internals/testing.md)
	@$(PYTHON) tools/fuzz.py --seconds $(TIME) $(ARGS)

model: ## Walk through all states of the election's rules, at length (docs/internals/election.md; minutes, up to 12 GiB); choose with ARGS='WORD ...'
	@cargo run --quiet --profile dist --locked -p seafoam-model -- $(ARGS)

demo: $(DEMO_READY) ## Run one cluster in all languages: broadcasts, a leader, a leave, a crash and a cut; VERBOSE=1
	@$(MAKE) --no-print-directory -C testing/lab demo

from-source: ## Install from a git URL with pip, npm and cargo, and run nodes that meet (minutes); ARGS='pip npm' chooses
	@$(PYTHON) tools/checks/from_source.py $(ARGS)

sim: ## Run a scenario of the simulator: ARGS='--scenario swarm --seed 7 --verbose' (docs/internals/testing.md)
	@cargo run --quiet --profile sim --locked -p seafoam-sim -- run $(ARGS)

SEEDS ?= 1..100000
seeds: ## Run many seeds of the swarm in virtual time: SEEDS=1..100000; stop it at any moment
	@cargo run --quiet --profile sim --locked -p seafoam-sim -- run --seeds $(SEEDS) $(ARGS)

traces: ## Show whether a change of the engine's code changed its behaviour: first RECORD=1, then after the change without it
	@cargo run --quiet --profile traces --locked -p seafoam-sim -- traces $(if $(RECORD),--record)

lab: setup ## Real processes in network namespaces under cuts, stops, crashes, losses (root; 3 minutes): ONLY='cut pause', LONG=1
	@$(MAKE) --no-print-directory -C testing/lab lab

rig: setup ## Replicas and an application on a distant PostgreSQL, under seeded faults (root): FAULTS=100 RIGS=2 SEED=1, ARGS=--help
	@PROFILE=release $(PYTHON) tools/bindings.py
	@$(VENV)/bin/python testing/lab/production.py $(if $(FAULTS),--faults $(FAULTS)) $(if $(RIGS),--rigs $(RIGS)) $(if $(SEED),--seed $(SEED)) $(ARGS)

soak: setup ## One cluster of six languages under churn, loss, kills and key rotation (root; 12 minutes): MINUTES=, LONG=1 (two hours), SEED=
	@$(MAKE) --no-print-directory -C testing/lab soak

gate: ## Count instructions of membership and of messages in C, Python and Node, and fail above the baseline; BLESS=1 rewrites it (valgrind; minutes)
	@$(PYTHON) tools/gate.py

bench: setup ## Measure: a hundred nodes on loopback, events into C and Node (docs/internals/measurements.md; minutes)
	@echo "bench: 100 nodes in one process, quiet, then with both cores kept busy"
	@SEAFOAM_LOG_LEVEL=warn cargo run --quiet --profile dist --locked -p seafoam-bench --bin loopback -- --nodes 100 --rest 60
	@SEAFOAM_LOG_LEVEL=warn cargo run --quiet --profile dist --locked -p seafoam-bench --bin loopback -- --nodes 100 --rest 60 --busy 2
	@$(MAKE) --no-print-directory bench-bindings

bench-bindings: setup ## Measure how events reach C and Node, and write the table of docs/internals/measurements.md
	@SEAFOAM_BUILD_PROFILE=dist npm --prefix node run --silent build
	@$(PYTHON) tools/bench_bindings.py

bench-frameworks: setup ## Measure Channels and python-socketio on seafoam beside Redis (docs/reference/python.md; needs redis-server; a minute)
	@PROFILE=dist $(PYTHON) tools/bindings.py
	@PYTHONPATH=testing/lab $(VENV)/bin/python py/bench/frameworks.py $(ARGS)

bench-wide: setup ## Measure each feature in each language beside its baseline (docs/internals/benchmarks.md; root; minutes); ARGS=--help
	@$(MAKE) --no-print-directory -C testing/bench/wide run

bench-peers: setup ## Measure seafoam beside its peers, in turns (docs/internals/benchmarks.md; root; hours; QUICK=1 PEERS= NODES= RUNS= ...)
	@PYTHONPATH=testing/lab $(PYTHON) tools/bench_peers.py $(if $(PEERS),--peers $(PEERS)) $(if $(NODES),--nodes $(NODES)) $(if $(RUNS),--runs $(RUNS)) \
	  $(if $(KINDS),--kinds $(KINDS)) $(if $(FEW),--few $(FEW)) $(if $(QUICK),--quick) $(if $(MINUTES),--minutes $(MINUTES)) $(ARGS)

bench-rivals: setup ## Measure messages and coordination beside Zenoh, NATS, Redis and etcd (docs/internals/benchmarks.md); ARGS=--brief, ARGS=--help
	@$(MAKE) --no-print-directory -C testing/bench/rivals packages run

bench-requests: setup ## Measure requests beside gRPC, and `owner` beside hash rings (docs/internals/benchmarks.md); ARGS=--help
	@PROFILE=dist $(PYTHON) tools/bindings.py
	@$(MAKE) --no-print-directory -C testing/bench/requests run

fmt: setup ## Rewrite the sources in the project's format
	@cargo fmt --all
	@ruff check --fix-only --quiet .
	@ruff format .
	@$(PYTHON) tools/checks/c_format.py --fix
	@if $(PYTHON) tools/jdk.py >/dev/null; then $(MAKE) --no-print-directory -C java fmt; fi

bless: ## Rewrite what is generated and committed: manifest, headers, wrappers, comments of calls, tables of the pages
	@$(PYTHON) tools/generate.py --rust
	@BLESS=1 cargo test --quiet -p seafoam --test manifest
	@BLESS=1 cargo test --quiet -p seafoam --test net admin::the_documentation
	@BLESS=1 cargo test --quiet -p seafoam-ffi --test header --lib
	@$(PYTHON) tools/generate.py
	@$(PYTHON) tools/checks/docs.py --fix

key: ## Print a new key for `keys` or a `keys_file`: 32 random bytes in base64
	@openssl rand -base64 32 2>/dev/null || head -c 32 /dev/urandom | base64

names: ## Write the address and the package names of distribution.ini into the sources (tools/packaging/README.md)
	@$(PYTHON) tools/packaging/apply_names.py

packages: ## Build everything that users install into dist/, and try it (tools/packaging/README.md); PLATFORMS='linux-x64 windows-x64', TRY=0, TRY=all or TRY=suites
	@$(PYTHON) tools/packaging/build.py $(PLATFORMS) $(if $(filter 0,$(TRY)),--no-trials) $(if $(filter all,$(TRY)),--all-trials) $(if $(filter suites,$(TRY)),--suites)

wheels: ## Build the packages for Python and Node, for this machine's platform, into dist/ (needs cargo, python3 and npm)
	@$(PYTHON) tools/packaging/build.py host --no-trials --for python node

# Where the library for C and C++ goes, and where packagers collect it.
WHERE = DESTDIR='$(DESTDIR)' PREFIX='$(PREFIX)' LIBDIR='$(LIBDIR)' INCLUDEDIR='$(INCLUDEDIR)'

install: ## Install the library for C and C++; PREFIX=/usr/local DESTDIR= LIBDIR=PREFIX/lib
	@$(WHERE) $(PYTHON) tools/packaging/install.py

uninstall: ## Remove the library for C and C++; with the same variables as for install
	@$(WHERE) $(PYTHON) tools/packaging/install.py --remove

clean: ## Remove everything that was built, but not the installed tools
	@cargo clean
	@rm -rf build dist node/seafoam
	@find node -maxdepth 1 -name '*.node' -delete 2>/dev/null || true
