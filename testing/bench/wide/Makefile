# Builds the workers into OUT, and runs the benchmark. `make bench-wide` calls this.

.DELETE_ON_ERROR:
PYTHON ?= python3
PROFILE ?= dist
include ../../../java/jdk.mk
include $(TOP)/tools/library.mk

export RIVALS ?= $(TOP)/.tools/rivals
OUT := $(RIVALS)/wide
HEADERS := workers/protocol.h $(wildcard $(TOP)/include/*.h* $(TOP)/include/seafoam/*)
FLAGS := -O2 -Wall -Wextra -Werror -pthread
SEAFOAM := -I$(TOP)/include -L$(OUT) -lseafoam -Wl,-rpath,$(OUT)
HIREDIS := -I$(RIVALS)/servers/include $(RIVALS)/servers/lib/libhiredis.so -Wl,-rpath,$(RIVALS)/servers/lib

.PHONY: run engine clients $(OUT)/go lint

run: engine clients $(addprefix $(OUT)/,c cpp clients go java/Worker.class)
	@BENCHMARK=wide LIBRARY_DIR=$(LIBRARY_DIR) JDK=$(JDK) PYTHONPATH=../rivals:../../lab $(RIVALS)/venv/bin/python run.py $(ARGS)

engine:
ifneq ($(BUILT),1)
	@$(PYTHON) $(TOP)/tools/bindings.py
	@cargo build --locked --profile $(PROFILE:debug=dev) -p seafoam-ffi -p seafoam-bench -F seafoam/bindings --lib --bin wide-worker
endif
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

clients:
	@$(MAKE) --no-print-directory -C ../rivals clients

$(OUT)/c: workers/worker.c $(HEADERS) | engine
	@$(CC) -std=gnu23 $(FLAGS) $< -o $@ $(SEAFOAM)

$(OUT)/cpp: workers/worker.cpp $(HEADERS) | engine
	@$(CXX) -std=c++23 $(FLAGS) $< -o $@ $(SEAFOAM)

$(OUT)/clients: workers/clients.c workers/protocol.h | engine clients
	@$(CC) -std=gnu23 $(FLAGS) $< -o $@ $$(pkg-config --cflags --libs libpq) $(HIREDIS)

$(OUT)/go:
	@go build -C workers/go -buildvcs=false -o $@ .

$(OUT)/jars/.ready: workers/pom.xml
	@rm -rf $(@D)
	@JAVA_HOME=$(JDK) mvn --quiet --batch-mode --strict-checksums --file $< dependency:copy-dependencies -DoutputDirectory=$(@D)
	@touch $@

$(OUT)/java/Worker.class: workers/Worker.java $(OUT)/jars/.ready $(shell find $(TOP)/java/src/main -name '*.java') $(TOP)/include/seafoam.h
	@$(MAKE) --no-print-directory -C $(TOP)/java classes OUT=$(OUT)
	@$(JDK)/bin/javac -cp '$(OUT)/classes:$(OUT)/jars/*' -d $(@D) $<

lint:
	@! gofmt -l workers/go | grep .
	@biome ci --error-on-warnings --config-path ../../../node workers/worker.mjs
