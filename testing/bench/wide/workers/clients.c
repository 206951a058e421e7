// Calls Redis with hiredis, and PostgreSQL with libpq: the baselines of C, C++ and Rust. Also
// relays bare packets, which is the least that a confirmed read costs.
#include <hiredis/hiredis.h>
#include <libpq-fe.h>
#include <netinet/in.h>
#include <pthread.h>
#include <unistd.h>

#include "protocol.h"

static const char* const STATEMENTS[] = {"first", "second"};

static redisContext* redis;
static PGconn* postgres;
static int statement_count;
static int relay_listener = -1;
static int next_relay = -1;

static void connect_redis(long) {
  redis = redisConnect("127.0.0.1", (int)size);
  expect(!redis->err, redis->errstr);
}

static redisReply* next_reply(int type) {
  redisReply* reply;
  expect(redisGetReply(redis, (void**)&reply) == REDIS_OK, redis->errstr);
  expect(reply->type == type, "wrong type of reply");
  return reply;
}

static void set(long number) {
  redisAppendCommand(redis, "SET %s %b", keys[number % MAP_KEYS], payload, size);
  freeReplyObject(next_reply(REDIS_REPLY_STATUS));
}

static void set_and_wait(long number) {
  redisAppendCommand(redis, "SET %s %b", keys[number % MAP_KEYS], payload, size);
  redisAppendCommand(redis, "WAIT 2 0");
  freeReplyObject(next_reply(REDIS_REPLY_STATUS));
  redisReply* replicas = next_reply(REDIS_REPLY_INTEGER);
  expect(replicas->integer == 2, "a replica is missing");
  freeReplyObject(replicas);
}

static void get(long number) {
  redisAppendCommand(redis, "GET %s", keys[number % MAP_KEYS]);
  redisReply* value = next_reply(REDIS_REPLY_STRING);
  expect(is_payload(value->str, value->len), "wrong value");
  freeReplyObject(value);
}

static void prepare(long) {
  if (postgres) {
    PQclear(PQexec(postgres, "DEALLOCATE ALL"));
  } else {
    postgres = PQconnectdb("");
  }
  char variable[32];
  snprintf(variable, sizeof variable, "WIDE_SQL_%zu", size);
  char* statements = strdup(getenv(variable));
  statement_count = 0;
  for (char* sql = strtok(statements, ";"); sql; sql = strtok(nullptr, ";")) {
    PQclear(PQprepare(postgres, STATEMENTS[statement_count++], sql, 1, nullptr));
  }
  free(statements);
}

static void execute(long number) {
  const char* name = name_of(number);
  for (int index = 0; index < statement_count; index++) {
    PGresult* rows = PQexecPrepared(postgres, STATEMENTS[index], 1, &name, nullptr, nullptr, 0);
    expect(PQntuples(rows) == 1, PQerrorMessage(postgres));
    PQclear(rows);
  }
}

// Returns a TCP socket that `attach` has bound or connected to the port `size` on loopback.
static int open_socket(typeof(connect) attach) {
  const struct sockaddr_in address = {
      .sin_family = AF_INET, .sin_port = htons(size), .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
  const int opened = socket(AF_INET, SOCK_STREAM, 0);
  expect(attach(opened, (const struct sockaddr*)&address, sizeof address) == 0, "no socket");
  return opened;
}

static void connect_relay(long) {
  next_relay = open_socket(connect);
}

static void ask_relay(long) {
  char byte = 0;
  expect(write(next_relay, &byte, 1) == 1 && read(next_relay, &byte, 1) == 1, "no response");
}

// Responds to each byte of one client, after the next relay has if there is one.
static void* relay(void*) {
  const int client = accept(relay_listener, nullptr, nullptr);
  for (char byte; read(client, &byte, 1) == 1;) {
    if (next_relay >= 0) {
      ask_relay(0);
    }
    expect(write(client, &byte, 1) == 1, "not sent");
  }
  return nullptr;
}

static void start_relay(long) {
  relay_listener = open_socket(bind);
  pthread_t thread;
  expect(listen(relay_listener, 1) == 0, "not listening");
  expect(pthread_create(&thread, nullptr, relay, nullptr) == 0, "no thread");
}

int main() {
  obey((Operation[]){
      {"redis.connect", connect_redis},
      {"redis.set", set},
      {"redis.wait", set_and_wait},
      {"redis.get", get},
      {"sql.prepare", prepare},
      {"sql", execute},
      {"relay.start", start_relay},
      {"relay.connect", connect_relay},
      {"relay.ask", ask_relay},
      {},
  });
}
