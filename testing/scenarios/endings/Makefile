# Builds the holder of one language into target/endings: make c, cpp, go or java.

include ../../../java/jdk.mk
include $(TOP)/tools/library.mk

OUT := $(TARGET)/endings
JAR := $(TARGET)/java/seafoam.jar
FLAGS := -Wall -Wextra -Werror -pedantic -I$(TOP)/include
LINK := -L$(OUT) -Wl,-rpath,$(OUT) -lseafoam -lpthread

.PHONY: library c cpp go java

library:
	@$(build_library)
	@$(call copy_library,$(LIBRARY_DIR),$(OUT))

c: library
	@cc -std=c11 -D_POSIX_C_SOURCE=200809L $(FLAGS) holder.c -o $(OUT)/c $(LINK)

cpp: library
	@c++ -std=c++17 $(FLAGS) holder.cpp -o $(OUT)/cpp $(LINK)

go: library
	@cd go && CGO_ENABLED=1 GOTOOLCHAIN=local GOWORK=off go build -o $(OUT)/go .

java: library
	@$(MAKE) --no-print-directory -C $(TOP)/java jar
	@$(JAVAC) -cp $(JAR) -d $(OUT)/classes Holder.java
	@$(call launcher,$(OUT)/java,$(JAR):$(OUT)/classes,Holder)
