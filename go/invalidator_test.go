package seafoam_test

import (
	"errors"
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
		select {
		case key := <-removed:
			if key != wanted {
				t.Fatalf("removed %q, not %q", key, wanted)
			}
		case <-soon(t).Done():
			t.Fatalf("%q was not removed", wanted)
		}
	}
	for key, wanted := range map[string]string{"tea\x00☕": "tea\x00☕", "": "", "fails": "all"} {
		must(t, writer.Invalidate(soon(t), key))
		expect(wanted)
	}
	must(t, writer.InvalidateAll(soon(t)))
	expect("all")
	if err := writer.Invalidate(soon(t), "\xff"); !errors.Is(err, seafoam.ErrInvalidConfig) {
		t.Errorf("a key that is not UTF-8: %v", err)
	}
	reader.Close()
	expect("all")
	if err := reader.InvalidateAll(soon(t)); !errors.Is(err, seafoam.ErrClosed) {
		t.Errorf("after Close: %v", err)
	}
}
