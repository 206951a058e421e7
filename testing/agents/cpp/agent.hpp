// What all roles use.
#ifndef AGENT_HPP
#define AGENT_HPP

#include <chrono>
#include <iostream>
#include <mutex>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

#include <seafoam.hpp>

using namespace std::chrono_literals;
using seafoam::EventKind;

/// The role, followed by its arguments.
using Arguments = std::vector<std::string>;

/// Guards all lines. A static one in the template would exist once for each instantiation.
inline std::mutex output;

/// Prints one line, without mixing it with those of other threads.
template <class... Parts> void say(const Parts&... parts) {
  const std::lock_guard lock(output);
  (std::cout << ... << parts) << std::endl;
}

#endif
