package seafoam

import (
	"cmp"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"

	engine "seafoam.internal/seafoam"
)

// setting is a key of the configuration.
type setting struct {
	name        string // in the engine
	environment string
	preset      string
	// The first Seafoam took any number. The nearest one that the engine accepts replaces it.
	isBounded bool
	// If set, it converts a value of the first Seafoam into the form that the engine reads.
	convert func(string) string
}

var (
	clusterName  = setting{name: engine.KeyClusterName, environment: EnvVarClusterName, preset: DefaultClusterName}
	initialHosts = setting{name: engine.KeyInitialHosts, environment: EnvVarInitialHosts, preset: DefaultInitialHosts,
		convert: withCommas}
	listenIP   = setting{name: engine.KeyListenIP, environment: EnvVarListenIP, preset: DefaultListenIP}
	listenPort = setting{name: engine.KeyListenPort, environment: EnvVarListenPort,
		preset: strconv.Itoa(DefaultListenPort)}
	multicastAddress = setting{name: engine.KeyMulticastAddress, environment: EnvVarMulticastAddress,
		preset: DefaultMulticastAddress, convert: withoutBrackets}
	multicastEnabled = setting{name: engine.KeyMulticastEnabled, environment: EnvVarMulticastEnabled,
		preset: DefaultMulticastEnabled, convert: byFirstLetter}
	multicastPort = setting{name: engine.KeyMulticastPort, environment: EnvVarMulticastPort,
		preset: strconv.Itoa(DefaultMulticastPort)}
	datacenter = setting{name: engine.KeyDatacenter, environment: EnvVarDatacenter,
		preset: strconv.Itoa(DefaultDatacenter)}
	isLighthouse = setting{name: engine.KeyIsLighthouse, environment: EnvVarIsLighthouse, preset: "false"}

	heartbeatMillis = setting{name: engine.KeyHeartbeatMillis,
		environment: EnvVarHeartbeatMillis, preset: strconv.Itoa(DefaultHeartbeatMillis), isBounded: true}
	maxBroadcastBytes = setting{name: engine.KeyMaxBroadcastBytes,
		environment: EnvVarMaxBroadcastBytes, preset: strconv.Itoa(DefaultMaxBroadcastBytes), isBounded: true}
	announceIntervalSeconds = setting{name: engine.KeyMulticastAnnounceIntervalSeconds,
		environment: EnvVarMulticastAnnounceIntervalSeconds, preset: strconv.Itoa(DefaultMulticastAnnounceIntervalSeconds), isBounded: true}
	pingHistoryFrontload = setting{name: engine.KeyPingHistoryFrontloadMillis,
		environment: EnvVarPingHistoryFrontload, preset: strconv.Itoa(DefaultPingHistoryFrontload), isBounded: true}
	minPingTime = setting{name: engine.KeyMinPingTimeMillis,
		environment: EnvVarMinPingTime, preset: strconv.Itoa(DefaultMinPingTime), isBounded: true}

	logThreshold = setting{name: engine.KeyLogLevel, environment: engine.EnvLogLevel, preset: engine.DefaultLogLevel}

	settings = []setting{clusterName, initialHosts, listenIP, listenPort, multicastAddress, multicastEnabled,
		multicastPort, datacenter, isLighthouse, heartbeatMillis, maxBroadcastBytes, announceIntervalSeconds,
		pingHistoryFrontload, minPingTime, logThreshold}
)

// given has the values that the program has set, by the names of their keys.
var given = struct {
	lock   sync.Mutex
	values map[string]string
}{values: map[string]string{}}

// text returns the value that the node uses or, before Begin, will use.
func (s setting) text() string {
	if cluster := running(); cluster != nil {
		if text, err := cluster.Get(s.name); err == nil {
			return text
		}
	}
	return s.wanted()
}

// wanted returns the value from the program, or else the environment, or else the default.
func (s setting) wanted() string {
	given.lock.Lock()
	defer given.lock.Unlock()
	if text, isGiven := given.values[s.name]; isGiven {
		return text
	}
	return cmp.Or(s.bounded(s.variable()), s.preset)
}

// variable returns the value in the environment, or an empty text if there is none.
func (s setting) variable() string {
	// The engine removes white space and quotes too.
	return s.converted(strings.Trim(os.Getenv(s.environment), " \t\r\n\"'"))
}

func (s setting) converted(text string) string {
	if s.convert == nil || text == "" {
		return text
	}
	return s.convert(text)
}

// withCommas converts a list whose items can also have white space between them. Paths keep theirs.
func withCommas(list string) string {
	var items []string
	for _, part := range splitList(list) {
		if strings.HasPrefix(part, "file:") {
			items = append(items, part)
		} else {
			items = append(items, strings.Fields(part)...)
		}
	}
	return strings.Join(items, ",")
}

func splitList(list string) []string {
	parts := strings.FieldsFunc(list, func(r rune) bool { return r == ',' || r == '\n' })
	for index, part := range parts {
		parts[index] = strings.TrimSpace(part)
	}
	return parts
}

func withoutBrackets(ip string) string { return strings.Trim(ip, "[]") }

// byFirstLetter takes each word that begins with t for true, and the engine's words for true too.
func byFirstLetter(word string) string {
	return strconv.FormatBool(isTrue(word) || word[0] == 't' || word[0] == 'T')
}

// number returns the value as a number, or the default if it is none. Begin then refuses it.
func (s setting) number() int {
	number, err := strconv.Atoi(s.text())
	if err != nil {
		number, _ = strconv.Atoi(s.preset)
	}
	return number
}

// isTrue reports whether the engine reads a word as true.
func isTrue(word string) bool {
	return slices.Contains([]string{"true", "1", "yes", "on"}, strings.ToLower(word))
}

// setNumber is set for a number. 0 means the default.
func (s setting) setNumber(number int) {
	if number == 0 {
		s.set("")
	} else {
		s.set(strconv.Itoa(number))
	}
}

// set changes the value. An empty text means the default. If the node runs and cannot change the
// value, it stays, and a warning is logged.
func (s setting) set(text string) {
	text = cmp.Or(s.converted(text), s.preset)
	accepted := s.bounded(text)
	if cluster := running(); cluster != nil {
		var err error
		if accepted, err = s.setNearest(cluster, accepted); err != nil {
			logf(LogWarn, "%s is unchanged: %v", s.name, err)
			return
		}
	}
	s.warnIfReplaced(text, accepted)
	given.lock.Lock()
	defer given.lock.Unlock()
	given.values[s.name] = accepted
}

// options returns the values for the start. The engine reads the environment itself, and refuses what
// it does not understand. Only numbers beyond the bounds and the first Seafoam's forms are replaced.
func options() []engine.Option {
	given.lock.Lock()
	defer given.lock.Unlock()
	var options []engine.Option
	for _, each := range settings {
		text, isGiven := given.values[each.name]
		variable := each.variable()
		switch {
		case isGiven:
		case each.bounded(variable) != variable:
			text = each.bounded(variable)
			each.warnIfReplaced(variable, text)
		case variable != "" && each.convert != nil:
			text = variable
		case variable == "" && each.name == listenPort.name:
			text = each.preset // the engine would take a range of ports
		default:
			continue
		}
		options = append(options, engine.With(each.name, text))
	}
	return options
}

// GetClusterName returns the name of the cluster.
func GetClusterName() string { return clusterName.text() }

// SetClusterName sets the name of the cluster, before Begin. A node ignores everything that comes
// from nodes of clusters with other names, not only their multicast announcements. An empty name
// restores the default.
func SetClusterName(val string) { clusterName.set(val) }

// GetDatacenter returns the datacenter of this node.
func GetDatacenter() uint8 { return uint8(datacenter.number()) }

// SetDatacenter sets the datacenter of this node, before Begin. DefaultDatacenter means none.
func SetDatacenter(dc uint8) { datacenter.set(strconv.Itoa(int(dc))) }

// GetHeartbeatMillis returns the interval between probes, in milliseconds.
func GetHeartbeatMillis() int { return heartbeatMillis.number() }

// SetHeartbeatMillis sets the interval between probes, also while the node runs. 0 restores the
// default. It takes 10 to 60,000 ms; the nearest of them replaces any other value.
func SetHeartbeatMillis(val int) { heartbeatMillis.setNumber(val) }

// GetInitialHosts returns the members to join by, as EnvVarInitialHosts lists them.
func GetInitialHosts() []string { return splitList(initialHosts.text()) }

// GetIsLighthouse reports whether this node is a lighthouse, that is a voter.
func GetIsLighthouse() bool { return isTrue(isLighthouse.text()) }

// SetIsLighthouse makes this node a lighthouse or not, before Begin. A side of a partition with most
// of the lighthouses can have a leader, whose Rank is RankLeader.
func SetIsLighthouse(light bool) { isLighthouse.set(strconv.FormatBool(light)) }

// GetListenIP returns the address at which the other members reach this node.
func GetListenIP() net.IP {
	if outer := local.outerIP.Load(); outer != nil {
		return slices.Clone(*outer)
	}
	return net.ParseIP(withoutBrackets(listenIP.text()))
}

// SetListenIP sets the address that this node listens on, before Begin. Nil restores the default.
// Beyond loopback, Begin demands a key for encryption.
//
// If the machine does not have the address, as behind a port mapping, the node listens on all its
// addresses and announces this one.
func SetListenIP(val net.IP) {
	if len(val) == 0 {
		listenIP.set("")
	} else {
		listenIP.set(val.String())
	}
}

// GetListenPort returns the UDP and TCP port that this node listens on.
func GetListenPort() int {
	port, _, _ := strings.Cut(listenPort.text(), "-") // a range of ports begins with the preferred one
	number, err := strconv.Atoi(port)
	if err != nil {
		return DefaultListenPort
	}
	return number
}

// SetListenPort sets the UDP and TCP port that this node listens on, before Begin. 0 restores the
// default. SEAFOAM_LISTEN_PORT=0 takes any free port, which GetListenPort returns after Begin.
func SetListenPort(val int) { listenPort.setNumber(val) }

// GetMaxBroadcastBytes returns the length of the longest payload that BroadcastBytes accepts.
func GetMaxBroadcastBytes() int { return maxBroadcastBytes.number() }

// SetMaxBroadcastBytes sets the length of the longest payload that BroadcastBytes accepts, also while
// the node runs. 0 restores the default. The largest length that the node accepts replaces any larger
// one. It is lower with a key for encryption, so GetMaxBroadcastBytes knows it only after Begin.
func SetMaxBroadcastBytes(val int) { maxBroadcastBytes.setNumber(val) }

// GetMinPingTime returns the lower bound of the timeout of a ping, in milliseconds.
func GetMinPingTime() int { return minPingTime.number() }

// SetMinPingTime sets the lower bound of the timeout of a ping, in milliseconds, also while the node
// runs. It keeps fast answers from making the timeouts too short. PingMillis returns the true time.
// 0 restores the default.
func SetMinPingTime(val int) { minPingTime.setNumber(val) }

// GetMulticastAddress returns the multicast group of the announcements. Unless it was set, this is
// 224.0.0.0, or ff02::1 for an IPv6 listen address.
func GetMulticastAddress() string {
	text := multicastAddress.text()
	if text == DefaultMulticastAddress && GetListenIP().To4() == nil {
		return "ff02::1"
	}
	if text == DefaultMulticastAddress {
		return "224.0.0.0"
	}
	return text
}

// SetMulticastAddress sets the multicast group of the announcements, before Begin. They never leave
// the subnet. An empty text restores the default.
func SetMulticastAddress(val string) { multicastAddress.set(val) }

// GetMulticastAnnounceIntervalSeconds returns the interval between announcements, or 0 if this node
// announces itself only while it is alone.
func GetMulticastAnnounceIntervalSeconds() int { return announceIntervalSeconds.number() }

// SetMulticastAnnounceIntervalSeconds sets the interval between announcements, also while the node
// runs. With 0, the environment variable applies. Without that, this node announces itself only while it
// is alone.
func SetMulticastAnnounceIntervalSeconds(val int) {
	if val == 0 {
		announceIntervalSeconds.set(announceIntervalSeconds.variable())
	} else {
		announceIntervalSeconds.setNumber(val)
	}
}

// GetMulticastEnabled reports whether this node announces itself by multicast, and hears others.
func GetMulticastEnabled() bool { return isTrue(multicastEnabled.text()) }

// SetMulticastEnabled switches multicast on or off, before Begin.
func SetMulticastEnabled(val bool) { multicastEnabled.set(strconv.FormatBool(val)) }

// GetMulticastPort returns the UDP port of the announcements.
func GetMulticastPort() int { return multicastPort.number() }

// SetMulticastPort sets the UDP port of the announcements, before Begin. 0 restores the default.
func SetMulticastPort(val int) { multicastPort.setNumber(val) }

// GetPingHistoryFrontload returns the round-trip time that is assumed before there are measurements,
// in milliseconds.
func GetPingHistoryFrontload() int { return pingHistoryFrontload.number() }

// SetPingHistoryFrontload sets the round-trip time that is assumed before there are measurements, in
// milliseconds. 0 restores the default.
func SetPingHistoryFrontload(val int) { pingHistoryFrontload.setNumber(val) }
