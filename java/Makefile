# make jar        target/java/seafoam.jar, with the library of this machine
# make check      all tests; ARGS='--select-class seafoam.GroupTest' chooses some
# make tck        the TCK of Reactive Streams, for Cluster.publisher
# make lint       the format, and the Javadoc
# make fmt        rewrites the sources in the format
# make bench      how events reach Java, and what 1,000 clusters leave behind; ARGS=events for the first
# make calls      the start of a node, and short calls
# make rival      messages between three processes, beside Hazelcast
# LIBRARY_DIR=folder takes a library that was built elsewhere. JAVA_HOME chooses among several JDKs.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c
.DELETE_ON_ERROR:

include jdk.mk
include $(TOP)/tools/library.mk

OUT ?= $(TARGET)/java
MAIN := $(shell find src/main -name '*.java')
INPUTS := $(MAIN) src/main/java/seafoam $(shell find $(TOP)/tools/codegen -name '*.py') \
  $(addprefix $(TOP)/,tools/generate.py proto/src/api/calls.md include/seafoam.h include/seafoam-api.json ffi-c/flat.h)
# $(call generate,DIRECTORY) writes the generated classes. Targets can run concurrently, so each has its own directory.
generate = rm -rf $(1) && python3 -B $(TOP)/tools/generate.py --java $(1)
TESTS := $(wildcard src/test/java/seafoam/*.java)
WRITTEN = $(shell find src/main src/test bench tck spring/src spring/tests $(TOP)/testing/compat $(TOP)/testing/hosts $(addprefix $(TOP)/examples/,java spring fenced/java) \
  $(TOP)/tools/packaging/trial $(TOP)/testing/bench/wide $(TOP)/testing/agents -name '*.java' ! -name Manifest.java 2>/dev/null)
TEST_PATH := $(OUT)/seafoam.jar:$(TOOLS)/junit-platform-console-standalone.jar:$(TOOLS)/gson.jar
FORMAT = $(JAVA) $(QUICK) -jar $(TOOLS)/google-java-format-all-deps.jar
# Names and types say what most @param and @return tags would.
DOCLINT := -Xdoclint:all,-missing
SYSTEM := $(if $(filter Darwin,$(shell uname -s)),macos,linux)
PLATFORM := $(SYSTEM)-$(if $(filter x86_64,$(shell uname -m)),x64,arm64)$(if $(shell ldd /bin/sh 2>/dev/null | grep musl),-musl)

.PHONY: jar classes javadoc check tck lint fmt bench calls rival tools library

jar: $(OUT)/seafoam.jar
classes: $(OUT)/classes/module-info.class
javadoc: $(OUT)/javadoc/index.html
tools: $(TOOLS)/.ready

$(OUT)/classes/module-info.class: $(INPUTS)
	@rm -rf $(@D)
	@$(call generate,$(OUT)/generated)
	@$(JAVAC) $(DOCLINT) -g -parameters -d $(@D) $(MAIN) $(OUT)/generated/seafoam/*.java

$(OUT)/javadoc/index.html: $(INPUTS)
	@rm -rf $(@D)
	@$(call generate,$(OUT)/documented)
	@$(JDK)/bin/javadoc $(QUICK:%=-J%) --release $(RELEASE) $(DOCLINT) -Werror -quiet -notimestamp -d $(@D) \
	  $(MAIN) $(OUT)/documented/seafoam/*.java

# Changes with the profile, whose library can be older than the jar.
$(OUT)/library-directory: FORCE
	@mkdir -p $(@D)
	@echo '$(abspath $(LIBRARY_DIR))' | cmp -s - $@ || echo '$(abspath $(LIBRARY_DIR))' >$@

FORCE:

$(OUT)/seafoam.jar: $(OUT)/classes/module-info.class $(LIBRARY_DIR)/$(LIBRARY) $(OUT)/library-directory
	@mkdir -p $(OUT)/native/seafoam/native/$(PLATFORM)
	@cp $(LIBRARY_DIR)/$(LIBRARY) $(OUT)/native/seafoam/native/$(PLATFORM)/
	@$(JDK)/bin/jar --create --no-compress --file $@.$$$$ -C $(OUT)/classes . -C $(OUT)/native seafoam/native && \
	  mv $@.$$$$ $@ # running programs keep the old file

$(TARGET)/$(PROFILE)/$(LIBRARY): library
	@$(build_library)

$(OUT)/tests/.ready: $(TESTS) $(OUT)/classes/module-info.class $(TOOLS)/.ready | jar
	@rm -rf $(@D)
	@$(JAVAC) -Xlint:-try,-classfile -cp $(TEST_PATH) -d $(@D) $(TESTS)
	@touch $@

# The tests mostly wait, so they run side by side.
check: jar $(OUT)/tests/.ready
	@$(JAVA) $(QUICK) -ea -Dseafoam.top=$(TOP) -Duser.home=$(OUT) -cp $(TEST_PATH):$(OUT)/tests \
	  org.junit.platform.console.ConsoleLauncher execute $(or $(ARGS),--scan-classpath $(OUT)/tests) \
	  --disable-banner --disable-ansi-colors --details=summary --fail-if-no-tests \
	  $(addprefix --config=junit.jupiter.execution.,timeout.default=60s parallel.enabled=true \
	    parallel.mode.default=concurrent parallel.config.strategy=fixed parallel.config.fixed.parallelism=8)

$(OUT)/tck/.ready: tck/pom.xml
	@rm -rf $(@D)
	@JAVA_HOME=$(JDK) MAVEN_OPTS="$(QUICK) $${MAVEN_OPTS:-}" mvn --quiet --batch-mode --strict-checksums --file $< \
	  -Dmaven.repo.local=$(TOP)/.tools/maven org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
	  -DoutputDirectory=$(@D)
	@touch $@

tck: jar $(OUT)/tck/.ready
	@rm -rf $(OUT)/tck/store
	@$(JAVAC) -Xlint:-classfile -cp '$(OUT)/seafoam.jar:$(OUT)/tck/*' -d $(OUT)/tck tck/PublisherTck.java
	@$(JAVA) $(QUICK) -Duser.home=$(OUT) -cp '$(OUT)/seafoam.jar:$(OUT)/tck/*:$(OUT)/tck' PublisherTck $(OUT)/tck/store

lint: tools javadoc
	@$(FORMAT) --dry-run --set-exit-if-changed $(WRITTEN) || { echo 'not formatted: run `make -C java fmt`'; exit 1; }

fmt: tools
	@$(FORMAT) --replace $(WRITTEN)

# The library as the jar has it, with a function that publishes events without a network.
BENCH_LIBRARY ?= $(TARGET)/c-bench/dist/$(LIBRARY)

$(TARGET)/c-bench/dist/$(LIBRARY): library
	@cargo build --quiet --locked --profile dist -p seafoam-ffi --features bench --target-dir $(TARGET)/c-bench

bench: classes $(BENCH_LIBRARY)
	@$(JAVAC) -cp $(OUT)/classes -d $(OUT)/bench bench/seafoam/*.java
	@$(JAVA) -Xms256m -Xmx256m -XX:+AlwaysPreTouch -Dseafoam.library=$(BENCH_LIBRARY) \
	  -cp $(OUT)/classes:$(OUT)/bench seafoam.Bench $(ARGS)

calls: jar
	@$(JAVAC) -cp $(OUT)/seafoam.jar -d $(OUT)/bench bench/seafoam/Calls.java
	@$(JAVA) -cp $(OUT)/seafoam.jar:$(OUT)/bench seafoam.Calls $(ARGS)

HAZELCAST := $(OUT)/rival/hazelcast-5.7.0.jar
# Hazelcast asks for these options, for its best performance.
OPENED := --add-modules=java.se --add-exports=java.base/jdk.internal.ref=ALL-UNNAMED \
  $(patsubst %,--add-opens=%=ALL-UNNAMED,java.base/java.lang java.base/sun.nio.ch java.management/sun.management \
    jdk.management/com.sun.management.internal)

$(HAZELCAST):
	@JAVA_HOME=$(JDK) mvn --quiet --batch-mode --strict-checksums org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy \
	  -Dartifact=com.hazelcast:hazelcast:5.7.0 -DoutputDirectory=$(@D)

rival: jar $(HAZELCAST)
	@$(JDK)/bin/javac -cp $(OUT)/seafoam.jar:$(HAZELCAST) -d $(OUT)/rival bench/Rival.java
	@$(JAVA) $(OPENED) -Xmx512m -cp $(OUT)/seafoam.jar:$(HAZELCAST):$(OUT)/rival Rival

$(TOOLS)/.ready: tools.xml
	@command -v mvn >/dev/null || { echo 'Maven fetches the tools for Java, and is not installed. Install Maven 3.10 or later.'; exit 1; }
	@rm -rf $(TOOLS) && mkdir -p $(TOOLS)
	@JAVA_HOME=$(JDK) MAVEN_OPTS="$(QUICK) $${MAVEN_OPTS:-}" mvn --quiet --batch-mode --strict-checksums --file $< \
	  org.apache.maven.plugins:maven-dependency-plugin:3.11.0:copy-dependencies \
	  -DexcludeTransitive -Dmdep.stripVersion -DoutputDirectory=$(TOOLS) >$(TOOLS)/log 2>&1 || \
	  { cat $(TOOLS)/log; exit 1; }
	@touch $@
