// A crawler: its processes share feeds, and each feed is polled by one of them. Configuration:
// SEAFOAM_* for the cluster, PG* for the database. ../README.md explains the program.
#include <csignal>
#include <fstream>
#include <iostream>
#include <libpq-fe.h>
#include <memory>
#include <sstream>
#include <stdexcept>
#include <string>
#include <vector>

#include <seafoam.hpp>

using Database = std::unique_ptr<PGconn, decltype(&PQfinish)>;
using Result = std::unique_ptr<PGresult, decltype(&PQclear)>;

static const seafoam::Millis interval{200}; // between two polls of a feed
// This writes the token before it reads. From then on, the row refuses earlier processes.
static const char* const take =
    "UPDATE feed SET token = $1 WHERE name = $2 AND token <= $1 RETURNING polls + 1";
static const char* const write_fenced =
    "UPDATE feed SET polls = $3, content = $4 WHERE name = $2 AND token = $1";

static volatile std::sig_atomic_t is_ending = 0;

/// Runs a statement with these values as $1, $2 and so on.
static Result run(const Database& database, const char* sql,
                  const std::vector<std::string>& values = {}) {
  std::vector<const char*> texts;
  for (const auto& value : values) {
    texts.push_back(value.c_str());
  }
  const int count = static_cast<int>(texts.size());
  Result done(PQexecParams(database.get(), sql, count, nullptr, texts.data(), nullptr, nullptr, 0),
              PQclear);
  const auto status = PQresultStatus(done.get());
  if (status != PGRES_COMMAND_OK && status != PGRES_TUPLES_OK) {
    throw std::runtime_error(PQerrorMessage(database.get()));
  }
  return done;
}

/// Returns what a feed contains. A real crawler sends an HTTP request.
static std::string fetch(const std::string& feed) {
  std::ostringstream content;
  content << std::ifstream(feed).rdbuf();
  return content.str();
}

/// Polls a feed once. Each write carries the fencing token of this process.
static void poll(const Database& database, const std::string& feed, std::uint64_t number) {
  const std::string token = std::to_string(number);
  const auto row = run(database, take, {token, feed});
  if (PQntuples(row.get()) == 1) {
    const std::string polls = PQgetvalue(row.get(), 0, 0);
    const auto done = run(database, write_fenced, {token, feed, polls, fetch(feed)});
    const bool is_written = std::string(PQcmdTuples(done.get())) == "1";
    std::cout << feed << ": " << (is_written ? "poll " + polls : "too late") << std::endl;
  }
}

/// Polls the feeds of this process in turns until it should end.
static void crawl(seafoam::Group& group, const Database& database,
                  const std::vector<std::string>& feeds) {
  while (is_ending == 0) {
    if (const auto event = group.events().next(interval)) {
      if (event->kind() == seafoam::EventKind::work) {
        // This thread polls nothing now, so other processes can have the removed feeds.
        group.reply(*event->id(), "");
      }
      continue;
    }
    for (const auto& feed : feeds) {
      if (const auto number = group.token(feed)) { // nothing for the feeds of other processes
        poll(database, feed, *number);
      }
    }
  }
}

/// Leaves the group, and confirms that the work has ended, so that others get the feeds at once.
static void finish(seafoam::Group& group) {
  group.leave();
  while (const auto event = group.events().next()) {
    if (event->kind() == seafoam::EventKind::work) {
      group.reply(*event->id(), "");
    } else if (event->kind() == seafoam::EventKind::closed) {
      break;
    }
  }
}

int main() try {
  std::signal(SIGTERM, [](int) { is_ending = 1; });
  std::signal(SIGINT, [](int) { is_ending = 1; });
  const Database database(PQconnectdb(""), PQfinish);
  const auto rows = run(database, "SELECT name FROM feed");
  std::vector<std::string> feeds;
  for (int at = 0; at < PQntuples(rows.get()); at++) {
    feeds.emplace_back(PQgetvalue(rows.get(), at, 0));
  }
  const seafoam::Cluster cluster{seafoam::Config()};
  seafoam::Group group = cluster.group("crawler");
  group.share_exclusively(feeds);
  crawl(group, database, feeds);
  finish(group);
  cluster.leave();
} catch (const std::exception& failure) {
  std::cerr << "crawler: " << failure.what() << '\n';
  return 1;
}
