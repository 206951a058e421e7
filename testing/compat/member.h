/* What `member.c` and `groups.c` share. */
#pragma once
#include <seafoam.h>

enum { ANSWER_MILLIS = 10000, LINE_BYTES = 1024 };

/* Returns CLOCK_MONOTONIC in milliseconds. */
uint64_t now(void);

/* Ends the process with a `failed` line if a call has failed. */
void must(seafoam_code code, seafoam_error* error, const char* what);

/* Runs a command for groups, and writes its result, which has room for LINE_BYTES. */
seafoam_code obey_group(const seafoam_cluster* cluster, const char* command, char* argument,
                        char* result, seafoam_error** error);
