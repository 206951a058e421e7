#!/usr/bin/env bash
# usage: combine.sh PROGRAM... > FILE
# Writes one source file that contains these test programs, each in a namespace. The name by which the result is
# started chooses one. It compiles in a third of the time, because the templates are instantiated once.
set -euo pipefail

# Headers come first, so that their guards keep them out of the namespaces.
grep -h '^#include <' "${@/%/.cpp}" | sort -u
printf '#include "%s"\n' nodes.hpp scenario.h
for program; do
  printf 'namespace test_%s {\n#include "%s.cpp"\n}\n' "$program" "$program"
done
echo 'int main(int, char** words) {'
echo '  const std::string path = words[0], name = path.substr(path.rfind("/") + 1);'
for program; do
  printf '  if (name == "%s") return test_%s::main();\n' "$program" "$program"
done
echo '  return 2;'
echo '}'
