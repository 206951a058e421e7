/* The role `member`: a node that reports when it leads. */
#include <inttypes.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "agent.h"
#include "load.h"

enum { SAMPLE_MILLIS = 5, LEAVE_MILLIS = 3000, NAME_BYTES = 65, LINE_BYTES = 256 };
static const uint64_t gap_nanos = 1000000000; /* a longer gap between samples is a pause */
static const uint64_t tick_nanos = 20000000;  /* between writes, and between calls of leader */

struct watch {
  char name[NAME_BYTES];
  int store; /* the register, -1: none */
  uint64_t ticked, last;
  uint64_t term;           /* of the previous sample */
  char leader[LINE_BYTES]; /* as JSON */
  char reported[2 * LINE_BYTES];
};

struct asked {
  uint64_t before, term, after;
};

uint64_t now(void) {
  struct timespec at;
  clock_gettime(CLOCK_MONOTONIC, &at);
  return (uint64_t)at.tv_sec * 1000000000u + (uint64_t)at.tv_nsec;
}

static int connect_register(const char* path) {
  struct sockaddr_un to = {.sun_family = AF_UNIX};
  if (path == NULL || strlen(path) >= sizeof to.sun_path) {
    return -1;
  }
  strcpy(to.sun_path, path);
  int store = socket(AF_UNIX, SOCK_STREAM, 0);
  if (connect(store, (const struct sockaddr*)&to, sizeof to) != 0) {
    perror("register");
    exit(1);
  }
  return store;
}

static void write_fenced(const struct watch* watch, const char* how, uint64_t term) {
  char line[LINE_BYTES];
  int length = snprintf(line, sizeof line, "%s %s %" PRIu64 "\n", how, watch->name, term);
  if (watch->store >= 0 && send(watch->store, line, (size_t)length, MSG_NOSIGNAL) != length) {
    perror("register");
  }
}

static struct asked ask(void) {
  struct asked asked = {.before = now()};
  bool held = false;
  uint64_t term = 0, remaining = 0;
  seafoam_quality quality = 0;
  if (seafoam_cluster_is_leader(cluster) &&
      seafoam_cluster_lease(cluster, &held, &term, &remaining, &quality, NULL) == SEAFOAM_OK &&
      held) {
    asked.term = term;
  }
  asked.after = now();
  return asked;
}

static void read_leader(struct watch* watch) {
  seafoam_node* node = NULL;
  if (seafoam_cluster_leader(cluster, &node, NULL) == SEAFOAM_OK && node != NULL) {
    snprintf(watch->leader, sizeof watch->leader, "\"%s\"", seafoam_node_name(node));
  } else {
    strcpy(watch->leader, "null");
  }
  seafoam_node_free(node);
}

static void sample(struct watch* watch) {
  struct asked asked = ask();
  if (asked.after - watch->last > gap_nanos) {
    if (asked.after - asked.before > gap_nanos) {
      asked = ask(); /* paused between two calls */
    }
    printf("{\"event\":\"woke\",\"at\":%" PRIu64 ",\"gap\":%" PRIu64 ",\"leads\":%s}\n",
           asked.after, asked.after - watch->last, asked.term != 0 ? "true" : "false");
    if (watch->term != 0) { /* like a thread paused between check and write */
      write_fenced(watch, "late", watch->term);
    }
  }
  const bool is_tick = asked.after - watch->ticked > tick_nanos || asked.term != watch->term;
  if (is_tick) {
    watch->ticked = asked.after;
    read_leader(watch);
  }
  char view[sizeof watch->reported];
  snprintf(view, sizeof view, "\"term\":%" PRIu64 ",\"valid\":%s,\"leader\":%s", asked.term,
           seafoam_cluster_is_valid(cluster) ? "true" : "false", watch->leader);
  if (asked.term != 0 || !is(view, watch->reported)) {
    printf("{\"event\":\"sample\",\"before\":%" PRIu64 ",\"at\":%" PRIu64 ",%s}\n", asked.before,
           asked.after, view);
    strcpy(watch->reported, view);
  }
  if (asked.term != 0 && is_tick) {
    write_fenced(watch, "write", asked.term);
  }
  watch->last = asked.after;
  watch->term = asked.term;
}

static atomic_bool ended;

/* Commands have a thread of their own, so that they do not delay the samples. */
static void* obey_all(void*) {
  char line[LINE_BYTES];
  while (fgets(line, sizeof line, stdin) != NULL && !is(line, "quit\n")) {
    char command[LINE_BYTES] = "", argument[LINE_BYTES] = "";
    sscanf(line, "%s %s", command, argument);
    load_obey(command, argument);
  }
  atomic_store(&ended, true);
  return NULL;
}

int run_member(void) {
  struct watch watch = {.last = now()};
  seafoam_node* node = NULL;
  start_node();
  must(seafoam_cluster_local_node(cluster, &node, NULL));
  snprintf(watch.name, sizeof watch.name, "%s", seafoam_node_name(node));
  printf("{\"event\":\"started\",\"at\":%" PRIu64 ",\"node\":\"%s\",\"generation\":%llu}\n", now(),
         watch.name, (unsigned long long)seafoam_node_generation(node));
  seafoam_node_free(node);
  watch.store = connect_register(getenv("LAB_REGISTER"));
  load_open();
  pthread_t thread;
  if (pthread_create(&thread, NULL, obey_all, NULL) != 0) {
    fprintf(stderr, "no thread for the commands\n");
    return 1;
  }
  while (!atomic_load(&ended)) {
    sample(&watch);
    load_look(now());
    poll(NULL, 0, SAMPLE_MILLIS);
  }
  pthread_join(thread, NULL);
  seafoam_cluster_leave(cluster, LEAVE_MILLIS, NULL);
  load_close();
  seafoam_cluster_free(cluster);
  return 0;
}
