package seafoam

import (
	"fmt"
	"iter"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
)

// Option is a configuration value or another option of Start. If a key is given more than once, the
// last value counts. Start reads keys that are not given from the environment, and then uses the
// defaults.
type Option struct {
	key, value string
	problem    error
	// Ignores the environment. The option has no key.
	bare bool
	// Subscribes to the events of a cluster that has not started yet. The returned function is called
	// after the cluster has started.
	subscribe func(*Cluster) (started func(), err error)
	// Receives the panics of callbacks.
	onPanic func(any)
}

// With sets a configuration key to the value with this text, in the form that the environment uses:
// decimal numbers, true or false, lists separated by commas. Start fails with ErrInvalidConfig if
// there is no such key or if the value is not accepted.
func With(key, value string) Option { return Option{key: key, value: value} }

// WithoutEnvironment makes Start ignore the environment. Only options and defaults count.
func WithoutEnvironment() Option { return Option{bare: true} }

// WithListenPorts sets listen_port to a range of at most LimitListenPorts ports. The node listens
// on the first free port from first to last, so that several processes on one machine can share a
// configuration.
func WithListenPorts(first, last int) Option {
	return With(KeyListenPort, strconv.Itoa(first)+"-"+strconv.Itoa(last))
}

// withPairs rejects pairs that have a different meaning in text form.
func withPairs(key string, values map[string]string) Option {
	for name, value := range values {
		if strings.ContainsAny(name, ",=") || strings.Contains(value, ",") {
			return Option{key: key, problem: badArgument(key,
				fmt.Sprintf("has a pair named %.80q: names take no comma and no equals sign, values no comma", name))}
		}
	}
	return With(key, joinPairs(values))
}

func configure(config uintptr, options []Option) error {
	for _, option := range options {
		err := option.problem
		switch {
		case err != nil:
		case option.bare:
			err = seafoamConfigIgnoreEnvironment.try(config)
		case option.subscribe == nil && option.onPanic == nil:
			err = option.set(config)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (o Option) set(config uintptr) error {
	if o.key == KeyMeta { // any bytes, also NUL
		return pass().key(o.value).call(seafoamConfigSetMeta, config)
	}
	return pass().text("key", o.key).text(o.key, o.value).call(seafoamConfigSet, config)
}

func joinTexts(values []string) string { return strings.Join(values, ",") }

func joinNumbers(values []int) string {
	texts := make([]string, len(values))
	for index, value := range values {
		texts[index] = strconv.Itoa(value)
	}
	return strings.Join(texts, ",")
}

func joinPairs(values map[string]string) string {
	var pairs []string
	for name, value := range values {
		pairs = append(pairs, name+"="+kept(value))
	}
	slices.Sort(pairs)
	return strings.Join(pairs, ",")
}

// kept puts a value in quotes if the engine would otherwise remove white space or quotes from its
// ends.
func kept(value string) string {
	const around = "\"'\ufeff\u200b"
	trimmed := strings.TrimFunc(value, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune(around, r) })
	if trimmed == value && !strings.ContainsAny(value, "\r\n") {
		return value
	}
	return `"` + value + `"`
}

// ConfigKey describes a configuration key.
type ConfigKey struct {
	// Name is the name of the key for With, Get and Set.
	Name string
	// Environment is the environment variable that Start reads if the program does not set the key.
	Environment string
	// Default is the text of the default value. An empty text means that the key is not set.
	Default string
	// Accepts describes the accepted values.
	Accepts string
	// Live reports whether Set can change the key while the cluster runs.
	Live bool
	// Secret reports whether Get hides the value.
	Secret bool
	// Doc describes the key.
	Doc string
}

// ConfigKeys returns a description of every configuration key.
func ConfigKeys() []ConfigKey { return slices.Clone(configKeys) }

// Get returns the current value of a configuration key.
//
// For the setting keys, the result describes the encryption keys without revealing them.
//
// Errors: ErrInvalidConfig if there is no such key; ErrClosed.
func (c *Cluster) Get(key string) (string, error) {
	value, err := c.get(seafoamClusterGet, pass().text("key", key))
	return takeText(value), err
}

// Set changes a configuration key that is not fixed at start.
//
// Errors: ErrInvalidConfig if the key is unknown or fixed at start, or if the value is not
// accepted; ErrClosed. On failure, the configuration is unchanged.
func (c *Cluster) Set(key, value string) error {
	return c.callWith(seafoamClusterSet, pass().text("key", key).text("value", value))
}

// StatsRow describes a counter or gauge of Stats.
type StatsRow struct {
	// Name is the name of the row, the same in every language.
	Name string
	// Doc describes the row.
	Doc string
	// Counter is true for a counter, which only rises from the start of the cluster, and false for a
	// gauge.
	Counter bool
}

type statsRow struct {
	StatsRow
	field func(*Stats) *uint64
}

// All returns an iterator over all counters and gauges.
func (s *Stats) All() iter.Seq2[StatsRow, uint64] {
	return func(yield func(StatsRow, uint64) bool) {
		for _, row := range statsRows {
			if !yield(row.StatsRow, *row.field(s)) {
				return
			}
		}
	}
}

// Stats returns the counters and gauges of this node.
//
// Counters start at 0 when the cluster starts. Gauges have their current value. The page "/metrics"
// of the admin endpoint describes each counter and gauge.
//
// Errors: ErrClosed.
func (c *Cluster) Stats() (*Stats, error) {
	raw, err := c.get(seafoamClusterStats, pass())
	if err != nil {
		return nil, err
	}
	defer seafoamStatsFree.call(raw)
	placesOfStats.Do(func() { findStats(raw) })
	stats := &Stats{}
	for _, row := range statsRows {
		if place, ok := statsPlaces[row.Name]; ok {
			*row.field(stats) = uint64(seafoamStatsValue.call(raw, place))
		}
	}
	return stats, nil
}

// statsPlaces contains the index of each row in the library, by name: another version of the library can
// have other rows, in a different order.
var (
	placesOfStats sync.Once
	statsPlaces   map[string]uintptr
)

func findStats(raw uintptr) {
	count := seafoamStatsLength.call(raw)
	statsPlaces = make(map[string]uintptr, count)
	for index := range count {
		statsPlaces[readText(seafoamStatsName.call(raw, index))] = index
	}
}
