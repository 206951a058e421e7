# The C library and the flags of its compilers, for each Makefile that uses it. It needs TOP and TARGET.

PROFILE ?= release
export PROFILE
LIBRARY_DIR ?= $(TARGET)/$(PROFILE)

ifeq ($(shell uname -s),Darwin)
LIBRARY := libseafoam.dylib
SONAME := libseafoam.0.dylib
else
LIBRARY := libseafoam.so
SONAME := libseafoam.so.0
endif

ifneq ($(LIBRARY_DIR),$(TARGET)/$(PROFILE))
build_library := true
else ifeq ($(BUILT),1)
build_library := true
else ifeq ($(SLOW_TESTS),1)
# The parts of a test run share this build. The library alone has other features, and would replace it.
build_library := python3 $(TOP)/tools/bindings.py
else ifeq ($(PROFILE),release)
build_library := cargo build --locked --release -p seafoam-ffi
else
build_library := python3 $(TOP)/tools/bindings.py
endif

# $(call copy_library,FROM,TO) copies it to a directory, with the name that programs load. It renames the
# copy, because running programs can have the old file mapped.
copy_library = mkdir -p $(2) && ln -sf $(LIBRARY) $(2)/$(SONAME) && \
  { cmp -s $(1)/$(LIBRARY) $(2)/$(LIBRARY) || { cp $(1)/$(LIBRARY) $(2)/new.$$$$ && mv $(2)/new.$$$$ $(2)/$(LIBRARY); }; }

STRICT := -Wall -Wextra -Werror -pedantic -I$(TOP)/include
STRICT_C := -std=c23 -D_POSIX_C_SOURCE=200809L $(STRICT)
STRICT_CXX := -std=c++23 $(STRICT) -Wshadow

MEMCHECK := valgrind --quiet --fair-sched=try --leak-check=full --show-leak-kinds=definite,indirect \
  --errors-for-leak-kinds=definite,indirect --error-exitcode=99 --child-silent-after-fork=yes
