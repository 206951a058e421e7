# make run        builds and runs three_nodes
# make all        builds three_nodes, share_work and sharded_cache into target/examples-cpp
# LIBRARY_DIR=folder takes a library that was built elsewhere, PROFILE=debug the debug build.

TOP := ../..
TARGET := $(or $(CARGO_TARGET_DIR),$(TOP)/target)
include $(TOP)/tools/library.mk
OUT := $(TARGET)/examples-cpp

CXX ?= c++
CXXFLAGS ?= -g -O2
LINK = -L$(OUT) -Wl,-rpath,$(abspath $(OUT)) -lseafoam
HEADERS := $(wildcard $(TOP)/include/*.h $(TOP)/include/*.hpp $(TOP)/include/seafoam/*.hpp)

.PHONY: all run library clean

all: $(OUT)/three_nodes $(OUT)/share_work $(OUT)/sharded_cache

run: $(OUT)/three_nodes
	@$(OUT)/three_nodes

library:
	@$(build_library)
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

$(OUT)/%: %.cpp $(HEADERS) Makefile | library
	@$(CXX) $(STRICT_CXX) $(CXXFLAGS) $< -o $@ $(LINK)

clean:
	@rm -rf $(OUT)
