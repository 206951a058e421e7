# Builds the agent, and a script that starts it. LIBRARY_DIR=folder takes a library that was built elsewhere.

include ../../../../java/jdk.mk

RELEASE := 22
OUT := $(TARGET)/lab
JAR := $(TARGET)/java/seafoam.jar

.PHONY: all jar

all: $(OUT)/java/Agent.class
	@$(call launcher,$(OUT)/agent-java,$(JAR):$(OUT)/java,Agent)

$(OUT)/java/Agent.class: Agent.java $(JAR)
	@$(JAVAC) -cp $(JAR) -d $(@D) $<

$(JAR): jar
	@$(MAKE) --no-print-directory -C $(TOP)/java jar
