# make run        builds and runs three_nodes
# make valgrind   the same under memcheck: any error or leak fails
# make loops      builds and runs the examples of event loops: poll, epoll, and libuv where it is installed
# make all        builds three_nodes, hello, share_work and sharded_cache into target/examples-c
# LIBRARY_DIR=folder takes a library that was built elsewhere, PROFILE=debug the debug build.

TOP := ../..
TARGET := $(or $(CARGO_TARGET_DIR),$(TOP)/target)
include $(TOP)/tools/library.mk
OUT := $(TARGET)/examples-c

CC ?= cc
CFLAGS ?= -g -O2
LINK = -L$(OUT) -Wl,-rpath,$(abspath $(OUT)) -lseafoam

# Where libuv is, if it is installed.
UV := $(shell pkg-config --libs libuv 2>/dev/null)
comma := ,

.PHONY: all run loops valgrind library clean

all: $(OUT)/three_nodes $(OUT)/hello $(OUT)/share_work $(OUT)/sharded_cache

run: $(OUT)/three_nodes
	@$(OUT)/three_nodes

loops: $(OUT)/async $(OUT)/epoll $(if $(UV),$(OUT)/libuv)
	@for loop in $^; do $$loop | tail -n 1 | grep -qxE 'other is left|ping 3 took .* ms' || { echo "0 passed, 1 failed"; exit 1; }; done
	@$(if $(UV),,echo "SKIP: libuv is not installed")
	@echo "$(words $^) passed, 0 failed$(if $(UV),,$(comma) 1 skipped)"

$(OUT)/libuv: LINK += $(UV)

valgrind: $(OUT)/three_nodes
	@$(MEMCHECK) $(OUT)/three_nodes

library:
	@$(build_library)
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

$(OUT)/%: %.c $(wildcard *.h) $(TOP)/include/seafoam.h Makefile | library
	@$(CC) $(STRICT_C) $(CFLAGS) $< -o $@ $(LINK)

clean:
	@rm -rf $(OUT)
