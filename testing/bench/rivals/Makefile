# Installs the clients of the other systems into RIVALS, and builds the worker for Go. `make bench-rivals` calls this.

.DELETE_ON_ERROR:
PYTHON ?= python3
export RIVALS ?= $(abspath ../../../.tools/rivals)

.PHONY: run clients worker lint

run: clients worker
	@$(RIVALS)/venv/bin/python run.py $(ARGS)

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
