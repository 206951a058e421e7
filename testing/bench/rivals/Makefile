# Installs seafoam and the other systems into RIVALS, and builds the worker for Go. `make bench-rivals` calls this.

.DELETE_ON_ERROR:
PYTHON ?= python3
CONDA = $(or $(shell command -v micromamba || command -v conda),$(error micromamba or conda is needed to install the servers))
export RIVALS ?= $(abspath ../../../.tools/rivals)

# `make packages NAME=baseline TREE=CHECKOUT` installs another version as a further contestant.
NAME := seafoam
TREE := ../../..
LIBRARIES := $(or $(CARGO_TARGET_DIR),target)/dist
INTO := $(RIVALS)/$(NAME)

.PHONY: run packages install clients lint

run: clients
	@PYTHONPATH=../../lab $(RIVALS)/venv/bin/python run.py $(ARGS)

# With the profile of the published packages, as the rivals have theirs.
packages:
	@cd $(TREE) && PYO3_BUILD_EXTENSION_MODULE=1 cargo build --locked --profile dist -p seafoam-py -p seafoam-ffi -p seafoam-node
	@$(MAKE) --no-print-directory install

install:
	@rm -rf $(INTO) && mkdir -p $(INTO)/testing/bench/rivals
	@cd $(TREE) && git ls-files py/python node go | xargs cp --parents -t $(INTO)
	@cd $(TREE) && cp $(LIBRARIES)/libseafoam.so $(INTO)
	@cd $(TREE) && cp $(LIBRARIES)/lib_native.so $(INTO)/py/python/seafoam/_native.abi3.so
	@cd $(TREE) && cp $(LIBRARIES)/libseafoam_node.so $(INTO)/node/seafoam.$$(node -p 'require("./node/lib/platform.js").platform()').node
	@ln -s $(abspath ../../../node/node_modules) $(INTO)/node
	@cp -r go $(INTO)/testing/bench/rivals
	@go build -C $(INTO)/testing/bench/rivals/go -buildvcs=false -o $(INTO)/worker-go .

clients: $(RIVALS)/venv/.ready $(RIVALS)/node_modules/.ready $(RIVALS)/servers/.ready $(RIVALS)/bin/nats-server

$(RIVALS)/servers/.ready:
	@$(CONDA) create --yes --quiet --prefix $(@D) --override-channels --channel conda-forge etcd redis-server libhiredis
	@mkdir -p $(RIVALS)/bin && ln -sf ../servers/bin/etcd ../servers/bin/redis-server $(RIVALS)/bin
	@touch $@

$(RIVALS)/bin/nats-server:
	@GOBIN=$(@D) go install github.com/nats-io/nats-server/v2@v2.15.3

$(RIVALS)/venv/.ready: requirements.txt
	@$(PYTHON) -m venv $(@D)
	@$(@D)/bin/python -m pip install --quiet --disable-pip-version-check --requirement $<
	@touch $@

$(RIVALS)/node_modules/.ready: package.json
	@mkdir -p $(RIVALS) && cp $< $(RIVALS)
	@cd $(RIVALS) && npm install --silent --no-audit --no-fund
	@touch $@

lint:
	@! gofmt -l go | grep .
	@biome ci --error-on-warnings --config-path ../../../node worker.mjs ../delivery/receiver.mjs
