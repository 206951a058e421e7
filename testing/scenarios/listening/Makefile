# Builds the listener of one language into target/listening: make c, cpp, go or java.

include ../../../java/jdk.mk
include $(TOP)/tools/library.mk

OUT := $(TARGET)/listening
JAR := $(TARGET)/java/seafoam.jar
LINK := -L$(OUT) -Wl,-rpath,$(OUT) -lseafoam -lpthread

.PHONY: library c cpp go java

library:
	@$(build_library)
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

c: library
	@cc $(STRICT_C) listener.c -o $(OUT)/c $(LINK)

cpp: library
	@c++ $(STRICT_CXX) listener.cpp -o $(OUT)/cpp $(LINK)

go: library
	@cd go && CGO_ENABLED=1 GOTOOLCHAIN=local GOWORK=off go build -o $(OUT)/go .

java: library
	@$(MAKE) --no-print-directory -C $(TOP)/java jar
	@$(JAVAC) -cp $(JAR) -d $(OUT)/classes Listener.java
	@$(call launcher,$(OUT)/java,$(JAR):$(OUT)/classes,Listener)
