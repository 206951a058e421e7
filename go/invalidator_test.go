package seafoam_test

import (
	"testing"

	"seafoam.internal/seafoam"
)

func TestAnInvalidatorRemovesKeysAndClearsInDoubt(t *testing.T) {
	clusters := startAll(t, "writer", "reader")
	removed := make(chan string, 16)
	evict := func(key string) {
		if key == "fails" {
			panic("intended")
		}
		removed <- key
	}
	reader := must1(seafoam.NewInvalidator(clusters[1], "prices", evict, func() { removed <- "all" }))(t)
	writer := must1(seafoam.NewInvalidator(clusters[0], "prices", func(string) {}, func() {}))(t)
	defer writer.Close()
	expect := func(wanted string) {
		t.Helper()
		if key := receive(t, removed, "the removal of "+wanted); key != wanted {
			t.Fatalf("removed %q, not %q", key, wanted)
		}
	}
	for key, wanted := range map[string]string{"tea\x00☕": "tea\x00☕", "": "", "fails": "all"} {
		must(t, writer.Invalidate(soon(t), key))
		expect(wanted)
	}
	must(t, writer.InvalidateAll(soon(t)))
	expect("all")
	failsWith(t, writer.Invalidate(soon(t), "\xff"), seafoam.ErrInvalidConfig)
	reader.Close()
	expect("all")
	if before := reader.Version(); reader.Version() == before {
		t.Error("a closed invalidator lets values be cached")
	}
	failsWith(t, reader.InvalidateAll(soon(t)), seafoam.ErrClosed)
}
