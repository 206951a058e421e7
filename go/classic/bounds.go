package seafoam

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	engine "seafoam.internal/seafoam"
)

// bounds returns the range that the engine declares for a key. Other settings can narrow it.
func (s setting) bounds() (low, high int, ok bool) {
	for _, key := range engine.ConfigKeys() {
		if s.isBounded && key.Name == s.name {
			_, err := fmt.Sscanf(key.Accepts, "a whole number from %d to %d", &low, &high)
			return low, high, err == nil
		}
	}
	return 0, 0, false
}

// bounded returns the nearest bound if text is a number beyond the bounds, or else text.
func (s setting) bounded(text string) string {
	low, high, hasBounds := s.bounds()
	number, err := strconv.Atoi(strings.TrimSpace(text))
	if err != nil || !hasBounds || (low <= number && number <= high) {
		return text
	}
	return strconv.Itoa(min(max(number, low), high))
}

// setNearest sets a value of a running node, or else the nearest number that the node accepts with its
// other settings. It returns what it has set.
func (s setting) setNearest(cluster *engine.Cluster, text string) (string, error) {
	refusal := cluster.Set(s.name, text)
	refused, err := strconv.Atoi(text)
	if err != nil || !s.isBounded || !errors.Is(refusal, engine.ErrInvalidConfig) {
		return text, refusal
	}
	current, err := cluster.Get(s.name)
	if err != nil {
		return "", err
	}
	accepted, err := strconv.Atoi(current)
	if err != nil {
		return "", err
	}
	// A refusal changes nothing, so the node always has the value of accepted.
	for step := (refused - accepted) / 2; step != 0; step = (refused - accepted) / 2 {
		switch err := cluster.Set(s.name, strconv.Itoa(accepted+step)); {
		case err == nil:
			accepted += step
		case errors.Is(err, engine.ErrInvalidConfig):
			refused = accepted + step
		default:
			return "", err
		}
	}
	return strconv.Itoa(accepted), nil
}

func (s setting) warnIfReplaced(text, accepted string) {
	if accepted != text {
		logf(LogWarn, "%s = %s is not accepted, and %s is used instead", s.name, text, accepted)
	}
}
