/* Calls that wait for other members, in a loop around poll. No thread blocks for them. */
#include <poll.h>

#include "two_nodes.h"

enum { PINGS = 3 };

static seafoam_error* error;

static void check(seafoam_code code) {
  must(code, error, "async");
}

int main(void) {
  seafoam_cluster* cluster = start("one", NULL);
  seafoam_cluster* other = start("other", cluster);
  check(seafoam_cluster_ready(cluster, 2, false, STORY_MILLIS, &error));

  /* snippet */
  seafoam_completions* queue = seafoam_completions_new();
  struct pollfd watched = {.events = POLLIN};
  check(seafoam_completions_fd(queue, &watched.fd, &error));
  seafoam_call* calls[PINGS];
  for (uint64_t tag = 0; tag < PINGS; tag++) {
    check(seafoam_cluster_ping_node_async(cluster, "other", &calls[tag], &error));
    check(seafoam_call_notify(calls[tag], queue, tag, &error));
  }
  int done = 0;
  while (done < PINGS && poll(&watched, 1, STORY_MILLIS) == 1) {
    uint64_t tag;
    while (seafoam_completions_next(queue, 0, &tag, NULL) == SEAFOAM_OK) {
      if (seafoam_call_poll(calls[tag], 0)) {
        double millis;
        check(seafoam_call_finish_double(calls[tag], &millis, &error));
        printf("ping %d took %.2f ms\n", ++done, millis);
        seafoam_call_free(calls[tag]);
      }
    }
  }
  /* end */

  seafoam_completions_free(queue);
  seafoam_cluster_free(other);
  seafoam_cluster_free(cluster);
  return done == PINGS ? 0 : 1;
}
