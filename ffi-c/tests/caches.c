/* Cache invalidation: the arguments of the function, and the life of its data. */
#include "waiting.h"

struct cache {
  struct latch evicted, cleared, dropped;
};

static void remove_entry(void* data, const char* key, size_t length) {
  struct cache* cache = data;
  if (key == NULL) {
    latch_up(&cache->cleared);
  } else if (length == 3 && strcmp(key, "tea") == 0) {
    latch_up(&cache->evicted);
  }
}

static void drop_cache(void* data) {
  latch_up(&((struct cache*)data)->dropped);
}

static seafoam_invalidator* join(seafoam_cluster* cluster, const char* name, struct cache* cache) {
  seafoam_invalidator* invalidator = NULL;
  seafoam_code code =
      seafoam_invalidator_new(cluster, name, remove_entry, cache, drop_cache, &invalidator, NULL);
  CHECK(code == (invalidator == NULL ? SEAFOAM_INVALID_CONFIG : SEAFOAM_OK));
  return invalidator;
}

static void an_invalidation_reaches_both_caches(void) {
  struct pair pair = start_pair("caches");
  struct cache here = {LATCH, LATCH, LATCH}, there = {LATCH, LATCH, LATCH};
  CHECK(join(pair.a, "a b", &here) == NULL && latch_count(&here.dropped) == 1);
  seafoam_invalidator* writer = join(pair.a, "prices", &here);
  seafoam_invalidator* reader = join(pair.b, "prices", &there);
  CHECK(seafoam_invalidator_invalidate(writer, "teapot", 3, NULL) == SEAFOAM_OK);
  CHECK(latch_count(&here.evicted) == 1 && latch_wait(&there.evicted, 1));
  CHECK(seafoam_invalidator_invalidate(writer, "\xff", 1, NULL) == SEAFOAM_INVALID_CONFIG);
  CHECK(seafoam_invalidator_invalidate_all(writer, NULL) == SEAFOAM_OK);
  CHECK(latch_wait(&there.cleared, 1) && seafoam_invalidator_version(reader) == 2);
  seafoam_invalidator_free(reader);
  CHECK(latch_count(&there.cleared) == 2 && latch_count(&there.dropped) == 1);
  free_pair(pair);
  CHECK(seafoam_invalidator_invalidate_all(writer, NULL) == SEAFOAM_CLOSED);
  seafoam_invalidator_free(writer);
}

int main(void) {
  RUN(an_invalidation_reaches_both_caches);
  return REPORT();
}
