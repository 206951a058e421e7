# Simulates deployments with a shared map, and checks their histories. The tests of the engine build the simulator.

TOP := $(abspath ../..)
SIMULATOR ?= $(or $(CARGO_TARGET_DIR),$(TOP)/target)/debug/seafoam-sim
SEEDS ?= 0..10
OUT := $(TOP)/build/histories/$(SEEDS)
export GOTOOLCHAIN := local
export GOWORK := off

.PHONY: check

check:
	@! gofmt -l . | grep .
	@go test .
	@rm -rf $(OUT)
	@$(SIMULATOR) run --scenario maps --seeds $(SEEDS) --json $(OUT)
	@go run . '$(OUT)/*.jsonl'
