# Builds the agent of a language into target/agents/PROFILE: make c, cpp, go, java, node, python or rust.

include ../../java/jdk.mk
include $(TOP)/tools/library.mk

OUT := $(TARGET)/agents/$(PROFILE)
JAR := $(TARGET)/java/seafoam.jar
LINK := -L$(OUT) -Wl,-rpath,$(OUT) -lseafoam -lpthread
HEADERS := $(shell find $(TOP)/include -name '*.h' -o -name '*.hpp')
# Ends a compiler's command. It renames the result, because another test may run the old file.
TO_TARGET = -o $@.$$$$ && mv $@.$$$$ $@

.PHONY: engine c cpp go java node python rust

# This also compiles the agent in Rust.
engine:
	@python3 $(TOP)/tools/bindings.py
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

node python rust: engine
c cpp java: %: $(OUT)/agent-%

$(OUT)/agent-c: $(wildcard c/*) $(HEADERS) | engine
	@echo "build: the agent in C"
	@cc $(STRICT_C) -g c/*.c $(LINK) $(TO_TARGET)

$(OUT)/agent-cpp: $(wildcard cpp/*) $(HEADERS) | engine
	@echo "build: the agent in C++"
	@c++ $(STRICT_CXX) cpp/agent.cpp $(LINK) $(TO_TARGET)

go: engine
	@echo "build: the agent in Go"
	@cd go && CGO_ENABLED=1 GOTOOLCHAIN=local GOWORK=off go build -o $(OUT)/agent-go .

$(OUT)/agent-java: $(wildcard java/*) $(JAR)
	@echo "build: the agent in Java"
	@$(JAVAC) -cp $(JAR) -d $(OUT)/classes java/*.java
	@$(call launcher,$@,$(JAR):$(OUT)/classes,Agent)

$(JAR): engine
	@$(MAKE) --no-print-directory -C $(TOP)/java jar BUILT=1
