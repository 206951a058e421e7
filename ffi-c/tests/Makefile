# Builds the library, checks its header and its symbols, and runs the programs of this folder.
#   make check      all of them; the last line is `N passed, N failed, N skipped`
#   make valgrind   the same programs under memcheck, but those that wait for many clusters
#   make sanitize   the same programs with AddressSanitizer and UBSan, but `fork`
#   make abi        compares the interface of the header with those of the releases
#   make bench      what an event costs on its way into C, one JSON object a line; MEASURES=name chooses
# SLOW_TESTS=1 adds the programs `streams` and `torture`.
# PROFILE=release takes the optimised build, LIBRARY_DIR=folder a library that was built elsewhere.

TOP := ../..
PROFILE ?= debug
TARGET := $(or $(CARGO_TARGET_DIR),$(TOP)/target)
include $(TOP)/tools/library.mk
OUT := $(TARGET)/c-tests/$(PROFILE)

CC ?= cc
CFLAGS ?= -g -O1
STRICT_C += -D_GNU_SOURCE -I. -I$(OUT)
SANITIZE := -fsanitize=address,undefined -fno-sanitize-recover=all -fno-omit-frame-pointer
HEADERS := $(wildcard *.h ../abi/*.h) $(TOP)/include/seafoam.h
LINK = -L$(OUT) -Wl,-rpath,$(abspath $(OUT)) -lseafoam -lpthread

PROGRAMS := layout words misuse threads cluster keys starting events flat callbacks calls caches maps groups leadership log fork signals lifecycle scenarios
ifeq ($(SLOW_TESTS),1)
PROGRAMS += streams torture
else
export SLOW := streams torture
endif

.PHONY: check valgrind sanitize abi bench programs library door clean

check: programs
	@CHECKS=checks.sh ./run.sh $(OUT) $(PROGRAMS)

# These run too many clusters for the speed of memcheck.
CROWDED := scenarios torture

valgrind: programs
	@SIDE_BY_SIDE=2 RUNNER="$(MEMCHECK)" UNSUPPORTED='$(filter $(CROWDED),$(PROGRAMS))' \
	  ./run.sh $(OUT) $(filter-out $(CROWDED),$(PROGRAMS))

# AddressSanitizer's allocator takes its locks before a fork since LLVM 18 (llvm-project#75290). Before, a child that
# allocates waits for ever where another thread held one: `fork` is left to `check` and to `valgrind`.
SANITIZED := $(patsubst %,%-sanitized,$(filter-out fork,$(PROGRAMS)))

sanitize: $(SANITIZED:%=$(OUT)/%)
	@ASAN_OPTIONS=detect_stack_use_after_return=1 UBSAN_OPTIONS=print_stacktrace=1 \
	  UNSUPPORTED=fork ./run.sh $(OUT) $(SANITIZED)

abi:
	@../abi/check.sh $(OUT)/abi

# Its own target folder: another feature makes another library.
bench:
	@cargo build --quiet --locked --profile dist -p seafoam-ffi --features bench --target-dir $(TARGET)/c-bench
	@$(MAKE) --no-print-directory OUT=$(TARGET)/c-bench/out LIBRARY_DIR=$(TARGET)/c-bench/dist \
	  CFLAGS='-g -O2' $(TARGET)/c-bench/out/bench
	@$(TARGET)/c-bench/out/bench $(MEASURES)

programs: $(PROGRAMS:%=$(OUT)/%)

library:
	@$(build_library)
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

door:
	@PROFILE=debug python3 $(TOP)/tools/bindings.py
	@$(call copy_library,$(TARGET)/debug,$(OUT)/door)

vpath %.c ../bench
$(OUT)/%-sanitized: %.c $(HEADERS) Makefile | library
	@$(CC) $(STRICT_C) $(CFLAGS) $(SANITIZE) $< -o $@ $(LINK)

$(OUT)/%: %.c $(HEADERS) Makefile | library
	@$(CC) $(STRICT_C) $(CFLAGS) $< -o $@ $(LINK)

# Floods come through a door that the library itself does not have: a debug build with it, apart.
$(OUT)/streams $(OUT)/streams-sanitized: LINK = -L$(OUT)/door -Wl,-rpath,$(abspath $(OUT)/door) -lseafoam -lpthread
$(OUT)/streams $(OUT)/streams-sanitized: | door

$(OUT)/scenarios $(OUT)/scenarios-sanitized: $(OUT)/scenarios_table.h

$(OUT)/scenarios_table.h: scenarios.py $(TOP)/testing/scenarios/scenarios.json | library
	@python3 scenarios.py $(TOP)/testing/scenarios/scenarios.json > $@.new && mv $@.new $@

clean:
	@rm -rf $(OUT)
