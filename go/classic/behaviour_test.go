package seafoam_test

import (
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	engine "seafoam.internal/seafoam"
	"seafoam.internal/seafoam/classic"
)

// These tests hold behaviour of the first Seafoam that its names and its documentation do not show.

func values() string {
	return fmt.Sprint(seafoam.GetClusterName(), seafoam.GetListenIP(), seafoam.GetListenPort(),
		seafoam.GetHeartbeatMillis(), seafoam.GetMaxBroadcastBytes(), seafoam.GetMinPingTime(),
		seafoam.GetMulticastPort(), seafoam.GetMulticastAddress(), seafoam.GetPingHistoryFrontload(),
		seafoam.GetMulticastAnnounceIntervalSeconds())
}

func setAll(text, group string, ip net.IP, number int) {
	seafoam.SetClusterName(text)
	seafoam.SetMulticastAddress(group)
	seafoam.SetListenIP(ip)
	for _, set := range []func(int){seafoam.SetListenPort, seafoam.SetHeartbeatMillis, seafoam.SetMaxBroadcastBytes,
		seafoam.SetMinPingTime, seafoam.SetMulticastPort, seafoam.SetPingHistoryFrontload,
		seafoam.SetMulticastAnnounceIntervalSeconds} {
		set(number)
	}
}

func TestZeroValuesRestoreTheDefaults(t *testing.T) {
	seafoam.Reset()
	t.Cleanup(seafoam.Reset)
	defaults := values()
	setAll("other", "224.0.0.7", net.IPv4(127, 0, 0, 7), 77)
	if found := values(); strings.Count(found, "77") != 7 {
		t.Fatalf("the values are %s", found)
	}
	setAll("", "", nil, 0)
	if found := values(); found != defaults {
		t.Errorf("the values are %s, not %s", found, defaults)
	}
	seafoam.SetLogThreshold(seafoam.LogOff)
	seafoam.SetMulticastEnabled(false)
	seafoam.ForgetSetting(engine.KeyListenPort) // another program may have the default port
	t.Setenv(seafoam.EnvVarListenPort, "0")
	begin(t)
	must(t, seafoam.BroadcastString("hello"))
	seafoam.SetHeartbeatMillis(77)
	seafoam.SetHeartbeatMillis(0)
	if found := seafoam.GetHeartbeatMillis(); found != seafoam.DefaultHeartbeatMillis {
		t.Errorf("the running node has a heartbeat of %d ms", found)
	}
}

func TestEmptyVariablesAreNotSet(t *testing.T) {
	var environment []string
	// The test sets the first three. An empty arbiter is an error, because each replica could lead.
	others := []string{engine.KeyListenPort, engine.KeyMulticastEnabled, engine.KeyLogLevel, engine.KeyArbiter}
	for _, key := range engine.ConfigKeys() {
		if !slices.Contains(others, key.Name) {
			environment = append(environment, key.Environment+"=")
		}
	}
	member := startProcess(t, environment...)
	if line := member.ask(t, "healthy"); line != "healthy "+member.address+"/ALIVE/255/NORMAL" {
		t.Error(line)
	}
}

func TestVariablesInTheFormsOfTheFirstSeafoam(t *testing.T) {
	seafoam.Reset()
	for word, wanted := range map[string]bool{"t": true, "TRUE": true, "yes": true, "f": false, "disabled": false} {
		t.Setenv(seafoam.EnvVarMulticastEnabled, word)
		if found := seafoam.GetMulticastEnabled(); found != wanted {
			t.Errorf("%s is %v", word, found)
		}
	}
	t.Setenv(seafoam.EnvVarInitialHosts, "a b,  c\td, file:/my hosts")
	if found := seafoam.GetInitialHosts(); !slices.Equal(found, []string{"a", "b", "c", "d", "file:/my hosts"}) {
		t.Errorf("the hosts are %q", found)
	}
	first, second := addressOf(t, peer(t)), addressOf(t, peer(t))
	member := startProcess(t, "SEAFOAM_MULTICAST_ENABLED=disabled", "SEAFOAM_MULTICAST_ADDRESS=[224.0.0.7]",
		"SEAFOAM_INITIAL_HOSTS="+first+" "+second)
	found := member.await(t, "status ") + member.await(t, "status ")
	if !strings.Contains(found, first+" ALIVE") || !strings.Contains(found, second+" ALIVE") {
		t.Error(found)
	}
}

func TestTheOuterAddressOfAPortMappingIsAnnounced(t *testing.T) {
	fresh(t)
	t.Setenv(engine.EnvKeys, must1(engine.GenerateKey())(t))
	outer := net.IPv4(192, 0, 2, 1) // reserved for documentation: no machine has it
	seafoam.SetListenIP(outer)
	self, _ := begin(t)
	if !self.IP().Equal(outer) || !seafoam.GetListenIP().Equal(outer) || int(self.Port()) != seafoam.GetListenPort() {
		t.Errorf("the node is at %s, and GetListenIP returns %v", self.Address(), seafoam.GetListenIP())
	}
	if found := must1(seafoam.Cluster().Get(engine.KeyListenIP))(t); found != "0.0.0.0" {
		t.Errorf("the node listens on %s", found)
	}
}

func TestAMainThatEndsWithBeginFailsIfTheNodeDoes(t *testing.T) {
	taken := must1(peer(t).Get(engine.KeyListenPort))(t)
	command := exec.CommandContext(soon(t), os.Args[0])
	command.Env = append(os.Environ(), "CLASSIC_BEGIN=1", "SEAFOAM_MULTICAST_ENABLED=false", "SEAFOAM_LISTEN_PORT="+taken)
	output, err := command.CombinedOutput()
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 1 || !strings.Contains(string(output), taken) {
		t.Errorf("%v: %s", err, output)
	}
}

func TestTheDefaultLoggerWritesTheTime(t *testing.T) {
	fresh(t)
	seafoam.SetLogThreshold(seafoam.LogWarn)
	file := must1(os.Create(t.TempDir() + "/log"))(t)
	defer file.Close()
	defer func(before *os.File) { os.Stderr = before }(os.Stderr)
	os.Stderr = file
	must1(seafoam.DefaultLogger{}.Logf(seafoam.LogInfo, "hidden"))(t)
	must1(seafoam.DefaultLogger{}.Logf(seafoam.LogWarn, "%d nodes", 3))(t)
	text := must1(os.ReadFile(file.Name()))(t)
	if !regexp.MustCompile(`^[-\d]{10}T[:.\d]{12}Z seafoam warn  3 nodes\n$`).Match(text) {
		t.Errorf("the log has %q", text)
	}
}
