package seafoam_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"testing"

	"seafoam.internal/seafoam/classic"
)

// The tests start this program again as a member, which is written as a program of the first Seafoam.
func TestMain(m *testing.M) {
	if os.Getenv("CLASSIC_MEMBER") != "" {
		member()
		return
	}
	if os.Getenv("CLASSIC_BEGIN") != "" {
		seafoam.Begin()
		return
	}
	os.Exit(m.Run())
}

type printer struct{}

func (printer) OnChange(node *seafoam.Node, status seafoam.NodeStatus) {
	fmt.Println("status", node.Address(), status)
}

func (printer) OnBroadcast(broadcast *seafoam.Broadcast) {
	fmt.Println("broadcast", broadcast.Origin().Address(), broadcast.Label(), string(broadcast.Bytes()))
}

func list(word string, nodes []*seafoam.Node) {
	line := word
	for _, node := range nodes {
		line += fmt.Sprint(" ", node.Address(), "/", node.Status(), "/", node.Datacenter(), "/", node.Rank())
	}
	fmt.Println(line)
}

// member obeys the lines of its input.
func member() {
	seafoam.AddStatusListener(printer{})
	seafoam.AddBroadcastListener(printer{})
	go seafoam.Begin()
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() {
		command, text, _ := strings.Cut(lines.Text(), " ")
		switch command {
		case "say":
			if err := seafoam.BroadcastString(text); err != nil {
				fmt.Println("failed", err)
			}
		case "all":
			list("all", seafoam.AllNodes())
		case "healthy":
			list("healthy", seafoam.HealthyNodes())
		}
	}
}

// process is a running member.
type process struct {
	command *exec.Cmd
	input   io.Writer
	lines   chan string
	address string
}

func startProcess(t *testing.T, environment ...string) *process {
	t.Helper()
	command := exec.Command(os.Args[0])
	command.Env = append(os.Environ(), "CLASSIC_MEMBER=1", "SEAFOAM_CLUSTER_NAME="+t.Name(), "SEAFOAM_LISTEN_PORT=0",
		"SEAFOAM_MULTICAST_ENABLED=false", "SEAFOAM_HEARTBEAT_MILLIS=50", "SEAFOAM_MIN_PING_TIME=100",
		"SEAFOAM_LOG_LEVEL=warn")
	command.Env = append(command.Env, environment...)
	command.Stderr = os.Stderr
	started := &process{command: command, input: must1(command.StdinPipe())(t), lines: make(chan string, 1000)}
	output := must1(command.StdoutPipe())(t)
	must(t, command.Start())
	t.Cleanup(func() { started.kill() })
	go func() {
		for lines := bufio.NewScanner(output); lines.Scan(); {
			started.lines <- lines.Text()
		}
	}()
	started.address = strings.Fields(started.await(t, "status "))[1] // the first node is the member itself
	return started
}

func (p *process) kill() {
	_ = p.command.Process.Kill() // fails if it was killed before
	_ = p.command.Wait()
}

func (p *process) await(t *testing.T, beginning string) string {
	t.Helper()
	return await(t, p.lines, func(line string) bool { return strings.HasPrefix(line, beginning) })
}

func (p *process) ask(t *testing.T, command string) string {
	t.Helper()
	must1(fmt.Fprintln(p.input, command))(t)
	return p.await(t, command)
}

func TestProcessesFindEachOtherByTheEnvironment(t *testing.T) {
	first := startProcess(t, "SEAFOAM_DATACENTER=1")
	second := startProcess(t, "SEAFOAM_DATACENTER=2", "SEAFOAM_IS_LIGHTHOUSE=true", "SEAFOAM_INITIAL_HOSTS="+first.address)
	first.await(t, "status "+second.address+" ALIVE")
	second.await(t, "status "+first.address+" ALIVE")
	for _, each := range []*process{first, second} {
		for _, word := range []string{"all", "healthy"} {
			line := each.ask(t, word)
			if len(strings.Fields(line)) != 3 || !strings.Contains(line, first.address+"/ALIVE/1/NORMAL") ||
				!strings.Contains(line, second.address+"/ALIVE/2/LIGHTHOUSE") {
				t.Error(line)
			}
		}
	}

	must1(fmt.Fprintln(first.input, "say hello there"))(t)
	heard := second.await(t, "broadcast ")
	if !strings.HasPrefix(heard, "broadcast "+first.address+" "+first.address+":") || !strings.HasSuffix(heard, " hello there") {
		t.Error(heard)
	}

	first.kill()
	second.await(t, "status "+first.address+" DEAD")
	if line := second.ask(t, "healthy"); line != "healthy "+second.address+"/ALIVE/2/LIGHTHOUSE" {
		t.Error(line)
	}
	if line := second.ask(t, "all"); !strings.Contains(line, first.address+"/DEAD/1/NORMAL") {
		t.Error(line)
	}
}
