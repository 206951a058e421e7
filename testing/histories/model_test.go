package main

import "testing"

const second = 1_000_000

func TestOnlyLinearizableHistoriesPass(t *testing.T) {
	var absent, first int64 = 0, 1
	var (
		set       = call{Kind: "set", Argument: 7, Value: 7, Version: 1}
		overwrite = call{Kind: "set", Argument: 8, Value: 8, Version: 2}
		create    = call{Kind: "set", Argument: 8, IfVersion: &absent, Value: 8, Version: 2}
		rejected  = call{Kind: "set", Argument: 8, IfVersion: &first}
		expiring  = call{Kind: "set", Argument: 7, TTL: 15 * second, Value: 7, Version: 1}
		slow      = call{Kind: "set", Argument: 7, TTL: 5 * second, End: 99 * second, Value: 7, Version: 1}
		failed    = call{Kind: "add", Argument: 7, Failed: true}
		add       = call{Kind: "add", Argument: 1, Value: 8, Version: 2}
		found     = call{Kind: "get", Value: 7, Version: 1}
		missing   = call{Kind: "get"}
		taken     = call{Kind: "delete", Value: 7, Version: 1}
		loss      = call{Kind: "loss"}
	)
	// The simulator gives each side of a split keys of its own.
	other := func(c call) call {
		c.Key = "1/" + c.Key
		return c
	}
	linearizable := map[string][]call{
		"each kind of call":             {missing, set, found, taken, create, rejected},
		"expiry after an add":           {expiring, add, missing},
		"a slow write":                  {slow, missing, found, missing},
		"a failed write with effect":    {failed, found, add},
		"a failed write without effect": {failed, missing},
		"the loss of all copies":        {set, loss, missing},
		"two sides of a split":          {set, other(missing), found},
	}
	controls := map[string][]call{
		"a lost write":                {set, missing, loss},
		"a stale read":                {set, overwrite, found},
		"a value that nobody wrote":   {found},
		"a deleted entry returns":     {set, taken, found},
		"an expired entry returns":    {slow, found, missing, found},
		"a lost entry returns":        {set, loss, missing, found},
		"two callers take one entry":  {set, taken, taken},
		"two callers create an entry": {set, create},
		"a needless rejection":        {set, rejected},
		"an add counts twice":         {set, {Kind: "add", Argument: 1, Value: 9, Version: 2}},
		"a failed add counts twice":   {failed, {Kind: "get", Value: 14, Version: 2}},
		"a write after its timeout":   {failed, missing, found},
		"a version falls":             {overwrite, loss, set},
		"early expiry":                {expiring, missing},
		"late expiry":                 {expiring, found, found},
		"the old side loses a write":  {set, other(missing), missing},
		"the new side loses a write":  {missing, other(set), other(missing)},
		"a value from the other side": {set, other(found)},
	}
	for passes, cases := range map[bool]map[string][]call{true: linearizable, false: controls} {
		for name, history := range cases {
			for index := range history {
				history[index].Begin += int64(index) * 10 * second
				history[index].End += history[index].Begin
			}
			if err := judge(history); (err == nil) != passes {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}
