// Groups: messages of any size, requests with answers, shared state and shared work.
#include <filesystem>
#include <future>
#include <thread>

#include "nodes.hpp"

using namespace nodes;
using seafoam::Group;

/// Answers requests of `group` until it ends: with the payload twice, or with a refusal if it is
/// empty.
static void serve(Group& group) {
  for (const Event& event : group.events()) {
    if (event.kind() == EventKind::request) {
      const std::string bytes(event.bytes().value_or(""));
      const std::uint64_t id = event.id().value();
      bytes.empty() ? group.refuse(id, "nothing was asked") : group.reply(id, bytes + bytes);
    }
  }
}

static void members_exchange_messages_and_requests() {
  Pair pair("groups");
  Group a = pair.a.group("chat");
  Group b = pair.b.group("chat");
  a.ready(2, check::deadline);
  CHECK(a.members().size() == 2);
  const std::string large(200'000, 'x');
  const auto receipt = a.publish(large);
  CHECK(receipt.confirmed.size() == 1 && receipt.missing.empty());
  CHECK(a.publish("small", check::deadline).missing.empty());
  a.post("posted");
  a.send("b", "last", check::deadline);
  CHECK(tells(b.events(), [&](const Event& event) { return event.bytes() == large; }));
  for (const char* text : {"small", "posted", "last"}) {
    CHECK(tells(b.events(), [&](const Event& event) { return event.bytes() == text; }));
  }

  std::thread server([&] { serve(b); });
  CHECK(a.request("b", "tick", check::deadline) == "ticktick");
  THROWS(not_available, "nothing was asked", a.request("b", "", check::deadline));
  int answers = 0;
  for (const Event& event : a.ask("7", check::deadline)) {
    answers += event.kind() == EventKind::answer && event.bytes() == "77";
  }
  CHECK(answers == 1);
  b.leave();
  server.join();
  THROWS(closed, "left", b.publish("x"));
  a.count_failure();
  CHECK(pair.a.stats().get("group_failures") == 1);
}

static void a_sender_reaches_the_named_members() {
  Pair pair("group-sending");
  pair.a.ready();
  const Group a = pair.a.group_for_sending("chat");
  a.ready(check::deadline);
  CHECK(!a.owner("key"));
  Group b = pair.b.group("chat");
  a.ready(2, check::deadline);
  CHECK(a.owner("key").value().name() == "b");
  CHECK(a.publish_to({"a", "nobody"}, "lost").confirmed.empty());
  a.publish_to({"b"}, "1");
  CHECK(a.publish_to({"b"}, "2", check::deadline).confirmed.size() == 1);
  a.post_to({"b"}, "3");
  std::string received;
  CHECK(tells(b.events(), [&](const Event& event) {
    received += event.bytes().value_or("");
    return event.bytes() == "3";
  }));
  CHECK(received == "123");
}

static void share_passes_its_weight() {
  const Cluster cluster = start("group-work", "a");
  const Group group = cluster.group("feeds");
  THROWS(invalid_config, "weight 101", group.share({"feed"}, 101));
}

static void serve_calls_each_handler_and_survives_exceptions() {
  Pair pair("group-serve");
  const Group a = pair.a.group("chat", true), b = pair.b.group("chat", true);
  std::string seen, merged, members, keys;
  std::promise<void> has_key;
  seafoam::Handlers of_a, of_b;
  of_a.state = [] { return "state"; };
  of_b.merge = [&](const auto&, auto state) { merged = state; };
  of_b.member = [&](const auto& node, bool joined) { members += joined ? node.name() : ""; };
  of_b.message = [&](const auto&, auto bytes) { seen += bytes.at(0); };
  of_b.request = [](const auto& sender, auto bytes) {
    return bytes.empty() ? throw std::runtime_error("empty") : std::string(sender.name());
  };
  of_b.work = [&](const auto& added, const auto& removed) {
    keys += added.empty() ? "-" + removed.at(0) : "+" + added.at(0);
    if (keys == "+k") {
      has_key.set_value();
    }
  };
  std::thread first([&] { a.serve(of_a); }), second([&] { b.serve(of_b); });
  b.share({"k"});
  a.ready(2, check::deadline);
  b.ready(2, check::deadline);
  for (const char* text : {"1", "", "2"}) {
    a.post(text);
  }
  CHECK(a.request("b", "who", check::deadline) == "a");
  THROWS(not_available, "empty", a.request("b", "", check::deadline));
  CHECK(has_key.get_future().wait_for(check::deadline) == std::future_status::ready);
  b.leave();
  second.join();
  a.leave();
  first.join();
  CHECK(seen == "12" && merged == "state" && members == "a" && keys == "+k-k");
  CHECK(pair.b.stats().get("group_failures") == 2);
}

static void serve_calls_the_handlers_of_subjects_and_presence() {
  Pair pair("group-subjects");
  const Group a = pair.a.group("chat"), b = pair.b.group("chat");
  a.ready(2, check::deadline);
  b.subscribe("room.*");
  b.watch_presence("room.*");
  std::string messages, entries;
  seafoam::Handlers handlers;
  handlers.subject_message = [&](const seafoam::Node& sender, std::string_view subject,
                                 std::string_view bytes) {
    messages.append(sender.name()).append(subject).append(bytes);
  };
  handlers.subject_request = [](const seafoam::Node&, std::string_view subject,
                                std::string_view bytes) {
    return std::string(subject).append(bytes);
  };
  handlers.presence = [&](const seafoam::PresenceEntry& entry, bool joined) {
    entries += entry.subject + (joined ? "+" : "-") + entry.key + entry.value;
  };
  std::thread server([&] { b.serve(handlers); });
  b.announce("room.1", "bob", "=1");
  a.post_subject("room.2", "!");
  CHECK(a.request_subject("room.3", "?", check::deadline) == "room.3?");
  THROWS(invalid_config, "subject", a.post_subject(std::string_view("room\0.1", 7), ""));
  b.leave();
  server.join();
  CHECK(messages == "aroom.2!" && entries.starts_with("room.1+bob=1"));
}

static void a_loop_over_parts_ends_only_if_the_response_is_complete() {
  Pair pair("group-stream");
  const Group a = pair.a.group("chat"), b = pair.b.group("chat");
  seafoam::Handlers handlers;
  handlers.any_request = [](const seafoam::Request& request) {
    request.send_part(request.sender().name());
    return request.bytes() == "wait" && request.wait_cancelled(check::deadline) ? "" : "!";
  };
  std::thread server([&] { b.serve(handlers); });
  a.ready(2, check::deadline);
  std::string all;
  for (const std::string_view part : a.stream("b", {}, check::deadline)) {
    all += part;
  }
  CHECK(all == "a!");
  seafoam::Parts parts = a.stream("b", "wait", check::deadline);
  CHECK(parts.next() == "a");
  std::thread canceller([&] { parts.cancel(); });
  THROWS(closed, "cancelled", parts.next());
  THROWS(closed, "cancelled", parts.begin());
  canceller.join();
  b.leave();
  server.join();
}

template <class Option>
constexpr bool is_option = requires(const Cluster& cluster) { cluster.group("a", Option{}); };
static_assert(is_option<bool> && is_option<seafoam::GroupOptions> && !is_option<int>);

static void a_jthread_stops_serve_and_bytes_are_payloads() {
  Pair pair("groups-jthread");
  const Group a = pair.a.group("chat", {.weight = 0});
  const Group b = pair.b.group("chat");
  a.ready(2, check::deadline);
  CHECK(a.owners("key", 2).size() == 1);
  const auto echo = [](const seafoam::Request& request) { return std::string(request.bytes()); };
  const std::jthread server(
      [&](const std::stop_token& stop) { b.serve({.any_request = echo}, stop); });
  const std::vector bytes{std::byte{'o'}, std::byte{'k'}};
  CHECK(a.request("b", bytes, check::deadline) == "ok");
  CHECK(a.request("b", std::span(bytes).first(1), check::deadline) == "o");
}

static void the_sender_has_its_verified_identity() {
  const auto files = std::filesystem::temp_directory_path() / group_name("tls");
  const std::string certificate = files / "crt", key = files / "key";
  std::filesystem::create_directory(files);
  const std::string command = "openssl req -x509 -config /dev/null -noenc -newkey ed25519 -subj "
                              "/CN=a -addext subjectAltName=DNS:shop.example 2>/dev/null -keyout ";
  CHECK(std::system((command + key + " -out " + certificate).c_str()) == 0);
  Config own = config("tls", "a");
  own.tls_cert_file(certificate).tls_key_file(key).tls_ca_file(certificate);
  own.set("tls_members", "shop.example");
  const Cluster cluster(own);
  const Group group = cluster.group("chat");
  const auto who = [](const seafoam::Request& request) {
    return std::string(request.sender().tls_identity().value_or("nobody"));
  };
  const std::jthread server(
      [&](const std::stop_token& stop) { group.serve({.any_request = who}, stop); });
  CHECK(group.request("a", "who", check::deadline) == "shop.example");
  CHECK(!cluster.local_node().tls_identity());
  std::filesystem::remove_all(files);
}

int main() {
  RUN(the_sender_has_its_verified_identity);
  RUN(a_jthread_stops_serve_and_bytes_are_payloads);
  RUN(a_loop_over_parts_ends_only_if_the_response_is_complete);
  RUN(serve_calls_the_handlers_of_subjects_and_presence);
  RUN(serve_calls_each_handler_and_survives_exceptions);
  RUN(members_exchange_messages_and_requests);
  RUN(a_sender_reaches_the_named_members);
  RUN(share_passes_its_weight);
  return check::report();
}
