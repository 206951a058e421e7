// Plays the list of scenarios (testing/scenarios/README.md): every stream must have exactly the
// lines that are written there. Several run side by side.
#include <algorithm>
#include <deque>
#include <filesystem>
#include <future>
#include <iomanip>
#include <map>
#include <ranges>
#include <sstream>
#include <thread>

#include "nodes.hpp"
#include "scenarios_table.h"
#include "story_server.hpp"

using namespace nodes;

namespace {

using Lines = std::vector<std::string>;

/// What is wrong with a run. One where a line did not come proves nothing in a control.
struct Wrong {
  std::string what;
  bool line_missing = false;
};

template <class... Parts> std::string text_of(const Parts&... parts) {
  std::ostringstream text;
  (text << ... << parts);
  return text.str();
}

std::string joined(const Lines& lines, const char* separator = ", ") {
  std::string all;
  for (const std::string& line : lines) {
    all += (all.empty() ? "" : separator) + line;
  }
  return all;
}

Lines lines_of(const char* const* texts) {
  Lines lines;
  for (; texts != nullptr && *texts != nullptr; texts++) {
    lines.emplace_back(*texts);
  }
  return lines;
}

/// Bytes of a payload that are written in full.
constexpr std::size_t longest = 1024;

std::string digits_of(std::string_view bytes) {
  if (bytes.size() > longest) {
    return text_of(bytes.size(), " bytes");
  }
  std::ostringstream digits;
  digits << std::hex << std::setfill('0');
  for (const char byte : bytes) {
    digits << std::setw(2) << int{static_cast<unsigned char>(byte)};
  }
  return bytes.empty() ? "-" : digits.str();
}

/// The end of a line: the headers, or the sender in `lagged`.
std::string ending_of(const Event& event) {
  std::string ending;
  if (event.kind() == EventKind::lagged && event.sender()) {
    ending = text_of(' ', event.sender()->name());
  }
  for (const auto& [name, value] : event.headers()) {
    ending += text_of(ending.empty() ? ' ' : ',', name, '=', value);
  }
  return ending;
}

/// The event as the list writes it; none for kinds that it leaves out.
std::optional<std::string> line_of(const Event& event) {
  switch (event.kind()) {
  case EventKind::status:
    return text_of("status ", event.node()->name(), ' ', *event.previous(), '>', *event.status());
  case EventKind::broadcast:
    return text_of("broadcast ", event.origin()->name(), ' ', digits_of(*event.bytes()));
  case EventKind::message:
    return text_of("message ", event.sender()->name(), ' ', digits_of(*event.bytes()));
  case EventKind::request:
    return text_of("request ", event.sender()->name(), ' ', digits_of(*event.bytes()));
  case EventKind::subject_message:
  case EventKind::subject_request:
    return text_of(event.kind(), ' ', event.sender()->name(), ' ', *event.subject(), ' ',
                   digits_of(*event.bytes()));
  case EventKind::presence:
    return text_of("presence ", *event.key(), ' ', *event.subject(), ' ', event.node()->name(), ' ',
                   digits_of(*event.value()), event.joined().value() ? " joined" : " gone");
  case EventKind::answer:
    return event.error() ? text_of("answer ", event.node()->name(), ' ', event.error()->code())
                         : text_of("answer ", event.node()->name(), ' ', digits_of(*event.bytes()));
  case EventKind::state:
    return text_of("state ", event.node() ? event.node()->name() : "-", ' ',
                   digits_of(*event.bytes()));
  case EventKind::member:
    return text_of("member ", event.node()->name(), *event.joined() ? " joined" : " gone");
  case EventKind::node: {
    std::string tags;
    for (const auto& [name, value] : event.node()->tags()) {
      tags += (tags.empty() ? "" : ",") + name + "=" + value;
    }
    return text_of("node ", event.node()->name(), ' ', tags.empty() ? "-" : tags);
  }
  case EventKind::conflict:
    return text_of("conflict ", event.node()->name());
  case EventKind::datacenter:
    return text_of("datacenter ", static_cast<int>(*event.number()),
                   *event.lost() ? " lost" : " back");
  case EventKind::validity: {
    const seafoam::Validity now = *event.validity();
    const std::string lists = " " + joined(now.seen, ",") + " " + joined(now.missing, ",");
    return text_of("validity ", now.basis, ' ', now.state, ' ', now.needed,
                   now.state == seafoam::ValidityState::invalid ? lists : "");
  }
  case EventKind::leader:
    return text_of("leader ", event.leader() ? event.leader()->name() : "-");
  case EventKind::lagged:
    return text_of("lagged ", *event.missed());
  case EventKind::closed:
    return event.error() ? text_of("closed ", event.error()->code()) : "closed";
  default:
    return std::nullopt;
  }
}

/// Whom a line is about: `lagged` sorts before all names, `closed` behind them.
std::string subject_of(const std::string& line) {
  std::istringstream words(line);
  std::string kind, subject;
  words >> kind >> subject;
  return kind == "lagged" ? "!" : kind == "closed" ? "~" : subject;
}

/// Removes the lines that depend on timing, and groups the others by subject.
Lines normalised(const Lines& lines) {
  std::map<std::string, std::string> held;
  Lines kept;
  for (const std::string& line : lines) {
    std::istringstream words(line);
    std::string kind, name, previous, now;
    words >> kind >> name;
    if (kind == "validity" || kind == "leader") {
      continue;
    }
    if (kind != "status") {
      kept.push_back(line);
      continue;
    }
    std::getline(words >> std::ws, previous, '>');
    words >> now;
    const auto before = held.find(name);
    if (previous == "suspected" && before != held.end()) {
      previous = before->second;
      held.erase(before);
    }
    if (now == "suspected") {
      held[name] = previous;
    } else if (now != previous) {
      kept.push_back(text_of("status ", name, ' ', previous, '>', now));
    }
  }
  std::stable_sort(kept.begin(), kept.end(), [](const auto& left, const auto& right) {
    return subject_of(left) < subject_of(right);
  });
  return kept;
}

using Clock = std::chrono::steady_clock;

/// One subscription, what was read of it, and how far `await` has looked.
class Stream {
public:
  explicit Stream(Events events) : events_(std::move(events)) {}
  explicit Stream(seafoam::Group group) : group_(std::move(group)) {}

  const seafoam::Group& group() const { return group_.value(); }

  const Lines& lines() const { return lines_; }

  /// Id of the last event that the program can answer.
  std::uint64_t asked() const { return asked_; }

  /// Takes one event in; false where there was none.
  bool read(Millis timeout) {
    const auto event = (group_ ? group_->events() : *events_).next(timeout);
    if (!event) {
      return false;
    }
    asked_ = event->id().value_or(asked_);
    for (const auto& key : event->added().value_or(std::vector<std::string>())) {
      lines_.push_back(text_of("work ", key, " added"));
    }
    for (const auto& key : event->removed().value_or(std::vector<std::string>())) {
      lines_.push_back(text_of("work ", key, " removed"));
    }
    if (const auto line = line_of(*event)) {
      lines_.push_back(*line + ending_of(*event));
    }
    return true;
  }

  /// Reads until something holds; whether it does.
  template <class Done> bool until(Done done) {
    const auto end = Clock::now() + Millis(DEADLINE_MILLIS);
    while (!done()) {
      const auto left = std::chrono::duration_cast<Millis>(end - Clock::now());
      if (left <= Millis(0) || !read(left)) {
        return done();
      }
    }
    return true;
  }

  void await(const std::string& line) {
    std::size_t& from = seen_[subject_of(line)];
    const auto place = [&] {
      const auto begin = lines_.begin() + static_cast<std::ptrdiff_t>(from);
      return std::find(begin, lines_.end(), line);
    };
    if (!until([&] { return place() != lines_.end(); })) {
      throw Wrong{text_of('"', line, "\" did not come; there are ", joined(lines_)), true};
    }
    from = static_cast<std::size_t>(place() - lines_.begin()) + 1;
  }

  void compare(const char* name, const Lines& written) {
    const Lines wanted = normalised(written);
    const bool enough = until([&] { return normalised(lines_).size() >= wanted.size(); });
    while (read(Millis(0))) {
    }
    const Lines got = normalised(lines_);
    if (got != wanted) {
      throw Wrong{text_of(name, " has ", joined(got), " instead of ", joined(wanted)), !enough};
    }
  }

  void check_end(const std::string& name) {
    until([] { return false; });
    const auto closes = [](const std::string& line) { return line.starts_with("closed"); };
    if (std::ranges::count_if(lines_, closes) != 1 || !closes(lines_.back())) {
      throw Wrong{text_of(name, " did not end with one `closed`: ", joined(lines_))};
    }
  }

private:
  std::optional<Events> events_;
  std::optional<seafoam::Group> group_; // instead of a subscription
  Lines lines_;
  std::uint64_t asked_ = 0;
  std::map<std::string, std::size_t> seen_;
};

/// One scenario, from its first step to the comparison.
class Run {
public:
  explicit Run(const scenario& written) : written_(written) {}

  const char* name() const { return written_.name; }
  /// What went wrong, or none.
  const std::optional<Wrong>& wrong() const { return wrong_; }

  void play() {
    try {
      for (std::size_t i = 0; i < written_.step_count; i++) {
        make_step(i);
      }
      for (const expectation* each = written_.expectations; each->stream != nullptr; each++) {
        streams_.at(each->stream).compare(each->stream, lines_of(each->lines));
      }
      close_all();
      check_ends();
    } catch (const Wrong& wrong) {
      wrong_ = wrong;
    } catch (const std::exception& thrown) {
      wrong_ = Wrong{text_of("threw ", thrown.what())};
    }
    close_all();
    for (const std::string& folder : disks_) {
      std::filesystem::remove_all(folder);
    }
  }

private:
  void close_all() {
    for (auto& [label, cluster] : clusters_) {
      cluster.close();
    }
  }

  void check_ends() {
    for (auto& [name, stream] : streams_) {
      if (!servers_.contains(name)) {
        stream.check_end(name);
      }
    }
    for (auto group = written_.same; group != nullptr && *group != nullptr; group++) {
      const Lines names = lines_of(*group);
      for (const std::string& name : names) {
        if (streams_.at(name).lines() != streams_.at(names.front()).lines()) {
          throw Wrong{text_of(name, " and ", names.front(), " differ")};
        }
      }
    }
  }

  /// Makes one step; where it names an error, exactly that one must come.
  void make_step(std::size_t number) {
    const step& step = written_.steps[number];
    const auto wanted = static_cast<seafoam::ErrorCode>(step.error);
    seafoam::Error failure;
    try {
      make(step);
    } catch (const seafoam::Error& error) {
      failure = error;
    } catch (const Wrong& wrong) {
      throw Wrong{text_of("step ", number + 1, ": ", wrong.what), wrong.line_missing};
    }
    if (failure.code() != wanted) {
      throw Wrong{text_of("step ", number + 1, ": ", failure.code(), " \"", failure.message(),
                          "\" instead of ", wanted)};
    }
    const std::string said = text_of(failure.message(), " [gone ", int{failure.is_member_gone()},
                                     "] [code ", failure.application_code().value_or(0), "]");
    for (const std::string& text : lines_of(step.says)) {
      if (!said.contains(text)) {
        throw Wrong{text_of("step ", number + 1, ": ", said, " does not say ", text)};
      }
    }
  }

  void open_map(const step& step) {
    const seafoam::MapOptions options{
        step.max_bytes, step.flag == 1, step.copy, {}, limit_of(step)};
    const seafoam::Map map = clusters_.at(step.node).map(step.text, options);
    map.ready(limit_of(step));
    maps_.insert_or_assign(step.stream, map);
  }

  Lines list_maps(const step& step) {
    for (const auto end = std::chrono::steady_clock::now() + limit_of(step);;) {
      Lines lines;
      for (const seafoam::MapInfo& info : clusters_.at(step.node).maps()) {
        lines.push_back(text_of(std::boolalpha, info.name, ' ', info.entries, ' ', info.bytes, ' ',
                                info.max_bytes, ' ', info.copies.size(), ' ', info.has_copy, ' ',
                                info.resets, ' ', info.problem.has_value()));
      }
      if (lines == lines_of(step.texts) || std::chrono::steady_clock::now() > end) {
        return lines;
      }
      std::this_thread::sleep_for(Millis(10));
    }
  }

  Lines watch(const step& step, const seafoam::Map& map) {
    auto& events = watches_.try_emplace(step.stream, map.watch(step.text)).first->second;
    Lines lines = lines_of(step.texts);
    for (std::string& line : lines) {
      const auto [kind, entry] = events.next(limit_of(step)).value();
      line = entry ? text_of(kind, ' ', entry->key, ' ', digits_of(entry->value)) : text_of(kind);
    }
    return lines;
  }

  static std::int64_t hours_of(std::optional<Millis> ttl) {
    return std::chrono::ceil<std::chrono::hours>(ttl.value_or(Millis(0))).count();
  }

  Lines entry_lines(const step& step, const std::optional<seafoam::MapEntry>& entry) {
    if (!entry) {
      return {};
    }
    check_number(step, step.value, entry->version);
    return {text_of(entry->key, ' ', digits_of(entry->value), ' ', hours_of(entry->ttl))};
  }

  Lines call_map(const step& step, const seafoam::Map& map) {
    const auto ttl = seafoam::detail::ttl_of(step.ttl_millis);
    const auto if_version =
        step.if_version == nullptr ? std::nullopt : std::make_optional(numbers_[step.if_version]);
    Lines lines;
    switch (step.action) {
    case DO_MAP_SET:
      if (const auto version = map.set(step.text, payload_of(step), ttl, if_version)) {
        check_number(step, step.value, *version);
        lines.emplace_back("written");
      }
      return lines;
    case DO_MAP_TOUCH:
      return map.touch(step.text, ttl) ? Lines{"written"} : Lines{};
    case DO_MAP_ADD: {
      const seafoam::MapCounter counter = map.add(step.text, step.number, ttl);
      check_number(step, step.value, counter.version);
      return {text_of(counter.value, ' ', hours_of(counter.ttl))};
    }
    case DO_MAP_GET:
      return entry_lines(step, map.get(step.text));
    case DO_MAP_PEEK:
      return entry_lines(step, map.peek(step.text));
    case DO_MAP_DELETE:
      return entry_lines(step, map.erase(step.text, if_version));
    case DO_MAP_SCAN:
    case DO_MAP_ENTRIES:
      for (const seafoam::MapEntry& entry :
           step.action == DO_MAP_SCAN ? map.scan(step.text) : map.entries(step.text)) {
        lines.push_back(entry_lines(step, entry).front());
      }
      return lines;
    default:
      return watch(step, map);
    }
  }

  void make(const step& step) {
    if (step.action > DO_OPEN_MAP) {
      const Lines got =
          step.action == DO_MAPS ? list_maps(step) : call_map(step, maps_.at(step.stream));
      return expect(got == lines_of(step.texts), text_of("the result is ", joined(got)).c_str());
    }
    switch (step.action) {
    case DO_START:
      return start(step);
    case DO_OPEN_MAP:
      return open_map(step);
    case DO_SUBSCRIBE:
      return subscribe(step);
    case DO_AWAIT:
      return streams_.at(step.stream).await(step.text);
    case DO_ANSWER:
      return answer(step);
    case DO_HANDLER:
      if (!servers_.at(step.stream).reaches(payload_of(step), step.value)) {
        throw Wrong{text_of("the handler has not reached the state ", step.value), true};
      }
      return;
    case DO_RELEASE:
      return servers_.at(step.stream).release();
    case DO_PARTS:
      return read_parts(step);
    case DO_CANCEL:
      return parts_.at(step.stream).cancel();
    case DO_STEP_DOWN:
      return tenures_.at(step.stream).resign();
    case DO_CLAIM:
    case DO_RUN_TASK:
    case DO_TRY_LOCK:
    case DO_LOCK:
    case DO_LOSE_LOCK:
    case DO_LOSE_TRY_LOCK:
    case DO_FIND_TASK:
      return claim(step);
    case DO_SET_LIGHTHOUSES:
      return set_lighthouses(step);
    default:
      return step.node == nullptr ? make(step, streams_.at(step.stream))
                                  : make(step, clusters_.at(step.node));
    }
  }

  static Millis limit_of(const step& step) {
    return Millis(step.within_millis < 0 ? std::int64_t{DEADLINE_MILLIS} : step.within_millis);
  }

  static std::string_view payload_of(const step& step) {
    return std::string_view(step.payload, step.payload_length);
  }

  static seafoam::Message message_of(const step& step) {
    seafoam::Headers headers;
    for (const auto& pair : lines_of(step.headers) | std::views::chunk(2)) {
      headers.emplace(pair[0], pair[1]);
    }
    return {payload_of(step), headers};
  }

  /// Makes a call of a group, whose events are the stream.
  void make(const step& step, const Stream& stream) {
    const seafoam::Group& group = stream.group();
    switch (step.action) {
    case DO_READY:
      return step.number < 0 ? group.ready(limit_of(step))
                             : group.ready(static_cast<std::uint32_t>(step.number), limit_of(step));
    case DO_PUBLISH:
      return check_names(step.missing, publish(step, group).missing);
    case DO_SUBSCRIBE_SUBJECT:
      return group.subscribe(step.subject);
    case DO_UNSUBSCRIBE_SUBJECT:
      return group.unsubscribe(step.subject);
    case DO_WATCH_PRESENCE:
      return group.watch_presence(step.subject);
    case DO_UNWATCH_PRESENCE:
      return group.unwatch_presence(step.subject);
    case DO_ANNOUNCE:
      return group.announce(step.subject, step.text, payload_of(step));
    case DO_WITHDRAW:
      return group.withdraw(step.subject, step.text);
    case DO_PRESENCE:
      return presence(step, group);
    case DO_POST:
      if (step.subject != nullptr) {
        return group.post_subject(step.subject, message_of(step));
      }
      return step.to == nullptr ? group.post(message_of(step))
                                : group.post_to(lines_of(step.to), message_of(step));
    case DO_OWNER:
      return owner(step, group);
    case DO_SEND:
      return group.send(step.text, message_of(step));
    case DO_REQUEST:
    case DO_STREAM:
      return begin_request(step, group);
    case DO_SERVE:
      return static_cast<void>(servers_.try_emplace(step.stream, group, Millis(DEADLINE_MILLIS)));
    case DO_ASK:
      return static_cast<void>(streams_.insert_or_assign(
          step.value,
          Stream(step.subject == nullptr
                     ? group.ask(message_of(step), limit_of(step))
                     : group.ask_subject(step.subject, message_of(step), limit_of(step)))));
    case DO_REPLY:
      return group.reply(stream.asked(), message_of(step));
    case DO_REFUSE:
      return group.refuse(stream.asked(), payload_of(step));
    case DO_GROUP_OWNERS:
      return check_names(
          step.names,
          group.owners(step.text, static_cast<std::uint32_t>(step.number), step.flag == 1));
    case DO_SET_MAX_REQUESTS:
      return group.set_max_requests(static_cast<std::uint32_t>(step.number));
    case DO_SET_STATE_INTERVAL:
      return group.set_state_interval(limit_of(step));
    case DO_SET_WEIGHT:
      return group.set_weight(step.weight);
    case DO_SHARE:
      return group.share(lines_of(step.texts));
    case DO_SHARE_EXCLUSIVELY:
      return group.share_exclusively(lines_of(step.texts));
    case DO_TOKEN:
      return token(step, group);
    case DO_LEAVE_GROUP:
      return group.leave();
    default:
      throw Wrong{text_of("no step ", static_cast<int>(step.action), " of a group")};
    }
  }

  void make(const step& step, const Cluster& cluster) {
    switch (step.action) {
    case DO_READY:
      return step.number < 0 ? cluster.ready(limit_of(step))
                             : cluster.ready(static_cast<std::uint32_t>(step.number),
                                             step.flag == 1, limit_of(step));
    case DO_HEALTHY:
      return check_names(step.names, cluster.healthy_nodes());
    case DO_RECEIPT:
      return receipt(step, cluster);
    case DO_JOIN:
      return join(step, cluster);
    case DO_OWNERS:
      return owners(step, cluster);
    case DO_SET_META:
      return cluster.set_meta(payload_of(step));
    case DO_META:
      return expect(cluster.node(step.text).value().meta() == payload_of(step), "other metadata");
    case DO_IS_VALID:
      return is_valid(step, cluster);
    case DO_LEADER:
      return leader(step, cluster);
    case DO_TRANSFER:
      return cluster.transfer_leadership(step.text);
    case DO_BROADCAST:
      return static_cast<void>(cluster.broadcast(step.payload, step.payload_length));
    case DO_SEND:
      return cluster.send(step.text, payload_of(step));
    case DO_JOIN_GROUP:
      return static_cast<void>(streams_.insert_or_assign(
          step.stream,
          Stream(step.only_sends ? cluster.group_for_sending(step.text)
                                 : cluster.group(step.text, step.flag == 1, step.weight))));
    case DO_LEAD:
      return lead(step, cluster);
    case DO_LEADS:
      return leads(step, cluster.job(step.text));
    case DO_SET_TAGS:
      return cluster.set_tags(tags_of(step));
    case DO_LEAVE:
      return cluster.leave(Millis(DEADLINE_MILLIS));
    case DO_CLOSE:
      return cluster.abort();
    case DO_FLUSH:
      return cluster.close();
    case DO_SET:
      return cluster.set(step.text, step.value);
    case DO_ADD_NODE:
      return static_cast<void>(
          cluster.add_node(step.value == nullptr ? step.text : addresses_.at(step.value)));
    case DO_FORGET:
      return static_cast<void>(cluster.forget(step.text));
    case DO_REMOVE_NODE:
      return static_cast<void>(cluster.remove_node(step.text));
    case DO_PING_NODE:
      return static_cast<void>(cluster.ping_node(step.text));
    case DO_UPDATE_NODE_STATUS:
      return cluster.update_node_status(step.text, static_cast<NodeStatus>(step.status));
    default:
      return call(step.text, cluster);
    }
  }

  void start(const step& step) {
    std::string hosts;
    for (const char* const* label = step.texts; label != nullptr && *label != nullptr; label++) {
      hosts += (hosts.empty() ? "" : ",") + addresses_.at(*label);
    }
    Config config;
    config.ignore_environment().listen_port(0).multicast_enabled(false);
    config.cluster_name(group_name(written_.name)).initial_hosts(hosts);
    config.arbiter("none").store_dir(store_dir());
    for (const setting* each = step.settings; each->key != nullptr; each++) {
      config.set(each->key, each->value);
    }
    if (step.disk) {
      std::string folder = std::filesystem::temp_directory_path() / "seafoam-story-XXXXXX";
      expect(mkdtemp(folder.data()) != nullptr, "no temporary folder");
      config.state_dir(disks_.emplace_back(folder));
    }
    const Cluster& cluster = clusters_.insert_or_assign(step.node, Cluster(config)).first->second;
    addresses_[step.node] = cluster.local_node().address();
    streams_.insert_or_assign(step.node, Stream(everything(cluster)));
  }

  static void expect(bool holds, const char* otherwise) {
    if (!holds) {
      throw Wrong{otherwise};
    }
  }

  void receipt(const step& step, const Cluster& cluster) {
    const auto got = cluster.broadcast_with_receipt(payload_of(step), limit_of(step));
    check_names(step.names, got.confirmed);
    check_names(step.missing, got.missing);
    expect(got.is_complete() == got.missing.empty(), "is_complete disagrees");
    expect(got.label.find(addresses_.at(step.node)) == 0, "another label");
  }

  void join(const step& step, const Cluster& cluster) {
    Lines addresses, failures;
    for (const std::string& label : lines_of(step.texts)) {
      addresses.push_back(addresses_.at(label));
    }
    if (step.text != nullptr) {
      addresses.emplace_back(step.text);
    }
    const seafoam::Joined got = cluster.join(addresses, limit_of(step));
    check_names(step.names, got.members);
    for (const auto& failure : got.failures) {
      expect(!failure.message.empty(), "a failure without a message");
      failures.push_back(text_of(failure.address, ' ', failure.reason));
    }
    expect(joined(failures) == (step.value == nullptr ? "" : text_of(step.text, ' ', step.value)),
           "other failures");
  }

  static void owners(const step& step, const Cluster& cluster) {
    const auto count = static_cast<std::uint32_t>(step.number);
    const auto all = cluster.owners(payload_of(step), count, tags_of(step));
    check_names(step.names, all);
    const auto first = cluster.owner(payload_of(step), tags_of(step));
    expect(all.empty() ? !first : first && first->name() == all[0].name(), "another owner");
  }

  static void is_valid(const step& step, const Cluster& cluster) {
    const bool valid = cluster.is_valid();
    expect(valid == (step.flag == 1), "is_valid differs");
    expect(valid == (cluster.validity().state == seafoam::ValidityState::valid),
           "validity disagrees");
  }

  void leader(const step& step, const Cluster& cluster) {
    const auto node = cluster.leader();
    expect(node && node->name() == step.text, "another leader");
    const auto lease = cluster.lease();
    const bool is_leader = std::string_view(step.node) == step.text;
    expect(cluster.is_leader() == is_leader && lease.has_value() == is_leader,
           "is_leader or lease disagrees");
    if (lease) {
      check_number(step, step.stream, lease->term);
    }
  }

  void set_lighthouses(const step& step) {
    for (const auto end = Clock::now() + limit_of(step); Clock::now() < end;) {
      bool done = true;
      for (const std::string& name : lines_of(step.names)) {
        try {
          clusters_.at(name).set_lighthouses(step.value);
        } catch (const seafoam::Error& error) {
          if (error.code() != seafoam::ErrorCode::not_leader &&
              error.code() != seafoam::ErrorCode::busy) {
            throw;
          }
        }
        done = done && clusters_.at(name).get("lighthouses") == step.value;
      }
      if (done) {
        return;
      }
      std::this_thread::sleep_for(Millis(10));
    }
    throw Wrong{"the list did not come", true};
  }

  static seafoam::Receipt publish(const step& step, const seafoam::Group& group) {
    const seafoam::Message bytes = message_of(step);
    if (step.subject != nullptr) {
      return step.within_millis < 0 ? group.publish_subject(step.subject, bytes)
                                    : group.publish_subject(step.subject, bytes, limit_of(step));
    }
    if (step.to == nullptr) {
      return step.within_millis < 0 ? group.publish(bytes) : group.publish(bytes, limit_of(step));
    }
    return step.within_millis < 0 ? group.publish_to(lines_of(step.to), bytes)
                                  : group.publish_to(lines_of(step.to), bytes, limit_of(step));
  }

  static void presence(const step& step, const seafoam::Group& group) {
    Lines entries;
    for (const auto& [node, subject, key, value] : group.presence(step.subject)) {
      entries.push_back(text_of(key, ' ', subject, ' ', node.name(), ' ', digits_of(value)));
    }
    if (entries != lines_of(step.texts)) {
      throw Wrong{text_of("the entries are ", joined(entries))};
    }
  }

  static void owner(const step& step, const seafoam::Group& group) {
    const auto node = group.owner(step.text);
    const std::string_view name = node ? node->name() : "";
    if (name != (step.value == nullptr ? "" : step.value)) {
      throw Wrong{text_of("the owner is \"", name, '"')};
    }
  }

  void begin_request(const step& step, const seafoam::Group& group) {
    const auto cancels = [&](const struct step& later) {
      return later.action == DO_CANCEL && std::string_view(later.stream) == step.value;
    };
    // `request` blocks, so a caller that may cancel uses `stream`.
    if (step.action == DO_STREAM ||
        std::any_of(&step, written_.steps + written_.step_count, cancels)) {
      parts_.emplace(step.value, group.stream(step.text, message_of(step), limit_of(step)));
      return;
    }
    requests_[step.value] = std::async(std::launch::async, [&step, &group] {
      if (step.headers != nullptr) {
        const Event event =
            step.subject != nullptr
                ? group.request_subject_event(step.subject, message_of(step), limit_of(step))
                : group.request_event(step.text, message_of(step), limit_of(step));
        return text_of(*event.bytes(), ending_of(event));
      }
      return step.subject != nullptr
                 ? group.request_subject(step.subject, payload_of(step), limit_of(step))
                 : group.request(step.text, payload_of(step), limit_of(step));
    });
  }

  void read_parts(const step& step) {
    seafoam::Parts& parts = parts_.at(step.stream);
    for (const std::string& entry : lines_of(step.texts)) {
      try {
        const auto part = parts.next();
        expect(entry == (part ? digits_of(*part) : "end"), "another part");
      } catch (const seafoam::Error& error) {
        throw Wrong{text_of(error.message(), " instead of ", entry)};
      }
    }
    if (step.error != SEAFOAM_OK) {
      parts.next();
    }
  }

  void answer(const step& step) {
    const std::string answer = requests_.at(step.stream).get();
    if (answer != payload_of(step)) {
      throw Wrong{text_of("the answer is ", answer)};
    }
  }

  /// Checks a token or a term, and keeps it under `name` unless that is null.
  void check_number(const step& step, const char* name, std::uint64_t number) {
    const std::uint64_t least = step.above == nullptr ? 0 : numbers_.at(step.above);
    if (number <= least || number >= std::uint64_t{1} << 53) {
      throw Wrong{text_of(number, " is not between ", least, " and 2^53")};
    }
    if (name != nullptr) {
      numbers_[name] = number;
    }
  }

  void token(const step& step, const seafoam::Group& group) {
    const auto token = group.token(step.text);
    const std::uint64_t fence = group.fence(step.text).value_or(0);
    if (token.has_value() != (step.flag == 1) || token.value_or(0) != fence / 2048) {
      throw Wrong{text_of("the token is ", token.value_or(0), ", and the fence is ", fence)};
    }
    if (token) {
      check_number(step, step.value, *token);
    }
  }

  void lead(const step& step, const Cluster& cluster) {
    auto tenure = cluster.job(step.text).leadership().next(limit_of(step));
    if (!tenure && step.error == SEAFOAM_OK) {
      throw Wrong{"the tenure did not come", true};
    }
    if (!tenure) {
      throw seafoam::Error(seafoam::ErrorCode::timeout, "no tenure began");
    }
    check_number(step, step.stream, tenure->term());
    // A story does no work in a tenure, but may resign it later.
    seafoam_cluster_leadership_keep(cluster.raw(), step.text, tenure->term(), nullptr);
    tenures_.insert_or_assign(step.stream, std::move(*tenure));
  }

  static void leads(const step& step, const seafoam::Job& job) {
    const bool is_leader = job.is_leader(), held = job.lease().has_value();
    if (is_leader != (step.flag == 1) || held != is_leader) {
      throw Wrong{text_of("is_leader is ", is_leader, ", and held is ", held)};
    }
  }

  void claim(const step& step) {
    const auto remember = step.remember_millis == SEAFOAM_REMEMBER_FOREVER
                              ? seafoam::remember_forever
                              : Millis(step.remember_millis);
    std::vector<std::future<bool>> claims;
    for (const std::string& name : lines_of(step.names)) {
      claims.push_back(std::async(std::launch::async, [&, cluster = &clusters_.at(name)] {
        static const auto scheduled = std::chrono::system_clock::now();
        if (step.action == DO_RUN_TASK) {
          const seafoam::TaskOptions options{std::chrono::hours(24), 0, seafoam::Overlap::wait};
          return cluster->run_task(step.text, scheduled, [](const seafoam::Run&) {}, options);
        }
        if (step.action == DO_TRY_LOCK) {
          const seafoam::LockOptions options{std::chrono::hours(1), {}, Millis(DEADLINE_MILLIS)};
          return cluster->try_lock(step.text, options).has_value();
        }
        if (step.action == DO_LOSE_TRY_LOCK) {
          return lose_tried_lock(*cluster, step);
        }
        if (step.action == DO_LOCK || step.action == DO_LOSE_LOCK) {
          return lock(*cluster, step);
        }
        if (step.action == DO_FIND_TASK) {
          return find_task(*cluster, step);
        }
        return cluster->claim(step.text, remember, Millis(DEADLINE_MILLIS));
      }));
    }
    const auto winners = std::ranges::count_if(claims, [](auto& each) { return each.get(); });
    if (winners != step.number) {
      throw Wrong{text_of(winners, " claims have won")};
    }
  }

  static bool lock(const seafoam::Cluster& cluster, const step& step) {
    const bool loses = step.action == DO_LOSE_LOCK;
    seafoam::LockOptions options;
    options.at_least = Millis(20);
    if (loses) {
      options.at_most = std::chrono::hours(1);
    } else {
      options.lease = std::chrono::minutes(1);
    }
    bool was_held = false;
    const auto block = [&](const seafoam::Lock& held) {
      was_held = held.is_held();
      if (loses) {
        held.extend(Millis(0), Millis(50));
        held.wait_lost(Millis(DEADLINE_MILLIS));
      }
    };
    cluster.lock(step.text, block, limit_of(step), options);
    return was_held;
  }

  static bool lose_tried_lock(const seafoam::Cluster& cluster, const step& step) {
    const seafoam::LockOptions options{Millis(0), std::chrono::hours(1), Millis(DEADLINE_MILLIS)};
    const seafoam::Lock lock = cluster.try_lock(step.text, options).value();
    lock.extend(Millis(0), Millis(50));
    lock.wait_lost(Millis(DEADLINE_MILLIS));
    lock.release();
    return true;
  }

  static bool find_task(const seafoam::Cluster& cluster, const step& step) {
    const auto tasks = cluster.tasks();
    return std::ranges::any_of(tasks, [&](const seafoam::TaskRecord& task) {
      const auto& run = task.last_run;
      return task.name == step.text && !task.last_failure_millis && run && run->outcome == "done" &&
             run->attempt == 1 && run->scheduled_millis == task.last_success_millis;
    });
  }

  void subscribe(const step& step) {
    std::optional<std::uint32_t> capacity;
    if (step.number >= 0) {
      capacity = static_cast<std::uint32_t>(step.number);
    }
    streams_.insert_or_assign(step.stream, Stream(clusters_.at(step.node).events(
                                               kinds_of(step.kinds), capacity, step.flag == 1)));
  }

  static seafoam::EventKinds kinds_of(std::uint32_t bits) {
    seafoam::EventKinds kinds;
    for (int number = 0; number < 32; number++) {
      if ((bits & SEAFOAM_EVENT_BIT(number)) != 0) {
        kinds |= static_cast<EventKind>(number);
      }
    }
    return kinds;
  }

  static seafoam::Tags tags_of(const step& step) {
    seafoam::Tags tags;
    for (const setting* each = step.settings; each->key != nullptr; each++) {
      tags.emplace(each->key, each->value);
    }
    return tags;
  }

  static void check_names(const char* const* expected, const std::vector<seafoam::Node>& nodes) {
    Lines names;
    for (const seafoam::Node& node : nodes) {
      names.emplace_back(node.name());
    }
    if (names != lines_of(expected)) {
      throw Wrong{text_of("the nodes are ", joined(names))};
    }
  }

  static void call(const std::string& name, const Cluster& cluster) {
    static const std::map<std::string, void (*)(const Cluster&)> calls = {
        {"local_node", [](const Cluster& on) { on.local_node(); }},
        {"all_nodes", [](const Cluster& on) { on.all_nodes(); }},
        {"healthy_nodes", [](const Cluster& on) { on.healthy_nodes(); }},
        {"stats", [](const Cluster& on) { on.stats(); }},
        {"leader", [](const Cluster& on) { on.leader(); }},
        {"lease", [](const Cluster& on) { on.lease(); }},
        {"validity", [](const Cluster& on) { on.validity(); }},
        {"resign", [](const Cluster& on) { on.resign(); }},
    };
    calls.at(name)(cluster);
  }

  const scenario& written_;
  std::map<std::string, Cluster> clusters_;
  std::map<std::string, std::string> addresses_;
  std::map<std::string, Stream> streams_;
  std::map<std::string, std::future<std::string>> requests_; // they use the groups
  std::map<std::string, StoryServer> servers_;               // they use the groups
  std::map<std::string, seafoam::Parts> parts_;
  std::map<std::string, seafoam::Tenure> tenures_; // they use the clusters
  std::map<std::string, std::uint64_t> numbers_;
  std::map<std::string, seafoam::Map> maps_;
  std::map<std::string, seafoam::MapWatch> watches_;
  Lines disks_;
  std::optional<Wrong> wrong_;
};

void play_all(std::deque<Run>& runs) {
  std::atomic<std::size_t> next{0};
  std::thread threads[AT_ONCE];
  for (std::thread& thread : threads) {
    thread = std::thread([&] {
      for (std::size_t i; (i = next++) < runs.size();) {
        runs[i].play();
      }
    });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
}

void normalisation_is_as_written() {
  for (const normalisation& each : cases) {
    if (normalised(lines_of(each.lines)) != lines_of(each.gives)) {
      check::fail(__FILE__, __LINE__, each.what);
    }
  }
}

} // namespace

int main() {
  std::fill(std::begin(filled), std::end(filled), 'x');
  RUN(normalisation_is_as_written);
  std::deque<Run> runs(std::begin(scenarios), std::end(scenarios));
  for (const scenario& each : controls) {
    runs.emplace_back(each);
  }
  play_all(runs);
  for (std::size_t i = 0; i < runs.size(); i++) {
    const auto& wrong = runs[i].wrong();
    // A control must fail, and not because a line did not come.
    const bool is_right = i < std::size(scenarios) ? !wrong : wrong && !wrong->line_missing;
    check::run(runs[i].name(), [&] {
      if (!is_right) {
        check::fail(__FILE__, __LINE__, wrong ? wrong->what : "the control passed");
      }
    });
  }
  return check::report();
}
