// Who leads: the calls, the events of leader and validity, and the idiom by scope and by functions.
#include <atomic>
#include <future>
#include <memory>
#include <thread>
#include <vector>

#include "nodes.hpp"

using namespace nodes;
using seafoam::Tenure;

static const std::string names = "abc";

// Nobody listens at the listed ports: the nodes find each other by their seed.
static std::vector<Cluster> lighthouses(const std::string& group, std::size_t count) {
  std::vector<Cluster> clusters;
  std::string list;
  for (std::size_t i = 0; i < count; i++) {
    list += (i == 0 ? "" : ",") + names.substr(i, 1) + "=127.0.0.1:" + std::to_string(i + 1);
  }
  for (std::size_t i = 0; i < count; i++) {
    const std::string seed(i == 0 ? "" : clusters[0].local_node().address());
    Config each = config(group, names.substr(i, 1), seed);
    each.set("lighthouses", list);
    clusters.emplace_back(each.leader_lease_millis(3000));
  }
  return clusters;
}

/// Which of them leads, by the event; its term goes to `term`.
static std::optional<std::size_t> leader_of(Events& events, std::uint64_t& term) {
  std::optional<std::size_t> found;
  const std::uint64_t above = term;
  tells(events, [&](const Event& event) {
    const auto leader = event.leader();
    if (event.kind() != EventKind::leader || !leader || event.term().value_or(0) <= above) {
      return false;
    }
    term = *event.term();
    found = names.find(leader->name());
    return true;
  });
  return found;
}

static void a_transfer_ends_a_tenure() {
  const auto nodes = lighthouses("hands-over", 2);
  Events events = everything(nodes[0]);
  std::uint64_t term = 0;
  const auto first = leader_of(events, term);
  REQUIRE(first);
  const Cluster& leader = nodes[*first];
  const auto lease = leader.lease();
  REQUIRE(lease);
  CHECK(lease->term == term && lease->remaining_millis <= 2950);
  CHECK(lease->term_quality == seafoam::TermQuality::durable);
  CHECK(nodes[0].leader().value().rank() == seafoam::NodeRank::leader);
  Tenure tenure = leader.leadership().next(check::deadline).value();
  CHECK(tenure.term() == term && tenure.is_held() && !tenure.wait_lost(Millis(0)));
  std::thread work([tenure = std::move(tenure)] {
    CHECK(tenure.wait_lost(check::deadline) && !tenure.is_held());
  });
  leader.transfer_leadership(names.substr(1 - *first, 1));
  work.join();
}

static void the_loss_of_lighthouses_ends_a_tenure_and_validity() {
  const auto nodes = lighthouses("cut", 3);
  Events events = everything(nodes[0]);
  std::uint64_t term = 0;
  const auto first = leader_of(events, term);
  REQUIRE(first);
  Events told = nodes[*first].events({}, std::nullopt, false);
  const Tenure tenure = nodes[*first].leadership().next(check::deadline).value();
  for (std::size_t i = 0; i < nodes.size(); i++) {
    if (i != *first) {
      nodes[i].close();
    }
  }
  CHECK(tenure.wait_lost(Millis(5000)) && !nodes[*first].is_leader());
  CHECK(tells(told, [](const Event& event) {
    return event.kind() == EventKind::leader && !event.leader();
  }));
  CHECK(tells(told, [](const Event& event) {
    const auto validity = event.validity();
    return validity && validity->state == seafoam::ValidityState::invalid &&
           validity->missing.size() == 2;
  }));
  CHECK(!nodes[*first].is_valid());
}

static void a_scope_resigns_only_its_own_tenure() {
  const auto nodes = lighthouses("scope", 1);
  auto leadership = nodes[0].leadership();
  std::uint64_t term = 0;
  {
    const auto tenure = leadership.next(check::deadline);
    REQUIRE(tenure);
    term = tenure->term();
    CHECK(!leadership.next(Millis(0)));
  }
  CHECK(!nodes[0].is_leader());
  auto next = leadership.next(check::deadline);
  REQUIRE(next);
  CHECK(next->term() > term);
  Tenure moved = std::move(*next);
  next.reset();
  CHECK(moved.is_held());
  Tenure(nodes[0].raw(), term).resign();
  CHECK(moved.is_held());
  moved.keep();
  CHECK(nodes[0].is_leader());
  nodes[0].close();
  THROWS(closed, "closed", leadership.next(check::deadline));
}

static void elected_and_lost_are_called_alternately() {
  const auto nodes = lighthouses("turns", 1);
  check::Latch elected, lost, freed;
  const std::shared_ptr<int> held(new int(0), [&](const int* value) {
    delete value;
    freed.up();
  });
  std::uint64_t term = 0;
  auto handle = nodes[0].on_leadership(
      [&, copy = held](const seafoam::Lease& lease) {
        CHECK(lease.term > term);
        term = lease.term;
        elected.up();
        throw std::runtime_error("expected, and survived");
      },
      [&](std::uint64_t over) {
        CHECK(over == term);
        lost.up();
      });
  CHECK(elected.wait(1));
  nodes[0].resign();
  CHECK(lost.wait(1) && elected.wait(2));
  handle.remove();
  CHECK(held.use_count() == 1 && nodes[0].is_leader());
  const auto later = nodes[0].on_leadership([&](const seafoam::Lease&) { elected.up(); },
                                            [&](std::uint64_t) { lost.up(); });
  CHECK(elected.wait(3));
  nodes[0].close();
  CHECK(lost.count() == 2);
}

static void leadership_is_refused_without_a_leader_or_a_function() {
  const Cluster plain(config("plain", "a").fallback(true));
  THROWS(not_valid, "can never lead", plain.leadership().next(check::deadline));
  THROWS(not_valid, "can never lead",
         plain.on_leadership([](const seafoam::Lease&) {}, [](std::uint64_t) {}));
  THROWS(invalid_config, "function", plain.on_leadership(nullptr, [](std::uint64_t) {}));
}

static void a_tenure_of_a_job_ends_with_its_scope() {
  const auto nodes = lighthouses("job", 1);
  const seafoam::Job job = nodes[0].job(std::string("mailer")); // the name is copied
  check::Latch elected, lost;
  {
    auto first = job.leadership().next(check::deadline);
    REQUIRE(first.has_value());
    const auto handle = job.on_leadership([&](const seafoam::Lease&) { elected.up(); },
                                          [&](std::uint64_t) { lost.up(); });
    {
      const Tenure moved = std::move(*first);
      first.reset();
      CHECK(moved.is_held() && !moved.wait_lost(Millis(0)));
      CHECK(elected.count() == 0); // the second call for a job waits for the first one
    }
    CHECK(elected.wait(1));
  }
  THROWS(invalid_config, "two words", nodes[0].job("two words"));
  THROWS(invalid_config, "NUL", nodes[0].claim(std::string("a\0b", 3), seafoam::remember_forever));
  THROWS(invalid_config, "remember", nodes[0].claim("nightly", Millis(-1)));
}

static void leaving_waits_for_a_tenure_that_has_moved_to_another_thread() {
  const auto nodes = lighthouses("waits-for-work", 1);
  std::optional<Tenure> obtained = nodes[0].job("mailer").leadership().next(Millis(20000));
  REQUIRE(obtained);
  std::promise<bool> began;
  std::atomic<bool> has_stopped{false};
  std::thread worker([&, tenure = std::move(*obtained)] {
    began.set_value(tenure.is_held());
    while (tenure.is_held()) {
      std::this_thread::sleep_for(Millis(5));
    }
    std::this_thread::sleep_for(Millis(300)); // the last step
    has_stopped = true;
  });
  CHECK(began.get_future().get());
  nodes[0].leave();
  CHECK(has_stopped);
  worker.join();
}

static void leaving_waits_neither_for_its_own_function_nor_for_a_kept_tenure() {
  Config settings = config("leaves-inside", "a", "");
  settings.set("lighthouses", "a=127.0.0.1:1");
  settings.set("work_timeout_millis", "600000");
  const Cluster node(settings.leader_lease_millis(3000));
  node.job("kept").leadership().next(check::deadline).value().keep();
  auto called = std::async(std::launch::async, [&] {
    node.run_as_leader([&](const seafoam::Run& run) {
      seafoam_run_cancel(run.raw());
      node.lock("inner", [&](const seafoam::Lock& lock) {
        node.leave();
        CHECK(lock.is_held());
      });
    });
  });
  CHECK(called.wait_for(check::deadline) == std::future_status::ready);
  node.close();
}

static void a_stop_token_ends_a_job_and_the_wait_for_it() {
  Config settings = config("stop-token", "a", "");
  settings.set("lighthouses", "a=127.0.0.1:1");
  const Cluster node(settings.leader_lease_millis(3000));
  std::promise<void> begun;
  bool has_seen_stop = false;
  const auto work = [&](const seafoam::Run& run) {
    CHECK(run.is_held() && !run.wait_lost(Millis(1)));
    begun.set_value();
    has_seen_stop = run.wait_lost(check::deadline) && !run.is_held();
  };
  const auto lead = [&](const std::stop_token& stop) {
    node.run_as_leader(work, "mailer", {}, stop);
  };
  {
    const std::jthread holder(lead);
    CHECK(begun.get_future().wait_for(check::deadline) == std::future_status::ready);
    const std::jthread waiter(lead);
  }
  CHECK(has_seen_stop);
  CHECK(node.job("mailer").leadership().next(check::deadline).has_value());
}

static Cluster alone(const std::string& group) {
  Config settings = config(group, "a", "");
  settings.set("arbiter", "in-process");
  return Cluster(settings.leader_lease_millis(600000));
}

static void the_lead_moves_when_the_last_of_its_tenures_has_ended() {
  const Cluster node = alone("shares-lead");
  Tenure first = node.leadership().next(check::deadline).value();
  node.leadership().next(check::deadline).value().resign();
  CHECK(!first.is_held() && !node.leadership().next(Millis(1000)));
  first.resign();
  CHECK(node.leadership().next(check::deadline).value().term() > first.term());
}

static void a_task_that_has_seen_the_end_of_its_job_fails() {
  const Cluster node = alone("sees-end");
  const Tenure job = node.job("mailer").leadership().next(check::deadline).value();
  const auto succeeds = [&](auto task) {
    try {
      return node.run_task("report", std::nullopt, [&](const seafoam::Run&) { task(); });
    } catch (const seafoam::Error& error) {
      CHECK(error.code() == seafoam::ErrorCode::not_leader);
      return false;
    }
  };
  CHECK(succeeds([&] { CHECK(job.is_held() && !job.wait_lost(Millis(0))); }));
  CHECK(!succeeds([&] {
    seafoam_cluster_leadership_end(node.raw(), "mailer", job.term(), false, nullptr);
    CHECK(job.wait_lost(check::deadline));
  }));
  CHECK(!succeeds([&] { CHECK(!job.is_held()); }));
  CHECK(succeeds([] {}));
}

int main() {
  RUN(the_lead_moves_when_the_last_of_its_tenures_has_ended);
  RUN(a_task_that_has_seen_the_end_of_its_job_fails);
  RUN(a_transfer_ends_a_tenure);
  RUN(the_loss_of_lighthouses_ends_a_tenure_and_validity);
  RUN(a_scope_resigns_only_its_own_tenure);
  RUN(elected_and_lost_are_called_alternately);
  RUN(a_tenure_of_a_job_ends_with_its_scope);
  RUN(leaving_waits_for_a_tenure_that_has_moved_to_another_thread);
  RUN(leaving_waits_neither_for_its_own_function_nor_for_a_kept_tenure);
  RUN(a_stop_token_ends_a_job_and_the_wait_for_it);
  RUN(leadership_is_refused_without_a_leader_or_a_function);
  return check::report();
}
