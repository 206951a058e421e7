# Installs seafoam and the clients of the other systems into RIVALS, and builds the worker for Go. `make bench-rivals` calls this.

.DELETE_ON_ERROR:
PYTHON ?= python3
export RIVALS ?= $(abspath ../../../.tools/rivals)

TREE := ../../..
BUILT := $(or $(CARGO_TARGET_DIR),target)/dist

.PHONY: run packages clients worker lint

run: clients worker
	@$(RIVALS)/venv/bin/python run.py $(ARGS)

# With the profile of the published packages, as the rivals have theirs.
packages:
	@cd $(TREE) && PYO3_BUILD_EXTENSION_MODULE=1 cargo build --locked --profile dist -p seafoam-py -p seafoam-ffi -p seafoam-node
	@rm -rf $(RIVALS)/seafoam && mkdir -p $(RIVALS)/seafoam
	@cd $(TREE) && git ls-files py/python node | xargs cp --parents -t $(RIVALS)/seafoam
	@cd $(TREE) && cp $(BUILT)/libseafoam.so $(RIVALS)/seafoam
	@cd $(TREE) && cp $(BUILT)/lib_native.so $(RIVALS)/seafoam/py/python/seafoam/_native.abi3.so
	@cd $(TREE) && cp $(BUILT)/libseafoam_node.so $(RIVALS)/seafoam/node/seafoam.$$(node -p 'require("./node/lib/platform.js").platform()').node
	@ln -s $(abspath $(TREE))/node/node_modules $(RIVALS)/seafoam/node

clients: $(RIVALS)/venv/.ready $(RIVALS)/node_modules/.ready

$(RIVALS)/venv/.ready: requirements.txt
	@$(PYTHON) -m venv $(@D)
	@$(@D)/bin/python -m pip install --quiet --disable-pip-version-check --requirement $<
	@touch $@

$(RIVALS)/node_modules/.ready: package.json
	@mkdir -p $(RIVALS) && cp $< $(RIVALS)
	@cd $(RIVALS) && npm install --silent --no-audit --no-fund
	@touch $@

worker:
	@go build -C go -o $(RIVALS)/bin/worker-go .

lint:
	@! gofmt -l go | grep .
	@biome ci --error-on-warnings --config-path ../../../node worker.mjs
