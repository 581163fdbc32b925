//go:build long

package doctor

import (
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestDoctorDoesNotBlamePeersForAHaltIfThisNodeLostItsOwnVotes(t *testing.T) {
	e := &evidence{now: time.Now()}
	e.status = &wire.Status{CatchingUp: true}
	e.report(wire.Cause{Name: wire.CauseBehind, Message: "block 9 exists"}, wire.Cause{Name: wire.CauseLostVotes, Message: "it precommitted", Hint: signer.LostVotesRemedy})
	if found := append(halted(e), pausedVoting(e)...); len(found) != 1 || found[0].Severity != Failure ||
		found[0].Problem != "block 9 exists; it precommitted" || found[0].Remedy != signer.LostVotesRemedy {
		t.Errorf("found %+v", found)
	}
}

func TestDoctorRefersToTheRunbookAfterALongChainHalt(t *testing.T) {
	for name, c := range map[string]struct {
		reported bool
		cause    func(*evidence)
	}{
		"votes are missing":   {true, func(*evidence) {}},
		"the halt is recent":  {false, func(e *evidence) { e.status.BlockTime++ }},
		"heartbeats are rare": {false, func(e *evidence) { e.settings.Consensus.HeartbeatInterval = longHalt }},
		"restarted, and alone": {true, func(e *evidence) {
			e.status.CatchingUp = true
			e.report(wire.Cause{Name: wire.CauseBehind, Message: "no peer is connected yet"})
		}},
		"restarted a moment ago": {true, func(e *evidence) {
			e.report()
			e.validators = &wire.Validators{
				TotalPower: 3,
				Items:      []wire.Validator{{Power: 1, Member: &crypto.Address{1}, ConsensusAddress: wire.Bytes{1}}},
			}
		}},
		"only the clock is wrong": {false, func(e *evidence) { e.report() }},
		"the index is rebuilt":    {false, func(e *evidence) { e.report(wire.Cause{Name: wire.CauseReindexing, Message: "reindexing"}) }},
		"a peer is ahead":         {false, func(e *evidence) { e.peers = []wire.Peer{{Height: new(uint64(500))}} }},
		"the peers are pruned":    {false, func(e *evidence) { e.report(wire.Cause{Name: wire.CausePeersPruned, Message: "no block 10"}) }},
		"an upgrade is missing":   {false, func(e *evidence) { e.status.Halted = "protocol version 7 is not supported" }},
		"the node is stopped":     {false, func(e *evidence) { e.status = nil }},
	} {
		e := &evidence{now: time.Unix(1_700_000_000, 0)}
		e.status = &wire.Status{Height: 9, BlockTime: uint64(e.now.Add(-longHalt).Unix())}
		e.report(wire.Cause{Name: wire.CauseChainStalled, Message: "votes are missing from Bank B"})
		c.cause(e)
		found := lastingHalt(e)
		if (len(found) == 1) != c.reported ||
			c.reported && (!strings.HasPrefix(found[0].Remedy, "bring the missing validators back") ||
				!strings.Contains(found[0].Remedy, "docs/recover/successor.md")) {
			t.Errorf("%s: %+v", name, found)
		}
	}
}
