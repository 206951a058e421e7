/* The options of the sequence, and its nodes. `sequence.py` sets the environment variables. */
#pragma once

#include <stdatomic.h>

#include <seafoam.h>

enum { NODES = 3, NAME_BYTES = 32 };
/* Longer than any sequence, so that only a release frees a lock. */
enum { LONG_LEASE_MILLIS = 300000 };

typedef struct Node {
  char name[NAME_BYTES];
  seafoam_cluster* cluster;
  seafoam_group* group;
  seafoam_events* group_events;
  _Atomic(seafoam_callback*) callback;
  atomic_bool is_ending, is_replaced, is_served, has_callbacks;
  struct Node* earlier;
} Node;

/* A node that stays open, and checks that the others release what they have abandoned. */
extern seafoam_cluster* observer;
/* The nodes that the callers use at present. */
extern _Atomic(Node*) nodes[NODES];
/* The list of all nodes. They are freed only at the end, because any thread may still use them. */
extern _Atomic(Node*) latest_node;
/* No further random call starts. */
extern atomic_bool is_ending;

/* Returns the number in an environment variable. */
int option(const char* name);
bool option_is(const char* name, const char* value);
int unique_number(void);

seafoam_cluster* start_observer(void);
Node* start_node(void);
/* Frees the handles of all nodes, in an order that depends on the node. */
void free_nodes(void);
