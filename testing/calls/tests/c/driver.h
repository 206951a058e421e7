/* Chooses random calls, and reports how each ends. */
#pragma once

#include "world.h"

/* A call at this depth makes no further calls. */
enum { MAX_DEPTH = 2 };

/* Belongs to one thread. */
typedef struct {
  Node* node;
  unsigned random;
  int depth;
} Context;

typedef enum {
  /* Handlers and blocks make the call too. */
  NESTS,
  TOP_LEVEL,
  /* It runs on its own thread, and may wait until its cluster closes. */
  LASTS,
} Placement;

typedef struct {
  const char* name;
  seafoam_code (*function)(Context*);
  int weight;
  Placement placement;
} Call;

/* The table of calls.c. Its last entry has no name. */
extern const Call CALLS[];
/* Number of running threads that `begin` has started. */
extern atomic_int waits;
/* Number of callbacks whose function `drop` has not been called. */
extern atomic_int undropped;

/* Returns a random number from 0 to `end - 1`. */
int below(Context* context, int end);
bool one_in(Context* context, int count);
/* Returns a context whose choices do not shift the later ones of `context`. */
Context fork_context(Context* context, int depth);

void attempt(const char* name, Context* context);
/* Makes a call on a new thread. */
void begin(const char* name, Context* context);
void random_call(Context* context);
/* Does what a handler, a block or a job may do: wait, or make any call. */
void careless(Context* context);

/* Reports a violation if the observer cannot get a lock, unless `holder` leaves or closes. */
void expect_free_lock(const char* name, const Node* holder);
