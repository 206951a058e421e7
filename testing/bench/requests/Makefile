# Installs gRPC and the hash rings into CLIENTS, and runs the benchmark. `make bench-requests` calls this.

.DELETE_ON_ERROR:
PYTHON ?= python3
export CLIENTS ?= $(abspath ../../../.tools/requests)

.PHONY: run lint

run: $(CLIENTS)/venv/.ready $(CLIENTS)/node_modules/.ready
	@PYTHONPATH=../../lab $(CLIENTS)/venv/bin/python run.py $(ARGS)

$(CLIENTS)/venv/.ready: requirements.txt
	@$(PYTHON) -m venv $(@D)
	@$(@D)/bin/python -m pip install --quiet --disable-pip-version-check --requirement $<
	@touch $@

$(CLIENTS)/node_modules/.ready: package.json
	@mkdir -p $(CLIENTS) && cp $< $(CLIENTS)
	@cd $(CLIENTS) && npm install --silent --no-audit --no-fund
	@touch $@

lint:
	@! gofmt -l go | grep .
	@biome ci --error-on-warnings --config-path ../../../node worker.mjs
