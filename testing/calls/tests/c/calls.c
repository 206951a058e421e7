/* The calls that a sequence chooses from. */
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "driver.h"
#include "report.h"

static int64_t brief_millis(Context* context) {
  static const int64_t CHOICES[] = {0, 10, 200, 500};
  return CHOICES[below(context, 4)];
}

static const char* any_member(Context* context) {
  return nodes[below(context, NODES)]->name;
}

static seafoam_code leave(Context* context) {
  context->node->is_ending = true;
  int64_t timeout_millis = one_in(context, 2) ? 5000 : brief_millis(context);
  Stopwatch stopwatch = start_stopwatch();
  seafoam_code code = seafoam_cluster_leave(context->node->cluster, timeout_millis, NULL);
  report_time(&stopwatch, "leave", context->node->name);
  return code;
}

static seafoam_code close_node(Context* context) {
  static atomic_flag has_delayed = ATOMIC_FLAG_INIT;
  Node* node = context->node;
  node->is_ending = true;
  Stopwatch stopwatch = start_stopwatch();
  if (option("CALLS_CONTROL") && !atomic_flag_test_and_set(&has_delayed)) {
    usleep(2500000);
  }
  seafoam_code code = seafoam_cluster_close(node->cluster, NULL);
  report_time(&stopwatch, node->has_callbacks ? "close with callbacks" : "close", node->name);
  return code;
}

/* Replaces a node that has left or closed, so that most calls meet a running one. */
static seafoam_code replace(Context* context) {
  Node* node = context->node;
  if (!node->is_ending || atomic_exchange(&node->is_replaced, true)) {
    return SEAFOAM_OK;
  }
  for (int place = 0; place < NODES; place++) {
    if (nodes[place] == node) {
      nodes[place] = start_node();
    }
  }
  return close_node(context);
}

static seafoam_code set_tag(Context* context) {
  return seafoam_cluster_set_tag(context->node->cluster, "tag", any_member(context), NULL);
}

static seafoam_code send_message(Context* context) {
  seafoam_cluster* cluster = context->node->cluster;
  return one_in(context, 3) ? seafoam_cluster_send(cluster, any_member(context), "x", 1, NULL)
                            : seafoam_cluster_broadcast(cluster, "x", 1, NULL, NULL);
}

static void on_event(void* context, const seafoam_event*) {
  careless(context);
}

/* AddressSanitizer reports a second call of this function, and a callback after it. */
static void drop_context(void* context) {
  free(context);
  undropped--;
}

static void replace_callback(Node* node, seafoam_callback* callback) {
  Stopwatch stopwatch = start_stopwatch();
  seafoam_callback_remove(atomic_exchange(&node->callback, callback));
  report_time(&stopwatch, "removal of a running callback", node->name);
}

static seafoam_code add_callback(Context* context) {
  Context* inner = malloc(sizeof *inner);
  *inner = fork_context(context, context->depth == 0 ? 1 : context->depth);
  bool initial = one_in(context, 2), keeps_handle = !one_in(context, 4);
  seafoam_callback* callback = NULL;
  context->node->has_callbacks = true;
  undropped++;
  seafoam_code code =
      seafoam_cluster_on_event_with(context->node->cluster, 0, initial, on_event, inner,
                                    drop_context, keeps_handle ? &callback : NULL, NULL);
  replace_callback(context->node, callback);
  return code;
}

static seafoam_code remove_callback(Context* context) {
  replace_callback(context->node, NULL);
  return SEAFOAM_OK;
}

static seafoam_code read_events(Context* context) {
  seafoam_events* events = NULL;
  int capacity = below(context, 2), descriptor;
  bool initial = one_in(context, 2);
  seafoam_code code =
      seafoam_cluster_events(context->node->cluster, 0, capacity, initial, &events, NULL);
  if (code != SEAFOAM_OK) {
    return code;
  }
  seafoam_events_fd(events, &descriptor, NULL);
  const seafoam_event* event;
  while (!one_in(context, 20) && !(code = seafoam_events_next(events, -1, &event, NULL))) {
    careless(context);
    if (one_in(context, 30)) {
      seafoam_events_close(events);
    }
  }
  seafoam_events_free(events);
  return code;
}

static void on_group_event(void* served, const seafoam_event* event, seafoam_outcome* outcome) {
  /* Handlers run concurrently, so each needs its own context. */
  Context context = *(const Context*)served;
  context.random += unique_number();
  careless(&context);
  if (seafoam_event_kind(event) == SEAFOAM_EVENT_REQUEST && !one_in(&context, 5)) {
    seafoam_outcome_respond(outcome, "x", 1);
  }
}

static seafoam_code serve(Context* context) {
  Node* node = context->node;
  if (!atomic_exchange(&node->is_served, true)) {
    return seafoam_group_serve(node->group, on_group_event, context, false, NULL);
  }
  if (one_in(context, 5)) {
    seafoam_group_leave(node->group);
  }
  return SEAFOAM_OK;
}

static seafoam_code send_to_group(Context* context) {
  seafoam_group* group = context->node->group;
  const char* to = any_member(context);
  switch (below(context, 4)) {
  case 0:
    return seafoam_group_post(group, "x", 1, NULL);
  case 1:
    return seafoam_group_send_within(group, to, "x", 1, brief_millis(context), NULL);
  case 2:
    return seafoam_group_announce(group, "room", "key", "x", 1, NULL);
  default: {
    seafoam_event* response = NULL;
    seafoam_code code =
        seafoam_group_request(group, to, "x", 1, brief_millis(context), &response, NULL);
    seafoam_event_free(response);
    return code;
  }
  }
}

static void cancel(seafoam_call* call, const char* name) {
  Stopwatch stopwatch = start_stopwatch();
  seafoam_call_free(call);
  report_time(&stopwatch, "cancellation", name);
}

static seafoam_code use_map(Context* context) {
  seafoam_map* map = NULL;
  seafoam_call* call = NULL;
  seafoam_code code =
      seafoam_cluster_map(context->node->cluster, "map", 0, false, true, 2000, 500, &map, NULL);
  if (code != SEAFOAM_OK) {
    return code;
  }
  code = one_in(context, 2)
             ? seafoam_map_set(map, "key", "1", 1, 0, SEAFOAM_ANY_VERSION, NULL, NULL)
             : seafoam_map_add_async(map, "key", 1, 0, &call, NULL);
  seafoam_map_free(map); /* before the call that uses it */
  if (call) {
    seafoam_call_poll(call, brief_millis(context));
    cancel(call, "map_add");
  }
  return code;
}

static seafoam_code start_any_wait(Context* context, seafoam_call** call) {
  const Node* node = context->node;
  switch (below(context, 5)) {
  case 0:
    return seafoam_cluster_ready_async(node->cluster, 99, false, -1, call, NULL);
  case 1:
    return seafoam_cluster_job_leadership_async(node->cluster, "job", 0, call, NULL);
  case 2:
    return seafoam_cluster_tasks_async(node->cluster, call, NULL);
  case 3:
    return seafoam_group_request_async(node->group, any_member(context), "x", 1, -1, call, NULL);
  default:
    return seafoam_group_publish_async(node->group, "x", 1, call, NULL);
  }
}

static seafoam_code cancel_a_wait(Context* context) {
  seafoam_call* call = NULL;
  seafoam_code code = start_any_wait(context, &call);
  if (code == SEAFOAM_OK) {
    seafoam_call_poll(call, below(context, 20));
    cancel(call, "a wait");
  }
  return code;
}

static seafoam_code lock(Context* context) {
  const char* name = one_in(context, 2) ? "lock1" : "lock2";
  seafoam_run* run = NULL;
  seafoam_code code = seafoam_cluster_lock(context->node->cluster, name, 0, 0, 0,
                                           brief_millis(context), &run, NULL);
  if (code == SEAFOAM_OK) {
    careless(context);
    for (int unlocks = below(context, 3); unlocks > 0; unlocks--) {
      seafoam_run_unlock(run, NULL);
    }
  }
  seafoam_run_free(run);
  return code;
}

/* Ends the wait for a lock at about the moment at which it succeeds. */
static seafoam_code abandon(Context* context) {
  char name[NAME_BYTES];
  snprintf(name, sizeof name, "abandoned%d", unique_number());
  seafoam_call* call = NULL;
  seafoam_code code =
      (one_in(context, 2) ? seafoam_cluster_lock_async : seafoam_cluster_try_lock_with_lease_async)(
          context->node->cluster, name, 0, 0, LONG_LEASE_MILLIS, 5000, &call, NULL);
  usleep(below(context, one_in(context, 2) ? 500 : 10000));
  cancel(call, "lock");
  usleep(20000); /* otherwise the observer would often come first */
  expect_free_lock(name, context->node);
  return code;
}

static seafoam_code close_under_a_lock(Context* context) {
  context->node = start_node();
  char name[NAME_BYTES];
  snprintf(name, sizeof name, "kept%d", unique_number());
  seafoam_run *kept = NULL, *second = NULL;
  seafoam_cluster* cluster = context->node->cluster;
  seafoam_cluster_ready(cluster, 2, false, 5000, NULL);
  seafoam_code code =
      seafoam_cluster_lock(cluster, name, 0, 0, LONG_LEASE_MILLIS, 5000, &kept, NULL);
  seafoam_cluster_leave(cluster, 0, NULL);
  close_node(context);
  if (code == SEAFOAM_OK && !seafoam_cluster_lock(observer, name, 0, 0, 0, 200, &second, NULL)) {
    violation("close has released a lock", name);
  }
  seafoam_run_free(second);
  seafoam_run_free(kept);
  if (code == SEAFOAM_OK) {
    expect_free_lock(name, NULL);
  }
  return code;
}

/* Performs the runs of a job or task, and frees the handle, sometimes during a run. */
static seafoam_code perform_runs(seafoam_run* run, Context* context, int64_t work_millis) {
  seafoam_code code;
  bool has_started;
  while ((code = seafoam_run_next(run, &has_started, NULL)) == SEAFOAM_OK && has_started) {
    careless(context);
    seafoam_run_lost(run, work_millis, NULL);
    if (one_in(context, 5)) {
      break;
    }
    if (one_in(context, 5)) {
      seafoam_run_cancel(run);
    }
    seafoam_run_end(run, one_in(context, 5) ? "a careless failure" : NULL, NULL);
  }
  seafoam_run_free(run);
  return code;
}

static seafoam_code job(Context* context) {
  const char* name = one_in(context, 2) ? "job" : NULL;
  seafoam_run* run = NULL;
  seafoam_code code = seafoam_cluster_run_as_leader(context->node->cluster, name, 0, &run, NULL);
  return code == SEAFOAM_OK ? perform_runs(run, context, 500) : code;
}

static seafoam_code run_task(Context* context) {
  seafoam_run* run = NULL;
  seafoam_code code =
      seafoam_cluster_run_task_with_lease(context->node->cluster, "task", time(NULL) * 1000, 2000,
                                          below(context, 2), "wait", 2000, &run, NULL);
  Context inner = fork_context(context, MAX_DEPTH);
  return code == SEAFOAM_OK ? perform_runs(run, &inner, 0) : code;
}

const Call CALLS[] = {
    {"leave", leave, 1, NESTS},
    {"close", close_node, 1, NESTS},
    {"replace", replace, 16, TOP_LEVEL},
    {"set_tag", set_tag, 5, NESTS},
    {"send_message", send_message, 10, NESTS},
    {"add_callback", add_callback, 6, NESTS},
    {"remove_callback", remove_callback, 4, NESTS},
    {"read_events", read_events, 2, LASTS},
    {"serve", serve, 3, LASTS},
    {"send_to_group", send_to_group, 14, NESTS},
    {"use_map", use_map, 10, NESTS},
    {"cancel_a_wait", cancel_a_wait, 8, NESTS},
    {"lock", lock, 10, NESTS},
    {"abandon", abandon, 6, TOP_LEVEL},
    {"close_under_a_lock", close_under_a_lock, 1, TOP_LEVEL},
    {"job", job, 3, LASTS},
    {"run_task", run_task, 5, NESTS},
    {0},
};
