package seafoam_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"seafoam.internal/seafoam"
)

// unused returns an address at which nobody listens.
func unused(t *testing.T) string {
	t.Helper()
	listener := must1(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	return listener.Addr().String()
}

func TestJoinFailsIfNobodyAnswers(t *testing.T) {
	t.Parallel()
	cluster, nobody := start(t), unused(t)
	joined, err := cluster.Join(soon(t), nobody)
	if !errors.Is(err, seafoam.ErrNotAvailable) || !strings.Contains(err.Error(), nobody) {
		t.Errorf("the error is %v", err)
	}
	if joined == nil || len(joined.Failures) != 1 {
		t.Errorf("the result is %+v", joined)
	}
	// It does not answer, so the deadline ends the call.
	silent := must1(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer silent.Close()
	short, cancel := context.WithTimeout(context.Background(), patience/40)
	defer cancel()
	joined, err = cluster.Join(short, silent.Addr().String())
	if !errors.Is(err, seafoam.ErrNotAvailable) || joined.Failures[0].Reason != seafoam.JoinSilent {
		t.Errorf("the result is %+v, %v", joined, err)
	}
	if joined, err := cluster.Join(soon(t)); err != nil || len(joined.Failures) != 0 {
		t.Errorf("without addresses: %+v, %v", joined, err)
	}
}

func TestSingleTagsCanBeSetAndRemoved(t *testing.T) {
	cluster := start(t, seafoam.WithTags(map[string]string{"role": "db"}))
	must(t, cluster.SetTag("zone", "a"))
	if tags := must1(cluster.Get("tags"))(t); tags != "role=db,zone=a" {
		t.Errorf("tags are %s", tags)
	}
	must(t, cluster.RemoveTag("role"))
	if tags := must1(cluster.Get("tags"))(t); tags != "zone=a" {
		t.Errorf("tags are %s", tags)
	}
}
