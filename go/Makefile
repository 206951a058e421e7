# make check      the format, go vet and the tests; SLOW_TESTS=1 adds the slow ones, the race detector, and a build without cgo
#                 ONLY='TestOne|TestTwo' chooses tests
# make fmt        rewrites the sources in the format
# LIBRARY_DIR=folder takes a library that was built elsewhere, PROFILE=release the optimised build.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c

TOP := ..
PROFILE ?= debug
TARGET := $(or $(CARGO_TARGET_DIR),$(TOP)/target)
include $(TOP)/tools/library.mk
LIB := $(abspath $(TARGET)/go-lib/$(PROFILE))
DOOR := $(abspath $(TARGET)/c-tests/$(PROFILE)/door)
# Folders with a module of their own.
MODULES := . $(wildcard $(TOP)/examples/go $(TOP)/testing/agents/go $(TOP)/testing/hosts/tracing)

export LD_LIBRARY_PATH := $(LIB):$(LD_LIBRARY_PATH)
# The toolchain that is there, and no look at the network for it.
export GOTOOLCHAIN := local
export GOWORK := off

.PHONY: check test fmt library door

check: library
	@unformatted=$$(gofmt -l $(MODULES)); \
	  if [ -n "$$unformatted" ]; then echo "not in gofmt's format:"; echo "$$unformatted"; exit 1; fi
	@for module in $(MODULES); do (cd $$module && go vet ./...); done
ifeq ($(SLOW_TESTS),1)
	@for module in $(MODULES); do (cd $$module && CGO_ENABLED=0 go vet ./...); done
endif
	@$(MAKE) --no-print-directory test

# -count=1: a result from an earlier library proves nothing about this one. -parallel: the tests mostly wait.
# -timeout=0: Go would limit the time of all tests together, however slow the machine is.
GO_TEST := go test -v -count=1 -timeout=0 -parallel=16 $(if $(ONLY),-run '^($(ONLY))$$')

# These tests measure resident memory, which would include that of the race detector.
LEAKS := 'TestSlowCallsLeaveNoMemoryBehind|TestSlowStartAndCloseLeaveNothingBehind'

# Every suite runs even if an earlier one fails, because a retry runs only the failed test.
ifeq ($(SLOW_TESTS),1)
test: library door
	@status=0; \
	  $(GO_TEST) -race -skip $(LEAKS) ./... || status=1; \
	  $(GO_TEST) -run $(LEAKS) . || status=1; \
	  CGO_ENABLED=0 $(GO_TEST) . || status=1; \
	  (cd $(TOP)/examples/go && CGO_ENABLED=0 $(GO_TEST) ./...) || status=1; \
	  LD_LIBRARY_PATH=$(DOOR) $(GO_TEST) -tags seafoam_bench -run Sleeps . || status=1; \
	  exit $$status
else
test: library
	@status=0; \
	  $(GO_TEST) ./... || status=1; \
	  (cd $(TOP)/examples/go && $(GO_TEST) ./...) || status=1; \
	  exit $$status
endif

fmt:
	@gofmt -w $(MODULES)

# Floods come through a door that the library itself does not have; its build is that of C's tests.
door:
	@$(MAKE) --no-print-directory -C $(TOP)/ffi-c/tests PROFILE=$(PROFILE) door

library:
	@$(build_library)
	@$(call copy_library,$(LIBRARY_DIR),$(LIB))
	@ln -sf $(abspath $(LIBRARY_DIR))/libseafoam.a $(LIB)/libseafoam.a
