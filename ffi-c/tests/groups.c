/* Groups: messages of any size, requests with answers, shared state and shared work. */
#include "waiting.h"

struct member {
  seafoam_cluster* cluster;
  seafoam_group* group;
  seafoam_events* events;
};

static struct member join(seafoam_cluster* cluster, const char* name, bool shares_state) {
  struct member member = {cluster, NULL, NULL};
  WORKS(seafoam_cluster_group(cluster, name, shares_state, &member.group, &member.events, &error));
  return member;
}

static void end(struct member* member) {
  seafoam_events_free(member->events);
  seafoam_group_free(member->group);
}

/* Whether the next message of the member has this text. */
static bool receives(struct member* member, const char* text) {
  return carries(next_of_kind(member->events, SEAFOAM_EVENT_MESSAGE), text);
}

/* Answers "add 1" to requests, and refuses others, until the group ends. */
static void* serve(void* argument) {
  struct member* member = argument;
  const seafoam_event* event = NULL;
  while (seafoam_events_next(member->events, -1, &event, NULL) == SEAFOAM_OK) {
    size_t length = 0;
    const uint8_t* bytes = seafoam_event_bytes(event, &length);
    if (seafoam_event_kind(event) == SEAFOAM_EVENT_REQUEST) {
      uint64_t id = seafoam_event_id(event);
      if (length == 1) {
        uint8_t answer = (uint8_t)(bytes[0] + 1);
        CHECK(seafoam_group_reply(member->group, id, &answer, 1, NULL) == SEAFOAM_OK);
      } else {
        CHECK(seafoam_group_refuse(member->group, id, "one byte, please", NULL) == SEAFOAM_OK);
      }
    }
  }
  return NULL;
}

static void calls_take_a_timeout_or_do_not_wait(void) {
  struct pair pair = start_pair("group-timeouts");
  struct member a = join(pair.a, "chat", false), b = join(pair.b, "chat", false);
  WORKS(seafoam_group_ready(a.group, 2, DEADLINE, &error));
  seafoam_nodes* members = NULL;
  WORKS(seafoam_group_members(a.group, &members, &error));
  CHECK(seafoam_nodes_length(members) == 2);
  seafoam_nodes_free(members);
  seafoam_receipt* receipt = NULL;
  WORKS(seafoam_group_publish_within(a.group, "1", 1, DEADLINE, &receipt, &error));
  CHECK(seafoam_receipt_is_complete(receipt));
  seafoam_receipt_free(receipt);
  WORKS(seafoam_group_send_within(a.group, "b", "2", 1, DEADLINE, &error));
  WORKS(seafoam_group_post(a.group, "3", 1, &error));
  CHECK(receives(&b, "1") && receives(&b, "2") && receives(&b, "3"));
  FAILS(SEAFOAM_UNKNOWN_NODE, "c",
        seafoam_group_send_within(a.group, "c", "", 0, DEADLINE, &error));
  seafoam_group_count_failure(a.group);
  seafoam_group_count_failure(NULL);
  end(&a);
  end(&b);
  free_pair(pair);
}

static void messages_go_to_the_named_members(void) {
  struct pair pair = start_pair("group-recipients");
  struct member a = join(pair.a, "chat", false), b = join(pair.b, "chat", false);
  WORKS(seafoam_group_ready(a.group, 2, DEADLINE, &error));
  const char* names[] = {"a", "nobody", "b"};
  seafoam_receipt* receipt = NULL;
  WORKS(seafoam_group_publish_to(a.group, NULL, 0, "0", 1, NULL, &error));
  WORKS(seafoam_group_post_to(a.group, names, 2, "0", 1, &error));
  WORKS(seafoam_group_publish_to(a.group, names, 3, "1", 1, NULL, &error));
  WORKS(seafoam_group_publish_to_within(a.group, names, 3, "2", 1, DEADLINE, &receipt, &error));
  CHECK(seafoam_receipt_confirmed_length(receipt) == 1 && seafoam_receipt_is_complete(receipt));
  seafoam_receipt_free(receipt);
  WORKS(seafoam_group_post_to(a.group, names, 3, "3", 1, &error));
  CHECK(receives(&b, "1") && receives(&b, "2") && receives(&b, "3"));
  FAILS(SEAFOAM_INVALID_CONFIG, "members", seafoam_group_post_to(a.group, NULL, 1, "", 0, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "16384",
        seafoam_group_publish_to(a.group, names, 16385, "", 0, &receipt, &error));
  CHECK(receipt == NULL);
  end(&a);
  end(&b);
  free_pair(pair);
}

static void a_member_that_only_sends_owns_no_key(void) {
  struct pair pair = start_pair("group-sending");
  seafoam_group* sender = NULL;
  seafoam_node* owner = NULL;
  WORKS(seafoam_cluster_settled(pair.a, DEADLINE, &error));
  WORKS(seafoam_cluster_group_for_sending(pair.a, "chat", &sender, NULL, &error));
  WORKS(seafoam_group_settled(sender, DEADLINE, &error));
  CHECK(worked(seafoam_group_owner(sender, "key", 3, &owner, &error), &error) && owner == NULL);
  struct member b = join(pair.b, "chat", false);
  WORKS(seafoam_group_ready(sender, 2, DEADLINE, &error));
  WORKS(seafoam_group_owner(sender, "key", 3, &owner, &error));
  CHECK(owner != NULL && is_named(owner, "b"));
  seafoam_node_free(owner);
  WORKS(seafoam_group_post(sender, "x", 1, &error));
  CHECK(next_of_kind(b.events, SEAFOAM_EVENT_MESSAGE) != NULL);
  seafoam_group_free(sender);
  end(&b);
  free_pair(pair);
}

static void requests_get_answers(void) {
  struct pair pair = start_pair("group-requests");
  struct member a = join(pair.a, "sums", false), b = join(pair.b, "sums", false);
  WORKS(seafoam_group_ready(a.group, 2, DEADLINE, &error));
  pthread_t server;
  REQUIRE(pthread_create(&server, NULL, serve, &b) == 0);

  seafoam_event* answer = NULL;
  WORKS(seafoam_group_request(a.group, "b", "\x29", 1, DEADLINE, &answer, &error));
  CHECK(carries(answer, "\x2a"));
  seafoam_event_free(answer);
  FAILS(SEAFOAM_NOT_AVAILABLE, "one byte, please",
        seafoam_group_request(a.group, "b", "xy", 2, DEADLINE, &answer, &error));
  CHECK(answer == NULL);
  FAILS(SEAFOAM_UNKNOWN_NODE, "c",
        seafoam_group_request(a.group, "c", "x", 1, DEADLINE, &answer, &error));

  seafoam_events* answers = NULL;
  WORKS(seafoam_group_ask(a.group, "\x01", 1, DEADLINE, &answers, &error));
  const seafoam_event* event = next_of_kind(answers, SEAFOAM_EVENT_ANSWER);
  CHECK(event != NULL && seafoam_event_error(event) == NULL);
  CHECK(is_named(seafoam_event_node(event), "b"));
  CHECK(next_of_kind(answers, SEAFOAM_EVENT_CLOSED) != NULL);
  seafoam_events_free(answers);

  seafoam_group_leave(b.group);
  pthread_join(server, NULL);
  end(&a);
  end(&b);
  free_pair(pair);
}

static void a_newcomer_gets_the_state(void) {
  struct pair pair = start_pair("group-state");
  struct member a = join(pair.a, "cache", true), b = join(pair.b, "cache", true);
  /* b asks its own program for its state first, then a for its own. */
  const seafoam_event* event = next_of_kind(b.events, SEAFOAM_EVENT_STATE);
  REQUIRE(event != NULL && seafoam_event_wanted(event));
  WORKS(seafoam_group_reply(b.group, seafoam_event_id(event), "of b", 4, &error));
  event = next_of_kind(a.events, SEAFOAM_EVENT_STATE);
  while (event != NULL && seafoam_event_node(event) == NULL) {
    /* a has begun an exchange of its own, which b does not need. */
    event = next_of_kind(a.events, SEAFOAM_EVENT_STATE);
  }
  REQUIRE(event != NULL);
  CHECK(carries(event, "of b"));
  WORKS(seafoam_group_reply(a.group, seafoam_event_id(event), "of a", 4, &error));
  do {
    event = next_of_kind(b.events, SEAFOAM_EVENT_STATE);
  } while (event != NULL && seafoam_event_wanted(event));
  REQUIRE(event != NULL);
  CHECK(carries(event, "of a"));
  WORKS(seafoam_group_reply(b.group, seafoam_event_id(event), "", 0, &error));
  WORKS(seafoam_group_ready(b.group, 2, DEADLINE, &error));
  end(&a);
  end(&b);
  free_pair(pair);
}

static void wrong_input_is_refused(void) {
  seafoam_cluster* cluster = start_leaderless("group-names");
  struct member a = join(cluster, "chat", false);
  seafoam_group* group = NULL;
  seafoam_events* events = NULL;
  FAILS(SEAFOAM_INVALID_CONFIG, "\"a b\"",
        seafoam_cluster_group(cluster, "a b", false, &group, &events, &error));
  FAILS(SEAFOAM_CONFLICT, "chat",
        seafoam_cluster_group(cluster, "chat", false, &group, &events, &error));
  FAILS(SEAFOAM_INVALID_CONFIG, "name",
        seafoam_cluster_group(cluster, NULL, false, &group, &events, &error));
  CHECK(group == NULL && events == NULL);
  FAILS(SEAFOAM_INVALID_CONFIG, "bytes", seafoam_group_publish(a.group, NULL, 4, NULL, &error));
  const char* keys[] = {"a"};
  FAILS(SEAFOAM_INVALID_CONFIG, "weight 101", seafoam_group_share(a.group, keys, 1, 101, &error));
  WORKS(seafoam_group_share(a.group, keys, 1, 1, &error));
  const seafoam_event* work = next_of_kind(a.events, SEAFOAM_EVENT_WORK);
  CHECK(seafoam_event_added(work, 0) != NULL && seafoam_event_removed(work, 0) == NULL);
  uint64_t number = 7;
  WORKS(seafoam_group_fence(a.group, "a", &number, &error));
  CHECK(number == 0);
  CHECK(seafoam_event_id(NULL) == 0 && !seafoam_event_joined(NULL) && !seafoam_event_wanted(NULL));
  seafoam_group_free(NULL);
  end(&a);
  seafoam_cluster_free(cluster);
}

/* Echoes one byte, fails for more, and has no response to an empty request. */
static void echo(void* messages, const seafoam_event* event, seafoam_outcome* outcome) {
  size_t length = 0;
  const uint8_t* bytes = seafoam_event_bytes(event, &length);
  if (seafoam_event_kind(event) == SEAFOAM_EVENT_MESSAGE) {
    ++*(int*)messages;
  }
  if (length == 1) {
    seafoam_outcome_respond(outcome, bytes, length);
  } else if (length > 1) {
    seafoam_outcome_fail(outcome, "too long \xff");
  }
}

static void serve_sends_the_outcome_of_its_handler(void) {
  struct pair pair = start_pair("group-serve");
  struct member a = join(pair.a, "chat", false), b = join(pair.b, "chat", false);
  WORKS(seafoam_group_ready(a.group, 2, DEADLINE, &error));
  seafoam_call* calls[3];
  for (size_t i = 0; i < 3; i++) {
    WORKS(seafoam_group_request_async(a.group, "b", "xy", i, DEADLINE, &calls[i], &error));
    WORKS(seafoam_group_post(a.group, "xy", i, &error));
  }
  int messages = 0;
  FAILS(SEAFOAM_INVALID_CONFIG, "NULL", seafoam_group_serve(b.group, NULL, NULL, true, &error));
  FAILS(SEAFOAM_NOT_AVAILABLE, "message event of a: too long",
        seafoam_group_serve(b.group, echo, &messages, true, &error));
  CHECK(messages == 3);
  const char* const reasons[] = {"no requests", NULL, "too long"};
  for (size_t i = 0; i < 3; i++) {
    seafoam_event* response = NULL;
    seafoam_code code = seafoam_call_finish_event(calls[i], &response, &error);
    CHECK(reasons[i] ? failed_with(code, SEAFOAM_NOT_AVAILABLE, &error, reasons[i])
                     : worked(code, &error) && seafoam_event_bytes(response, NULL)[0] == 'x');
    seafoam_event_free(response);
    seafoam_call_free(calls[i]);
  }
  end(&a);
  end(&b);
  free_pair(pair);
}

/* Misuses the outcome, sends one part, and forgets to end the stream. */
static void stream_carelessly(void*, const seafoam_event* event, seafoam_outcome* outcome) {
  CHECK(seafoam_outcome_send_part(NULL, "x", 1, NULL) == SEAFOAM_INVALID_CONFIG);
  CHECK(seafoam_outcome_send_part(outcome, NULL, 1, NULL) == SEAFOAM_INVALID_CONFIG);
  CHECK(!seafoam_outcome_wait_cancelled(NULL, -1));
  const bool is_request = seafoam_event_kind(event) == SEAFOAM_EVENT_REQUEST;
  CHECK(!seafoam_outcome_wait_cancelled(outcome, is_request ? 1 : -1));
  CHECK(seafoam_outcome_send_part(outcome, "1", 1, NULL) ==
        (is_request ? SEAFOAM_OK : SEAFOAM_CONFLICT));
}

static void* serve_carelessly(void* group) {
  CHECK(seafoam_group_serve(group, stream_carelessly, NULL, false, NULL) == SEAFOAM_OK);
  return NULL;
}

static void a_stream_without_an_end_is_an_error(void) {
  struct pair pair = start_pair("group-stream");
  struct member a = join(pair.a, "chat", false), b = join(pair.b, "chat", false);
  WORKS(seafoam_group_ready(a.group, 2, DEADLINE, &error));
  pthread_t thread;
  REQUIRE(pthread_create(&thread, NULL, serve_carelessly, b.group) == 0);
  seafoam_events* parts = NULL;
  FAILS(SEAFOAM_INVALID_CONFIG, "parts",
        seafoam_group_stream(a.group, "b", "", 0, -1, NULL, &error));
  FAILS(SEAFOAM_UNKNOWN_NODE, "c", seafoam_group_stream(a.group, "c", "", 0, -1, &parts, &error));
  WORKS(seafoam_group_stream(a.group, "b", NULL, 0, -1, &parts, &error));
  CHECK(carries(next_of_kind(parts, SEAFOAM_EVENT_ANSWER), "1"));
  const seafoam_event* last = next_of_kind(parts, SEAFOAM_EVENT_CLOSED);
  CHECK(seafoam_error_code(seafoam_event_error(last)) == SEAFOAM_NOT_AVAILABLE);
  seafoam_group_leave(b.group);
  pthread_join(thread, NULL);
  end(&a);
  end(&b);
  free_pair(pair);
  seafoam_events_free(parts); /* it can outlive its cluster */
}

static void a_presence_list_outlives_its_cluster_and_ends_with_null(void) {
  struct pair pair = start_pair("group-presence");
  struct member a = join(pair.a, "chat", false);
  seafoam_call* call = NULL;
  seafoam_presence* list = NULL;
  FAILS(SEAFOAM_INVALID_CONFIG, "key",
        seafoam_group_announce(a.group, "room", NULL, "", 0, &error));
  WORKS(seafoam_group_announce(a.group, "room", "ann", "", 0, &error));
  WORKS(seafoam_group_presence_async(a.group, ">", &call, &error));
  WORKS(seafoam_call_finish_presence(call, &list, &error));
  seafoam_call_free(call);
  end(&a);
  free_pair(pair);
  CHECK(seafoam_presence_length(list) == 1 && seafoam_presence_length(NULL) == 0);
  CHECK(is_named(seafoam_presence_node(list, 0), "a"));
  CHECK(seafoam_presence_value(list, 0, NULL) != NULL);
  size_t length = 1;
  CHECK(seafoam_presence_value(list, 1, &length) == NULL && length == 0);
  CHECK(seafoam_presence_node(list, 1) == NULL && seafoam_presence_key(list, 1) == NULL);
  CHECK(seafoam_presence_subject(NULL, 0) == NULL);
  seafoam_presence_free(list);
}

int main(void) {
  RUN(a_presence_list_outlives_its_cluster_and_ends_with_null);
  RUN(serve_sends_the_outcome_of_its_handler);
  RUN(a_stream_without_an_end_is_an_error);
  RUN(calls_take_a_timeout_or_do_not_wait);
  RUN(messages_go_to_the_named_members);
  RUN(a_member_that_only_sends_owns_no_key);
  RUN(requests_get_answers);
  RUN(a_newcomer_gets_the_state);
  RUN(wrong_input_is_refused);
  return REPORT();
}
