# Builds the library and the programs of this folder, and runs them.
#   make check      headers, parity with the manifest and all programs; last line: `N passed, N failed, N skipped`
#   make valgrind   the programs under memcheck
#   make sanitize   the programs with AddressSanitizer and UBSan
# SLOW_TESTS=1 adds the programs `streams` and `torture`, and compiles each program and header alone.
# PROFILE=release takes the optimised build, LIBRARY_DIR=folder a library that was built elsewhere.

TOP := ../..
PROFILE ?= debug
TARGET := $(or $(CARGO_TARGET_DIR),$(TOP)/target)
include $(TOP)/tools/library.mk
OUT := $(TARGET)/cpp-tests/$(PROFILE)

C_TESTS := $(TOP)/ffi-c/tests
RUN := $(C_TESTS)/run.sh

CXX ?= c++
CXXFLAGS ?= -g1 -O0
STRICT_CXX += -Wconversion -I$(C_TESTS) -I$(OUT)
SANITIZE := -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer
LINK = -L$(OUT) -Wl,-rpath,$(abspath $(OUT)) -lseafoam -lpthread

PROGRAMS := values cluster events callbacks groups maps leadership lifecycle scenarios
ifeq ($(SLOW_TESTS),1)
PROGRAMS += streams torture
else
export SLOW := streams torture
endif
PARITY := $(OUT)/parity.cpp
HEADERS := $(wildcard $(TOP)/include/*.h $(TOP)/include/*.hpp $(TOP)/include/seafoam/*.hpp *.hpp) \
  $(C_TESTS)/scenario.h

.PHONY: check valgrind sanitize library door clean

CHECKED := $(if $(filter 1,$(SLOW_TESTS)),$(PROGRAMS),$(PROGRAMS:%=combined/%)) parity

check: $(CHECKED:%=$(OUT)/%)
	@CHECKS=checks.sh $(RUN) $(OUT) $(CHECKED)

# These run too many clusters or events for the speed of memcheck.
CROWDED := scenarios streams torture

valgrind: $(PROGRAMS:%=$(OUT)/%)
	@SIDE_BY_SIDE=2 RUNNER="$(MEMCHECK)" UNSUPPORTED='$(filter $(CROWDED),$(PROGRAMS))' \
	  $(RUN) $(OUT) $(filter-out $(CROWDED),$(PROGRAMS))

sanitize: $(PROGRAMS:%=$(OUT)/%-sanitized)
	@ASAN_OPTIONS=detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1 \
	  $(RUN) $(OUT) $(PROGRAMS:%=%-sanitized)

library:
	@$(build_library)
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

$(OUT)/all: $(PROGRAMS:%=%.cpp) combine.sh $(OUT)/scenarios_table.h $(HEADERS) Makefile | library
	@./combine.sh $(PROGRAMS) > $@.cpp
	@$(CXX) $(STRICT_CXX) $(CXXFLAGS) -I. $@.cpp -o $@ $(LINK)

$(PROGRAMS:%=$(OUT)/combined/%): | $(OUT)/all
	@mkdir -p $(@D) && ln -sf ../all $@

$(OUT)/%-sanitized: %.cpp $(HEADERS) Makefile | library
	@$(CXX) $(STRICT_CXX) $(CXXFLAGS) $(SANITIZE) $< -o $@ $(LINK)

$(OUT)/%: %.cpp $(HEADERS) Makefile | library
	@$(CXX) $(STRICT_CXX) $(CXXFLAGS) $< -o $@ $(LINK)

# Floods come through a door that the library itself does not have; its build is that of C's tests.
DOOR := $(TARGET)/c-tests/$(PROFILE)/door
$(OUT)/streams $(OUT)/streams-sanitized: LINK = -L$(DOOR) -Wl,-rpath,$(abspath $(DOOR)) -lseafoam -lpthread
$(OUT)/streams $(OUT)/streams-sanitized: | door

door:
	@$(MAKE) --no-print-directory -C $(C_TESTS) PROFILE=$(PROFILE) door

$(OUT)/parity: $(PARITY) $(HEADERS) Makefile | library
	@$(CXX) $(STRICT_CXX) $(CXXFLAGS) -I. $< -o $@ $(LINK)

$(OUT)/scenarios $(OUT)/scenarios-sanitized: $(OUT)/scenarios_table.h

$(OUT)/scenarios_table.h: $(C_TESTS)/scenarios.py $(TOP)/testing/scenarios/scenarios.json | library
	@python3 $< $(TOP)/testing/scenarios/scenarios.json > $@.new && mv $@.new $@

$(PARITY): parity.py $(TOP)/include/seafoam-api.json | library
	@python3 parity.py > $@.new && mv $@.new $@

clean:
	@rm -rf $(OUT)
