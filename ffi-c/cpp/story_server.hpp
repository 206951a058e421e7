// The handler of the step `serve` (testing/scenarios/README.md), on a thread of its own.
#ifndef SEAFOAM_STORY_SERVER_HPP
#define SEAFOAM_STORY_SERVER_HPP

#include <condition_variable>
#include <future>
#include <map>
#include <mutex>
#include <stdexcept>

#include "seafoam.hpp"

/// Its cluster must be closed before it is destroyed.
class StoryServer {
public:
  StoryServer(const seafoam::Group& group, seafoam::Millis deadline) : deadline_(deadline) {
    seafoam::Handlers handlers;
    handlers.any_request = [this](const seafoam::Request& request) { return handle(request); };
    serving_ = std::async(std::launch::async, [&group, handlers] { group.serve(handlers); });
  }
  ~StoryServer() { release(); }

  void release() { note(released, "yes"); }

  /// Returns whether the handler of this payload reaches the state in time.
  bool reaches(std::string_view payload, std::string_view state) {
    std::unique_lock lock(mutex_);
    const std::string& current = states_.try_emplace(std::string(payload), "none").first->second;
    return changed_.wait_for(lock, deadline_, [&] { return current == state; });
  }

private:
  static constexpr const char* released = "is released";

  void note(std::string_view payload, const char* state) {
    const std::lock_guard lock(mutex_);
    states_[std::string(payload)] = state;
    changed_.notify_all();
  }

  std::string handle(const seafoam::Request& request) {
    const auto end = [&] { note(request.bytes(), request.is_cancelled() ? "stopped" : "ended"); };
    note(request.bytes(), "begun");
    try {
      std::string response = follow(request);
      end();
      return response;
    } catch (...) {
      end();
      throw;
    }
  }

  std::string follow(const seafoam::Request& request) {
    const std::string_view script = request.bytes();
    request.set_response_headers(request.headers());
    if (script == "wait") {
      request.wait_cancelled(deadline_);
    } else if (script == "hold") {
      reaches(released, "yes");
      return "held";
    } else if (script == "drip") {
      request.send_part("1");
      reaches(released, "yes");
      request.send_part({});
      return "3";
    } else if (script == "break") {
      request.send_part("1");
      throw std::runtime_error("broken");
    } else if (script == "reject") {
      throw seafoam::Error::application(-404, "no such order");
    } else if (script == "time") {
      const auto millis = request.remaining().value_or(seafoam::Millis(0)).count();
      return millis > 3'000'000 && millis <= 3'600'000 ? "hour" : "other";
    } else if (script == "flood") {
      const std::string large(16384, 'x');
      for (int i = 0; i < 4096; i++) {
        request.send_part(large);
      }
      return "";
    }
    return std::string(script);
  }

  seafoam::Millis deadline_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::map<std::string, std::string> states_;
  std::future<void> serving_; // last, because its destructor waits for the handlers
};

#endif
