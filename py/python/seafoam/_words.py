"""The numbered words of seafoam.

Made by py/tools/generate.py from the tables of the engine: do not edit.
"""

from seafoam._word import Word


class NodeStatus(Word):
    """Status of a node, as this node knows it."""

    UNKNOWN = 0
    """Added by the program, has not answered yet."""
    ALIVE = 1
    """Answers probes, or other members report that it does."""
    SUSPECTED = 2
    """Does not answer. It still counts as healthy and can refute the suspicion."""
    DEAD = 3
    """Did not answer or refute the suspicion in time."""
    LEFT = 5
    """Announced that it leaves."""


class NodeRank(Word):
    """Role of a node."""

    NORMAL = 0
    """A member without a special role."""
    LEADER = 1
    """Holds the leader's lease."""
    LIGHTHOUSE = 2
    """A voter: counts for the quorum and votes in elections."""


class EventKind(Word):
    """Kind of an event."""

    STATUS = 1
    """A node's status changed."""
    BROADCAST = 2
    """Another member sent a broadcast."""
    MESSAGE = 3
    """Another member sent a message to this node."""
    LEADER = 4
    """A leader was elected, or the leader was lost."""
    VALIDITY = 5
    """The cluster gained or lost its quorum."""
    NODE = 6
    """A node's tags, address or datacenter changed."""
    CONFLICT = 7
    """Two running nodes use the same name."""
    LINK = 8
    """A link works in one direction only, or in both again."""
    MERGED = 9
    """Members that were dead have returned together: a partition healed."""
    DATACENTER = 10
    """A whole datacenter was lost or has returned."""
    LAGGED = 11
    """Events are missing: the reader was too slow, or this node was cut off."""
    CLOSED = 12
    """The cluster was closed. No event follows."""
    MEMBER = 13
    """A member joined or left a group."""
    REQUEST = 14
    """Another member of a group asks for an answer."""
    ANSWER = 15
    """A member of a group answered a request, or cannot."""
    STATE = 16
    """A group exchanges the state of its members."""
    WORK = 17
    """The work of a group was divided again."""


class LinkDirection(Word):
    """Direction in which a link works, as seen from this node."""

    INBOUND = 1
    """This node receives the other node's packets, but not the reverse."""
    OUTBOUND = 2
    """The other node receives this node's packets, but not the reverse."""
    BOTH = 3
    """The link works in both directions again."""


class ErrorCode(Word):
    """Kind of failure of a SeafoamError."""

    INVALID_CONFIG = 1
    """A configuration key is unknown, or its value is not accepted."""
    ADDRESS_IN_USE = 2
    """Another socket uses the address and port to listen on."""
    INVALID_ADDRESS = 3
    """The text is not an address, or the address cannot be used here."""
    RESOLVE_FAILED = 4
    """A host name could not be resolved."""
    UNKNOWN_NODE = 5
    """No node in the table has this name or address."""
    PAYLOAD_TOO_LARGE = 6
    """The payload exceeds the limit. Nothing was sent."""
    NOT_LEADER = 7
    """The call requires this node to be the leader."""
    NOT_VALID = 8
    """The call requires a valid cluster, that is a quorum."""
    NOT_AVAILABLE = 9
    """A program refused to answer, or there is no leader for exclusive work."""
    TIMEOUT = 10
    """The timeout passed before the condition was met."""
    BUSY = 11
    """A bounded queue is full. Try again later."""
    CONFLICT = 12
    """Another running node uses this node's name."""
    CLOSED = 13
    """The cluster was closed before the call."""
    FORKED = 14
    """The cluster belongs to the parent process. Start a new one in the child."""
    KEY_REQUIRED = 15
    """Listening beyond loopback requires a key, or `insecure`."""
    BAD_KEY = 16
    """A key has the wrong length or encoding, or another key has its id."""
    INTERNAL = 17
    """A defect in seafoam. The cluster was closed; the program is unharmed."""


class LogLevel(Word):
    """Severity of a log line. As a threshold: this level and all that are more severe."""

    ALL = 0
    """As a threshold: log everything."""
    TRACE = 1
    """Details finer than `debug`. Not used today."""
    DEBUG = 2
    """Members that join or are suspected, and refused packets."""
    INFO = 3
    """What an operator wants to know."""
    WARN = 4
    """A problem that seafoam works around."""
    ERROR = 5
    """An operation failed."""
    FATAL = 6
    """The cluster cannot continue."""
    OFF = 7
    """As a threshold: log nothing."""


class ValidityState(Word):
    """Whether this side of a partition has a quorum of the lighthouses."""

    FALLBACK = 0
    """Membership only: no lighthouse is configured or known, or `fallback` is set."""
    FORMING = 1
    """Has not had a quorum of the lighthouses yet."""
    VALID = 2
    """Has a quorum of the lighthouses."""
    INVALID = 3
    """Has lost the quorum of the lighthouses."""


class ValidityBasis(Word):
    """Source of the list of lighthouses."""

    LISTED = 0
    """The configured list, the same on every node."""
    LEARNED = 1
    """Nodes that declare themselves lighthouses. Good for validity, not for elections."""


class TermQuality(Word):
    """How reliably terms rise after a loss of all stored state."""

    DURABLE = 0
    """The highest term is stored on disk."""
    CLOCK_FLOOR = 1
    """The highest term is derived from the wall clock, which is weaker."""


class LeaderScope(Word):
    """Part of the cluster that one leader leads."""

    GLOBAL = 0
    """One leader for the whole cluster."""
    DATACENTER = 1
    """One leader for each datacenter."""


class Profile(Word):
    """Set of defaults for the timing of the failure detector."""

    FAST = 0
    """Detection in two seconds: servers and containers."""
    PATIENT = 1
    """Spares machines that are migrated or oversubscribed."""
    ONE_SECOND = 2
    """Bare metal that never pauses."""


class Hint(Word):
    """Result of a TCP probe of an unresponsive node."""

    NONE = 0
    """No connection was tried, or its result is not known yet."""
    SILENT = 1
    """No answer: the host is dead, or the network is cut."""
    HUNG = 2
    """Accepted: the process is paused, or its datagrams are lost."""
    GONE = 3
    """Refused: the process has ended."""


class JoinReason(Word):
    """Reason why no member answered at an address."""

    REFUSED = 1
    """No node listens on that address and port."""
    FOREIGN = 2
    """Another program answers, or a node with another `cluster_name` or other keys."""
    UNRESOLVED = 3
    """The host name could not be resolved."""
    SILENT = 4
    """No answer arrived before the timeout."""
