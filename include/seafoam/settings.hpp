// SPDX-License-Identifier: Apache-2.0
// Made by ffi-c/cpp/generate.py from seafoam-api.json; not to be edited.
#ifndef SEAFOAM_SETTINGS_HPP
#define SEAFOAM_SETTINGS_HPP

#include "values.hpp"
#include "words.hpp"

namespace seafoam {

/// Setters for all configuration keys.
template <class Self> class ConfigSetters {
public:
  /// Name of the cluster, part of every packet. A node ignores packets of other clusters.
  /// Takes a text of 1 to 255 bytes; default `seafoam`; fixed at start.
  Self& cluster_name(std::string_view value) {
    return self().set("cluster_name", value);
  }

  /// IPv4 or IPv6 address to listen on. An address beyond loopback requires a key or `insecure`.
  /// Takes an IPv4 or IPv6 address; default `127.0.0.1`; fixed at start.
  Self& listen_ip(std::string_view value) {
    return self().set("listen_ip", value);
  }

  /// UDP and TCP port to listen on. A range such as `9999-10030` means its first free port, and 0
  /// any free port. On loopback, the default is that range.
  /// Takes a whole number from 0 to 65535, or a range of at most 64 ports such as 9999-10030;
  /// default `9999`; fixed at start.
  Self& listen_port(std::int64_t value) {
    return self().set("listen_port", std::to_string(value));
  }

  /// The `host:port` that other members use to reach this node. Without a port, the port that the
  /// node listens on. Default: the listen address.
  /// Takes host:port, ip:port or [ipv6]:port, or only the host; no default; fixed at start.
  Self& advertise_address(std::string_view value) {
    return self().set("advertise_address", value);
  }

  /// Name of this node, unique in the cluster. Default: the advertised address.
  /// Takes 1 to 253 bytes of A-Z a-z 0-9 . _ : % [ ] -; no default; fixed at start.
  Self& name(std::string_view value) {
    return self().set("name", value);
  }

  /// Probe interval of the failure detector, in milliseconds.
  /// Takes a whole number from 10 to 60000; default `500`; can be changed while the cluster runs.
  Self& heartbeat_millis(std::int64_t value) {
    return self().set("heartbeat_millis", std::to_string(value));
  }

  /// Members to join by: addresses, DNS names, `srv:NAME` for the SRV records of a name, or
  /// `file:PATH` for a file with one address a line. Names and files are read again at each
  /// attempt.
  /// Takes a comma list of at most 256 of host, host:port, ip:port, [ipv6]:port, srv:name,
  /// file:path; no default; fixed at start.
  Self& initial_hosts(const detail::List& value) {
    return self().set("initial_hosts", value.text());
  }

  /// Longest broadcast payload that this node sends, in bytes. With keys and the default
  /// `max_datagram_bytes`, at most 972.
  /// Takes a whole number from 0 to 1024; default `256`; can be changed while the cluster runs.
  Self& max_broadcast_bytes(std::int64_t value) {
    return self().set("max_broadcast_bytes", std::to_string(value));
  }

  /// Largest UDP payload that this node sends, in bytes.
  /// Takes a whole number from 508 to 65000; default `1200`; fixed at start.
  Self& max_datagram_bytes(std::int64_t value) {
    return self().set("max_datagram_bytes", std::to_string(value));
  }

  /// Announce this node by multicast at start, and listen for announcements of others.
  /// Takes true or false; default `true`; fixed at start.
  Self& multicast_enabled(detail::Flag value) {
    return self().set("multicast_enabled", value.text());
  }

  /// Interval between multicast announcements, in seconds. 0 announces this node at start, and
  /// again only while it knows no other member.
  /// Takes a whole number from 0 to 86400; default `0`; can be changed while the cluster runs.
  Self& multicast_announce_interval_seconds(std::int64_t value) {
    return self().set("multicast_announce_interval_seconds", std::to_string(value));
  }

  /// Multicast group. Default: 224.0.0.0 or ff02::1, by the family of `listen_ip`. Announcements do
  /// not leave the subnet, whatever the group.
  /// Takes an IPv4 or IPv6 multicast address; no default; fixed at start.
  Self& multicast_address(std::string_view value) {
    return self().set("multicast_address", value);
  }

  /// UDP port of multicast announcements.
  /// Takes a whole number from 1 to 65535; default `9998`; fixed at start.
  Self& multicast_port(std::int64_t value) {
    return self().set("multicast_port", std::to_string(value));
  }

  /// Round-trip time that is assumed before there are measurements, in milliseconds. 0 restores the
  /// default.
  /// Takes a whole number from 0 to 60000; default `200`; can be changed while the cluster runs.
  Self& ping_history_frontload_millis(std::int64_t value) {
    return self().set("ping_history_frontload_millis", std::to_string(value));
  }

  /// Lower bound of the timeout of a ping, in milliseconds.
  /// Takes a whole number from 1 to 60000; default `150`; can be changed while the cluster runs.
  Self& min_ping_time_millis(std::int64_t value) {
    return self().set("min_ping_time_millis", std::to_string(value));
  }

  /// Datacenter of this node. 255 means none.
  /// Takes a whole number from 0 to 255; default `255`; fixed at start.
  Self& datacenter(std::int64_t value) {
    return self().set("datacenter", std::to_string(value));
  }

  /// Whether this node is a lighthouse, that is a voter. Must agree with `lighthouses` if that is
  /// set.
  /// Takes true or false; default `false`; fixed at start.
  Self& is_lighthouse(detail::Flag value) {
    return self().set("is_lighthouse", value.text());
  }

  /// The lighthouses (voters) of the cluster: the same list on every node, in any order, each as
  /// `ip:port` or `name=host:port`. Nodes also join by them. The leader can add or remove one while
  /// the cluster runs.
  /// Takes a comma list of at most 15 of ip:port, [ipv6]:port or name=host:port, each name once,
  /// @datacenter behind it where wanted; no default; can be changed while the cluster runs.
  Self& lighthouses(const detail::List& value) {
    return self().set("lighthouses", value.text());
  }

  /// Number of lighthouses that a side of a partition must reach to be valid, that is to have a
  /// quorum.
  /// Takes majority, all, any, or a number from 1 to 15; default `majority`; fixed at start.
  Self& validity_rule(std::string_view value) {
    return self().set("validity_rule", value);
  }

  /// Membership only: no quorum and no leader.
  /// Takes true or false; default `false`; fixed at start.
  Self& fallback(detail::Flag value) {
    return self().set("fallback", value.text());
  }

  /// Whether this node may become the leader.
  /// Takes true or false; default `true`; can be changed while the cluster runs.
  Self& leader_eligible(detail::Flag value) {
    return self().set("leader_eligible", value.text());
  }

  /// Elect one leader for the whole cluster, or one for each datacenter.
  /// Takes one of global, datacenter; default `global`; fixed at start.
  Self& leader_scope(LeaderScope value) {
    return self().set("leader_scope", seafoam::name(value));
  }

  /// Candidates with a higher priority campaign first.
  /// Takes a whole number from 0 to 255; default `0`; can be changed while the cluster runs.
  Self& leader_priority(std::int64_t value) {
    return self().set("leader_priority", std::to_string(value));
  }

  /// Datacenters in which the leader should run, in order of preference. Does not affect safety.
  /// Takes a comma list of whole numbers from 0 to 254; no default; fixed at start.
  Self& prefer_datacenters(const std::vector<std::int64_t>& value) {
    return self().set("prefer_datacenters", detail::joined(value));
  }

  /// Duration of a leader's lease without renewal, in milliseconds.
  /// Takes a whole number from 500 to 600000; default `3000`; fixed at start.
  Self& leader_lease_millis(std::int64_t value) {
    return self().set("leader_lease_millis", std::to_string(value));
  }

  /// Let another member on this host report the end of this process, so that its leadership and
  /// exclusive work move at once, and do the same for others. Linux only.
  /// Takes true or false; default `true`; fixed at start.
  Self& last_will(detail::Flag value) {
    return self().set("last_will", value.text());
  }

  /// Report the end of this process only when its child processes have ended too. They inherit a
  /// file descriptor for this.
  /// Takes true or false; default `false`; fixed at start.
  Self& last_will_awaits_children(detail::Flag value) {
    return self().set("last_will_awaits_children", value.text());
  }

  /// Directory for what must survive a restart: addresses of members, learned lighthouses, and the
  /// highest term of a lighthouse. Not shared with another node.
  /// Takes a path; no default; fixed at start.
  Self& state_dir(std::string_view value) {
    return self().set("state_dir", value);
  }

  /// Keys that encrypt the traffic, 32 bytes each in base64 or hexadecimal. The node encrypts with
  /// the first one and decrypts with all. Never shown.
  /// Takes 32-byte keys in base64 or hexadecimal with commas between; no default; fixed at start.
  Self& keys(const detail::List& value) {
    return self().set("keys", value.text());
  }

  /// File with one key a line, instead of `keys`. Only its owner may be able to read it (mode
  /// 0600).
  /// Takes a path; no default; fixed at start.
  Self& keys_file(std::string_view value) {
    return self().set("keys_file", value);
  }

  /// Time after which a program that hangs loses its keys of exclusive work, in milliseconds: it
  /// does not look for events, or does not finish stopping its work on a key. 0 waits for ever.
  /// Takes a whole number from 0 to 86400000; default `20000`; fixed at start.
  Self& work_timeout_millis(std::int64_t value) {
    return self().set("work_timeout_millis", std::to_string(value));
  }

  /// Allow listening on non-loopback addresses without a key.
  /// Takes true or false; default `false`; fixed at start.
  Self& insecure(detail::Flag value) {
    return self().set("insecure", value.text());
  }

  /// Key and value pairs that all members see.
  /// Takes key=value pairs with commas between, 512 bytes at most; no default; can be changed while
  /// the cluster runs.
  Self& tags(const Tags& value) {
    return self().set("tags", detail::joined(value));
  }

  /// Metadata of this node at its start, which all members see: bytes in code, text elsewhere.
  /// `set_meta` changes it later.
  /// Takes a text of 0 to 512 bytes; no default; fixed at start.
  Self& meta(std::string_view value) {
    return self().set("meta", value);
  }

  /// Name and version of this program, as the admin endpoint and the command show it. Default: the
  /// name of the executable.
  /// Takes a text of 1 to 128 bytes; no default; fixed at start.
  Self& program(std::string_view value) {
    return self().set("program", value);
  }

  /// Number of events that wait for a slow reader, per subscription.
  /// Takes a whole number from 1 to 1048576; default `1024`; fixed at start.
  Self& event_capacity(std::int64_t value) {
    return self().set("event_capacity", std::to_string(value));
  }

  /// Shortest time between the suspicion of a member and its death, in milliseconds. Default by
  /// `profile`: fast 1200, patient 3000, one_second 600.
  /// Takes a whole number from 50 to 600000; no default; fixed at start.
  Self& suspicion_floor_millis(std::int64_t value) {
    return self().set("suspicion_floor_millis", std::to_string(value));
  }

  /// Time between suspicion and death for a process that is paused while its host still accepts
  /// connections, in milliseconds. Default by `profile`: fast and one_second 10000, patient 15000.
  /// Takes a whole number from 50 to 600000; no default; fixed at start.
  Self& hung_patience_millis(std::int64_t value) {
    return self().set("hung_patience_millis", std::to_string(value));
  }

  /// Maximum number of nodes in the table, including the local node.
  /// Takes a whole number from 2 to 16384; default `16384`; fixed at start.
  Self& max_members(std::int64_t value) {
    return self().set("max_members", std::to_string(value));
  }

  /// Time after which a DEAD member is removed from the table, in seconds. 0 keeps it, so that a
  /// member returns after a network partition of any length.
  /// Takes a whole number from 0 to 31536000; default `0`; fixed at start.
  Self& forget_dead_after_seconds(std::int64_t value) {
    return self().set("forget_dead_after_seconds", std::to_string(value));
  }

  /// Threshold of the log. It applies to the whole process: the last cluster that sets it wins.
  /// Takes one of all, trace, debug, info, warn, error, fatal, off; default `info`; can be changed
  /// while the cluster runs.
  Self& log_level(LogLevel value) {
    return self().set("log_level", seafoam::name(value));
  }

  /// Set of defaults for the timing of the failure detector.
  /// Takes one of fast, patient, one_second; default `fast`; fixed at start.
  Self& profile(Profile value) {
    return self().set("profile", seafoam::name(value));
  }

  /// Address of the admin endpoint: members, statistics, metrics and actions over HTTP, and a live
  /// page. Not set by default. Port 0 takes any free port, a range such as `127.0.0.1:7373-7390`
  /// its first free port; `admin_address` then returns the address in use.
  /// Takes ip:port, [ipv6]:port, localhost:port or unix:path; the port can be a range of at most 64
  /// ports such as 7373-7390; no default; fixed at start.
  Self& admin_address(std::string_view value) {
    return self().set("admin_address", value);
  }

  /// File with the token that clients of the admin endpoint must send. Required beyond loopback.
  /// Only its owner may be able to read it (mode 0600).
  /// Takes a path; no default; fixed at start.
  Self& admin_token_file(std::string_view value) {
    return self().set("admin_token_file", value);
  }

protected:
  ~ConfigSetters() = default;

private:
  Self& self() {
    return static_cast<Self&>(*this);
  }
};

/// Setters for the keys that can be changed while the cluster runs.
template <class Self> class LiveSetters {
public:
  /// Probe interval of the failure detector, in milliseconds.
  /// Takes a whole number from 10 to 60000; default `500`; can be changed while the cluster runs.
  void set_heartbeat_millis(std::int64_t value) const {
    self().set("heartbeat_millis", std::to_string(value));
  }

  /// Longest broadcast payload that this node sends, in bytes. With keys and the default
  /// `max_datagram_bytes`, at most 972.
  /// Takes a whole number from 0 to 1024; default `256`; can be changed while the cluster runs.
  void set_max_broadcast_bytes(std::int64_t value) const {
    self().set("max_broadcast_bytes", std::to_string(value));
  }

  /// Interval between multicast announcements, in seconds. 0 announces this node at start, and
  /// again only while it knows no other member.
  /// Takes a whole number from 0 to 86400; default `0`; can be changed while the cluster runs.
  void set_multicast_announce_interval_seconds(std::int64_t value) const {
    self().set("multicast_announce_interval_seconds", std::to_string(value));
  }

  /// Round-trip time that is assumed before there are measurements, in milliseconds. 0 restores the
  /// default.
  /// Takes a whole number from 0 to 60000; default `200`; can be changed while the cluster runs.
  void set_ping_history_frontload_millis(std::int64_t value) const {
    self().set("ping_history_frontload_millis", std::to_string(value));
  }

  /// Lower bound of the timeout of a ping, in milliseconds.
  /// Takes a whole number from 1 to 60000; default `150`; can be changed while the cluster runs.
  void set_min_ping_time_millis(std::int64_t value) const {
    self().set("min_ping_time_millis", std::to_string(value));
  }

  /// The lighthouses (voters) of the cluster: the same list on every node, in any order, each as
  /// `ip:port` or `name=host:port`. Nodes also join by them. The leader can add or remove one while
  /// the cluster runs.
  /// Takes a comma list of at most 15 of ip:port, [ipv6]:port or name=host:port, each name once,
  /// @datacenter behind it where wanted; no default; can be changed while the cluster runs.
  void set_lighthouses(const detail::List& value) const {
    self().set("lighthouses", value.text());
  }

  /// Whether this node may become the leader.
  /// Takes true or false; default `true`; can be changed while the cluster runs.
  void set_leader_eligible(detail::Flag value) const {
    self().set("leader_eligible", value.text());
  }

  /// Candidates with a higher priority campaign first.
  /// Takes a whole number from 0 to 255; default `0`; can be changed while the cluster runs.
  void set_leader_priority(std::int64_t value) const {
    self().set("leader_priority", std::to_string(value));
  }

  /// Threshold of the log. It applies to the whole process: the last cluster that sets it wins.
  /// Takes one of all, trace, debug, info, warn, error, fatal, off; default `info`; can be changed
  /// while the cluster runs.
  void set_log_level(LogLevel value) const {
    self().set("log_level", seafoam::name(value));
  }

protected:
  ~LiveSetters() = default;

private:
  const Self& self() const {
    return static_cast<const Self&>(*this);
  }
};

}  // namespace seafoam

#endif
