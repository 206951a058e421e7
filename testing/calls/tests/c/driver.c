#include "driver.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "report.h"

atomic_int waits, undropped;

int below(Context* context, int end) {
  return rand_r(&context->random) % end;
}

bool one_in(Context* context, int count) {
  return below(context, count) == 0;
}

Context fork_context(Context* context, int depth) {
  return (Context){context->node, rand_r(&context->random), depth};
}

void attempt(const char* name, Context* context) {
  const Call* call = CALLS;
  while (strcmp(call->name, name) != 0) {
    call++;
  }
  int number = unique_number();
  emit("%s\t%d\t%s", call->placement == LASTS ? "WAIT" : "CALL", number, name);
  seafoam_code code = call->function(context);
  emit("END\t%d\t%s\t%s", number, name, code == SEAFOAM_OK ? "ok" : seafoam_code_name(code));
}

typedef struct {
  const char* name;
  Context context;
} Wait;

static void* run_wait(void* data) {
  Wait* wait = data;
  attempt(wait->name, &wait->context);
  free(wait);
  waits--;
  return NULL;
}

void begin(const char* name, Context* context) {
  Wait* wait = malloc(sizeof *wait);
  *wait = (Wait){name, fork_context(context, context->depth == 0 ? 1 : context->depth)};
  waits++;
  pthread_t thread;
  if (pthread_create(&thread, NULL, run_wait, wait) != 0) {
    abort();
  }
  pthread_detach(thread);
}

static bool is_skipped(const char* name) {
  size_t length = strlen(name);
  for (const char* rest = getenv("CALLS_SKIP"); *rest; rest += *rest == ',') {
    size_t entry_length = strcspn(rest, ",");
    if (entry_length == length && strncmp(rest, name, length) == 0) {
      return true;
    }
    rest += entry_length;
  }
  return false;
}

static int weight_at(const Call* call, int depth) {
  return (depth == 0 || call->placement == NESTS) && !is_skipped(call->name) ? call->weight : 0;
}

void random_call(Context* context) {
  int total = 0;
  for (const Call* call = CALLS; call->name; call++) {
    total += weight_at(call, context->depth);
  }
  const Call* chosen = CALLS;
  for (int point = below(context, total); point >= weight_at(chosen, context->depth); chosen++) {
    point -= weight_at(chosen, context->depth);
  }
  if (!is_ending) {
    (chosen->placement == LASTS ? begin : attempt)(chosen->name, context);
  }
}

void careless(Context* context) {
  if (one_in(context, 3)) {
    usleep(below(context, 50000));
  }
  if (context->depth < MAX_DEPTH && one_in(context, 4)) {
    Context inner = fork_context(context, context->depth + 1);
    random_call(&inner);
  }
}

void expect_free_lock(const char* name, const Node* holder) {
  double deadline_s = now_s() + option("CALLS_PATIENCE_MILLIS") / 1e3;
  /* A node that closes before it has sent the release keeps the lock until its lease expires. */
  while (!(holder && holder->is_ending) && !is_ending) {
    seafoam_run* run = NULL;
    seafoam_code code = seafoam_cluster_lock(observer, name, 0, 0, 0, 1000, &run, NULL);
    seafoam_run_free(run);
    if (code == SEAFOAM_OK) {
      return;
    }
    if (now_s() > deadline_s) {
      violation("abandoned lock stays held", name);
      return;
    }
    usleep(50000);
  }
}
