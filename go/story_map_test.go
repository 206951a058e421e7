package seafoam_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"time"

	"seafoam.internal/seafoam"
)

// The steps that use a map.

type mapFields struct {
	Map       string
	MaxBytes  uint64 `json:"max_bytes"`
	TTLMillis int64  `json:"ttl_millis"`
	IfVersion string `json:"if_version"`
	Amount    int64
	Evict     bool
	Copy      *bool
}

type playedMap struct {
	*seafoam.Map
	nextEvent func() (seafoam.MapEvent, error, bool)
	stopWatch func()
}

type mapResult struct {
	lines   []string
	version uint64
}

func (r *mapResult) add(version uint64, format string, values ...any) {
	r.lines, r.version = append(r.lines, fmt.Sprintf(format, values...)), version
}

func (r *mapResult) addEntry(entry seafoam.MapEntry, err error) error {
	if errors.Is(err, seafoam.ErrNotFound) {
		return nil
	}
	r.add(entry.Version, "%s %s %v", entry.Key, payloadOf(entry.Value), math.Ceil(entry.TTL.Hours()))
	return err
}

func (p *play) makeInMap(ctx context.Context, step step) (wrong, err error) {
	var got mapResult
	switch step.Do {
	case "open_map":
		err = p.openMap(ctx, step)
	case "maps":
		err = p.listMaps(ctx, step, &got)
	case "map_watch":
		err = p.watchMap(p.maps[step.On], step, &got)
	default:
		err = p.callMap(ctx, p.maps[step.On].Map, step, &got)
	}
	switch {
	case err != nil:
	case !slices.Equal(got.lines, step.Entries):
		wrong = fmt.Errorf("the result is %q", got.lines)
	case got.version != 0:
		wrong = p.checkNumber(step, got.version)
	}
	return wrong, err
}

func (p *play) openMap(ctx context.Context, step step) error {
	opened, err := p.clusters[step.Node].Map(step.Map, seafoam.MapOptions{
		MaxBytes: step.MaxBytes, Evict: step.Evict, NoCopy: step.Copy != nil && !*step.Copy, Timeout: p.deadline,
	})
	if err != nil {
		return err
	}
	p.maps[step.As] = &playedMap{Map: opened, stopWatch: func() {}}
	return opened.Ready(ctx)
}

func (p *play) listMaps(ctx context.Context, step step, got *mapResult) error {
	for ; ; time.Sleep(10 * time.Millisecond) {
		infos, err := p.clusters[step.Node].Maps()
		got.lines = nil
		for _, info := range infos {
			got.add(0, "%s %d %d %d %d %t %d %t", info.Name, info.Entries, info.Bytes, info.MaxBytes,
				len(info.Copies), info.HasCopy, info.Resets, info.Problem != "")
		}
		if err != nil || ctx.Err() != nil || slices.Equal(got.lines, step.Entries) {
			return err
		}
	}
}

func (p *play) watchMap(played *playedMap, step step, got *mapResult) error {
	if played.nextEvent == nil {
		ctx, cancel := context.WithTimeout(context.Background(), 3*p.deadline) // for all steps
		next, stop := iter.Pull2(played.Watch(ctx, step.Key))
		played.nextEvent, played.stopWatch = next, func() { cancel(); stop() }
	}
	for range step.Entries {
		switch event, err, _ := played.nextEvent(); {
		case err != nil:
			return err
		case event.Entry.Key == "":
			got.add(0, "%v", event.Kind)
		default:
			got.add(0, "%v %s %s", event.Kind, event.Entry.Key, payloadOf(event.Entry.Value))
		}
	}
	return nil
}

func (p *play) callMap(ctx context.Context, shared *seafoam.Map, step step, got *mapResult) error {
	ttl, ifVersion := time.Duration(step.TTLMillis)*time.Millisecond, p.numbers[step.IfVersion]
	switch {
	case step.Do == "map_set" && step.IfVersion == "":
		version, err := shared.Set(ctx, step.Key, step.payload(), ttl)
		got.add(version, "written")
		return err
	case step.Do == "map_set":
		version, written, err := shared.SetIf(ctx, step.Key, step.payload(), ttl, ifVersion)
		if written {
			got.add(version, "written")
		}
		return err
	case step.Do == "map_add":
		counter, err := shared.Add(ctx, step.Key, step.Amount, ttl)
		got.add(counter.Version, "%d %v", counter.Value, math.Ceil(counter.TTL.Hours()))
		return err
	case step.Do == "map_touch":
		version, err := shared.Touch(ctx, step.Key, ttl)
		if err != nil {
			return got.addEntry(seafoam.MapEntry{}, err)
		}
		got.add(version, "written")
		return nil
	case step.Do == "map_get":
		return got.addEntry(shared.Get(ctx, step.Key))
	case step.Do == "map_peek":
		return got.addEntry(shared.Peek(step.Key))
	case step.Do == "map_delete" && step.IfVersion == "":
		return got.addEntry(shared.Delete(ctx, step.Key))
	case step.Do == "map_delete":
		return got.addEntry(shared.DeleteIf(ctx, step.Key, ifVersion))
	}
	entries, err := shared.Entries(step.Key)
	if step.Do == "map_scan" {
		entries, err = shared.Scan(ctx, step.Key)
	}
	for _, entry := range entries {
		err = got.addEntry(entry, err)
	}
	return err
}
