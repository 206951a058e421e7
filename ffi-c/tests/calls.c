/* Asynchronous calls and their completion queue. */
#include <poll.h>

#include "waiting.h"

static bool is_readable(seafoam_completions* queue, int timeout_millis) {
  struct pollfd watched = {.events = POLLIN};
  WORKS(seafoam_completions_fd(queue, &watched.fd, &error));
  return poll(&watched, 1, timeout_millis) == 1;
}

static void one_thread_sends_requests_and_responds_to_them(void) {
  enum { COUNT = 200 };
  struct pair pair = start_pair("calls");
  seafoam_group *client = NULL, *server = NULL;
  seafoam_events* events = NULL;
  WORKS(seafoam_cluster_group_for_sending(pair.a, "g", &client, NULL, &error));
  WORKS(seafoam_cluster_group(pair.b, "g", false, &server, &events, &error));
  WORKS(seafoam_group_ready(client, 2, DEADLINE, &error));
  seafoam_completions* queue = seafoam_completions_new();
  seafoam_call* calls[COUNT];
  for (uint8_t i = 0; i < COUNT; i++) {
    WORKS(seafoam_group_request_async(client, "b", &i, 1, -1, &calls[i], &error));
    WORKS(seafoam_call_notify(calls[i], queue, i, &error));
  }
  for (uint8_t i = 0; i < COUNT; i++) {
    CHECK(!is_readable(queue, 0) && !seafoam_call_poll(calls[i], 0));
    const seafoam_event* request = next_of_kind(events, SEAFOAM_EVENT_REQUEST);
    WORKS(seafoam_group_reply(server, seafoam_event_id(request), seafoam_event_bytes(request, NULL),
                              1, &error));
    REQUIRE(is_readable(queue, DEADLINE));
    uint64_t tag = COUNT;
    WORKS(seafoam_completions_next(queue, 0, &tag, &error));
    CHECK(tag == i && seafoam_call_poll(calls[i], 0));
    seafoam_event* response = NULL;
    MUST_WORK(seafoam_call_finish_event(calls[i], &response, &error));
    CHECK(seafoam_event_bytes(response, NULL)[0] == i);
    seafoam_event_free(response);
    seafoam_call_free(calls[i]);
  }
  seafoam_completions_free(queue);
  seafoam_events_free(events);
  seafoam_group_free(client);
  seafoam_group_free(server);
  free_pair(pair);
}

static void a_freed_call_leaves_no_tag_and_a_call_outlives_its_queue_and_cluster(void) {
  seafoam_cluster* cluster = start_node("calls-ends", "a", "");
  seafoam_completions* queue = seafoam_completions_new();
  seafoam_call *done = NULL, *waiting = NULL;
  uint64_t tag = 0;
  WORKS(seafoam_cluster_ready_async(cluster, 1, false, -1, &done, &error));
  WORKS(seafoam_cluster_ready_async(cluster, 2, false, -1, &waiting, &error));
  WORKS(seafoam_call_notify(done, queue, 1, &error));
  WORKS(seafoam_call_notify(waiting, queue, 2, &error));
  CHECK(is_readable(queue, DEADLINE));
  seafoam_call_free(done);
  CHECK(!is_readable(queue, 0));
  CHECK(seafoam_completions_next(queue, 1, &tag, &error) == SEAFOAM_TIMEOUT && error == NULL);
  seafoam_completions_close(queue);
  CHECK(is_readable(queue, 0));
  FAILS(SEAFOAM_CLOSED, "queue is closed", seafoam_completions_next(queue, -1, &tag, &error));
  seafoam_completions_free(queue);
  seafoam_cluster_free(cluster);
  FAILS(SEAFOAM_CLOSED, "closed", seafoam_call_finish(waiting, &error));
  seafoam_call_free(waiting);
}

static void a_cancelled_call_gives_back_what_it_has_won(void) {
  struct pair pair = start_pair("calls-cancelled");
  seafoam_call* call = NULL;
  WORKS(seafoam_cluster_job_leadership_async(pair.a, "mailer", 0, &call, &error));
  CHECK(seafoam_call_poll(call, DEADLINE) && seafoam_cluster_job_is_leader(pair.a, "mailer"));
  seafoam_call_free(call);
  uint64_t term = 0;
  WORKS(seafoam_cluster_job_leadership(pair.b, "mailer", 0, DEADLINE, &term, NULL, NULL, &error));
  CHECK(!seafoam_cluster_job_is_leader(pair.a, "mailer"));

  WORKS(seafoam_cluster_try_lock_async(pair.a, "report", 0, 0, DEADLINE, &call, &error));
  CHECK(seafoam_call_poll(call, DEADLINE));
  uint64_t token = 0;
  for (int attempt = 0; token == 0 && attempt < DEADLINE; attempt++) {
    seafoam_run* lock = NULL;
    seafoam_code code = seafoam_cluster_try_lock(pair.b, "report", 0, 0, DEADLINE, &lock, NULL);
    token = seafoam_run_token(lock);
    CHECK(code == (token == 0 ? SEAFOAM_CONFLICT : SEAFOAM_OK));
    CHECK(call == NULL || token == 0);
    seafoam_run_free(lock);
    seafoam_call_free(call);
    call = NULL;
  }
  CHECK(token != 0);
  free_pair(pair);
}

static void a_result_is_taken_once_by_the_function_of_its_type(void) {
  seafoam_cluster* cluster = start_node("calls-misuse", "a", "");
  seafoam_call* call = NULL;
  bool won = false;
  FAILS(SEAFOAM_INVALID_CONFIG, "name is NULL",
        seafoam_cluster_claim_async(cluster, NULL, 0, -1, &call, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "call is NULL",
        seafoam_cluster_claim_async(cluster, "x", 0, -1, NULL, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "call is NULL", seafoam_call_finish(call, &error));
  WORKS(seafoam_cluster_claim_async(cluster, "x", 60000, DEADLINE, &call, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "completions is NULL", seafoam_call_notify(call, NULL, 1, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "another type", seafoam_call_finish(call, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "value is NULL", seafoam_call_finish_bool(call, NULL, &error));
  WORKS(seafoam_call_finish_bool(call, &won, &error));
  CHECK(won);
  FAILS(SEAFOAM_INVALID_CONFIG, "only once", seafoam_call_finish_bool(call, &won, &error));
  CHECK(!won);
  seafoam_call_free(call);
  seafoam_cluster_free(cluster);
}

int main(void) {
  RUN(one_thread_sends_requests_and_responds_to_them);
  RUN(a_freed_call_leaves_no_tag_and_a_call_outlives_its_queue_and_cluster);
  RUN(a_cancelled_call_gives_back_what_it_has_won);
  RUN(a_result_is_taken_once_by_the_function_of_its_type);
  return REPORT();
}
