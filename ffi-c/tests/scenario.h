/* The list of scenarios (testing/scenarios/README.md) as C and C++ see it: scenarios.py makes
 * tables of this form out of it. Lists of texts end with NULL; what a step does not have is NULL or
 * -1. */
#ifndef SEAFOAM_SCENARIO_H
#define SEAFOAM_SCENARIO_H

#include <stddef.h>
#include <stdint.h>

#include "seafoam.h"

/* All nodes of a process share one engine thread. More stories at once delay it beyond their
 * leases. */
enum { AT_ONCE = 16 };

enum action {
  DO_START,
  DO_SUBSCRIBE,
  DO_AWAIT,
  DO_READY,
  DO_HEALTHY,
  DO_BROADCAST,
  DO_RECEIPT,
  DO_JOIN,
  DO_OWNERS,
  DO_SET_META,
  DO_META,
  DO_IS_VALID,
  DO_LEADER,
  DO_TRANSFER,
  DO_SET_LIGHTHOUSES,
  DO_SEND,
  DO_JOIN_GROUP,
  DO_PUBLISH,
  DO_POST,
  DO_SUBSCRIBE_SUBJECT,
  DO_UNSUBSCRIBE_SUBJECT,
  DO_ANNOUNCE,
  DO_WITHDRAW,
  DO_PRESENCE,
  DO_WATCH_PRESENCE,
  DO_UNWATCH_PRESENCE,
  DO_OWNER,
  DO_REQUEST,
  DO_ANSWER,
  DO_ASK,
  DO_SERVE,
  DO_HANDLER,
  DO_RELEASE,
  DO_STREAM,
  DO_PARTS,
  DO_CANCEL,
  DO_REPLY,
  DO_REFUSE,
  DO_GROUP_OWNERS,
  DO_SET_MAX_REQUESTS,
  DO_SET_STATE_INTERVAL,
  DO_SET_WEIGHT,
  DO_SHARE,
  DO_SHARE_EXCLUSIVELY,
  DO_TOKEN,
  DO_LEAVE_GROUP,
  DO_LEAD,
  DO_LEADS,
  DO_STEP_DOWN,
  DO_CLAIM,
  DO_RUN_TASK,
  DO_TRY_LOCK,
  DO_LOCK,
  DO_LOSE_LOCK,
  DO_LOSE_TRY_LOCK,
  DO_FIND_TASK,
  DO_SET_TAGS,
  DO_LEAVE,
  DO_CLOSE,
  DO_FLUSH,
  DO_SET,
  DO_ADD_NODE,
  DO_REMOVE_NODE,
  DO_FORGET,
  DO_PING_NODE,
  DO_UPDATE_NODE_STATUS,
  DO_CALL,
  DO_OPEN_MAP, /* this and all later ones are about maps */
  DO_MAPS,
  DO_MAP_SET,
  DO_MAP_GET,
  DO_MAP_TOUCH,
  DO_MAP_SCAN,
  DO_MAP_PEEK,
  DO_MAP_ENTRIES,
  DO_MAP_DELETE,
  DO_MAP_ADD,
  DO_MAP_WATCH
};

struct setting {
  const char* key;
  const char* value;
};

struct step {
  enum action action;
  const char* node;   /* the label of the node that makes the call */
  const char* stream; /* `on` or `as` */
  const char* text;   /* `line`, `target`, `address`, `call`, `key`, `group`, `job` or `map` */
  const char* value;  /* `value`, `reason`, `target` of add_node and owner, `as` beside `on` */
  const char* const* texts; /* `join`, `keys` or `entries` */
  const char* const* names;
  const char* const* missing;
  const char* const* to;
  const char* subject;
  const char* const* headers;     /* each name, and then its value */
  const struct setting* settings; /* all that a start sets, in order, or tags; ends with NULL */
  const char* payload; /* `filled` if the step says how long it is; ends with a zero otherwise */
  size_t payload_length;
  uint32_t kinds;
  int status;
  int flag;        /* `initial`, `shares_state`, `held`, `valid`, `evict` or `nearest_first` */
  bool only_sends; /* `reads` is false */
  uint8_t weight;  /* or 1 */
  bool disk;
  int64_t number; /* `members`, `capacity`, `winners` or `amount` */
  int64_t within_millis;
  uint64_t remember_millis;
  const char* above;
  const char* if_version;
  uint64_t ttl_millis; /* or 0 */
  uint64_t max_bytes;  /* or 0 */
  bool copy;
  seafoam_code error;      /* SEAFOAM_OK where the step must not fail */
  const char* const* says; /* what its message contains */
};

struct expectation {
  const char* stream;
  const char* const* lines;
};

struct scenario {
  const char* name;
  const struct step* steps;
  size_t step_count;
  const struct expectation* expectations; /* ends with a stream of NULL */
  const char* const* const* same;         /* groups of streams, or NULL; ends with NULL */
};

struct normalisation {
  const char* what;
  const char* const* lines;
  const char* const* gives;
};

#endif
