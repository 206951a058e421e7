// The passages that the guides show.
#include <chrono>
#include <cstdint>
#include <iostream>
#include <string_view>

#include <seafoam.hpp>

// The functions of an application.
void send_mails(const seafoam::Tenure& tenure);
void send_invoices();
void send_report(const seafoam::Run& run);
bool migrate_one_step(std::uint64_t token);

void greet(const seafoam::Cluster& cluster) {
  // snippet group
  const auto group = cluster.group("greeters");
  group.ready();
  group.post("hello");
  seafoam::Handlers handlers;
  handlers.message = [](const seafoam::Node& sender, std::string_view bytes) {
    std::cout << sender.name() << ' ' << bytes << '\n';
  };
  group.serve(handlers);
  // end
}

void chat(const seafoam::Group& group) {
  // snippet subject
  group.subscribe("room.*");
  group.post_subject("room.lobby", "hello");
  seafoam::Handlers handlers;
  handlers.subject_message = [](const seafoam::Node&, auto subject, auto bytes) {
    std::cout << subject << ' ' << bytes << '\n';
  };
  group.serve(handlers);
  // end
}

void share(const seafoam::Group& group) {
  // snippet share
  group.share({"news", "sports", "weather"});
  seafoam::Handlers handlers;
  handlers.work = [](const auto& added, const auto& removed) {
    for (const auto& key : removed)
      std::cout << "stop " << key << '\n';
    for (const auto& key : added)
      std::cout << "start " << key << '\n';
  };
  group.serve(handlers);
  // end
}

void lead(const seafoam::Cluster& cluster) {
  // snippet job
  auto leadership = cluster.job("mailer").leadership(); // must not outlive the cluster
  while (auto tenure = leadership.next(seafoam::forever)) {
    send_mails(*tenure); // until tenure->wait_lost(...)
  } // each iteration resigns, unless the tenure is kept with keep()
  // end
}

void claim(const seafoam::Cluster& cluster) {
  // snippet claim
  if (cluster.claim("send invoices 2026-12", seafoam::remember_forever))
    send_invoices();
  // end
}

void report(const seafoam::Cluster& cluster, std::chrono::system_clock::time_point scheduled) {
  // snippet task
  seafoam::TaskOptions options;
  options.retries = 2;
  cluster.run_task("report", scheduled, send_report, options);
  // end
}

void upgrade(const seafoam::Cluster& cluster) {
  // snippet lock
  cluster.lock("migrate", [](const seafoam::Lock& lock) {
    for (bool is_done = false; !is_done && lock.is_held();) {
      is_done = migrate_one_step(lock.token());
    }
  });
  // end
}
