package seafoam

import (
	"strconv"

	engine "seafoam.internal/seafoam"
)

// LogLevel is the severity of a line of the log, and the threshold of SetLogThreshold.
type LogLevel byte

// The levels, from the lowest to the highest. As a threshold, each lets itself and all higher levels
// pass.
const (
	// LogAll lets every line pass.
	LogAll LogLevel = iota

	// LogTrace is for the finest details.
	LogTrace

	// LogDebug is for what helps to find a defect.
	LogDebug

	// LogInfo is for what an operator wants to know.
	LogInfo

	// LogWarn is for problems that the node works around.
	LogWarn

	// LogError is for operations that failed.
	LogError

	// LogFatal is for failures that end the node.
	LogFatal

	// LogOff lets no line pass.
	LogOff
)

// String returns the name of the level, such as "Warn".
func (s LogLevel) String() string {
	return word(int(s), "Unknown", "All", "Trace", "Debug", "Info", "Warn", "Error", "Fatal", "Off")
}

// NodeStatus is what this node believes about another one.
type NodeStatus byte

const (
	// StatusUnknown is the status of a node that has not answered yet.
	StatusUnknown NodeStatus = iota

	// StatusAlive is the status of a running node.
	StatusAlive

	// StatusSuspected is the status of a node that does not answer. It may still prove that it runs.
	StatusSuspected

	// StatusDead is the status of a node that has ended or cannot be reached.
	StatusDead

	// StatusForwardTo is never the status of a node. The first Seafoam used it in its packets.
	StatusForwardTo
)

// String returns the name of the status in capitals, such as "ALIVE".
func (s NodeStatus) String() string {
	return word(int(s), "UNDEFINED", "UNKNOWN", "ALIVE", "SUSPECTED", "DEAD", "FORWARD_TO")
}

// statusOf converts a status. To programs of the first Seafoam, a node that has left is dead.
func statusOf(status engine.NodeStatus) NodeStatus {
	if status == engine.StatusLeft {
		return StatusDead
	}
	return NodeStatus(status)
}

// NodeRank is the role of a node.
type NodeRank uint8

const (
	// RankNormal is the rank of a node without a special role.
	RankNormal NodeRank = iota

	// RankLeader is the rank of the elected leader.
	RankLeader

	// RankLighthouse is the rank of a lighthouse, that is a voter, which does not lead.
	RankLighthouse
)

// String returns the name of the rank in capitals, such as "LEADER".
func (r NodeRank) String() string {
	return word(int(r), strconv.Itoa(int(r)), "NORMAL", "LEADER", "LIGHTHOUSE")
}

// word returns the word with this number, or other if there is none.
func word(number int, other string, words ...string) string {
	if number < len(words) {
		return words[number]
	}
	return other
}
