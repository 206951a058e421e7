# make install    installs the jar of this machine and the starter into your local Maven repository
# make check      the tests of the starter
# make example    whole applications with PostgreSQL, on each supported version of Spring Boot
# make faults     compares the ShedLock provider with that for JDBC under the faults of the rig (root)
# LIBRARY_DIR=directory takes a library that was built elsewhere.

SHELL := /bin/bash
.SHELLFLAGS := -euo pipefail -c

include ../jdk.mk

own = $(shell sed -n 's|^  <$(1)>\(.*\)</$(1)>|\1|p' pom.xml)
MVN = JAVA_HOME=$(JDK) MAVEN_OPTS="$(QUICK) $${MAVEN_OPTS:-}" mvn --batch-mode --no-transfer-progress \
  --strict-checksums -Doutput=$(TARGET)/java/spring $(REPOSITORY)

.PHONY: install binding check example faults class-path

# The checks leave the user's own repository alone.
check example faults class-path: REPOSITORY = -Dmaven.repo.local=$(TOP)/.tools/maven

binding:
	@$(MAKE) --no-print-directory -C .. jar
	@$(MVN) --quiet org.apache.maven.plugins:maven-install-plugin:3.2.0:install-file -Dpackaging=jar \
	  -Dfile=$(TARGET)/java/seafoam.jar -DgroupId=$(call own,groupId) -DartifactId=seafoam -Dversion=$(call own,version)

install: binding
	@$(MVN) --quiet -Dmaven.test.skip install
	@echo "installed $(call own,groupId):$(call own,artifactId):$(call own,version)"

check: binding
	@$(MVN) test $(ARGS) 2>&1 | sed -E 's/.*Tests run: ([0-9]+), Failures: 0, Errors: 0, Skipped: 0$$/\1 passed, 0 failed/'

# Lists the jars of the frameworks, for testing/compat.
class-path: binding
	@$(MVN) --quiet org.apache.maven.plugins:maven-dependency-plugin:3.11.0:build-classpath -DincludeScope=compile \
	  -DexcludeArtifactIds=seafoam -Dmdep.outputFile=$(TARGET)/java/spring/class-path

example: install
	@JAVA_HOME=$(JDK) MAVEN_REPOSITORY=$(TOP)/.tools/maven pytest -n 3 $(or $(TESTS),tests) $(ARGS)

faults: install
	@JAVA_HOME=$(JDK) MAVEN_REPOSITORY=$(TOP)/.tools/maven pytest tests/compare_faults.py -s -k 3.5 $(ARGS)
