# make run        builds and runs ThreeNodes
# make all        builds the programs, and a script that starts each, into target/examples-java
# make fenced     builds the job of ../fenced, with a driver for PostgreSQL
# LIBRARY_DIR=folder takes a library that was built elsewhere.

include ../../java/jdk.mk

OUT := $(TARGET)/examples-java
JAR := $(TARGET)/java/seafoam.jar

.PHONY: all run fenced jar

all: $(OUT)/classes/Hello.class
	@$(call launcher,$(OUT)/hello,$(JAR):$(OUT)/classes,Hello)
	@$(call launcher,$(OUT)/share_work,$(JAR):$(OUT)/classes,ShareWork)

run: all
	@$(JAVA) $(QUICK) -cp $(JAR):$(OUT)/classes ThreeNodes

FENCED := $(TARGET)/examples-fenced
DRIVER := $(TOOLS)/postgresql.jar:$(TOOLS)/junixsocket-common.jar:$(TOOLS)/junixsocket-native-common.jar

fenced: jar
	@$(MAKE) --no-print-directory -C $(TOP)/java tools
	@$(JAVAC) -cp $(JAR) -d $(FENCED)/java ../fenced/java/FencedJob.java
	@$(call launcher,$(FENCED)/job-java,$(JAR):$(DRIVER):$(FENCED)/java,FencedJob)

$(OUT)/classes/Hello.class: $(wildcard *.java) $(JAR)
	@$(JAVAC) -cp $(JAR) -d $(@D) *.java

$(JAR): jar
	@$(MAKE) --no-print-directory -C $(TOP)/java jar
