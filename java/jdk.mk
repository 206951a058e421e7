# The JDK and its programs, for each Makefile that compiles Java.

TOP := $(abspath $(dir $(lastword $(MAKEFILE_LIST)))..)
TARGET := $(abspath $(or $(CARGO_TARGET_DIR),$(TOP)/target))
TOOLS := $(TOP)/.tools/java
# The oldest Java that runs the classes, and the oldest JDK that builds the jar.
RELEASE := 25
# Empty if there is none. A recipe that needs it then stops with the reason.
FOUND_JDK := $(shell python3 $(TOP)/tools/jdk.py 2>/dev/null)
JDK = $(or $(FOUND_JDK),$(error $(shell python3 $(TOP)/tools/jdk.py 2>&1)))
# For programs that run for seconds: these options halve their processor time.
QUICK := -XX:TieredStopAtLevel=1 -XX:+UseSerialGC
JAVA = $(JDK)/bin/java --enable-native-access=ALL-UNNAMED
JAVAC = $(JDK)/bin/javac $(QUICK:%=-J%) --release $(RELEASE) -Xlint:all -Werror

# Writes a script that starts a program: $(call launcher,FILE,CLASS PATH,MAIN CLASS)
launcher = printf '\#!/bin/sh\nexec %s "$$@"\n' '$(JAVA) $(QUICK) -cp $(2) $(3)' >$(1) && chmod +x $(1)
