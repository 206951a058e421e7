/* One shard of a cache. Start several, and type `get KEY` or `invalidate KEY`. */
#define _POSIX_C_SOURCE 200809L
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include <seafoam.h>

static const char *const tag = "role", *const shard = "cache"; /* other members own no keys */
static volatile sig_atomic_t stopping;

/* Each key has one slot, and replaces the entry of another key there. */
enum { SLOTS = 1024 };
static struct entry {
  char key[256];
  long value;
} entries[SLOTS];

static struct entry* slot_of(const char* key) {
  size_t hash = 0;
  while (*key != '\0') {
    hash = hash * 31 + (unsigned char)*key++;
  }
  return &entries[hash % SLOTS];
}

/* Stands in for a database. */
static long load(const char* key) {
  printf("loading %s\n", key);
  return (long)time(NULL);
}

static void get(seafoam_cluster* cluster, const seafoam_node* self, const char* key) {
  /* Ask for each request. A ring that the application does not copy cannot drift. */
  seafoam_node* owner = NULL;
  seafoam_cluster_owner(cluster, key, strlen(key), &tag, &shard, 1, &owner, NULL);
  if (owner == NULL || strcmp(seafoam_node_name(owner), seafoam_node_name(self)) != 0) {
    printf("%s belongs to %s\n", key, owner == NULL ? "nobody" : seafoam_node_name(owner));
  } else {
    struct entry* entry = slot_of(key);
    if (strcmp(entry->key, key) != 0) {
      strcpy(entry->key, key);
      entry->value = load(key);
    }
    printf("%s = %ld\n", key, entry->value);
  }
  seafoam_node_free(owner);
}

static void execute(seafoam_cluster* cluster, const seafoam_node* self, const char* line) {
  char key[256];
  seafoam_error* error = NULL;
  if (strlen(line) >= sizeof key) {
    fputs("a line takes up to 255 bytes\n", stderr);
  } else if (sscanf(line, "get %255s", key) == 1) {
    get(cluster, self, key);
  } else if (sscanf(line, "invalidate %255s", key) == 1) {
    slot_of(key)->key[0] = '\0'; /* the sender does not receive its own broadcast */
    /* To all shards, because a former owner can get the key back. */
    if (seafoam_cluster_broadcast_text(cluster, key, NULL, &error) != SEAFOAM_OK) {
      fprintf(stderr, "%s\n", seafoam_error_message(error));
      seafoam_error_free(error);
    }
  } else {
    fputs("type `get KEY` or `invalidate KEY`\n", stderr);
  }
}

/* Returns false if the cluster has closed itself, such as for a duplicate name. */
static bool handle(const seafoam_event* event) {
  char key[256];
  size_t length = 0;
  const char* bytes = (const char*)seafoam_event_bytes(event, &length);
  switch (seafoam_event_kind(event)) {
  case SEAFOAM_EVENT_STATUS:
    printf("%s is %s\n", seafoam_node_name(seafoam_event_node(event)),
           seafoam_status_name(seafoam_event_status(event)));
    return true;
  case SEAFOAM_EVENT_BROADCAST:
    snprintf(key, sizeof key, "%.*s", (int)length, bytes);
    slot_of(key)->key[0] = '\0';
    printf("dropped %s\n", key);
    return true;
  case SEAFOAM_EVENT_LAGGED: /* invalidations were lost, so any entry can be stale */
    memset(entries, 0, sizeof entries);
    puts("cleared");
    return true;
  case SEAFOAM_EVENT_CLOSED:
    fprintf(stderr, "%s\n", seafoam_error_message(seafoam_event_error(event)));
    return false;
  default:
    return true;
  }
}

/* Returns true at SIGTERM or Ctrl-C, and false if the cluster has closed itself. */
static bool serve(seafoam_cluster* cluster, const seafoam_node* self, seafoam_events* events,
                  int events_fd) {
  struct pollfd inputs[] = {{.fd = events_fd, .events = POLLIN}, {.fd = 0, .events = POLLIN}};
  const seafoam_event* event = NULL;
  char line[512];
  while (!stopping) {
    if (poll(inputs, 2, 1000) <= 0) { /* the timeout covers a signal just before the call */
      continue;
    }
    while (seafoam_events_next(events, 0, &event, NULL) == SEAFOAM_OK) {
      if (!handle(event)) {
        return false;
      }
    }
    if (inputs[1].revents != 0 && fgets(line, sizeof line, stdin) != NULL) {
      execute(cluster, self, line);
    } else if (inputs[1].revents != 0) {
      inputs[1].fd = -1; /* the input has ended, but this node stays a member */
    }
  }
  return true;
}

static void stop(int number) {
  stopping = number;
}

int main(void) {
  sigaction(SIGTERM, &(struct sigaction){.sa_handler = stop}, NULL);
  sigaction(SIGINT, &(struct sigaction){.sa_handler = stop}, NULL);
  setvbuf(stdin, NULL, _IONBF, 0); /* poll does not see lines in a buffer */
  setvbuf(stdout, NULL, _IOLBF, 0);
  seafoam_config* config = seafoam_config_new(); /* also reads SEAFOAM_... */
  seafoam_cluster* cluster = NULL;
  seafoam_events* events = NULL;
  seafoam_node* self = NULL;
  seafoam_error* error = NULL;
  int events_fd = -1;
  /* Each call returns SEAFOAM_OK, which is 0, or an error code. */
  bool failed = seafoam_config_set(config, SEAFOAM_KEY_TAGS, "role=cache", &error) ||
                seafoam_cluster_start(config, &cluster, &error) ||
                seafoam_cluster_events(cluster, 0, 0, /* initial */ true, &events, &error) ||
                seafoam_events_fd(events, &events_fd, &error) ||
                seafoam_cluster_local_node(cluster, &self, &error) ||
                seafoam_cluster_settled(cluster, 30000, &error); /* or no key has an owner */
  if (failed) {
    fprintf(stderr, "%s\n", seafoam_error_message(error));
  }
  failed = failed || !serve(cluster, self, events, events_fd);
  seafoam_cluster_leave(cluster, 5000, NULL); /* the others see LEFT, not a crash */
  seafoam_error_free(error);
  seafoam_node_free(self);
  seafoam_events_free(events);
  seafoam_cluster_free(cluster);
  seafoam_config_free(config);
  return failed;
}
