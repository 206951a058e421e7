/* The arguments, calls and shutdown of the roles `holder` and `nested`. */
#ifndef HOLDS_H
#define HOLDS_H

#include "agent.h"

struct hold {
  const char *name, *kind;
  uint64_t lease_millis;
  seafoam_run* run;
};

extern const char* ending;

/* Takes the ending, the cue and the scheduled time, blocks SIGTERM, and starts the node. */
void start_application(char** arguments);

/* Takes the kind and the lease from the first two arguments. */
struct hold parse_hold(const char* name, char** arguments);

/* Sets `run`. It waits for a lock, but not for a run of a task or job. */
void open_hold(struct hold* hold);

/* Ends a run or unlocks. Returns true if that succeeds and `failure` is NULL. */
bool end_run(const struct hold* hold, const char* failure);

void await_cue(void);
void shut_down_at_sigterm(void);

#endif
