// The role `caller`.
#ifndef CALLER_HPP
#define CALLER_HPP

#include "agent.hpp"

inline void run_caller(const std::string& name, const std::string& call,
                       const std::string& payload) {
  const seafoam::Cluster cluster;
  const seafoam::Group group = cluster.group(name);
  try {
    group.ready(2);
    if (call == "request") {
      group.request("callee", payload, seafoam::forever);
    } else if (call == "stream") {
      for (auto parts = group.stream("callee", payload, seafoam::forever); parts.next();) {
        say("part");
      }
    } else {
      for (const seafoam::Event& answer : group.ask(payload, seafoam::forever)) {
        if (const auto error = answer.error()) {
          throw *error;
        }
      }
    }
    say("end ok");
  } catch (const seafoam::Error& error) {
    say("end ", error.code(), ' ', error.is_member_gone());
  }
}

#endif
