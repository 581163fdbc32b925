package ledger

import (
	"runtime"
	"slices"
	"testing"
)

// Each transaction is filled with the smallest possible list items, to maximise their number. The test measures the
// whole process's allocations, so it must not run in parallel.
func TestDecodingOverlongListsUsesMemoryProportionalToTheInput(t *testing.T) {
	const bytesPerByte = 12
	network := &Network{ChainID: 1}
	operations := map[string]func(n int) Operation{
		"legs":  func(n int) Operation { return &Transfer{Legs: make([]Leg, n)} },
		"nodes": func(n int) Operation { return &SetNodes{NodeIDs: make(NodeIDs, n)} },
	}
	for _, kind := range ActionKinds() {
		operations[kind.String()] = func(n int) Operation { return &Propose{Actions: slices.Repeat(ActionList{NewAction(kind)}, n)} }
	}
	for name, operation := range operations {
		with := func(n int) []byte { return EncodeNative(network, &Body{Op: operation(n)}, nil) }
		raw := with((MaxTxBytes - 100) / (len(with(101)) - len(with(100))))
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		_, code := Decode(network, raw)
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; code != CodeLimitExceeded || used > uint64(bytesPerByte*len(raw)) {
			t.Errorf("%s: %d bytes got the code %s, and allocated %d", name, len(raw), code, used)
		}
	}
}
