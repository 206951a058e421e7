/* The load of an agent in a soak test; ../README.md has the protocol. */
#ifndef LAB_WORK_H
#define LAB_WORK_H

#include <stdatomic.h>
#include <stdint.h>

#include <seafoam.h>

/* Two readers of one cluster. One thread reads, and another may print the counts. */
struct work {
  seafoam_cluster* cluster;
  seafoam_events *fast, *slow; /* NULL without LAB_WORK */
  uint64_t slow_at;            /* when the slow reader took its last event */
  atomic_ulong heard, got, lagged, taken, missed;
};

/* CLOCK_MONOTONIC in nanoseconds. */
uint64_t now(void);

/* Opens the readers if LAB_WORK is set. Exits if that fails. */
void work_open(struct work* work, seafoam_cluster* cluster);

/* Reads all events of the fast subscription, and one every 200 ms of the slow one. */
void work_look(struct work* work, uint64_t at);

/* Runs a command and prints its answer. Returns false for an unknown command. */
bool work_obey(struct work* work, const char* command, const char* argument);

void work_close(struct work* work);

#endif
