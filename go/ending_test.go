package seafoam_test

import (
	"errors"
	"os"
	"runtime"
	"runtime/debug"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func TestTheLocalNodeStaysReadableAfterClose(t *testing.T) {
	cluster := start(t, seafoam.WithName("a"))
	address := local(t, cluster).Address
	must(t, cluster.SetTag("role", "late"))
	must(t, cluster.Close())
	node, err := cluster.LocalNode()
	if !errors.Is(err, seafoam.ErrClosed) || node.Name != "a" || node.Address != address || node.Tags["role"] != "late" {
		t.Errorf("%+v, %v", node, err)
	}
}

// eventDescriptors counts the open eventfds, which subscriptions have.
func eventDescriptors(t *testing.T) (count int) {
	for _, entry := range must1(os.ReadDir("/proc/self/fd"))(t) {
		if target, _ := os.Readlink("/proc/self/fd/" + entry.Name()); target == "anon_inode:[eventfd]" {
			count++
		}
	}
	return count
}

func TestGroupsFreeTheirDescriptorsAndKeepTheirEvents(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("SKIP: it reads /proc")
	}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the garbage collector must not be needed
	clusters := startAll(t, "a", "b")
	for _, name := range []string{"left", "closed"} {
		groups := join(t, clusters, name)
		must(t, groups[0].Ready(soon(t), 2))
		must1(groups[0].Publish(soon(t), []byte("unread")))(t)
		wanted := eventDescriptors(t) - 2*len(groups)
		for index, group := range groups {
			if name == "left" {
				group.Leave()
			} else {
				must(t, clusters[index].Close())
			}
		}
		for ctx := soon(t); eventDescriptors(t) > wanted; time.Sleep(10 * time.Millisecond) {
			if ctx.Err() != nil {
				t.Fatalf("%s: %d descriptors are open, not %d", name, eventDescriptors(t), wanted)
			}
		}
		var lines []string
		for event := range groups[1].All(soon(t)) {
			lines = append(lines, lineOf(event))
		}
		if len(lines) < 3 || lines[1] != "message a "+payloadOf([]byte("unread")) || lines[len(lines)-1] != "closed" {
			t.Errorf("%s: the events are %q", name, lines)
		}
	}
}
