// Command histories checks with Porcupine that histories of a shared map are linearizable.
//
//	go run -C testing/histories . PATTERN...
//
// Each file that matches a pattern is one history, with a [call] as JSON in each line.
package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

const (
	timeoutPerKey = 2 * time.Minute
	// Number of calls that are printed on each side of a violation.
	shownCalls = 5
)

func read(path string) (history []call, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	decoder := json.NewDecoder(file)
	decoder.DisallowUnknownFields()
	for decoder.More() {
		var next call
		if err := decoder.Decode(&next); err != nil {
			return nil, err
		}
		history = append(history, next)
	}
	return history, nil
}

// judge returns an error unless the calls of each key are proved linearizable.
func judge(history []call) error {
	byKey := map[string][]porcupine.Operation{}
	var losses []porcupine.Operation
	for _, c := range history {
		operation := porcupine.Operation{Input: c, Call: c.Begin, Return: c.lastEffect()}
		if c.Kind == "loss" {
			losses = append(losses, operation)
		} else if c.Kind != "get" || !c.Failed {
			byKey[c.Key] = append(byKey[c.Key], operation)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(byKey)) {
		operations := slices.Concat(byKey[key], losses)
		switch porcupine.CheckOperationsTimeout(keyModel.ToModel(), operations, timeoutPerKey) {
		case porcupine.Unknown:
			return fmt.Errorf("key %q is undecided after %v", key, timeoutPerKey)
		case porcupine.Illegal:
			return fmt.Errorf("key %q is not linearizable%s", key, explain(operations))
		}
	}
	return nil
}

// explain lists the end of the longest valid order, and the first calls that are not in it.
func explain(operations []porcupine.Operation) (text string) {
	slices.SortFunc(operations, func(a, b porcupine.Operation) int { return cmp.Compare(a.Return, b.Return) })
	_, info := porcupine.CheckOperationsVerbose(keyModel.ToModel(), operations, timeoutPerKey)
	orders := append(info.PartialLinearizations()[0], nil)
	longest := slices.MaxFunc(orders, func(a, b []int) int { return len(a) - len(b) })
	for _, index := range longest[max(0, len(longest)-shownCalls):] {
		text += fmt.Sprintf("\n  valid: %v", operations[index].Input)
	}
	shown := 0
	for index, operation := range operations {
		if shown < shownCalls && !slices.Contains(longest, index) {
			text += fmt.Sprintf("\n  next:  %v", operation.Input)
			shown++
		}
	}
	return text
}

func main() {
	calls, passed, failed := 0, 0, 0
	for _, pattern := range os.Args[1:] {
		paths, _ := filepath.Glob(pattern)
		if paths == nil {
			paths = []string{pattern} // reading it reports the error
		}
		for _, path := range paths {
			history, err := read(path)
			calls += len(history)
			if err = cmp.Or(err, judge(history)); err != nil {
				fmt.Printf("%s: %v\n", path, err)
				failed++
			} else {
				passed++
			}
		}
	}
	fmt.Printf("%d calls\n%d passed, %d failed, 0 skipped\n", calls, passed, failed)
	if failed > 0 || calls == 0 {
		os.Exit(1)
	}
}
