/* Who leads: the calls, the events of leader and validity, and the idiom by waits and by callbacks.
 */
#include "waiting.h"

/* Nobody listens at these ports: the nodes find each other by their seed. */
static const char* const LIGHTHOUSES = "a=127.0.0.1:1,b=127.0.0.1:2,c=127.0.0.1:3";

static seafoam_cluster* start_one(const char* group, const char* name, const char* lighthouses,
                                  const char* lease, const char* seed) {
  seafoam_config* config = test_config(group, name, seed);
  set_key(config, SEAFOAM_KEY_LIGHTHOUSES, lighthouses);
  set_key(config, SEAFOAM_KEY_LEADER_LEASE_MILLIS, lease);
  return start_with(config);
}

/* One lighthouse, which leads alone. */
static seafoam_cluster* start_alone(const char* group) {
  return start_one(group, "a", "a=127.0.0.1:1", "1000", "");
}

static const char* const NAMES[] = {"a", "b", "c"};

static void start_three(const char* group, seafoam_cluster** nodes) {
  char address[80] = "";
  for (int i = 0; i < 3; i++) {
    /* Long enough for a memory checker on a busy machine. */
    nodes[i] = start_one(group, NAMES[i], LIGHTHOUSES, "3000", address);
    if (i == 0 && nodes[0] != NULL) {
      address_of(nodes[0], address, sizeof address);
    }
  }
}

static uint64_t elected(seafoam_cluster* cluster, uint64_t after) {
  uint64_t term = 0;
  WORKS(seafoam_cluster_leadership(cluster, after, DEADLINE, &term, NULL, NULL, &error));
  return term;
}

/* Which of them leads, by the event; its term goes to `term`. -1 where none does in time. */
static int leader_of(seafoam_events* events, uint64_t above, uint64_t* term) {
  const seafoam_event* event;
  while ((event = next_of_kind(events, SEAFOAM_EVENT_LEADER)) != NULL) {
    const seafoam_node* leader = seafoam_event_leader(event);
    *term = seafoam_event_term(event);
    for (int i = 0; leader != NULL && *term > above && i < 3; i++) {
      if (is_named(leader, NAMES[i])) {
        return i;
      }
    }
  }
  return -1;
}

static void a_lease_fills_all_its_results(void) {
  seafoam_cluster* cluster = start_one("lease", "a", "a=127.0.0.1:1", "3000", "");
  uint64_t term = 0, leased = 0, remaining = 0;
  bool held = false;
  seafoam_quality quality = -1;
  seafoam_node* known = NULL;
  REQUIRE(cluster != NULL);
  seafoam_events* events = open_events(cluster, true);
  CHECK(leader_of(events, 0, &term) == 0);
  WORKS(seafoam_cluster_lease(cluster, &held, &leased, &remaining, &quality, &error));
  CHECK(held && leased == term && remaining > 0 && remaining <= 2950);
  CHECK(quality == SEAFOAM_TERM_DURABLE);
  WORKS(seafoam_cluster_leader(cluster, &known, &error));
  CHECK(seafoam_node_rank(known) == SEAFOAM_RANK_LEADER);
  seafoam_node_free(known);
  seafoam_events_free(events);
  seafoam_cluster_free(cluster);
}

static void the_loss_of_lighthouses_ends_a_tenure_and_validity(void) {
  seafoam_cluster* nodes[3] = {NULL, NULL, NULL};
  uint64_t term = 0;
  start_three("cut", nodes);
  REQUIRE(nodes[0] != NULL && nodes[1] != NULL && nodes[2] != NULL);
  seafoam_events* events = open_events(nodes[0], true);
  const int first = leader_of(events, 0, &term);
  REQUIRE(first >= 0);
  seafoam_events* told = open_events(nodes[first], false);
  for (int i = 0; i < 3; i++) {
    if (i != first) {
      WORKS(seafoam_cluster_close(nodes[i], &error));
    }
  }
  WORKS(seafoam_cluster_leadership_lost(nodes[first], term, DEADLINE, &error));
  CHECK(!seafoam_cluster_is_leader(nodes[first]));
  const seafoam_event* event = next_of_kind(told, SEAFOAM_EVENT_LEADER);
  CHECK(event != NULL && seafoam_event_leader(event) == NULL);
  const seafoam_validity* validity = NULL;
  do {
    event = next_of_kind(told, SEAFOAM_EVENT_VALIDITY);
    REQUIRE(event != NULL);
    validity = seafoam_event_validity(event);
  } while (seafoam_validity_state(validity) != SEAFOAM_VALIDITY_INVALID);
  CHECK(seafoam_validity_needed(validity) == 2 && seafoam_validity_missing_length(validity) == 2);
  CHECK(!seafoam_cluster_is_valid(nodes[first]));
  seafoam_events_free(events);
  seafoam_events_free(told);
  for (int i = 0; i < 3; i++) {
    seafoam_cluster_free(nodes[i]);
  }
}

static void a_tenure_can_be_awaited_and_resigned(void) {
  seafoam_cluster* cluster = start_alone("waits");
  uint64_t term = 0, remaining = 0;
  seafoam_quality quality = -1;
  REQUIRE(cluster != NULL);
  WORKS(seafoam_cluster_leadership(cluster, 0, DEADLINE, &term, &remaining, &quality, &error));
  CHECK(term > 0 && remaining > 0 && quality == SEAFOAM_TERM_DURABLE);
  FAILS(SEAFOAM_TIMEOUT, "still leads", seafoam_cluster_leadership_lost(cluster, term, 0, &error));
  uint64_t next = 7;
  FAILS(SEAFOAM_TIMEOUT, "does not lead yet",
        seafoam_cluster_leadership(cluster, term, 0, &next, NULL, NULL, &error));
  CHECK(next == 0);
  WORKS(seafoam_cluster_leadership_resign(cluster, term, &error));
  CHECK(!seafoam_cluster_is_leader(cluster));
  next = elected(cluster, term);
  CHECK(next > term);
  WORKS(seafoam_cluster_leadership_resign(cluster, term, &error));
  CHECK(seafoam_cluster_is_leader(cluster));
  WORKS(seafoam_cluster_close(cluster, &error));
  WORKS(seafoam_cluster_leadership_lost(cluster, next, DEADLINE, &error));
  FAILS(SEAFOAM_CLOSED, "closed",
        seafoam_cluster_leadership(cluster, 0, DEADLINE, &term, NULL, NULL, &error));
  seafoam_cluster_free(cluster);
}

struct tenures {
  struct latch elected;
  struct latch lost;
  struct latch drops;
  seafoam_callback* callback;
  seafoam_cluster* cluster;
  _Atomic uint64_t term;
  seafoam_quality quality;
};

#define TENURES {LATCH, LATCH, LATCH, NULL, NULL, 0, SEAFOAM_TERM_DURABLE}

static void on_elected(void* user_data, uint64_t term, uint64_t remaining_millis,
                       seafoam_quality quality) {
  struct tenures* tenures = user_data;
  CHECK(term > tenures->term && remaining_millis > 0 && quality == tenures->quality);
  tenures->term = term;
  latch_up(&tenures->elected);
}

static void on_lost(void* user_data, uint64_t term) {
  struct tenures* tenures = user_data;
  CHECK(term == tenures->term);
  CHECK(latch_count(&tenures->elected) == latch_count(&tenures->lost) + 1);
  latch_up(&tenures->lost);
}

static void tenures_dropped(void* user_data) {
  latch_up(&((struct tenures*)user_data)->drops);
}

static void elected_and_lost_are_called_alternately(void) {
  struct tenures tenures = TENURES, later = TENURES;
  seafoam_cluster* cluster = start_alone("pair");
  REQUIRE(cluster != NULL);
  MUST_WORK(seafoam_cluster_on_leadership(cluster, on_elected, on_lost, &tenures, tenures_dropped,
                                          &tenures.callback, &error));
  CHECK(latch_wait(&tenures.elected, 1));
  WORKS(seafoam_cluster_resign(cluster, &error));
  CHECK(latch_wait(&tenures.lost, 1) && latch_wait(&tenures.elected, 2));
  seafoam_callback_remove(tenures.callback);
  CHECK(latch_count(&tenures.drops) == 1 && seafoam_cluster_is_leader(cluster));
  MUST_WORK(seafoam_cluster_on_leadership(cluster, on_elected, on_lost, &later, tenures_dropped,
                                          NULL, &error));
  CHECK(latch_wait(&later.elected, 1));
  WORKS(seafoam_cluster_close(cluster, &error));
  CHECK(latch_count(&later.lost) == 1 && latch_count(&later.drops) == 1);
  CHECK(latch_count(&tenures.elected) == 2 && latch_count(&tenures.lost) == 1);
  seafoam_cluster_free(cluster);
}

static void closes(void* user_data, uint64_t term, uint64_t remaining_millis,
                   seafoam_quality quality) {
  struct tenures* tenures = user_data;
  on_elected(user_data, term, remaining_millis, quality);
  seafoam_callback_remove(tenures->callback);
  WORKS(seafoam_cluster_close(tenures->cluster, &error));
  latch_up(&tenures->lost);
}

static void a_callback_can_remove_itself_and_close_the_cluster(void) {
  struct tenures tenures = TENURES;
  tenures.cluster = start_alone("inside");
  REQUIRE(tenures.cluster != NULL);
  /* It is installed while nobody leads: `callback` is set before it is called. */
  MUST_WORK(seafoam_cluster_on_leadership(tenures.cluster, closes, on_lost, &tenures,
                                          tenures_dropped, &tenures.callback, &error));
  CHECK(latch_wait(&tenures.lost, 1) && latch_wait(&tenures.drops, 1));
  seafoam_cluster_free(tenures.cluster);
}

static void refused_calls_drop_the_user_data(void) {
  struct tenures tenures = TENURES;
  seafoam_cluster* plain = start_leaderless("plain");
  uint64_t term = 7;
  REQUIRE(plain != NULL);
  FAILS(SEAFOAM_NOT_VALID, "can never lead",
        seafoam_cluster_leadership(plain, 0, -1, &term, NULL, NULL, &error));
  CHECK(term == 0);
  FAILS(SEAFOAM_INVALID_CONFIG, "term",
        seafoam_cluster_leadership(plain, 0, -1, NULL, NULL, NULL, &error));
  FAILS(SEAFOAM_NOT_VALID, "can never lead",
        seafoam_cluster_on_leadership(plain, on_elected, on_lost, &tenures, tenures_dropped,
                                      &tenures.callback, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "function",
        seafoam_cluster_on_leadership(plain, NULL, on_lost, &tenures, tenures_dropped,
                                      &tenures.callback, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "cluster",
        seafoam_cluster_on_leadership(NULL, on_elected, on_lost, &tenures, tenures_dropped, NULL,
                                      &error));
  CHECK(latch_count(&tenures.drops) == 3 && tenures.callback == NULL);
  WORKS(seafoam_cluster_leadership_lost(plain, 7, -1, &error));
  WORKS(seafoam_cluster_leadership_resign(plain, 7, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "cluster", seafoam_cluster_leadership_lost(NULL, 7, -1, &error));
  seafoam_cluster_free(plain);
}

static void the_callbacks_of_a_job_run_until_the_close(void) {
  struct tenures tenures = TENURES;
  tenures.quality = SEAFOAM_TERM_CLOCK_FLOOR; /* as for every job */
  seafoam_cluster* cluster = start_alone("job");
  REQUIRE(cluster != NULL);
  MUST_WORK(seafoam_cluster_job_on_leadership(cluster, "mailer", on_elected, on_lost, &tenures,
                                              tenures_dropped, NULL, &error));
  CHECK(latch_wait(&tenures.elected, 1));
  const uint64_t term = tenures.term;
  FAILS(SEAFOAM_TIMEOUT, "mailer",
        seafoam_cluster_job_leadership_lost(cluster, "mailer", term, 0, &error));
  WORKS(seafoam_cluster_close(cluster, &error));
  CHECK(latch_count(&tenures.lost) == 1 && latch_count(&tenures.drops) == 1);
  WORKS(seafoam_cluster_job_leadership_lost(cluster, "mailer", term, -1, &error));
  WORKS(seafoam_cluster_job_leadership_resign(cluster, "mailer", term, &error));
  CHECK(!seafoam_cluster_job_is_leader(cluster, "mailer"));
  seafoam_cluster_free(cluster);
}

static void jobs_and_claims_check_their_arguments(void) {
  struct tenures tenures = TENURES;
  seafoam_cluster* cluster = start_alone("arguments");
  uint64_t term = 7;
  bool won = true;
  REQUIRE(cluster != NULL);
  FAILS(SEAFOAM_INVALID_CONFIG, "job is NULL",
        seafoam_cluster_job_leadership(cluster, NULL, 0, 0, &term, NULL, NULL, &error));
  CHECK(term == 0 && !seafoam_cluster_job_is_leader(cluster, NULL));
  FAILS(SEAFOAM_INVALID_CONFIG, "two words",
        seafoam_cluster_job_leadership_resign(cluster, "two words", 7, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "two words",
        seafoam_cluster_job_on_leadership(cluster, "two words", on_elected, on_lost, &tenures,
                                          tenures_dropped, NULL, &error));
  CHECK(latch_count(&tenures.drops) == 1);
  FAILS(SEAFOAM_INVALID_CONFIG, "name is NULL",
        seafoam_cluster_claim(cluster, NULL, 0, 0, &won, &error));
  CHECK(!won);
  FAILS(SEAFOAM_INVALID_CONFIG, "won",
        seafoam_cluster_claim(cluster, "nightly", 0, 0, NULL, &error));
  seafoam_cluster_free(cluster);
}

/* Starts a node that stays after `close` for the lock that it has acquired. */
static seafoam_cluster* start_with_lock(const char* group, seafoam_run** lock) {
  seafoam_config* config = test_config(group, "a", "");
  set_key(config, SEAFOAM_KEY_LIGHTHOUSES, "a=127.0.0.1:1");
  set_key(config, SEAFOAM_KEY_LEADER_LEASE_MILLIS, "3000");
  seafoam_cluster* cluster = start_with(config);
  WORKS(seafoam_cluster_lock(cluster, "kept", 0, 0, 300000, DEADLINE, lock, &error));
  return cluster;
}

static void freeing_the_last_lock_of_a_closed_cluster_waits_for_its_node(void) {
  seafoam_run* lock = NULL;
  seafoam_cluster* cluster = start_with_lock("kept", &lock);
  char address[80];
  REQUIRE(lock != NULL);
  address_of(cluster, address, sizeof address);
  seafoam_cluster_free(cluster);
  seafoam_run_free(lock);

  /* The node releases its port last. */
  seafoam_config* config = test_config("kept", "b", "");
  set_key(config, SEAFOAM_KEY_LISTEN_PORT, strrchr(address, ':') + 1);
  seafoam_cluster_free(start_with(config));
}

struct owner {
  seafoam_run* lock;
  struct latch freed;
};

static void ignore_event(void*, const seafoam_event*) {}

static void free_lock(void* data) {
  struct owner* owner = data;
  seafoam_run_free(owner->lock);
  latch_up(&owner->freed);
}

static void a_callback_that_frees_the_last_lock_ends_before_close(void) {
  static struct owner owner = {NULL, LATCH};
  seafoam_cluster* cluster = start_with_lock("owned", &owner.lock);
  REQUIRE(owner.lock != NULL);
  MUST_WORK(seafoam_cluster_on_event(cluster, SEAFOAM_EVENT_BIT(SEAFOAM_EVENT_CLOSED), ignore_event,
                                     &owner, free_lock, NULL, &error));
  seafoam_cluster_free(cluster);
  CHECK(latch_count(&owner.freed) == 1);
}

int main(void) {
  RUN(a_lease_fills_all_its_results);
  RUN(the_loss_of_lighthouses_ends_a_tenure_and_validity);
  RUN(a_tenure_can_be_awaited_and_resigned);
  RUN(elected_and_lost_are_called_alternately);
  RUN(a_callback_can_remove_itself_and_close_the_cluster);
  RUN(refused_calls_drop_the_user_data);
  RUN(the_callbacks_of_a_job_run_until_the_close);
  RUN(jobs_and_claims_check_their_arguments);
  RUN(freeing_the_last_lock_of_a_closed_cluster_waits_for_its_node);
  RUN(a_callback_that_frees_the_last_lock_ends_before_close);
  return REPORT();
}
