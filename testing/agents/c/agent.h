/* What all roles use. */
#ifndef AGENT_H
#define AGENT_H

#include <seafoam.h>

extern seafoam_cluster* cluster;

/* Exits if a call has failed. */
void must(seafoam_code code);

bool is(const char* word, const char* other);

/* Starts `cluster` with the settings of the environment. */
void start_node(void);

/* Each role returns the exit code. */
int run_member(void);
int run_listener(const char* way);
int run_caller(const char* name, const char* call, const char* payload);
int run_holder(char** arguments);
int run_nested(char** arguments);

#endif
