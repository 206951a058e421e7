package seafoam_test

import (
	"testing"

	engine "seafoam.internal/seafoam"
	"seafoam.internal/seafoam/classic"
)

func TestTheLongestBroadcastThatFitsReplacesALongerOne(t *testing.T) {
	for name, start := range map[string]func(*testing.T){
		"before the start": func(t *testing.T) { seafoam.SetMaxBroadcastBytes(2000); begin(t) },
		"after the start":  func(t *testing.T) { begin(t); seafoam.SetMaxBroadcastBytes(2000) },
		"in range":         func(t *testing.T) { seafoam.SetMaxBroadcastBytes(1000); begin(t) },
		"environment":      func(t *testing.T) { t.Setenv(seafoam.EnvVarMaxBroadcastBytes, "2000"); begin(t) },
	} {
		t.Run(name, func(t *testing.T) {
			fresh(t)
			seafoam.SetClusterName("bounds")
			t.Setenv(engine.EnvKeys, must1(engine.GenerateKey())(t))
			start(t)
			longest := seafoam.GetMaxBroadcastBytes()
			if longest != 972 {
				t.Errorf("the limit is %d", longest)
			}
			must(t, seafoam.BroadcastBytes(make([]byte, longest)))
			if seafoam.Cluster().SetMaxBroadcastBytes(longest+1) == nil {
				t.Error("the engine accepts more")
			}
		})
	}
}
