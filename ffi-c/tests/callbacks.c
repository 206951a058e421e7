/* Callbacks: who is called with what, that `drop` runs exactly once, and calls from inside. */
#include "waiting.h"

static struct pair pair;

/* What a callback notes, and how often it was dropped. */
struct notes {
  struct latch calls;
  struct latch drops;
  seafoam_callback* callback;
  seafoam_cluster* cluster;
};

#define NOTES {LATCH, LATCH, NULL, NULL}

static void dropped(void* user_data) {
  latch_up(&((struct notes*)user_data)->drops);
}

static void on_broadcast(void* user_data, const seafoam_node* origin, const uint8_t* bytes,
                         size_t length) {
  CHECK(is_named(origin, "b"));
  CHECK(length == 5 && memcmp(bytes, "hello", 5) == 0);
  latch_up(&((struct notes*)user_data)->calls);
}

/* Installs a callback for the broadcasts that a receives. */
static bool install(seafoam_broadcast_function function, struct notes* notes) {
  return worked(
      seafoam_cluster_on_broadcast(pair.a, function, notes, dropped, &notes->callback, &error),
      &error);
}

static void say_hello(void) {
  say(pair.b, "hello");
}

static void on_broadcast_is_called_until_removal(void) {
  struct notes notes = NOTES;
  REQUIRE(install(on_broadcast, &notes));
  say_hello();
  CHECK(latch_wait(&notes.calls, 1) && latch_count(&notes.drops) == 0);
  seafoam_callback_remove(notes.callback);
  CHECK(latch_count(&notes.drops) == 1);
  /* Another callback shows that a later broadcast came, and the removed one was not called. */
  struct notes later = NOTES;
  REQUIRE(install(on_broadcast, &later));
  say_hello();
  CHECK(latch_wait(&later.calls, 1) && latch_count(&notes.calls) == 1);
  seafoam_callback_remove(later.callback);
  CHECK(latch_count(&later.drops) == 1 && latch_count(&notes.drops) == 1);
}

static void on_event(void* user_data, const seafoam_event* event) {
  struct notes* notes = user_data;
  CHECK(seafoam_event_kind(event) == SEAFOAM_EVENT_BROADCAST);
  seafoam_event* copy = seafoam_event_clone(event);
  size_t length = 0;
  CHECK(seafoam_event_bytes(copy, &length) != NULL && length == 5);
  seafoam_event_free(copy);
  latch_up(&notes->calls);
}

static void on_event_filters_by_kind(void) {
  struct notes notes = NOTES;
  uint32_t kinds = SEAFOAM_EVENT_BIT(SEAFOAM_EVENT_BROADCAST);
  MUST_WORK(
      seafoam_cluster_on_event(pair.a, kinds, on_event, &notes, dropped, &notes.callback, &error));
  say_hello();
  CHECK(latch_wait(&notes.calls, 1));
  seafoam_callback_remove(notes.callback);
  CHECK(latch_count(&notes.drops) == 1);
}

static void on_status(void* user_data, const seafoam_node* node, seafoam_status status) {
  struct notes* notes = user_data;
  CHECK(seafoam_node_status(node) == status);
  if (is_named(node, "c") && status == SEAFOAM_STATUS_ALIVE) {
    latch_up(&notes->calls);
  }
}

static void on_status_is_called(void) {
  char address[80];
  struct notes notes = NOTES;
  MUST_WORK(seafoam_cluster_on_status(pair.a, on_status, &notes, dropped, &notes.callback, &error));
  seafoam_cluster* c = start_node("callbacks", "c", address_of(pair.b, address, sizeof address));
  CHECK(latch_wait(&notes.calls, 1));
  WORKS(seafoam_cluster_leave(c, DEADLINE, &error));
  seafoam_cluster_free(c);
  seafoam_callback_remove(notes.callback);
  CHECK(latch_count(&notes.drops) == 1);
}

/* Makes calls of every sort, and removes itself. */
static void on_broadcast_inside(void* user_data, const seafoam_node*, const uint8_t*, size_t) {
  struct notes* notes = user_data;
  seafoam_nodes* nodes = NULL;
  seafoam_callback* other = NULL;
  WORKS(seafoam_cluster_all_nodes(notes->cluster, &nodes, &error));
  CHECK(seafoam_nodes_length(nodes) >= 2);
  seafoam_nodes_free(nodes);
  say(notes->cluster, "inside");
  WORKS(seafoam_cluster_on_broadcast(notes->cluster, on_broadcast, notes, NULL, &other, &error));
  seafoam_callback_remove(other);
  seafoam_callback_remove(notes->callback);
  CHECK(latch_count(&notes->drops) == 0); /* it still runs */
  latch_up(&notes->calls);
}

static void a_callback_can_make_any_call(void) {
  struct notes notes = NOTES;
  notes.cluster = pair.a;
  REQUIRE(install(on_broadcast_inside, &notes));
  say_hello();
  CHECK(latch_wait(&notes.calls, 1) && latch_wait(&notes.drops, 1));
  say_hello();
  seafoam_events* events = open_events(pair.a, false);
  say_hello();
  CHECK(hears(events, "hello"));
  seafoam_events_free(events);
  CHECK(latch_count(&notes.calls) == 1 && latch_count(&notes.drops) == 1);
}

static struct latch entered = LATCH, released = LATCH;

static void on_broadcast_slow(void* user_data, const seafoam_node*, const uint8_t*, size_t) {
  latch_up(&entered);
  CHECK(latch_wait(&released, 1));
  latch_up(&((struct notes*)user_data)->calls);
}

static void* release(void* nothing) {
  latch_up(&released);
  return nothing;
}

static void removal_waits_for_a_running_call(void) {
  struct notes notes = NOTES;
  pthread_t thread;
  REQUIRE(install(on_broadcast_slow, &notes));
  say_hello();
  REQUIRE(latch_wait(&entered, 1));
  REQUIRE(pthread_create(&thread, NULL, release, NULL) == 0);
  seafoam_callback_remove(notes.callback);
  CHECK(latch_count(&notes.drops) == 1); /* before removal returned */
  /* A greeting of the test before may still have been on its way: at least one call. */
  CHECK(latch_count(&notes.calls) >= 1 && latch_count(&notes.drops) == 1);
  pthread_join(thread, NULL);
}

/* A call that does not return holds nobody for ever: removal gives up, and what it was given is
 * dropped once, after the call. */
static void removal_gives_up_after_a_second(void) {
  struct notes notes = NOTES;
  entered = (struct latch)LATCH;
  released = (struct latch)LATCH;
  REQUIRE(install(on_broadcast_slow, &notes));
  say_hello();
  REQUIRE(latch_wait(&entered, 1));
  say_hello(); /* waits behind the running call, and is never told */
  uint64_t before = seafoam_now_millis();
  seafoam_callback_remove(notes.callback);
  uint64_t waited = seafoam_now_millis() - before;
  CHECK(waited >= 900);
  CHECK(latch_count(&notes.drops) == 0 && latch_count(&notes.calls) == 0);
  latch_up(&released);
  CHECK(latch_wait(&notes.drops, 1));
  CHECK(latch_count(&notes.calls) == 1 && latch_count(&entered) == 1);
  CHECK(latch_count(&notes.drops) == 1);
}

static void a_refused_callback_is_dropped(void) {
  struct notes notes = NOTES;
  seafoam_callback* callback = (seafoam_callback*)(uintptr_t)1;
  FAILS(SEAFOAM_INVALID_CONFIG, "function is NULL",
        seafoam_cluster_on_broadcast(pair.a, NULL, &notes, dropped, &callback, &error));
  CHECK(latch_count(&notes.drops) == 1 && callback == NULL);
  FAILS(SEAFOAM_INVALID_CONFIG, "cluster is NULL",
        seafoam_cluster_on_status(NULL, on_status, &notes, dropped, &callback, &error));
  CHECK(latch_count(&notes.drops) == 2);
  FAILS(SEAFOAM_INVALID_CONFIG, "cluster is NULL",
        seafoam_cluster_on_event(NULL, 0, on_event, &notes, dropped, NULL, &error));
  CHECK(latch_count(&notes.drops) == 3);
  FAILS(SEAFOAM_INVALID_CONFIG, "function is NULL",
        seafoam_cluster_on_status(pair.a, NULL, NULL, NULL, NULL, &error));
}

/* Calls the library from `drop`, which may want to put something else in its place. */
static void dropped_with_a_call(void* user_data) {
  struct notes* notes = user_data;
  seafoam_error* error = NULL;
  seafoam_code code =
      seafoam_cluster_on_broadcast(notes->cluster, on_broadcast, notes, NULL, NULL, &error);
  FAILS(SEAFOAM_CLOSED, "closed", code);
  latch_up(&notes->drops);
}

static void close_drops_all_callbacks(void) {
  struct notes held = NOTES, detached = NOTES, closed = NOTES;
  detached.cluster = pair.a;
  REQUIRE(install(on_broadcast, &held));
  MUST_WORK(seafoam_cluster_on_broadcast(pair.a, on_broadcast, &detached, dropped_with_a_call, NULL,
                                         &error));
  WORKS(seafoam_cluster_close(pair.a, &error));
  CHECK(latch_wait(&held.drops, 1) && latch_wait(&detached.drops, 1));
  seafoam_callback_remove(held.callback);
  CHECK(latch_count(&held.drops) == 1 && latch_count(&detached.drops) == 1);
  FAILS(SEAFOAM_CLOSED, "closed",
        seafoam_cluster_on_broadcast(pair.a, on_broadcast, &closed, dropped, NULL, &error));
  CHECK(latch_count(&closed.drops) == 1);
}

static void on_broadcast_closes(void* user_data, const seafoam_node*, const uint8_t*, size_t) {
  struct notes* notes = user_data;
  WORKS(seafoam_cluster_close(notes->cluster, &error));
  CHECK(seafoam_cluster_is_closed(notes->cluster));
  latch_up(&notes->calls);
}

static void a_cluster_is_closed_from_inside(void) {
  struct pair two = start_pair("inside");
  struct notes notes = NOTES;
  notes.cluster = two.a;
  MUST_WORK(
      seafoam_cluster_on_broadcast(two.a, on_broadcast_closes, &notes, dropped, NULL, &error));
  say(two.b, "end");
  CHECK(latch_wait(&notes.calls, 1) && latch_wait(&notes.drops, 1));
  CHECK(latch_count(&notes.calls) == 1);
  free_pair(two);
  CHECK(latch_count(&notes.drops) == 1);
}

int main(void) {
  pair = start_pair("callbacks");
  if (pair.b == NULL) {
    return 1;
  }
  RUN(on_broadcast_is_called_until_removal);
  RUN(on_event_filters_by_kind);
  RUN(on_status_is_called);
  RUN(a_callback_can_make_any_call);
  RUN(removal_waits_for_a_running_call);
  RUN(removal_gives_up_after_a_second);
  RUN(a_refused_callback_is_dropped);
  RUN(close_drops_all_callbacks); /* closes a */
  RUN(a_cluster_is_closed_from_inside);
  free_pair(pair);
  return REPORT();
}
