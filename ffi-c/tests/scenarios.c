/* Plays the list of scenarios (testing/scenarios/README.md): every stream must have exactly the
 * lines that are written there. Several run side by side. */
#include <ftw.h>
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <unistd.h>

#include "check.h"
#include "lines.h"
#include "map_steps.h"
#include "story_server.h"

/* MOST, of the tables: more than any scenario has of nodes, streams or subjects. */
enum { REPORT_BYTES = 4096, MOST_TAGS = 8 };

struct stream {
  const char* name;
  seafoam_events* events;
  seafoam_group* group; /* NULL if it is a subscription */
  struct server server;
  struct lines lines;
  uint64_t asked; /* id of the last event that the program can answer */
  /* How far `await` has looked, for each subject. */
  struct {
    char subject[96];
    size_t from;
  } seen[MOST];
};

struct node {
  const char* label;
  char address[80];
  char disk[32]; /* its state_dir, or empty */
  seafoam_cluster* cluster;
};

/* A call of `request` or `stream` that is in progress. */
struct request {
  const char* name; /* NULL if there is none */
  seafoam_call* call;
  seafoam_events* parts;
  seafoam_error* error; /* of the start */
  bool has_headers;
};

/* A token or a term that a step has kept. */
struct number {
  const char* name;
  uint64_t value;
  const struct step* step;
};

/* A claim that waits for its result on a thread of its own. */
struct claim {
  const struct step* step;
  const seafoam_cluster* cluster;
  uint64_t scheduled_millis;
  pthread_t thread;
  bool won;
  seafoam_code code;
  seafoam_error* error;
};

struct run {
  const struct scenario* scenario;
  struct node nodes[MOST];
  uint64_t scheduled_millis; /* of all tasks; 0 before the first */
  struct stream streams[MOST];
  struct request requests[MOST];
  struct number numbers[MOST];
  struct map maps[MOST];
  char report[REPORT_BYTES]; /* what went wrong; empty where nothing did */
  bool line_missing;
};

#define FAIL(run, ...) snprintf((run)->report, sizeof(run)->report, __VA_ARGS__)

static struct node* find_node(struct run* run, const char* label) {
  struct node* node = run->nodes;
  while (node->label != NULL && strcmp(node->label, label) != 0) {
    node++;
  }
  node->label = label;
  return node;
}

static struct stream* find_stream(struct run* run, const char* name) {
  struct stream* stream = run->streams;
  while (stream->name != NULL && strcmp(stream->name, name) != 0) {
    stream++;
  }
  stream->name = name;
  return stream;
}

/* Takes one event in; false where there was none. */
static bool read_one(struct stream* stream, int64_t millis) {
  const seafoam_event* event = NULL;
  if (seafoam_events_next(stream->events, millis, &event, NULL) != SEAFOAM_OK) {
    return false;
  }
  uint64_t id = seafoam_event_id(event);
  stream->asked = id == 0 ? stream->asked : id;
  add_event(&stream->lines, event);
  return true;
}

static bool read_until(struct stream* stream, uint64_t deadline) {
  uint64_t now = seafoam_now_millis();
  return now < deadline && read_one(stream, (int64_t)(deadline - now));
}

/* Waits for a line behind the last one that was found about the same subject. */
static void await_line(struct run* run, struct stream* stream, const char* line) {
  char subject[96], lines[REPORT_BYTES / 2];
  subject_of(line, subject, sizeof subject);
  int place = 0;
  while (stream->seen[place].subject[0] != '\0' &&
         strcmp(stream->seen[place].subject, subject) != 0) {
    place++;
  }
  size_t* from = &stream->seen[place].from;
  snprintf(stream->seen[place].subject, sizeof stream->seen[place].subject, "%s", subject);
  uint64_t deadline = seafoam_now_millis() + DEADLINE_MILLIS;
  for (size_t i = *from;; i++) {
    while (i == stream->lines.count && read_until(stream, deadline)) {
    }
    if (i == stream->lines.count) {
      run->line_missing = true;
      FAIL(run, "%s did not get \"%s\"; it has %s", stream->name, line,
           joined(&stream->lines, lines, sizeof lines));
      return;
    }
    if (strcmp(stream->lines.all[i], line) == 0) {
      *from = i + 1;
      return;
    }
  }
}

static seafoam_code open_stream(struct run* run, const struct node* node, const char* name,
                                const struct step* step, bool initial, seafoam_error** error) {
  size_t capacity = step->number < 0 ? 0 : (size_t)step->number;
  seafoam_events* events = NULL;
  seafoam_code code =
      seafoam_cluster_events(node->cluster, step->kinds, capacity, initial, &events, error);
  if (code == SEAFOAM_OK) {
    find_stream(run, name)->events = events;
  }
  return code;
}

static seafoam_code set_all(seafoam_config* config, struct run* run, const struct step* step,
                            seafoam_error** error) {
  char group[120], hosts[MOST * 80] = "";
  size_t used = 0;
  snprintf(group, sizeof group, "c-%s-%ld", run->scenario->name, (long)getpid());
  for (const char* const* label = step->texts; label != NULL && *label != NULL; label++) {
    used += (size_t)snprintf(hosts + used, sizeof hosts - used, "%s%s", used == 0 ? "" : ",",
                             find_node(run, *label)->address);
  }
  const struct setting own[] = {{SEAFOAM_KEY_CLUSTER_NAME, group},
                                {SEAFOAM_KEY_LISTEN_PORT, "0"},
                                {SEAFOAM_KEY_MULTICAST_ENABLED, "false"},
                                {SEAFOAM_KEY_ARBITER, "none"},
                                {SEAFOAM_KEY_STORE_DIR, store_dir()},
                                {SEAFOAM_KEY_INITIAL_HOSTS, hosts},
                                {NULL, NULL}};
  seafoam_code code = seafoam_config_ignore_environment(config, error);
  const struct setting* const parts[] = {own, step->settings};
  for (int part = 0; part < 2; part++) {
    for (const struct setting* each = parts[part]; code == SEAFOAM_OK && each->key; each++) {
      code = seafoam_config_set(config, each->key, each->value, error);
    }
  }
  return code;
}

static seafoam_code start(struct run* run, const struct step* step, seafoam_error** error) {
  struct node* node = find_node(run, step->node);
  seafoam_config* config = seafoam_config_new();
  seafoam_node* local = NULL;
  seafoam_code code = set_all(config, run, step, error);
  if (code == SEAFOAM_OK && step->disk) {
    if (mkdtemp(strcpy(node->disk, "/tmp/seafoam-story-XXXXXX")) == NULL) {
      abort();
    }
    code = seafoam_config_set(config, SEAFOAM_KEY_STATE_DIR, node->disk, error);
  }
  if (code == SEAFOAM_OK) {
    code = seafoam_cluster_start(config, &node->cluster, error);
  }
  seafoam_config_free(config);
  if (code == SEAFOAM_OK) {
    code = seafoam_cluster_local_node(node->cluster, &local, error);
  }
  if (code == SEAFOAM_OK) {
    snprintf(node->address, sizeof node->address, "%s", seafoam_node_address(local));
    seafoam_node_free(local);
    code = open_stream(run, node, node->label, step, true, error);
  }
  return code;
}

static size_t length_of(const char* const* texts) {
  size_t count = 0;
  while (texts != NULL && texts[count] != NULL) {
    count++;
  }
  return count;
}

/* Compares a node of a list with `names`. One place behind the last name, there must be no node. */
static void check_name(struct run* run, const char* const* names, size_t at,
                       const seafoam_node* node) {
  const char* name = node == NULL ? "none" : seafoam_node_name(node);
  const char* expected = at < length_of(names) ? names[at] : "none";
  if (strcmp(name, expected) != 0) {
    FAIL(run, "node %zu is %s instead of %s", at, name, expected);
  }
}

static void check_nodes(struct run* run, const char* const* names, const seafoam_nodes* nodes) {
  for (size_t i = 0; i <= length_of(names); i++) {
    check_name(run, names, i, seafoam_nodes_get(nodes, i));
  }
  if (seafoam_nodes_length(nodes) != length_of(names)) {
    FAIL(run, "there are %zu nodes", seafoam_nodes_length(nodes));
  }
}

static void check_missing(struct run* run, const struct step* step,
                          const seafoam_receipt* receipt) {
  size_t count = length_of(step->missing);
  for (size_t i = 0; i <= count; i++) {
    check_name(run, step->missing, i, seafoam_receipt_missing(receipt, i));
  }
  if (seafoam_receipt_missing_length(receipt) != count ||
      seafoam_receipt_is_complete(receipt) != (count == 0)) {
    FAIL(run, "%zu members are missing", seafoam_receipt_missing_length(receipt));
  }
}

static seafoam_code healthy(struct run* run, const struct step* step, seafoam_cluster* cluster,
                            seafoam_error** error) {
  seafoam_nodes* nodes = NULL;
  seafoam_code code = seafoam_cluster_healthy_nodes(cluster, &nodes, error);
  if (code == SEAFOAM_OK) {
    check_nodes(run, step->names, nodes);
  }
  seafoam_nodes_free(nodes);
  return code;
}

static seafoam_code call(const char* name, seafoam_cluster* cluster, seafoam_error** error) {
  seafoam_node* node = NULL;
  seafoam_nodes* nodes = NULL;
  seafoam_stats* stats = NULL;
  seafoam_validity* validity = NULL;
  seafoam_code code = SEAFOAM_INTERNAL;
  bool held;
  if (strcmp(name, "local_node") == 0) {
    code = seafoam_cluster_local_node(cluster, &node, error);
  } else if (strcmp(name, "all_nodes") == 0) {
    code = seafoam_cluster_all_nodes(cluster, &nodes, error);
  } else if (strcmp(name, "healthy_nodes") == 0) {
    code = seafoam_cluster_healthy_nodes(cluster, &nodes, error);
  } else if (strcmp(name, "stats") == 0) {
    code = seafoam_cluster_stats(cluster, &stats, error);
  } else if (strcmp(name, "leader") == 0) {
    code = seafoam_cluster_leader(cluster, &node, error);
  } else if (strcmp(name, "lease") == 0) {
    code = seafoam_cluster_lease(cluster, &held, NULL, NULL, NULL, error);
  } else if (strcmp(name, "validity") == 0) {
    code = seafoam_cluster_validity(cluster, &validity, error);
  } else if (strcmp(name, "resign") == 0) {
    code = seafoam_cluster_resign(cluster, error);
  } else {
    fprintf(stderr, "there is no call %s\n", name);
  }
  seafoam_node_free(node);
  seafoam_nodes_free(nodes);
  seafoam_stats_free(stats);
  seafoam_validity_free(validity);
  return code;
}

struct tags {
  const char *names[MOST_TAGS], *values[MOST_TAGS];
  size_t count;
};

static struct tags tags_of(const struct step* step) {
  struct tags tags = {.count = 0};
  for (; tags.count < MOST_TAGS && step->settings[tags.count].key != NULL; tags.count++) {
    tags.names[tags.count] = step->settings[tags.count].key;
    tags.values[tags.count] = step->settings[tags.count].value;
  }
  return tags;
}

static seafoam_code set_tags(const struct step* step, const seafoam_cluster* cluster,
                             seafoam_error** error) {
  struct tags tags = tags_of(step);
  return seafoam_cluster_set_tags(cluster, tags.names, tags.values, tags.count, error);
}

static seafoam_code join_group(struct run* run, const struct step* step, seafoam_cluster* cluster,
                               seafoam_error** error) {
  seafoam_group* group = NULL;
  seafoam_events* events = NULL;
  seafoam_code code =
      step->only_sends
          ? seafoam_cluster_group_for_sending(cluster, step->text, &group, &events, error)
          : seafoam_cluster_group_with_weight(cluster, step->text, step->flag == 1, step->weight,
                                              &group, &events, error);
  if (code == SEAFOAM_OK) {
    struct stream* stream = find_stream(run, step->stream);
    stream->group = group;
    stream->events = events;
  }
  return code;
}

/* Calls the form of `publish` that has the arguments of the step. */
static seafoam_code call_publish(const struct step* step, const seafoam_group* group,
                                 seafoam_receipt** receipt, seafoam_error** error) {
  const char* bytes = step->payload;
  size_t length = step->payload_length, count = length_of(step->to);
  int64_t millis = step->within_millis;
  if (step->subject != NULL) {
    return millis < 0
               ? seafoam_group_publish_subject(group, step->subject, bytes, length, receipt, error)
               : seafoam_group_publish_subject_within(group, step->subject, bytes, length, millis,
                                                      receipt, error);
  }
  if (step->to == NULL) {
    return millis < 0 ? seafoam_group_publish(group, bytes, length, receipt, error)
                      : seafoam_group_publish_within(group, bytes, length, millis, receipt, error);
  }
  return millis < 0
             ? seafoam_group_publish_to(group, step->to, count, bytes, length, receipt, error)
             : seafoam_group_publish_to_within(group, step->to, count, bytes, length, millis,
                                               receipt, error);
}

static seafoam_code owner(struct run* run, const struct step* step, const seafoam_group* group,
                          seafoam_error** error) {
  seafoam_node* node = NULL;
  seafoam_code code = seafoam_group_owner(group, step->text, strlen(step->text), &node, error);
  const char* name = node == NULL ? "" : seafoam_node_name(node);
  if (code == SEAFOAM_OK && strcmp(name, step->value == NULL ? "" : step->value) != 0) {
    FAIL(run, "the owner of %s is \"%s\"", step->text, name);
  }
  seafoam_node_free(node);
  return code;
}

static seafoam_code publish(struct run* run, const struct step* step, const seafoam_group* group,
                            seafoam_error** error) {
  seafoam_receipt* receipt = NULL;
  seafoam_code code = call_publish(step, group, &receipt, error);
  if (code == SEAFOAM_OK) {
    check_missing(run, step, receipt);
  }
  seafoam_receipt_free(receipt);
  return code;
}

static seafoam_code presence(struct run* run, const struct step* step, const seafoam_group* group,
                             seafoam_error** error) {
  seafoam_presence* list = NULL;
  seafoam_code code = seafoam_group_presence(group, step->subject, &list, error);
  if (code != SEAFOAM_OK) {
    return code;
  }
  struct lines got = {NULL, 0}, expected = lines_of(step->texts);
  for (size_t i = 0; i < seafoam_presence_length(list); i++) {
    add_line(&got, entry_line(list, i));
  }
  if (!same_lines(&got, &expected)) {
    char text[REPORT_BYTES / 2];
    FAIL(run, "the entries are %s", joined(&got, text, sizeof text));
  }
  free_lines(&got);
  free_lines(&expected);
  seafoam_presence_free(list);
  return code;
}

static int64_t limit_of(const struct step* step) {
  return step->within_millis < 0 ? DEADLINE_MILLIS : step->within_millis;
}

static struct request* find_request(struct run* run, const char* name) {
  struct request* request = run->requests;
  while (request->name != NULL && strcmp(request->name, name) != 0) {
    request++;
  }
  request->name = name;
  return request;
}

static void begin_request(struct run* run, const struct step* step, const seafoam_group* group) {
  struct request* request = find_request(run, step->value);
  const char* bytes = step->payload;
  size_t length = step->payload_length;
  if (step->action == DO_STREAM) {
    seafoam_group_stream(group, step->text, bytes, length, limit_of(step), &request->parts,
                         &request->error);
  } else if (step->subject != NULL) {
    seafoam_group_request_subject_async(group, step->subject, bytes, length, limit_of(step),
                                        &request->call, &request->error);
  } else {
    seafoam_group_request_async(group, step->text, bytes, length, limit_of(step), &request->call,
                                &request->error);
  }
}

/* Makes a step with headers, or `ask` with a subject. Neither has a shorter form. */
static seafoam_code submit(struct run* run, const struct step* step, const struct stream* stream,
                           seafoam_error** error) {
  const seafoam_message message = {sizeof message, step->payload, step->payload_length,
                                   step->headers, length_of(step->headers) / 2};
  if (step->action == DO_REPLY) {
    return seafoam_group_reply_message(stream->group, stream->asked, &message, error);
  }
  const char* name = step->subject != NULL ? step->subject : step->text;
  const int32_t target = step->subject != NULL ? SEAFOAM_TO_SUBJECT
                         : step->text != NULL  ? SEAFOAM_TO_MEMBER
                         : step->to != NULL    ? SEAFOAM_TO_MEMBERS
                                               : SEAFOAM_TO_ALL;
  const int32_t awaited = step->action == DO_POST      ? SEAFOAM_AWAIT_NOTHING
                          : step->action == DO_REQUEST ? SEAFOAM_AWAIT_ANSWER
                          : step->action == DO_ASK     ? SEAFOAM_AWAIT_ANSWERS
                          : step->action == DO_STREAM  ? SEAFOAM_AWAIT_PARTS
                                                       : SEAFOAM_AWAIT_RECEIPT;
  seafoam_call* call = NULL;
  seafoam_code code = seafoam_group_submit(
      stream->group, &message, target, name == NULL ? step->to : &name,
      name == NULL ? length_of(step->to) : 1, awaited, limit_of(step), &call, error);
  if (code != SEAFOAM_OK || step->action == DO_POST) {
    return code;
  }
  seafoam_receipt* receipt = NULL;
  if (step->action == DO_REQUEST) {
    *find_request(run, step->value) =
        (struct request){.name = step->value, .call = call, .has_headers = true};
    return code;
  } else if (step->action == DO_ASK) {
    code = seafoam_call_finish_events(call, &find_stream(run, step->value)->events, error);
  } else if (step->action == DO_STREAM) {
    code = seafoam_call_finish_events(call, &find_request(run, step->value)->parts, error);
  } else if (step->action == DO_SEND) {
    code = seafoam_call_finish(call, error);
  } else if ((code = seafoam_call_finish_receipt(call, &receipt, error)) == SEAFOAM_OK) {
    check_missing(run, step, receipt);
  }
  seafoam_receipt_free(receipt);
  seafoam_call_free(call);
  return code;
}

/* Cancels the request if it is still open. */
static void end_request(struct request* request) {
  seafoam_call_free(request->call);
  seafoam_events_free(request->parts);
  seafoam_error_free(request->error);
  *request = (struct request){.name = request->name};
}

static seafoam_code take_error(struct request* request, seafoam_error** error) {
  *error = request->error;
  request->error = NULL;
  return seafoam_error_code(*error);
}

/* Waits for the answer to the request that the step names. */
static seafoam_code answer(struct run* run, const struct step* step, seafoam_error** error) {
  struct request* request = find_request(run, step->stream);
  if (request->error != NULL) {
    return take_error(request, error);
  }
  seafoam_event* event = NULL;
  seafoam_code code = seafoam_call_finish_event(request->call, &event, error);
  size_t length = 0;
  const uint8_t* bytes = seafoam_event_bytes(event, &length);
  if (code == SEAFOAM_OK) {
    char text[256];
    snprintf(text, sizeof text, "%.*s", (int)length, (const char*)bytes);
    if (request->has_headers) {
      add_ending(text, sizeof text, event);
    }
    if (strcmp(text, step->payload) != 0) {
      FAIL(run, "the answer is \"%s\"", text);
    }
  }
  seafoam_event_free(event);
  return code;
}

/* Reads the parts that the step lists, and then its error. That error belongs to the stream. */
static const seafoam_error* read_parts(struct run* run, const struct step* step) {
  const struct request* request = find_request(run, step->stream);
  const seafoam_error* error = request->error;
  size_t count = length_of(step->texts), length = 0;
  for (size_t i = 0; error == NULL && i < count + (step->error != SEAFOAM_OK); i++) {
    const seafoam_event* event = NULL;
    if (seafoam_events_next(request->parts, DEADLINE_MILLIS, &event, NULL) != SEAFOAM_OK) {
      FAIL(run, "part %zu did not arrive", i + 1);
      break;
    }
    error = seafoam_event_error(event);
    const uint8_t* bytes = seafoam_event_bytes(event, &length);
    char* line = around_payload("", bytes, length, "");
    const char* got = error != NULL ? "an error" : bytes == NULL ? "end" : line + 1;
    if (strcmp(got, i < count ? step->texts[i] : "an error") != 0) {
      FAIL(run, "part %zu is %s", i + 1, got);
    }
    free(line);
  }
  return error;
}

static struct number* find_number(struct run* run, const char* name) {
  struct number* number = run->numbers;
  while (number->name != NULL && strcmp(number->name, name) != 0) {
    number++;
  }
  number->name = name;
  return number;
}

/* Checks a token or a term, and keeps it under `name` unless that is NULL. */
static void check_number(struct run* run, const struct step* step, const char* name,
                         uint64_t value) {
  uint64_t least = step->above == NULL ? 0 : find_number(run, step->above)->value;
  if (value <= least || value >= UINT64_C(1) << 53) {
    FAIL(run, "%" PRIu64 " is not between %" PRIu64 " and 2^53", value, least);
  }
  if (name != NULL) {
    *find_number(run, name) = (struct number){name, value, step};
  }
}

static seafoam_code token(struct run* run, const struct step* step, const seafoam_group* group,
                          seafoam_error** error) {
  uint64_t value = 0, fence = 0;
  seafoam_code code = seafoam_group_token(group, step->text, &value, error);
  if (code == SEAFOAM_OK) {
    code = seafoam_group_fence(group, step->text, &fence, error);
  }
  if (code == SEAFOAM_OK && ((value != 0) != (step->flag == 1) || value != fence / 2048)) {
    FAIL(run, "the token is %" PRIu64 ", and the fence is %" PRIu64, value, fence);
  } else if (value != 0) {
    check_number(run, step, step->value, value);
  }
  return code;
}

static seafoam_code lead(struct run* run, const struct step* step, const seafoam_cluster* cluster,
                         seafoam_error** error) {
  uint64_t term = 0;
  seafoam_code code = seafoam_cluster_job_leadership(cluster, step->text, 0, limit_of(step), &term,
                                                     NULL, NULL, error);
  if (code == SEAFOAM_OK) {
    check_number(run, step, step->stream, term);
    code = seafoam_cluster_leadership_keep(cluster, step->text, term, error);
  }
  run->line_missing = code == SEAFOAM_TIMEOUT && step->error != SEAFOAM_TIMEOUT;
  return code;
}

static seafoam_code leads(struct run* run, const struct step* step, const seafoam_cluster* cluster,
                          seafoam_error** error) {
  bool held = false, is_leader = seafoam_cluster_job_is_leader(cluster, step->text);
  seafoam_code code =
      seafoam_cluster_job_lease(cluster, step->text, &held, NULL, NULL, NULL, error);
  if (code == SEAFOAM_OK && (is_leader != (step->flag == 1) || held != is_leader)) {
    FAIL(run, "for %s, is_leader is %d, and held is %d", step->text, is_leader, held);
  }
  return code;
}

static seafoam_code step_down(struct run* run, const struct step* step, seafoam_error** error) {
  const struct number* tenure = find_number(run, step->stream);
  return seafoam_cluster_job_leadership_resign(find_node(run, tenure->step->node)->cluster,
                                               tenure->step->text, tenure->value, error);
}

static void* wait_for_run(void* argument) {
  struct claim* claim = argument;
  const char* name = claim->step->text;
  seafoam_run* runs = NULL;
  if (claim->step->action == DO_TRY_LOCK) {
    claim->code = seafoam_cluster_try_lock(claim->cluster, name, 3600000, 0, DEADLINE_MILLIS, &runs,
                                           &claim->error);
    claim->won = claim->code == SEAFOAM_OK;
    if (claim->code == SEAFOAM_CONFLICT) {
      claim->code = SEAFOAM_OK;
      seafoam_error_free(claim->error);
      claim->error = NULL;
    }
  } else {
    claim->code = seafoam_cluster_run_task(claim->cluster, name, claim->scheduled_millis, 86400000,
                                           0, NULL, &runs, &claim->error);
    if (claim->code == SEAFOAM_OK) {
      claim->code = seafoam_run_next(runs, &claim->won, &claim->error);
    }
  }
  if (claim->won) {
    claim->code = seafoam_run_end(runs, NULL, &claim->error);
  }
  seafoam_run_free(runs);
  return NULL;
}

static void* wait_for_claim(void* argument) {
  struct claim* claim = argument;
  const struct step* step = claim->step;
  claim->code = seafoam_cluster_claim(claim->cluster, step->text, step->remember_millis,
                                      DEADLINE_MILLIS, &claim->won, &claim->error);
  return NULL;
}

static void* wait_for_lock(void* argument) {
  struct claim* claim = argument;
  const bool loses = claim->step->action == DO_LOSE_LOCK;
  seafoam_run* lock = NULL;
  claim->code =
      seafoam_cluster_lock(claim->cluster, claim->step->text, 20, loses ? 3600000 : 0,
                           loses ? 0 : 60000, limit_of(claim->step), &lock, &claim->error);
  claim->won = seafoam_run_is_held(lock);
  if (claim->code == SEAFOAM_OK && loses) {
    claim->code = seafoam_run_extend(lock, 0, 50, &claim->won, &claim->error);
  }
  if (claim->code == SEAFOAM_OK && loses) {
    claim->code = seafoam_run_lost(lock, DEADLINE_MILLIS, &claim->error);
  }
  if (claim->code == SEAFOAM_OK) {
    claim->code = seafoam_run_unlock(lock, &claim->error);
  }
  seafoam_run_free(lock);
  return NULL;
}

static void* lose_tried_lock(void* argument) {
  struct claim* claim = argument;
  seafoam_run* lock = NULL;
  claim->code = seafoam_cluster_try_lock(claim->cluster, claim->step->text, 0, 3600000,
                                         DEADLINE_MILLIS, &lock, &claim->error);
  if (claim->code == SEAFOAM_OK) {
    claim->code = seafoam_run_extend(lock, 0, 50, &claim->won, &claim->error);
  }
  if (claim->code == SEAFOAM_OK) {
    claim->code = seafoam_run_lost(lock, DEADLINE_MILLIS, &claim->error);
  }
  if (claim->code == SEAFOAM_OK) {
    claim->code = seafoam_run_end(lock, NULL, &claim->error);
  }
  seafoam_run_free(lock);
  return NULL;
}

static void* find_task(void* argument) {
  struct claim* claim = argument;
  seafoam_tasks* tasks = NULL;
  claim->code = seafoam_cluster_tasks(claim->cluster, &tasks, &claim->error);
  for (size_t i = 0; i < seafoam_tasks_length(tasks); i++) {
    if (strcmp(seafoam_tasks_name(tasks, i), claim->step->text) == 0) {
      claim->won = seafoam_tasks_last_failure_millis(tasks, i) == 0 &&
                   seafoam_tasks_run_attempt(tasks, i) == 1 &&
                   strcmp(seafoam_tasks_run_outcome(tasks, i), "done") == 0 &&
                   seafoam_tasks_run_scheduled_millis(tasks, i) ==
                       seafoam_tasks_last_success_millis(tasks, i);
    }
  }
  seafoam_tasks_free(tasks);
  return NULL;
}

typedef void* (*contender)(void*);

/* Returns NULL unless several nodes make the call of this action concurrently. */
static contender contender_of(enum action action) {
  switch (action) {
  case DO_CLAIM:
    return wait_for_claim;
  case DO_RUN_TASK:
  case DO_TRY_LOCK:
    return wait_for_run;
  case DO_LOCK:
  case DO_LOSE_LOCK:
    return wait_for_lock;
  case DO_LOSE_TRY_LOCK:
    return lose_tried_lock;
  case DO_FIND_TASK:
    return find_task;
  default:
    return NULL;
  }
}

static seafoam_code claim_at_once(struct run* run, const struct step* step, contender wait,
                                  seafoam_error** error) {
  struct claim claims[MOST];
  size_t count = 0;
  int64_t winners = 0;
  seafoam_code code = SEAFOAM_OK;
  run->scheduled_millis = run->scheduled_millis != 0 ? run->scheduled_millis : seafoam_now_millis();
  for (; step->names[count] != NULL; count++) {
    const seafoam_cluster* cluster = find_node(run, step->names[count])->cluster;
    claims[count] =
        (struct claim){.step = step, .cluster = cluster, .scheduled_millis = run->scheduled_millis};
    if (pthread_create(&claims[count].thread, NULL, wait, &claims[count]) != 0) {
      abort();
    }
  }
  for (size_t i = 0; i < count; i++) {
    pthread_join(claims[i].thread, NULL);
    winners += claims[i].won;
    if (claims[i].code != SEAFOAM_OK) {
      seafoam_error_free(*error);
      *error = claims[i].error;
      code = claims[i].code;
    }
  }
  if (code == SEAFOAM_OK && winners != step->number) {
    FAIL(run, "%" PRId64 " claims of %s have won", winners, step->text);
  }
  return code;
}

static seafoam_code receipt(struct run* run, const struct step* step, const struct node* node,
                            seafoam_error** error) {
  seafoam_receipt* got = NULL;
  seafoam_code code = seafoam_cluster_broadcast_with_receipt(
      node->cluster, step->payload, step->payload_length, limit_of(step), &got, error);
  if (code != SEAFOAM_OK) {
    return code;
  }
  size_t count = length_of(step->names);
  for (size_t i = 0; i <= count; i++) {
    check_name(run, step->names, i, seafoam_receipt_confirmed(got, i));
  }
  check_missing(run, step, got);
  if (seafoam_receipt_confirmed_length(got) != count ||
      !begins_with(seafoam_receipt_label(got), node->address)) {
    FAIL(run, "%zu members confirmed %s", seafoam_receipt_confirmed_length(got),
         seafoam_receipt_label(got));
  }
  seafoam_receipt_free(got);
  return code;
}

static seafoam_code join(struct run* run, const struct step* step, const seafoam_cluster* cluster,
                         seafoam_error** error) {
  const char* addresses[MOST];
  size_t count = 0;
  for (; count < length_of(step->texts); count++) {
    addresses[count] = find_node(run, step->texts[count])->address;
  }
  if (step->text != NULL) {
    addresses[count++] = step->text;
  }
  seafoam_joined* joined = NULL;
  seafoam_code code =
      seafoam_cluster_join(cluster, addresses, count, DEADLINE_MILLIS, &joined, error);
  if (code != SEAFOAM_OK) {
    return code;
  }
  for (size_t i = 0; i <= length_of(step->names); i++) {
    check_name(run, step->names, i, seafoam_joined_members(joined, i));
  }
  size_t members = seafoam_joined_members_length(joined),
         failures = seafoam_joined_failures_length(joined);
  if (members != length_of(step->names) || failures != (step->value != NULL)) {
    FAIL(run, "there are %zu members and %zu failures", members, failures);
  } else if (failures == 1 &&
             (strcmp(seafoam_joined_failure_address(joined, 0), step->text) != 0 ||
              strcmp(seafoam_join_reason_name(seafoam_joined_failure_reason(joined, 0)),
                     step->value) != 0)) {
    FAIL(run, "the failure is \"%s\"", seafoam_joined_failure_message(joined, 0));
  }
  seafoam_joined_free(joined);
  return code;
}

static seafoam_code owners(struct run* run, const struct step* step, const seafoam_cluster* cluster,
                           seafoam_error** error) {
  struct tags tags = tags_of(step);
  seafoam_nodes* nodes = NULL;
  seafoam_node* first = NULL;
  seafoam_code code =
      seafoam_cluster_owners(cluster, step->payload, step->payload_length, (size_t)step->number,
                             tags.names, tags.values, tags.count, &nodes, error);
  if (code == SEAFOAM_OK) {
    check_nodes(run, step->names, nodes);
    code = seafoam_cluster_owner(cluster, step->payload, step->payload_length, tags.names,
                                 tags.values, tags.count, &first, error);
    check_name(run, step->names, 0, first);
  }
  seafoam_node_free(first);
  seafoam_nodes_free(nodes);
  return code;
}

static seafoam_code group_owners(struct run* run, const struct step* step,
                                 const seafoam_group* group, seafoam_error** error) {
  seafoam_nodes* nodes = NULL;
  seafoam_code code = seafoam_group_owners(group, step->text, strlen(step->text),
                                           (size_t)step->number, step->flag == 1, &nodes, error);
  if (code == SEAFOAM_OK) {
    check_nodes(run, step->names, nodes);
  }
  seafoam_nodes_free(nodes);
  return code;
}

static seafoam_code meta(struct run* run, const struct step* step, const seafoam_cluster* cluster,
                         seafoam_error** error) {
  seafoam_node* node = NULL;
  seafoam_code code = seafoam_cluster_node(cluster, step->text, &node, error);
  size_t length = 0;
  const uint8_t* bytes = seafoam_node_meta(node, &length);
  if (node == NULL || length != step->payload_length ||
      (length > 0 && memcmp(bytes, step->payload, length) != 0)) {
    FAIL(run, "%s has %zu other bytes of metadata", step->text, length);
  }
  seafoam_node_free(node);
  return code;
}

static seafoam_code is_valid(struct run* run, const struct step* step,
                             const seafoam_cluster* cluster, seafoam_error** error) {
  seafoam_validity* validity = NULL;
  seafoam_code code = seafoam_cluster_validity(cluster, &validity, error);
  bool valid = seafoam_cluster_is_valid(cluster);
  seafoam_state state = seafoam_validity_state(validity);
  if (valid != (step->flag == 1) || valid != (state == SEAFOAM_VALIDITY_VALID)) {
    FAIL(run, "is_valid is %d, and the state is %d", valid, state);
  }
  seafoam_validity_free(validity);
  return code;
}

static seafoam_code leader(struct run* run, const struct step* step, const seafoam_cluster* cluster,
                           seafoam_error** error) {
  seafoam_node* node = NULL;
  uint64_t term = 0;
  bool held = false, is_leader = seafoam_cluster_is_leader(cluster);
  seafoam_code code = seafoam_cluster_leader(cluster, &node, error);
  if (code == SEAFOAM_OK) {
    check_name(run, (const char* const[]){step->text, NULL}, 0, node);
    code = seafoam_cluster_lease(cluster, &held, &term, NULL, NULL, error);
  }
  if (is_leader != (strcmp(step->node, step->text) == 0) || held != is_leader) {
    FAIL(run, "is_leader is %d, and held is %d", is_leader, held);
  } else if (held) {
    check_number(run, step, step->stream, term);
  }
  seafoam_node_free(node);
  return code;
}

static seafoam_code set_lighthouses(struct run* run, const struct step* step,
                                    seafoam_error** error) {
  for (uint64_t end = seafoam_now_millis() + DEADLINE_MILLIS; seafoam_now_millis() < end;
       poll(NULL, 0, 10)) {
    bool done = true;
    for (const char* const* label = step->names; *label != NULL; label++) {
      const seafoam_cluster* cluster = find_node(run, *label)->cluster;
      seafoam_code code = seafoam_cluster_set_lighthouses(cluster, step->value, error);
      if (code != SEAFOAM_OK && code != SEAFOAM_NOT_LEADER && code != SEAFOAM_BUSY) {
        return code;
      }
      seafoam_error_free(*error);
      *error = NULL;
      char* list = NULL;
      code = seafoam_cluster_get(cluster, SEAFOAM_KEY_LIGHTHOUSES, &list, NULL);
      done = done && code == SEAFOAM_OK && strcmp(list, step->value) == 0;
      seafoam_string_free(list);
    }
    if (done) {
      return SEAFOAM_OK;
    }
  }
  run->line_missing = true;
  return SEAFOAM_TIMEOUT;
}

/* Makes a step about members, the quorum or the leader. */
static seafoam_code make_about_members(struct run* run, const struct step* step,
                                       const struct node* node, seafoam_error** error) {
  seafoam_cluster* cluster = node->cluster;
  switch (step->action) {
  case DO_HEALTHY:
    return healthy(run, step, cluster, error);
  case DO_RECEIPT:
    return receipt(run, step, node, error);
  case DO_JOIN:
    return join(run, step, cluster, error);
  case DO_OWNERS:
    return owners(run, step, cluster, error);
  case DO_SET_META:
    return seafoam_cluster_set_meta(cluster, step->payload, step->payload_length, error);
  case DO_META:
    return meta(run, step, cluster, error);
  case DO_IS_VALID:
    return is_valid(run, step, cluster, error);
  case DO_LEADER:
    return leader(run, step, cluster, error);
  case DO_TRANSFER:
    return seafoam_cluster_transfer_leadership(cluster, step->text, error);
  default:
    return SEAFOAM_INTERNAL;
  }
}

static seafoam_code make_in_group(struct run* run, const struct step* step, seafoam_error** error) {
  const struct stream* stream = find_stream(run, step->stream);
  const seafoam_group* group = stream->group;
  size_t count = length_of(step->texts);
  if (step->headers != NULL || (step->action == DO_ASK && step->subject != NULL)) {
    return submit(run, step, stream, error);
  }
  switch (step->action) {
  case DO_READY:
    return step->number < 0
               ? seafoam_group_settled(group, limit_of(step), error)
               : seafoam_group_ready(group, (size_t)step->number, limit_of(step), error);
  case DO_PUBLISH:
    return publish(run, step, group, error);
  case DO_SUBSCRIBE_SUBJECT:
    return seafoam_group_subscribe(group, step->subject, error);
  case DO_UNSUBSCRIBE_SUBJECT:
    return seafoam_group_unsubscribe(group, step->subject, error);
  case DO_WATCH_PRESENCE:
    return seafoam_group_watch_presence(group, step->subject, error);
  case DO_UNWATCH_PRESENCE:
    return seafoam_group_unwatch_presence(group, step->subject, error);
  case DO_ANNOUNCE:
    return seafoam_group_announce(group, step->subject, step->text, step->payload,
                                  step->payload_length, error);
  case DO_WITHDRAW:
    return seafoam_group_withdraw(group, step->subject, step->text, error);
  case DO_PRESENCE:
    return presence(run, step, group, error);
  case DO_POST:
    if (step->subject != NULL) {
      return seafoam_group_post_subject(group, step->subject, step->payload, step->payload_length,
                                        error);
    }
    return step->to == NULL ? seafoam_group_post(group, step->payload, step->payload_length, error)
                            : seafoam_group_post_to(group, step->to, length_of(step->to),
                                                    step->payload, step->payload_length, error);
  case DO_OWNER:
    return owner(run, step, group, error);
  case DO_SEND:
    return seafoam_group_send(group, step->text, step->payload, step->payload_length, error);
  case DO_REQUEST:
  case DO_STREAM:
    begin_request(run, step, group);
    return SEAFOAM_OK;
  case DO_ASK:
    return seafoam_group_ask(group, step->payload, step->payload_length, limit_of(step),
                             &find_stream(run, step->value)->events, error);
  case DO_REPLY:
    return seafoam_group_reply(group, stream->asked, step->payload, step->payload_length, error);
  case DO_REFUSE:
    return seafoam_group_refuse(group, stream->asked, step->payload, error);
  case DO_GROUP_OWNERS:
    return group_owners(run, step, group, error);
  case DO_SET_MAX_REQUESTS:
    return seafoam_group_set_max_requests(group, (uint32_t)step->number, error);
  case DO_SET_STATE_INTERVAL:
    return seafoam_group_set_state_interval(group, (uint64_t)step->within_millis, error);
  case DO_SET_WEIGHT:
    return seafoam_group_set_weight(group, step->weight, error);
  case DO_SHARE:
    return seafoam_group_share(group, step->texts, count, SEAFOAM_SAME_WEIGHT, error);
  case DO_SHARE_EXCLUSIVELY:
    return seafoam_group_share_exclusively(group, step->texts, count, SEAFOAM_SAME_WEIGHT, error);
  case DO_TOKEN:
    return token(run, step, group, error);
  case DO_LEAVE_GROUP:
    seafoam_group_leave(group);
    return SEAFOAM_OK;
  default:
    return SEAFOAM_INTERNAL;
  }
}

static seafoam_code make_in_server(struct run* run, const struct step* step) {
  struct stream* stream = find_stream(run, step->stream);
  if (step->action == DO_SERVE) {
    start_server(&stream->server, stream->group);
  } else if (step->action == DO_RELEASE) {
    stream->server.is_released = true;
  } else if (!reaches_state(&stream->server, step)) {
    run->line_missing = true;
    FAIL(run, "the handler of %s has not reached the state %s", step->payload, step->value);
  }
  return SEAFOAM_OK;
}

static struct map* find_map(struct run* run, const char* name) {
  struct map* map = run->maps;
  while (map->name != NULL && strcmp(map->name, name) != 0) {
    map++;
  }
  map->name = name;
  return map;
}

static seafoam_code make_in_map(struct run* run, const struct step* step,
                                const seafoam_cluster* cluster, seafoam_error** error) {
  struct map* map = step->stream == NULL ? NULL : find_map(run, step->stream);
  struct lines wanted = step->texts == NULL ? (struct lines){NULL, 0} : lines_of(step->texts);
  struct map_result got = {{NULL, 0}, 0};
  uint64_t deadline = seafoam_now_millis() + DEADLINE_MILLIS;
  uint64_t if_version =
      step->if_version == NULL ? SEAFOAM_ANY_VERSION : find_number(run, step->if_version)->value;
  seafoam_code code = SEAFOAM_OK;
  switch (step->action) {
  case DO_OPEN_MAP:
    code = seafoam_cluster_map(cluster, step->text, step->max_bytes, step->flag == 1, step->copy, 0,
                               DEADLINE_MILLIS, &map->handle, error);
    code = code == SEAFOAM_OK ? seafoam_map_ready(map->handle, DEADLINE_MILLIS, error) : code;
    break;
  case DO_MAPS:
    while ((code = list_maps(cluster, &got.lines, error)) == SEAFOAM_OK &&
           !same_lines(&got.lines, &wanted) && seafoam_now_millis() < deadline) {
      poll(NULL, 0, 10);
    }
    break;
  case DO_MAP_WATCH:
    while (code == SEAFOAM_OK && got.lines.count < wanted.count) {
      code = next_change(map, step->text, DEADLINE_MILLIS, &got.lines, error);
    }
    break;
  case DO_MAP_SET:
  case DO_MAP_TOUCH:
  case DO_MAP_ADD:
    code = write_map(map->handle, step, if_version, &got, error);
    break;
  default:
    code = read_map(map->handle, step, if_version, &got, error);
  }
  if (code == SEAFOAM_OK && !same_lines(&got.lines, &wanted)) {
    char lines[REPORT_BYTES / 2];
    FAIL(run, "step %td has the result %s", step - run->scenario->steps + 1,
         joined(&got.lines, lines, sizeof lines));
  } else if (got.version != 0) {
    check_number(run, step, step->value, got.version);
  }
  free_lines(&got.lines);
  free_lines(&wanted);
  return code;
}

static seafoam_code make(struct run* run, const struct step* step, seafoam_error** error) {
  const struct node* node = step->node == NULL ? NULL : find_node(run, step->node);
  seafoam_cluster* cluster = node == NULL ? NULL : node->cluster;
  const char* address;
  const contender wait = contender_of(step->action);
  if (wait != NULL) {
    return claim_at_once(run, step, wait, error);
  }
  if (step->action >= DO_OPEN_MAP) {
    return make_in_map(run, step, cluster, error);
  }
  if (step->action == DO_SERVE || step->action == DO_HANDLER || step->action == DO_RELEASE) {
    return make_in_server(run, step);
  }
  if (step->action == DO_CANCEL) {
    end_request(find_request(run, step->stream));
    return SEAFOAM_OK;
  }
  if (step->node == NULL && step->action != DO_AWAIT && step->action != DO_ANSWER &&
      step->action != DO_STEP_DOWN && step->action != DO_SET_LIGHTHOUSES) {
    return make_in_group(run, step, error);
  }
  switch (step->action) {
  case DO_START:
    return start(run, step, error);
  case DO_SUBSCRIBE:
    return open_stream(run, node, step->stream, step, step->flag == 1, error);
  case DO_AWAIT:
    await_line(run, find_stream(run, step->stream), step->text);
    return SEAFOAM_OK;
  case DO_READY:
    return step->number < 0 ? seafoam_cluster_settled(cluster, limit_of(step), error)
                            : seafoam_cluster_ready(cluster, (size_t)step->number, step->flag == 1,
                                                    limit_of(step), error);
  case DO_SET_LIGHTHOUSES:
    return set_lighthouses(run, step, error);
  case DO_BROADCAST:
    return seafoam_cluster_broadcast(cluster, step->payload, step->payload_length, NULL, error);
  case DO_SEND:
    return seafoam_cluster_send(cluster, step->text, step->payload, step->payload_length, error);
  case DO_JOIN_GROUP:
    return join_group(run, step, cluster, error);
  case DO_ANSWER:
    return answer(run, step, error);
  case DO_LEAD:
    return lead(run, step, cluster, error);
  case DO_LEADS:
    return leads(run, step, cluster, error);
  case DO_STEP_DOWN:
    return step_down(run, step, error);
  case DO_SET_TAGS:
    return set_tags(step, cluster, error);
  case DO_LEAVE:
    return seafoam_cluster_leave(cluster, DEADLINE_MILLIS, error);
  case DO_CLOSE:
    return seafoam_cluster_abort(cluster, error);
  case DO_FLUSH:
    return seafoam_cluster_close(cluster, error);
  case DO_SET:
    return seafoam_cluster_set(cluster, step->text, step->value, error);
  case DO_ADD_NODE:
    address = step->value == NULL ? step->text : find_node(run, step->value)->address;
    return seafoam_cluster_add_node(cluster, address, NULL, error);
  case DO_REMOVE_NODE:
    return seafoam_cluster_remove_node(cluster, step->text, NULL, error);
  case DO_FORGET:
    return seafoam_cluster_forget(cluster, step->text, NULL, error);
  case DO_PING_NODE:
    return seafoam_cluster_ping_node(cluster, step->text, NULL, error);
  case DO_UPDATE_NODE_STATUS:
    return seafoam_cluster_update_node_status(cluster, step->text, step->status, -1, -1, error);
  case DO_CALL:
    return call(step->text, cluster, error);
  default:
    return make_about_members(run, step, node, error);
  }
}

/* Makes one step; where it names an error, exactly that one must come. */
static void make_step(struct run* run, size_t number) {
  const struct step* step = &run->scenario->steps[number];
  seafoam_error* error = NULL;
  const seafoam_error* lent = step->action == DO_PARTS ? read_parts(run, step) : NULL;
  seafoam_code code = step->action == DO_PARTS ? seafoam_error_code(lent) : make(run, step, &error);
  const seafoam_error* failure = lent != NULL ? lent : error;
  char message[REPORT_BYTES / 2];
  snprintf(message, sizeof message, "[gone %d] [code %d] %s", seafoam_error_is_member_gone(failure),
           seafoam_error_application_code(failure), seafoam_error_message(failure));
  if (code != step->error) {
    FAIL(run, "step %zu: %s \"%s\" instead of %s", number + 1, seafoam_code_name(code), message,
         seafoam_code_name(step->error));
  }
  for (const char* const* text = step->says; *run->report == '\0' && *text != NULL; text++) {
    if (strstr(message, *text) == NULL) {
      FAIL(run, "step %zu: \"%s\" does not say \"%s\"", number + 1, message, *text);
    }
  }
  seafoam_error_free(error);
}

/* Reads until there are as many lines as expected, then what waits already, and compares. */
static void compare(struct run* run, const struct expectation* expectation) {
  struct stream* stream = find_stream(run, expectation->stream);
  struct lines listed = lines_of(expectation->lines);
  struct lines wanted = normalised(&listed), got = normalised(&stream->lines);
  uint64_t deadline = seafoam_now_millis() + DEADLINE_MILLIS;
  while (got.count < wanted.count && read_until(stream, deadline)) {
    free_lines(&got);
    got = normalised(&stream->lines);
  }
  run->line_missing = got.count < wanted.count;
  while (read_one(stream, 0)) {
  }
  free_lines(&got);
  got = normalised(&stream->lines);
  if (!same_lines(&got, &wanted)) {
    char left[REPORT_BYTES / 3], right[REPORT_BYTES / 3];
    FAIL(run, "%s has %s instead of %s", stream->name, joined(&got, left, sizeof left),
         joined(&wanted, right, sizeof right));
  }
  free_lines(&listed);
  free_lines(&wanted);
  free_lines(&got);
}

/* Reads a stream to its end: its last line says so, and no other. */
static void check_end(struct run* run, struct stream* stream) {
  uint64_t deadline = seafoam_now_millis() + DEADLINE_MILLIS;
  size_t closed = 0;
  while (read_until(stream, deadline)) {
  }
  for (size_t i = 0; i < stream->lines.count; i++) {
    closed += begins_with(stream->lines.all[i], "closed");
  }
  size_t count = stream->lines.count;
  if (closed != 1 || !begins_with(stream->lines.all[count - 1], "closed")) {
    FAIL(run, "%s did not end with one `closed`, but has %zu", stream->name, closed);
  }
}

static void check_same(struct run* run, const char* const* group) {
  const struct stream* first = find_stream(run, *group);
  while (*++group != NULL) {
    if (!same_lines(&first->lines, &find_stream(run, *group)->lines)) {
      FAIL(run, "%s and %s differ", first->name, *group);
    }
  }
}

static int remove_entry(const char* path, const struct stat*, int, struct FTW*) {
  return remove(path);
}

static void play(struct run* run) {
  const struct scenario* scenario = run->scenario;
  for (size_t i = 0; *run->report == '\0' && i < scenario->step_count; i++) {
    make_step(run, i);
  }
  const struct expectation* each = scenario->expectations;
  for (; *run->report == '\0' && each->stream != NULL; each++) {
    compare(run, each);
  }
  for (struct node* node = run->nodes; node->label != NULL; node++) {
    seafoam_cluster_close(node->cluster, NULL);
  }
  for (struct stream* stream = run->streams; *run->report == '\0' && stream->name; stream++) {
    if (stream->server.group == NULL) {
      check_end(run, stream);
    }
  }
  const char* const* const* group = scenario->same;
  for (; *run->report == '\0' && group != NULL && *group != NULL; group++) {
    check_same(run, *group);
  }
  for (int i = 0; i < MOST; i++) {
    end_request(&run->requests[i]);
    stop_server(&run->streams[i].server);
  }
  for (int i = 0; i < MOST; i++) {
    free_lines(&run->streams[i].lines);
    seafoam_events_free(run->streams[i].events);
    seafoam_group_free(run->streams[i].group);
    seafoam_changes_free(run->maps[i].changes);
    seafoam_map_free(run->maps[i].handle);
    seafoam_cluster_free(run->nodes[i].cluster);
    if (*run->nodes[i].disk != '\0') {
      nftw(run->nodes[i].disk, remove_entry, 4, FTW_DEPTH | FTW_PHYS);
    }
  }
}

enum { SCENARIOS = sizeof scenarios / sizeof *scenarios };
enum { CONTROLS = sizeof controls / sizeof *controls };

static struct run runs[SCENARIOS + CONTROLS];

static void* play_next(void* next) {
  for (int i; (i = atomic_fetch_add((atomic_int*)next, 1)) < SCENARIOS + CONTROLS;) {
    runs[i].scenario = i < SCENARIOS ? &scenarios[i] : &controls[i - SCENARIOS];
    play(&runs[i]);
  }
  return NULL;
}

static void play_all(void) {
  static atomic_int next;
  pthread_t threads[AT_ONCE];
  for (int i = 0; i < AT_ONCE; i++) {
    REQUIRE(pthread_create(&threads[i], NULL, play_next, &next) == 0);
  }
  for (int i = 0; i < AT_ONCE; i++) {
    pthread_join(threads[i], NULL);
  }
}

static const struct run* judged;

static void scenario_is_as_written(void) {
  CHECK(*judged->report == '\0');
}

/* A control that passes, or that waited in vain, shows that nobody looks. */
static void control_is_noticed(void) {
  CHECK(*judged->report != '\0' && !judged->line_missing);
}

static void normalisation_is_as_written(void) {
  for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
    struct lines lines = lines_of(cases[i].lines), wanted = lines_of(cases[i].gives);
    struct lines got = normalised(&lines);
    if (!same_lines(&got, &wanted)) {
      fprintf(stderr, "  %s\n", cases[i].what);
      CHECK(!"the lines are others");
    }
    free_lines(&lines);
    free_lines(&wanted);
    free_lines(&got);
  }
}

int main(void) {
  memset(filled, 'x', sizeof filled);
  RUN(normalisation_is_as_written);
  RUN(play_all);
  for (judged = runs; judged < runs + SCENARIOS + CONTROLS; judged++) {
    int before = check_tests_failed;
    if (judged < runs + SCENARIOS) {
      RUN(scenario_is_as_written);
    } else {
      RUN(control_is_noticed);
    }
    if (check_tests_failed != before) {
      fprintf(stderr, "  %s: %s\n", judged->scenario->name, judged->report);
    }
  }
  return REPORT();
}
