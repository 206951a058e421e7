/* The load of a member: readers, broadcasts, messages, tags, keys and short-lived clusters. */
#ifndef LOAD_H
#define LOAD_H

#include <stdint.h>

/* CLOCK_MONOTONIC in nanoseconds. */
uint64_t now(void);

/* Opens the readers if LAB_WORK is set. Exits if that fails. */
void load_open(void);

/* Reads all events of the fast subscription, and one every 200 ms of the slow one. */
void load_look(uint64_t at);

/* Runs a command and prints its answer. */
void load_obey(const char* command, const char* argument);

void load_close(void);

#endif
