//! Names and signatures of the calls that every language offers, for the manifest and the parity
//! tests.

/// Describes one call.
#[derive(Clone, Copy, Debug)]
pub struct Call {
    /// Name; `PascalCase` in Go, `camelCase` in Node.
    pub name: &'static str,
    /// Name and type of each argument, in order.
    pub arguments: &'static [(&'static str, &'static str)],
    /// Type of the result.
    pub returns: &'static str,
    /// Whether the call waits: it returns a `Pending` in Rust, and a coroutine or a promise
    /// elsewhere.
    pub waits: bool,
    /// Deprecated: always true.
    pub available: bool,
    /// Deprecated: always true.
    pub callable: bool,
    /// One sentence that says what the call does.
    pub doc: &'static str,
}

macro_rules! calls {
    ($($name:ident($($argument:ident: $shape:literal),*) -> $returns:literal, $how:ident, $doc:literal;)*) => {
        &[$(Call {
            name: stringify!($name),
            arguments: &[$((stringify!($argument), $shape)),*],
            returns: $returns,
            waits: calls!(@waits $how),
            available: true,
            callable: true,
            doc: $doc,
        },)*]
    };
    (@waits waits) => { true };
    (@waits now) => { false };
}

/// Lists the methods of a cluster. In addition, there is a method `set_<key>` for each
/// configuration key that can be changed while the cluster runs.
pub const CLUSTER_CALLS: &[Call] = calls! {
    start(config: "Config") -> "Cluster", waits,
        "Starts the node: binds its sockets, begins to probe, and joins the cluster in the background.";
    ready(min_members: "u32", valid: "bool", timeout: "duration") -> "nothing", waits,
        "Waits until the cluster has `min_members` healthy members and, with `valid`, until it has a quorum. Without a number (`settled` in Rust, Go and C), waits until the others are found or it is clear that there are none.";
    leave(timeout: "duration") -> "nothing", waits,
        "Tells the other members that this node leaves.";
    close() -> "nothing", waits,
        "Stops the node and releases everything in less than a second.";
    is_closed() -> "bool", now,
        "Returns whether the cluster was closed or closed itself.";
    local_node() -> "Node", now,
        "Returns this node.";
    all_nodes() -> "list of Node", now,
        "Returns every node in the table, sorted by name.";
    healthy_nodes() -> "list of Node", now,
        "Returns the nodes that are ALIVE or SUSPECTED, including the local node.";
    node(name: "text") -> "Node or none", now,
        "Returns the node with this name or address.";
    add_node(address: "text") -> "Node", now,
        "Adds a node by its address. It is UNKNOWN until it answers.";
    join(addresses: "list of text", timeout: "duration") -> "Joined", waits,
        "Contacts addresses at once. Returns the members that answered, and why others did not.";
    remove_node(node: "node argument") -> "Node", now,
        "Removes a node from this node's table and returns it.";
    forget(node: "node argument") -> "Node", now,
        "Removes a DEAD or LEFT member from the tables of all members and returns it.";
    ping_node(node: "node argument") -> "f64", waits,
        "Pings a node and returns the round-trip time in milliseconds.";
    update_node_status(node: "node argument", status: "NodeStatus", rank: "NodeRank or none", datacenter: "u8 or none") -> "nothing", now,
        "Reports a member's status: SUSPECTED and DEAD start a suspicion that the member can refute, ALIVE starts a probe.";
    touch_node(node: "node argument") -> "nothing", now,
        "Sets the local timestamp of a node to the current time.";
    broadcast(bytes: "bytes or text") -> "text", now,
        "Sends a payload to every other healthy member and returns its label.";
    broadcast_with_receipt(bytes: "bytes or text", timeout: "duration") -> "Receipt", waits,
        "Sends a broadcast and returns which members confirmed it and which did not.";
    leader() -> "Node or none", now,
        "Returns the leader that was last announced. It may have lost the lead since.";
    is_leader() -> "bool", now,
        "Returns whether this node holds the leader's lease at this instant.";
    lease() -> "Lease or none", now,
        "Returns this node's lease with its term, if this node leads.";
    resign() -> "nothing", waits,
        "Gives up the lead.";
    transfer_leadership(node: "node argument") -> "nothing", waits,
        "Hands the lead over to another node.";
    validity() -> "Validity", now,
        "Returns whether this side of a partition has a quorum of the lighthouses, and which ones are missing.";
    is_valid() -> "bool", now,
        "Returns whether this side of a partition has a quorum, that is whether it is VALID.";
    events(kinds: "set of EventKind", capacity: "u32 or none", initial: "bool") -> "Events", now,
        "Returns a new subscription to the events that follow.";
    on_event(kinds: "set of EventKind", callback: "function of Event") -> "CallbackHandle", now,
        "Calls a function for each event of these kinds.";
    on_status(callback: "function of Node and NodeStatus") -> "CallbackHandle", now,
        "Calls a function at each change of a node's status.";
    on_broadcast(callback: "function of Node and bytes") -> "CallbackHandle", now,
        "Calls a function for each broadcast.";
    stats() -> "Stats", now,
        "Returns the node's counters and gauges.";
    set_tags(tags: "map of text to text") -> "nothing", now,
        "Replaces the tags of this node. All members see them.";
    set_tag(name: "text", value: "text") -> "nothing", now,
        "Sets one tag of this node and leaves the others as they are.";
    remove_tag(name: "text") -> "nothing", now,
        "Removes one tag of this node.";
    set_meta(bytes: "bytes or text") -> "nothing", now,
        "Sets the metadata of this node, up to 512 bytes, which all members see.";
    send(node: "node argument", bytes: "bytes or text") -> "nothing", waits,
        "Sends a payload of up to 64 KiB to one node, which receives it at most once.";
    why(node: "node argument") -> "Why", now,
        "Returns why a node is suspected or dead.";
    owner(key: "bytes or text", tags: "map of text to text") -> "Node or none", now,
        "Returns the healthy member that owns a key, by rendezvous hashing.";
    owners(key: "bytes or text", count: "u32", tags: "map of text to text") -> "list of Node", now,
        "Returns the `count` best owners of a key, best first.";
    get(key: "text") -> "text", now,
        "Returns the current value of a configuration key as text.";
    set(key: "text", value: "text") -> "nothing", now,
        "Changes a configuration key that can be changed while the cluster runs.";
    group(name: "text", shares_state: "bool") -> "Group", now,
        "Joins a group, whose members exchange ordered messages, requests and answers. Without `reads` (`group_for_sending`), the program only sends.";
    set_logger(logger: "function of LogRecord, or none") -> "nothing", now,
        "Sets what receives the log lines of this cluster. None returns them to the logger of the process.";
    keyring() -> "Keyring", now,
        "Returns the keys that encrypt this cluster's traffic.";
    leadership() -> "idiom of the language", now,
        "Waits until this node leads, and ends when it no longer does.";
    job(name: "text") -> "Job", now,
        "Returns a job: a named leadership, independent of other jobs and of the lead of the cluster.";
    claim(name: "text", remember: "duration or none", timeout: "duration") -> "bool", waits,
        "Returns true to the first caller in the cluster that claims this name, and false to all later ones.";
};

/// Lists the methods of a job. Their names in C are `seafoam_cluster_job_<name>`. Python and Node
/// have no call `job`: their cluster's methods of these names take the argument `job`.
pub const JOB_CALLS: &[Call] = calls! {
    leadership() -> "idiom of the language", now,
        "Waits until this node leads the job, and ends when it no longer does.";
    is_leader() -> "bool", now,
        "Returns whether this node leads the job at this instant.";
    lease() -> "Lease or none", now,
        "Returns this node's permit for the job with its term, if this node leads the job.";
};

/// Lists the methods of a cluster's keyring. Their names in C are `seafoam_cluster_keyring_<name>`.
/// Languages in which `use` is a keyword call it `use_key`.
pub const KEYRING_CALLS: &[Call] = calls! {
    list() -> "list of KeyInfo", now,
        "Returns the keys of this node. The first one encrypts.";
    install(key: "text") -> "text", now,
        "Adds a key for decryption and returns its id.";
    use_key(key_id: "text") -> "nothing", now,
        "Encrypts with an installed key from now on, on this node only.";
    retire(key_id: "text") -> "nothing", now,
        "Removes an installed key, on this node only.";
    reload() -> "list of KeyInfo", now,
        "Reads `keys_file` again and replaces the installed keys with those in the file.";
    report(timeout: "duration") -> "list of MemberKeys", waits,
        "Asks every member which keys it has.";
    rotate(key_id: "text", timeout: "duration") -> "list of MemberKeys", waits,
        "Makes the whole cluster encrypt with an installed key, once every healthy member has it.";
};

/// Lists the methods of a group. In addition, each language can read its events, as those of a
/// cluster. Their names in C are `seafoam_group_<name>`.
pub const GROUP_CALLS: &[Call] = calls! {
    members() -> "list of Node", now,
        "Returns the members of the group, including this node, sorted by name.";
    ready(min_members: "u32", timeout: "duration") -> "nothing", waits,
        "Waits until the group has `min_members` members and, if it shares state, until this program has it. The number can be left out, as for the cluster.";
    owner(key: "bytes or text") -> "Node or none", now,
        "Returns the owner of a key among the members of the group that read.";
    publish(bytes: "bytes or text", timeout: "duration or none") -> "Receipt", waits,
        "Sends a message of any size to all other members, in order, and returns which of them have it. With `to` (`publish_to`), only to the members with these names.";
    send(node: "node argument", bytes: "bytes or text", timeout: "duration or none") -> "nothing", waits,
        "Sends a message of any size to one member, in order.";
    post(bytes: "bytes or text") -> "nothing", now,
        "Sends a message to all other members as `publish` does, and does not wait for them. It also takes `to` (`post_to`).";
    request(node: "node argument", bytes: "bytes or text", timeout: "duration") -> "bytes", waits,
        "Sends a request to one member and returns its answer.";
    ask(bytes: "bytes or text", timeout: "duration") -> "answers", now,
        "Sends a request to all other members and returns their answers as they arrive.";
    reply(id: "u64", bytes: "bytes or text") -> "nothing", now,
        "Answers a request or an exchange of state, or confirms the end of exclusive work on removed keys.";
    refuse(id: "u64", reason: "text") -> "nothing", now,
        "Refuses a request, an exchange of state that failed, or exclusive work that this program cannot do.";
    count_failure() -> "nothing", now,
        "Counts an event that this program could not handle, for the statistic `group_failures`.";
    share(keys: "list of text", weight: "u8") -> "nothing", now,
        "Shares keys to work on with the other members. An event reports those of this program.";
    share_exclusively(keys: "list of text", weight: "u8") -> "nothing", now,
        "Shares keys so that one member at most works on each. Needs lighthouses, except on one Linux machine.";
    token(key: "text") -> "u64 or none", now,
        "Returns the fencing token of a key of exclusive work, a number below 2^53, or none if this program must not work on it now.";
    fence(key: "text") -> "u64 or none", now,
        "Returns a fencing token of 63 bits, for stores that already have such numbers. `token` is this number divided by 2048, rounded down.";
    leave() -> "nothing", now,
        "Leaves the group.";
};

/// Lists the functions that belong to the process and not to a cluster.
pub const PROCESS_CALLS: &[Call] = calls! {
    version() -> "text", now,
        "Returns the version of the library.";
    generate_key() -> "text", now,
        "Returns a new key for `keys` or a `keys_file`: 32 random bytes in base64.";
    local_ip() -> "text or none", now,
        "Returns this machine's address: that of its default route, or else global before private before link-local, IPv6 before IPv4.";
    now_millis() -> "u64", now,
        "Returns the wall clock in milliseconds since the epoch.";
    log(level: "LogLevel", text: "text") -> "nothing", now,
        "Writes a line to seafoam's log.";
    log_level() -> "LogLevel", now,
        "Returns the threshold of the log.";
    set_log_level(level: "LogLevel") -> "nothing", now,
        "Sets the threshold of the log for the whole process.";
    set_logger(logger: "function of LogLevel and text, or none") -> "nothing", now,
        "Sets the function that receives log lines. None restores standard error.";
};
