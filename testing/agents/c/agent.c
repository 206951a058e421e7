/* The agent in C. ../README.md describes its roles. */
#include "agent.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

seafoam_cluster* cluster;

void must(seafoam_code code) {
  if (code != SEAFOAM_OK) {
    fprintf(stderr, "a call failed with %s\n", seafoam_code_name(code));
    exit(1);
  }
}

bool is(const char* word, const char* other) {
  return strcmp(word, other) == 0;
}

void start_node(void) {
  seafoam_error* error = NULL;
  if (seafoam_cluster_start(NULL, &cluster, &error) != SEAFOAM_OK) {
    fprintf(stderr, "start: %s\n", seafoam_error_message(error));
    exit(1);
  }
}

int main(int count, char** arguments) {
  setvbuf(stdout, NULL, _IOLBF, 0);
  if (count == 2 && is(arguments[1], "member")) {
    return run_member();
  } else if (count == 3 && is(arguments[1], "listener")) {
    return run_listener(arguments[2]);
  } else if (count == 5 && is(arguments[1], "caller")) {
    return run_caller(arguments[2], arguments[3], arguments[4]);
  } else if (count == 7 && is(arguments[1], "holder")) {
    return run_holder(&arguments[2]);
  } else if (count == 11 && is(arguments[1], "nested")) {
    return run_nested(&arguments[2]);
  }
  fputs("expected a role and its arguments\n", stderr);
  return 2;
}
