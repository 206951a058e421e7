/* The log: the loggers of the process and of clusters, the threshold, and calls from inside a
 * logger. */
#include "waiting.h"

struct notes {
  struct latch lines;
  struct latch drops;
  seafoam_level level;
  char line[200];
};

#define NOTES {LATCH, LATCH, -1, ""}

static void dropped(void* user_data) {
  latch_up(&((struct notes*)user_data)->drops);
}

static void note(void* user_data, seafoam_level level, const char* line) {
  struct notes* notes = user_data;
  notes->level = level;
  snprintf(notes->line, sizeof notes->line, "%s", line);
  latch_up(&notes->lines);
}

static void install(seafoam_logger logger, struct notes* notes) {
  WORKS(seafoam_set_logger(logger, notes, dropped, &error));
}

static void restore(void) {
  WORKS(seafoam_set_logger(NULL, NULL, NULL, &error));
}

static void lines_reach_the_logger(void) {
  static struct notes notes = NOTES;
  install(note, &notes);
  WORKS(seafoam_log(SEAFOAM_LOG_WARN, "a line \xc3\xa4", &error));
  CHECK(latch_wait(&notes.lines, 1));
  seafoam_flush_log(DEADLINE);
  CHECK(notes.level == SEAFOAM_LOG_WARN && strcmp(notes.line, "a line \xc3\xa4") == 0);
  restore();
  CHECK(latch_count(&notes.drops) == 1);
}

static void lines_below_the_threshold_are_skipped(void) {
  static struct notes notes = NOTES;
  install(note, &notes);
  WORKS(seafoam_set_log_level(SEAFOAM_LOG_ERROR, &error));
  CHECK(seafoam_log_level() == SEAFOAM_LOG_ERROR);
  WORKS(seafoam_log(SEAFOAM_LOG_WARN, "too low", &error));
  WORKS(seafoam_log(SEAFOAM_LOG_ERROR, "enough", &error));
  CHECK(latch_wait(&notes.lines, 1));
  seafoam_flush_log(DEADLINE);
  CHECK(latch_count(&notes.lines) == 1 && strcmp(notes.line, "enough") == 0);
  WORKS(seafoam_set_log_level(SEAFOAM_LOG_INFO, &error));
  restore();
  CHECK(latch_count(&notes.drops) == 1);
}

static void a_new_logger_drops_the_old_one(void) {
  static struct notes first = NOTES, second = NOTES;
  install(note, &first);
  install(note, &second);
  CHECK(latch_count(&first.drops) == 1 && latch_count(&second.drops) == 0);
  WORKS(seafoam_log(SEAFOAM_LOG_WARN, "second", &error));
  CHECK(latch_wait(&second.lines, 1) && latch_count(&first.lines) == 0);
  restore();
  CHECK(latch_count(&second.drops) == 1);
  /* Without a logger there is nothing that could be called later: dropped at once. */
  static struct notes none = NOTES;
  install(NULL, &none);
  CHECK(latch_count(&none.drops) == 1);
}

static struct notes refused = NOTES;

static void note_and_call(void* user_data, seafoam_level level, const char* line) {
  if (strcmp(line, "first") == 0) {
    FAILS(SEAFOAM_BUSY, "cannot replace itself",
          seafoam_set_logger(note, &refused, dropped, &error));
    WORKS(seafoam_log(SEAFOAM_LOG_WARN, "from inside", &error));
    seafoam_flush_log(-1); /* returns at once instead of waiting for this call */
  }
  note(user_data, level, line);
}

static void calls_from_inside_the_logger_end(void) {
  static struct notes notes = NOTES;
  install(note_and_call, &notes);
  WORKS(seafoam_log(SEAFOAM_LOG_WARN, "first", &error));
  CHECK(latch_wait(&notes.lines, 2));
  seafoam_flush_log(DEADLINE);
  CHECK(strcmp(notes.line, "from inside") == 0);
  CHECK(latch_count(&refused.drops) == 1 && latch_count(&refused.lines) == 0);
  restore();
  CHECK(latch_count(&notes.drops) == 1);
}

static void drop_and_log(void* user_data) {
  CHECK(seafoam_log(SEAFOAM_LOG_ALL, "dropping", NULL) == SEAFOAM_OK);
  restore();
  dropped(user_data);
}

static void drop_may_call_the_library(void) {
  static struct notes notes = NOTES;
  WORKS(seafoam_set_logger(note, &notes, drop_and_log, &error));
  restore();
  CHECK(latch_count(&notes.drops) == 1);
}

/* What a cluster has logged, and which of it was not its own. */
struct own {
  struct latch lines, foreign, drops;
  const char *cluster, *node;
};

static void drop_own(void* user_data) {
  latch_up(&((struct own*)user_data)->drops);
}

static void note_own(void* user_data, seafoam_level level, const char* cluster, const char* node,
                     const char* line) {
  struct own* own = user_data;
  const bool mine = strcmp(cluster, own->cluster) == 0 && strcmp(node, own->node) == 0;
  latch_up(mine && level == SEAFOAM_LOG_INFO && strstr(line, ": listens on ") != NULL
               ? &own->lines
               : &own->foreign);
}

static void each_cluster_can_have_its_own_logger(void) {
  static struct own all[] = {{LATCH, LATCH, LATCH, "own-north", "north"},
                             {LATCH, LATCH, LATCH, "own-south", "south"}};
  static struct notes common = NOTES;
  seafoam_cluster* clusters[2] = {NULL, NULL};
  install(note, &common);
  for (int i = 0; i < 2; i++) {
    seafoam_config* config = test_config("own", all[i].node, "");
    set_key(config, "cluster_name", all[i].cluster);
    set_key(config, "log_level", "info");
    MUST_WORK(seafoam_cluster_prepare(config, &clusters[i], &error));
    seafoam_config_free(config);
    WORKS(seafoam_cluster_set_logger(clusters[i], note_own, &all[i], drop_own, &error));
    WORKS(seafoam_cluster_start_prepared(clusters[i], &error));
  }
  for (int i = 0; i < 2; i++) {
    CHECK(latch_wait(&all[i].lines, 1));
    seafoam_cluster_free(clusters[i]);
    CHECK(latch_wait(&all[i].drops, 1)); /* after the last line */
    CHECK(latch_count(&all[i].lines) == 1 && latch_count(&all[i].foreign) == 0);
  }
  restore();
  CHECK(latch_count(&common.lines) == 0);
}

int main(void) {
  RUN(each_cluster_can_have_its_own_logger);
  RUN(lines_reach_the_logger);
  RUN(lines_below_the_threshold_are_skipped);
  RUN(a_new_logger_drops_the_old_one);
  RUN(calls_from_inside_the_logger_end);
  RUN(drop_may_call_the_library);
  return REPORT();
}
