# Builds the holder of one language into target/endings: make c, cpp, go or java.
# With the prefix nested-, it builds the holder that nests its work.

include ../../../java/jdk.mk
include $(TOP)/tools/library.mk

OUT := $(TARGET)/endings
JAR := $(TARGET)/java/seafoam.jar
LINK := -L$(OUT) -Wl,-rpath,$(OUT) -lseafoam -lpthread

.PHONY: library c cpp go java nested-go nested-c nested-cpp nested-java

library:
	@$(build_library)
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

c: library
	@cc $(STRICT_C) holder.c -o $(OUT)/c $(LINK)

cpp: library
	@c++ $(STRICT_CXX) holder.cpp -o $(OUT)/cpp $(LINK)

go: library
	@cd go && CGO_ENABLED=1 GOTOOLCHAIN=local GOWORK=off go build -o $(OUT)/go .

nested-go: library
	@cd go && CGO_ENABLED=1 GOTOOLCHAIN=local GOWORK=off go build -o $(OUT)/nested-go ./nested

java: library
	@$(MAKE) --no-print-directory -C $(TOP)/java jar
	@$(JAVAC) -cp $(JAR) -d $(OUT)/classes Holder.java
	@$(call launcher,$(OUT)/java,$(JAR):$(OUT)/classes,Holder)

nested-c: library
	@cc $(STRICT_C) nested.c -o $(OUT)/nested-c $(LINK)

nested-cpp: library
	@c++ $(STRICT_CXX) nested.cpp -o $(OUT)/nested-cpp $(LINK)

nested-java: library
	@$(MAKE) --no-print-directory -C $(TOP)/java jar
	@$(JAVAC) -cp $(JAR) -d $(OUT)/classes Nested.java
	@$(call launcher,$(OUT)/nested-java,$(JAR):$(OUT)/classes,Nested)
