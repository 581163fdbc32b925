//go:build long

package syncstatus

import (
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/peers/retention"
)

// seen returns one validator's view of a network of four equal validators. Its latest block has height 100 and the given
// age. `others` are the heights that its peers report.
func seen(age time.Duration, others ...ledger.Height) *view {
	now := time.Unix(1_800_000_000, 0)
	v := &view{now: now, height: 100, blockTime: now.Add(-age), quiet: age.Abs(), fresh: 35 * time.Second, total: 4, own: 1}
	for _, height := range others {
		v.others = append(v.others, memberHeight{1, height})
	}
	return v
}

func TestNodeIsClassifiedAsCurrentBehindOrStalled(t *testing.T) {
	syncing := seen(0, 100, 100, 100)
	syncing.syncing = true
	lost := seen(2*time.Minute, 100, 100, 100)
	lost.syncing = true
	started := seen(0)
	started.syncing, started.alone = true, true
	beginning := seen(time.Second)
	beginning.height = 0
	begun := seen(24 * time.Hour)
	begun.height, begun.quiet = 1, time.Second
	neverBegun := seen(time.Hour)
	neverBegun.height = 0
	waiting := seen(0)
	waiting.genesis = waiting.now.Add(time.Hour)
	idling := seen(2*time.Hour, 100, 100, 100)
	idling.fresh = 3 * time.Hour
	cutOff := seen(2 * time.Hour)
	cutOff.fresh = 3 * time.Hour
	alone := seen(time.Hour)
	alone.total = 1
	observing := seen(time.Hour, 100)
	observing.own = 0
	wrongClock := seen(-time.Hour, 100, 100, 100)
	wrongClock.quiet = time.Second
	wrongClocks := seen(-time.Hour, 100, 100, 100)
	wrongClocks.tolerance = time.Minute
	pruned := func(v *view, height ledger.Height) *view {
		v.height, v.gap = height, &retention.Gap{Needed: height + 1, Earliest: 500}
		return v
	}
	forked := func(v view) *view {
		v.diverged = 1
		return &v
	}
	verified := func(v *view) *view {
		v.own, v.verified = 0, v.others[0].height-1
		return v
	}
	restored := func(v *view, recorded ledger.Height) *view {
		v.discount, v.recorded = true, recorded
		return v
	}
	abandoned := restored(seen(time.Second, 100), 900)
	abandoned.advanced = true
	newcomer := seen(time.Second, 900, 900, 900)
	newcomer.height = 0
	for name, c := range map[string]struct {
		view *view
		want State
		says string
	}{
		"new, and the others are far ahead": {newcomer, Behind, "peers are at block 900"},
		"new, and its peer is pruned":       {pruned(seen(time.Second, 900), 0), Behind, "no peer retains block 1 "},
		"restored, and peers are pruned":    {pruned(seen(time.Hour, 900, 900), 100), Behind, "no peer retains block 101 "},
		"one falsely claims to be pruned":   {pruned(seen(time.Second, 900, 100, 100), 100), Current, ""},
		"on an abandoned history":           {forked(*started), Behind, "history differs from that of 1 of its peers"},
		"abandoned while it was running":    {forked(*seen(time.Hour)), Behind, "history differs"},
		"a peer is on another history":      {forked(*seen(time.Second, 100, 100)), Current, ""},
		"its only peer claims a lead":       {seen(5*time.Second, 155), Current, ""},
		"its only peer has proven a lead":   {verified(seen(5*time.Second, 155)), Behind, "peers are at block 154"},
		"a proven lead of a second":         {verified(seen(time.Second, 130)), Current, ""},
		"a proven lead of three blocks":     {verified(seen(5*time.Second, 104)), Current, ""},
		"a commit of an abandoned history":  {verified(seen(5*time.Second, 155, 100, 100)), Current, ""},
		"all is well":                       {seen(time.Second, 100, 101, 99), Current, ""},
		"idle between two heartbeats":       {seen(20*time.Second, 100, 100, 100), Current, ""},
		"blocks are fetched":                {syncing, Behind, "fetching"},
		"nobody has the next block":         {lost, Behind, "waiting for block 101 for 2m0s"},
		"nobody is there":                   {started, Behind, "no peer is connected"},
		"the first block is to come":        {beginning, Current, ""},
		"the first block is there":          {begun, Current, ""},
		"the first block does not come":     {neverBegun, Stalled, "first block"},
		"the genesis time is to come":       {waiting, Behind, "starts at 2027-01-15T09:00:00Z"},
		"a block every hour":                {idling, Current, ""},
		"cut off, with a block an hour":     {cutOff, Behind, "too few"},
		"cut off a moment ago":              {seen(10 * time.Second), Current, ""},
		"cut off for an hour":               {seen(time.Hour), Behind, "too few"},
		"started beside one other of ten": {
			&view{now: seen(0).now, height: 100, fresh: time.Second, total: 10, own: 1, others: []memberHeight{{1, 100}}},
			Behind,
			"too few",
		},
		"half of the network is away":     {seen(time.Hour, 100), Stalled, "no block for 1h0m0s"},
		"restored, and half are away":     {restored(seen(time.Hour, 100), 0), Behind, "too few"},
		"restored, and one is away":       {restored(seen(time.Hour, 100, 100), 100), Stalled, "no block"},
		"restored below its own votes":    {restored(seen(time.Hour, 100, 100, 100), 101), Behind, "block 101 exists"},
		"its votes were abandoned":        {abandoned, Current, ""},
		"restored from a recent backup":   {restored(seen(time.Second, 100, 100), 105), Behind, "block 105 exists"},
		"the only validator":              {alone, Stalled, "no block"},
		"no validator, and one is there":  {observing, Behind, "too few"},
		"one says that it has more":       {seen(time.Hour, 900, 100), Stalled, "no block"},
		"one says so, and blocks are new": {seen(time.Second, 900, 100, 100), Current, ""},
		"two have more, and it is old":    {seen(time.Hour, 900, 900), Behind, "peers are at block 900"},
		"this clock is an hour behind":    {wrongClock, Current, ""},
		"all clocks were an hour ahead":   {wrongClocks, Stalled, "resumes at 2027-01-15T08:59:00Z"},
	} {
		got := new(observer).status(c.view)
		if got.State != c.want || !strings.Contains(got.Reason, c.says) || (got.Reason == "") != (got.State == Current) {
			t.Errorf("%s: %v, want %d with %q", name, got, c.want, c.says)
		}
	}
}

// A node that keeps advancing one block after its peers is Current. A node that is stuck for several seconds is Behind. It
// becomes Current again at the height that its peers had when it got stuck.
func TestNodeCountsAsBehindOnlyIfItLagsForSeveralSeconds(t *testing.T) {
	var o observer
	last, committed := ledger.Height(0), 0
	at := func(second int, height, others ledger.Height) State {
		v := seen(time.Second, others, others, others)
		if height != last {
			last, committed = height, second
		}
		v.quiet = time.Duration(second-committed) * time.Second
		v.now = v.now.Add(time.Duration(second) * time.Second)
		v.blockTime = v.now
		v.height = height
		return o.status(v).State
	}
	for second := range 60 {
		if got := at(second, ledger.Height(100+second), ledger.Height(101+second)); got != Current {
			t.Fatalf("a block late, second %d: %d", second, got)
		}
	}
	for second, want := range []State{Current, Current, Current, Current, Behind, Behind} {
		if got := at(60+second, 160, ledger.Height(170+second)); got != want {
			t.Errorf("stuck for %d s: %d, want %d", second, got, want)
		}
	}
	if got := at(66, 170, 176); got != Current {
		t.Errorf("at the height that others had when it was late: %d", got)
	}
}

// After a process pause, a node's blocks and peer reports are stale. It counts as behind until enough peers confirm its
// height, or it catches up.
func TestPausedNodeIsBehindUntilPeersConfirmItsHeight(t *testing.T) {
	var o observer
	look := func(second int, age time.Duration, height ledger.Height, others ...ledger.Height) State {
		v := seen(age, others...)
		v.now = v.now.Add(time.Duration(second) * time.Second)
		v.blockTime = v.blockTime.Add(time.Duration(second) * time.Second)
		v.height = height
		v.quiet = 0
		return o.status(v).State
	}
	for i, step := range []struct {
		got, want State
	}{
		{look(0, time.Second, 100, 100, 100), Current},
		{look(1, time.Second, 101, 101, 101), Current},
		{look(21, 20*time.Second, 101), Behind},            // no peer has reported since the pause
		{look(22, 20*time.Second, 105, 150, 151), Behind},  // the peers have advanced
		{look(23, time.Second, 160, 161, 161), Current},    // it has caught up
		{look(43, 20*time.Second, 160), Behind},            // a second pause
		{look(44, 21*time.Second, 160, 160, 160), Current}, // the chain did not advance meanwhile
	} {
		if step.got != step.want {
			t.Errorf("step %d: %d, want %d", i, step.got, step.want)
		}
	}
}

// A node restored from an archive or backup is behind until its peers report their heights, however recent its latest
// block is.
func TestRestoredNodeIsBehindUntilPeersReport(t *testing.T) {
	var o observer
	look := func(second int, syncing bool, height ledger.Height, others ...ledger.Height) State {
		v := seen(10*time.Second, others...)
		v.now = v.now.Add(time.Duration(second) * time.Second)
		v.height = height
		v.syncing = syncing
		return o.status(v).State
	}
	for i, step := range []struct {
		got, want State
	}{
		{look(0, true, 100), Behind},
		{look(1, false, 100), Behind}, // no peer has reported yet
		{look(2, false, 100, 102, 102, 102), Behind},
		{look(3, false, 102, 102, 102, 102), Current},
		{look(4, false, 102, 103, 103, 103), Current}, // a lag of one block is normal
	} {
		if step.got != step.want {
			t.Errorf("step %d: %d, want %d", i, step.got, step.want)
		}
	}
}
