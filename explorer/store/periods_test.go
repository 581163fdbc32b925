package store

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
)

// stretch describes consecutive blocks of a network with four validators. Only the fourth validator ever misses a vote.
type stretch struct {
	intervalMs int64
	// votes has one letter per block for the fourth validator: 's' = signed, 'n' = voted nil, 'm' = missed, 'p' = missed
	// but proposed the block, '-' = not in the validator set.
	votes string
	power uint64 // the fourth validator's voting power; the others have 1,000 each
}

// periodsOf returns the network halts and validator outages that a PeriodTracker detects, as ranges of heights.
func periodsOf(stretches []stretch) string {
	var t PeriodTracker
	var height, ms int64
	for _, s := range stretches {
		for _, letter := range []byte(s.votes) {
			height, ms = height+1, ms+s.intervalMs
			c := &Commit{Height: height, TimeMs: ms, IntervalMs: s.intervalMs}
			for i, power := range []uint64{1000, 1000, 1000, s.power} {
				key, vote := append(make([]byte, 19), byte(i+1)), byte(1)
				if i == 3 && letter == '-' {
					break
				}
				if i == 3 {
					vote = map[byte]byte{'s': 1, 'n': 2}[letter]
				}
				if i == 0 || i == 3 && letter == 'p' {
					c.Proposer = key
				}
				c.Set, c.Votes = binary.BigEndian.AppendUint64(append(c.Set, key...), power), append(c.Votes, vote)
			}
			t.Add(c)
		}
	}
	var found []string
	for _, row := range t.Rows() {
		if kind := map[PeriodKind]string{PeriodOutage: "outage", PeriodHalt: "halt"}[PeriodKind(row[0].(int64))]; kind != "" {
			found = append(found, fmt.Sprint(kind, " ", row[2], "-", row[5], strings.Repeat(" left", int(row[8].(int64)))))
		}
	}
	slices.Sort(found)
	return strings.Join(found, ", ")
}

func TestTrackerDetectsValidatorOutagesAndNetworkHalts(t *testing.T) {
	const busy, idle = 20, 10_000
	times := strings.Repeat
	for _, c := range []struct {
		name      string
		stretches []stretch
		want      string
	}{
		{"always late on a busy chain", []stretch{{busy, times("mmmp", 500), 1000}}, ""},
		{"always late on an idle chain", []stretch{{idle, times("mmmp", 50), 1000}}, ""},
		{"always late with little power", []stretch{{idle, times(times("m", 100)+"p", 5), 30}}, ""},
		{"always late while its power rises", []stretch{{idle, times("m", 90), 30}, {idle, "mmmp", 1000}}, ""},
		{"nil votes", []stretch{{idle, times("n", 50), 1000}}, ""},
		{"just under ten seconds", []stretch{{busy, "s" + times("m", 500) + "s", 1000}}, ""},
		{"ten seconds", []stretch{{busy, "s" + times("m", 501) + "s", 1000}}, "outage 2-503"},
		{"just under two turns", []stretch{{idle, "smmmmmmms", 1000}}, ""},
		{"two turns", []stretch{{idle, "smmmmmmmms", 1000}}, "outage 2-10"},
		{"a proposal ends an outage", []stretch{{idle, "smmmmmmmmpmmm", 1000}}, "outage 2-10"},
		{"ongoing", []stretch{{idle, "smmmmmmmm", 1000}}, "outage 2-<nil>"},
		{"almost no power, 999 blocks", []stretch{{idle, times("m", 999), 1}}, ""},
		{"almost no power, 1,000 blocks", []stretch{{idle, times("m", 1000), 1}}, "outage 1-<nil>"},
		{"joins late and leaves while down", []stretch{{idle, "---mmmmmmmm----------", 1000}}, "outage 4-12 left"},
		{"leaving resets an absence", []stretch{{idle, "smmmmm-mmmmms", 1000}}, ""},
		{"a halt does not turn an absence into an outage", []stretch{{busy, "smmmmm", 1000}, {60_000, "m", 1000}, {busy, "mmmms", 1000}}, "halt 6-7"},
		{"an outage continues through a halt", []stretch{{idle, "smmmm", 1000}, {60_000, "m", 1000}, {idle, "mmms", 1000}}, "halt 5-6, outage 2-10"},
		{"three heartbeats", []stretch{{idle, "ss", 1000}, {30_000, "s", 1000}, {30_001, "s", 1000}}, "halt 3-4"},
		{"an old genesis time", []stretch{{86_400_000, "s", 1000}, {idle, "ss", 1000}}, ""},
		{"a long heartbeat is learnt", []stretch{{60_000, times("s", 20), 1000}, {200_000, "s", 1000}}, "halt 1-2, halt 2-3, halt 20-21, halt 3-4"},
	} {
		if got := periodsOf(c.stretches); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}
