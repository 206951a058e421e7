# Compiles the program of the sequences in C. `sequence.py` sets OUT, and names one of the two targets.

TOP := ../../../..
TARGET := $(or $(CARGO_TARGET_DIR),$(TOP)/target)
include $(TOP)/tools/library.mk

STRICT_C += -D_GNU_SOURCE -g

$(OUT)/calls-sanitized: SANITIZE := -fsanitize=address,undefined -fno-sanitize-recover=all

$(OUT)/calls $(OUT)/calls-sanitized: $(wildcard *.c *.h) $(TOP)/include/seafoam.h Makefile | library
	$(CC) $(STRICT_C) $(SANITIZE) $(filter %.c,$^) -o $@ -L$(OUT) -Wl,-rpath,$(OUT) -lseafoam -lpthread

.PHONY: library
library:
	$(call copy_library,$(LIBRARY_DIR),$(OUT))
