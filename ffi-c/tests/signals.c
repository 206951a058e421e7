/* The application's signals: no thread of the library takes them, and callbacks get its mask. */
#include <glob.h>
#include <signal.h>
#include <unistd.h>

#include "waiting.h"

static void check_mask(void* latch, const seafoam_event*) {
  sigset_t mask;
  CHECK(pthread_sigmask(SIG_BLOCK, NULL, &mask) == 0);
  CHECK(sigismember(&mask, SIGUSR2) && !sigismember(&mask, SIGTERM));
  latch_up(latch);
}

/* Counts the threads that can take SIGTERM. Only Linux shows them. */
static int takers(void) {
  glob_t tasks;
  int count = 0;
  if (glob("/proc/self/task/*/status", 0, NULL, &tasks) != 0) {
    return 0;
  }
  for (size_t index = 0; index < tasks.gl_pathc; index++) {
    FILE* status = fopen(tasks.gl_pathv[index], "r");
    char line[256];
    unsigned long long blocked = 0;
    while (status != NULL && fgets(line, sizeof line, status) != NULL) {
      count += sscanf(line, "SigBlk: %llx", &blocked) == 1 && !(blocked >> (SIGTERM - 1) & 1);
    }
    CHECK(status == NULL || fclose(status) == 0);
  }
  globfree(&tasks);
  return count;
}

static void callbacks_get_the_mask_and_idle_threads_block_signals(void) {
  static struct latch called = LATCH;
  sigset_t own;
  sigemptyset(&own);
  sigaddset(&own, SIGUSR2);
  REQUIRE(pthread_sigmask(SIG_SETMASK, &own, NULL) == 0);
  seafoam_config* config = test_config("signals", "a", "");
  set_key(config, "admin_address", "127.0.0.1:0");
  seafoam_cluster* cluster = start_with(config);
  seafoam_callback* callback = NULL;
  MUST_WORK(seafoam_cluster_on_event(cluster, 0, check_mask, &called, NULL, &callback, &error));
  WORKS(seafoam_cluster_send(cluster, "a", "x", 1, &error));
  CHECK(latch_wait(&called, 1));
  int waited = 0;
  for (; takers() > 1 && waited < DEADLINE; waited += 10) {
    usleep(10000);
  }
  CHECK(waited < DEADLINE);
  struct sigaction action;
  CHECK(sigaction(SIGTERM, NULL, &action) == 0 && action.sa_handler == SIG_DFL);
  seafoam_callback_remove(callback);
  seafoam_cluster_free(cluster);
}

int main(void) {
  RUN(callbacks_get_the_mask_and_idle_threads_block_signals);
  return REPORT();
}
