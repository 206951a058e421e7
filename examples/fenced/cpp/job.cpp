// A job that runs in one process of many, and whose late writes a database refuses. Configuration:
// SEAFOAM_* for the cluster, PG* for the database, JOB for the row. ../README.md says what it
// prints, and what PAUSE_BEFORE is for.
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <libpq-fe.h>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <seafoam.hpp>

using Database = std::unique_ptr<PGconn, decltype(&PQfinish)>;
using Result = std::unique_ptr<PGresult, decltype(&PQclear)>;

static const seafoam::Millis turn{50};

static void say(const char* event, std::uint64_t term) {
  std::cout << "{\"event\":\"" << event << "\",\"term\":" << term << "}" << std::endl;
}

/// Runs a statement with these values as $1, $2 and so on.
static Result run(const Database& database, const char* sql,
                  const std::vector<std::string>& values) {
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

/// Writes the term into the row, then returns what the row holds, or nothing if a later term is
/// there. From here on the database refuses writes of earlier terms. A row that was read before
/// could still be changed by the last leader.
static std::optional<std::int64_t> begin(const Database& database, std::uint64_t term) {
  const auto row =
      run(database, "UPDATE job SET fence = $1 WHERE name = $2 AND fence <= $1 RETURNING runs",
          {std::to_string(term), std::getenv("JOB")});
  if (PQntuples(row.get()) == 0) {
    return std::nullopt;
  }
  return std::stoll(PQgetvalue(row.get(), 0, 0));
}

/// Writes the result of one turn. Returns whether the row still has the term of this tenure.
static bool write_fenced(const Database& database, std::uint64_t term, std::int64_t runs) {
  const auto done = run(database, "UPDATE job SET runs = $1 WHERE name = $2 AND fence = $3",
                        {std::to_string(runs), std::getenv("JOB"), std::to_string(term)});
  return std::string(PQcmdTuples(done.get())) == "1";
}

/// Counts turns in the row for as long as this process leads.
static void lead(const seafoam::Tenure& tenure, const Database& database) {
  const char* pause_before = std::getenv("PAUSE_BEFORE");
  say("leads", tenure.term());
  const auto runs = begin(database, tenure.term());
  bool taken = runs.has_value();
  // This wait stands for the work of one turn.
  for (int writes = 1; taken && !tenure.wait_lost(turn); writes++) {
    if (pause_before != nullptr && writes == std::atoi(pause_before)) {
      // A full disk, a debugger or a busy host can stop the process at any moment, also here.
      std::raise(SIGSTOP);
    }
    taken = write_fenced(database, tenure.term(), *runs + writes);
    say(taken ? "wrote" : "refused", tenure.term());
  }
  say("ends", tenure.term());
}

int main() try {
  const Database database(PQconnectdb(""), PQfinish);
  if (PQstatus(database.get()) != CONNECTION_OK) {
    throw std::runtime_error(PQerrorMessage(database.get()));
  }
  const seafoam::Cluster cluster{seafoam::Config()};
  auto leadership = cluster.leadership();
  while (const auto tenure = leadership.next(seafoam::forever)) {
    lead(*tenure, database); // until tenure->wait_lost(...); the end of the turn gives it up
  }
} catch (const std::exception& failure) {
  std::cerr << "job: " << failure.what() << '\n';
  return 1;
}
