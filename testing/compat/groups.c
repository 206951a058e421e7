/* The commands and events of `member.c` for groups. All members join the same group. A payload is
 * written as TEXT*COUNT: COUNT repetitions of the text.
 *
 * Events:
 *
 *   received SENDER PAYLOAD     a message of the group arrived
 *   merged MEMBER PAYLOAD       the state of another member arrived
 *   work MILLIS +KEY -KEY ...   keys were added and removed (CLOCK_MONOTONIC)
 *
 * Commands: join PAYLOAD (the member's state), ready MEMBERS, publish PAYLOAD, request NAME
 * PAYLOAD, stream NAME PAYLOAD, abandon NAME (cancel a request), ask PAYLOAD, share KEY,KEY,
 * exclusively KEY,KEY, fence KEY, hold (read no events), resume, cut (break all connections).
 * Members answer requests with the same payload, and refuse those that begin with "no". */
#include <arpa/inet.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "member.h"

enum { PERIOD_BYTES = 32, KEYS = 100, DESCRIPTORS = 1024 };

/* The releases that `test_rejection.py` runs lack this function. */
__attribute__((weak)) seafoam_code seafoam_group_stream(const seafoam_group* group,
                                                        const char* node, const void* bytes,
                                                        size_t length, int64_t timeout_millis,
                                                        seafoam_events** parts,
                                                        seafoam_error** error);

struct payload {
  uint8_t* bytes;
  size_t length;
};

static seafoam_group* group;
static seafoam_events* events;
static struct payload state;
static pthread_mutex_t reading = PTHREAD_MUTEX_INITIALIZER;

static struct payload parse(const char* text) {
  size_t length = strcspn(text, "*");
  size_t count = text[length] == '*' ? strtoul(text + length + 1, NULL, 10) : 1;
  struct payload payload = {malloc(length * count + 1), length * count};
  for (size_t at = 0; at < count; at++) {
    memcpy(payload.bytes + at * length, text, length);
  }
  return payload;
}

/* Appends a payload to a line, or the code of an error, or "damaged" if no short text is repeated.
 */
static void describe(const seafoam_event* event, char* line) {
  size_t length = 0, used = strlen(line);
  const uint8_t* bytes = seafoam_event_bytes(event, &length);
  if (seafoam_event_error(event) != NULL) {
    snprintf(line + used, LINE_BYTES - used, "%s",
             seafoam_code_name(seafoam_error_code(seafoam_event_error(event))));
    return;
  }
  for (size_t period = 1; period <= PERIOD_BYTES && period <= length; period++) {
    if (length % period == 0 && memcmp(bytes, bytes + period, length - period) == 0) {
      snprintf(line + used, LINE_BYTES - used, "%.*s*%zu", (int)period, (const char*)bytes,
               length / period);
      return;
    }
  }
  snprintf(line + used, LINE_BYTES - used, "damaged*%zu", length);
}

static void print(const char* kind, const seafoam_node* from, const seafoam_event* event) {
  char line[LINE_BYTES] = "";
  describe(event, line);
  printf("%s %s %s\n", kind, seafoam_node_name(from), line);
}

static void reply(const seafoam_event* event, const void* bytes, size_t length) {
  seafoam_error* error = NULL;
  must(seafoam_group_reply(group, seafoam_event_id(event), bytes, length, &error), error, "reply");
}

static void answer(const seafoam_event* event) {
  size_t length = 0;
  const uint8_t* bytes = seafoam_event_bytes(event, &length);
  if (length >= 2 && memcmp(bytes, "no", 2) == 0) {
    seafoam_group_refuse(group, seafoam_event_id(event), "as requested", NULL);
  } else {
    reply(event, bytes, length);
  }
}

static void exchange(const seafoam_event* event) {
  size_t length = 0;
  seafoam_event_bytes(event, &length);
  if (length > 0) {
    print("merged", seafoam_event_node(event), event);
  }
  bool wanted = seafoam_event_wanted(event);
  reply(event, state.bytes, wanted ? state.length : 0);
}

static void work(const seafoam_event* event) {
  char line[LINE_BYTES] = "";
  const char* key = NULL;
  for (size_t at = 0; (key = seafoam_event_added(event, at)) != NULL; at++) {
    snprintf(line + strlen(line), LINE_BYTES - strlen(line), " +%s", key);
  }
  for (size_t at = 0; (key = seafoam_event_removed(event, at)) != NULL; at++) {
    snprintf(line + strlen(line), LINE_BYTES - strlen(line), " -%s", key);
  }
  printf("work %" PRIu64 "%s\n", now(), line);
  reply(event, NULL, 0);
}

static void* read_events(void*) {
  const seafoam_event* event = NULL;
  while (seafoam_events_next(events, -1, &event, NULL) == SEAFOAM_OK) {
    pthread_mutex_lock(&reading);
    seafoam_kind kind = seafoam_event_kind(event);
    if (kind == SEAFOAM_EVENT_MESSAGE) {
      print("received", seafoam_event_sender(event), event);
    } else if (kind == SEAFOAM_EVENT_REQUEST) {
      answer(event);
    } else if (kind == SEAFOAM_EVENT_STATE) {
      exchange(event);
    } else if (kind == SEAFOAM_EVENT_WORK) {
      work(event);
    }
    fflush(stdout);
    pthread_mutex_unlock(&reading);
  }
  return NULL;
}

static seafoam_code join(const seafoam_cluster* cluster, const char* text, seafoam_error** error) {
  pthread_t thread;
  state = parse(text);
  seafoam_code code =
      seafoam_cluster_group(cluster, "compat", state.length > 0, &group, &events, error);
  if (code == SEAFOAM_OK && pthread_create(&thread, NULL, read_events, NULL) != 0) {
    return SEAFOAM_INTERNAL;
  }
  return code;
}

static seafoam_code request(char* argument, char* result, seafoam_error** error) {
  char* text = argument + strcspn(argument, " ");
  *text++ = '\0';
  struct payload payload = parse(text);
  seafoam_event* event = NULL;
  seafoam_code code = seafoam_group_request(group, argument, payload.bytes, payload.length,
                                            ANSWER_MILLIS, &event, error);
  if (code == SEAFOAM_OK) {
    describe(event, result);
  }
  seafoam_event_free(event);
  free(payload.bytes);
  return code;
}

/* Writes each part, and then "end" or the message of the error. */
static seafoam_code stream(char* argument, char* result) {
  char* text = argument + strcspn(argument, " ");
  *text++ = '\0';
  seafoam_events* parts = NULL;
  seafoam_error* refusal = NULL;
  const seafoam_event* event = NULL;
  seafoam_group_stream(group, argument, text, strlen(text), ANSWER_MILLIS, &parts, &refusal);
  while (refusal == NULL && seafoam_events_next(parts, -1, &event, NULL) == SEAFOAM_OK &&
         seafoam_event_kind(event) == SEAFOAM_EVENT_ANSWER) {
    describe(event, result);
  }
  const seafoam_error* error = refusal != NULL ? refusal : seafoam_event_error(event);
  size_t used = strlen(result);
  snprintf(result + used, LINE_BYTES - used, " %s",
           error == NULL ? "end" : seafoam_error_message(error));
  seafoam_events_free(parts);
  seafoam_error_free(refusal);
  return SEAFOAM_OK;
}

/* Sends a request, and cancels it when it has arrived. */
static seafoam_code abandon(const char* name, seafoam_error** error) {
  seafoam_call* call = NULL;
  seafoam_code code = seafoam_group_request_async(group, name, "x", 1, ANSWER_MILLIS, &call, error);
  code = code == SEAFOAM_OK ? seafoam_group_send(group, name, "after", 5, error) : code;
  seafoam_call_free(call);
  return code;
}

/* Writes each answer as MEMBER=PAYLOAD. */
static seafoam_code ask(const char* text, char* result, seafoam_error** error) {
  struct payload payload = parse(text);
  seafoam_events* answers = NULL;
  const seafoam_event* event = NULL;
  seafoam_code code =
      seafoam_group_ask(group, payload.bytes, payload.length, ANSWER_MILLIS, &answers, error);
  while (code == SEAFOAM_OK && seafoam_events_next(answers, -1, &event, NULL) == SEAFOAM_OK) {
    if (seafoam_event_kind(event) == SEAFOAM_EVENT_ANSWER) {
      size_t used = strlen(result);
      snprintf(result + used, LINE_BYTES - used, "%s%s=", used == 0 ? "" : " ",
               seafoam_node_name(seafoam_event_node(event)));
      describe(event, result);
    }
  }
  seafoam_events_free(answers);
  free(payload.bytes);
  return code;
}

static seafoam_code publish(const char* text, char* result, seafoam_error** error) {
  struct payload payload = parse(text);
  seafoam_receipt* receipt = NULL;
  seafoam_code code = seafoam_group_publish(group, payload.bytes, payload.length, &receipt, error);
  if (code == SEAFOAM_OK) {
    snprintf(result, LINE_BYTES, "%zu %zu", seafoam_receipt_confirmed_length(receipt),
             seafoam_receipt_missing_length(receipt));
  }
  seafoam_receipt_free(receipt);
  free(payload.bytes);
  return code;
}

static seafoam_code share(bool exclusively, char* list, seafoam_error** error) {
  const char* keys[KEYS];
  size_t count = 0;
  for (char* key = strtok(list, ","); key != NULL && count < KEYS; key = strtok(NULL, ",")) {
    keys[count++] = key;
  }
  return exclusively ? seafoam_group_share_exclusively(group, keys, count, 1, error)
                     : seafoam_group_share(group, keys, count, 1, error);
}

/* Breaks the TCP connections of this process, and writes their number. */
static void cut(char* result) {
  int count = 0;
  for (int socket = 0; socket < DESCRIPTORS; socket++) {
    struct sockaddr_in other;
    socklen_t length = sizeof other;
    if (getpeername(socket, (struct sockaddr*)&other, &length) == 0 &&
        other.sin_family == AF_INET && shutdown(socket, SHUT_RDWR) == 0) {
      count++;
    }
  }
  snprintf(result, LINE_BYTES, "%d", count);
}

seafoam_code obey_group(const seafoam_cluster* cluster, const char* command, char* argument,
                        char* result, seafoam_error** error) {
  uint64_t number = 0;
  seafoam_code code = SEAFOAM_OK;
  if (strcmp(command, "join") == 0) {
    return join(cluster, argument, error);
  } else if (strcmp(command, "ready") == 0) {
    return seafoam_group_ready(group, strtoul(argument, NULL, 10), ANSWER_MILLIS, error);
  } else if (strcmp(command, "publish") == 0) {
    return publish(argument, result, error);
  } else if (strcmp(command, "request") == 0) {
    return request(argument, result, error);
  } else if (strcmp(command, "stream") == 0) {
    return stream(argument, result);
  } else if (strcmp(command, "abandon") == 0) {
    return abandon(argument, error);
  } else if (strcmp(command, "ask") == 0) {
    return ask(argument, result, error);
  } else if (strcmp(command, "share") == 0 || strcmp(command, "exclusively") == 0) {
    return share(*command == 'e', argument, error);
  } else if (strcmp(command, "fence") == 0) {
    code = seafoam_group_fence(group, argument, &number, error);
    snprintf(result, LINE_BYTES, "%" PRIu64, number);
  } else if (strcmp(command, "hold") == 0) {
    pthread_mutex_lock(&reading);
  } else if (strcmp(command, "resume") == 0) {
    pthread_mutex_unlock(&reading);
  } else if (strcmp(command, "cut") == 0) {
    cut(result);
  } else {
    code = SEAFOAM_INVALID_CONFIG;
  }
  return code;
}
