# For run.sh: the library exports what the header and flat.h declare, and nothing else.
# How compilers take the header is checked by tools/checks/headers.py.
# shellcheck shell=bash disable=SC2154
others='^$'
[[ $out != */debug ]] || others='^seafoam_bench_' # only that build has the feature `bench`
diff <(grep -ohE '\bseafoam_[a-z_]+\(' ../../include/seafoam.h ../flat.h | tr -d '(' | sort -u) \
  <(nm -D --defined-only "$out/libseafoam.so" | awk -v others="$others" '$3 !~ others { print $3 }' | sort -u)
count "exported symbols" $?
readelf -d "$out/libseafoam.so" | grep -q 'soname: \[libseafoam.so.0\]'
count "soname" $?
