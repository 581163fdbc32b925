//go:build long

package network

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// operatorPoll is the pause before an operator repeats a check.
const operatorPoll = 150 * time.Millisecond

// await is like Until, but polls less often to leave CPU time for parallel subtests.
func (l *lifetime) await(what string, condition func() error) {
	l.t.Helper()
	l.Until(what, func() error {
		err := condition()
		if err != nil {
			time.Sleep(operatorPoll)
		}
		return err
	})
}

// voting returns nil if the validator is voting. It queries /votingz, as `tally health --voting` does. It also checks
// that the node's latest block matches the other nodes' block at that height.
func (l *lifetime) voting(who int) error {
	for _, i := range l.members {
		l.mustRun(i, l.validators[who].name()+" is voting")
	}
	s, err := l.RPC(who).Status(l.t.Context())
	if err != nil {
		return err
	}
	if s.Height > 0 {
		l.recordBlock(who, s.Height, s.BlockHash)
	}
	_, err = l.Monitor(who, "/votingz")
	return err
}

func (l *lifetime) waitVoting(validators ...int) {
	l.t.Helper()
	for _, i := range validators {
		l.await(l.validators[i].name()+" is voting", func() error { return l.voting(i) })
	}
}

// needsEveryVote reports whether each validator has a third of the voting power or more.
func (l *lifetime) needsEveryVote() bool { return len(l.members) <= 3 }

// checkProgress checks that payments continue while one validator is down, unless the quorum needs every validator.
func (l *lifetime) checkProgress() {
	l.t.Helper()
	if !l.needsEveryVote() {
		next := l.Height() + 1 // ignore the next block, for which the stopped validator may already have voted
		l.Until("payments continue without one validator", func() error { return l.payments.paidAbove(next) })
	}
}

// completeNode returns a running candidate that has every block and does not prune.
func (l *lifetime) completeNode(candidates []int) int {
	at := slices.IndexFunc(candidates, func(i int) bool {
		return l.Running(i) && l.settings(i).Storage.Keep == config.Default().Storage.Keep && l.WaitHeight(i, 1).EarliestHeight == 1
	})
	if at < 0 {
		l.t.Fatal("no running member has every block")
	}
	return candidates[at]
}

func (l *lifetime) recordBlock(who int, height uint64, hash crypto.Hash) {
	if known, ok := l.hashes[height]; ok && known != hash {
		l.t.Fatalf("the chain has forked: block %d was %s, but %s has %s", height, known, l.validators[who].name(), hash)
	}
	l.hashes[height] = hash
}

// recordChainOf fetches the blocks committed since the previous call from one of the members, and records their hashes.
func (l *lifetime) recordChainOf(members []int) {
	who := l.completeNode(members)
	for _, raw := range l.Blocks(who, l.recorded+1, l.WaitHeight(who, 1).Height) {
		var b wire.Block
		l.must(json.Unmarshal(raw, &b))
		if b.Height > 1 {
			l.recordBlock(who, b.Height-1, b.ParentHash)
		}
		l.recordBlock(who, b.Height, b.Hash)
		l.recorded = b.Height
	}
}

func (l *lifetime) checkNoConflicts(who int) {
	files, err := filepath.Glob(filepath.Join(l.Home(who).ConflictsDir(), "*"))
	l.must(err)
	if len(files) > 0 {
		l.t.Fatalf("%s has seen a conflicting history: %v", l.validators[who].name(), files)
	}
}

// verify stops the payments and the nodes at the end of a run, and checks every member's blocks, receipts and votes.
func (l *lifetime) verify() {
	l.waitVoting(l.members...)
	last := max(l.Height(), l.upgradeAt)
	l.Until("payments continue after the last procedure and the upgrade", func() error { return l.payments.paidAbove(last) })
	l.payments.stop()
	top := l.Height()
	for _, i := range l.members {
		s := l.WaitHeight(i, top)
		l.recordBlock(i, s.Height, s.BlockHash)
		l.payments.verify(i)
		var params wire.Params
		l.Read(i, &params, Ask("ledger_getParams"))
		if size := len(l.validatorSet(i)); params.Protocol != ledger.Protocol || size != len(l.members) {
			l.t.Errorf("%s has protocol %d and %d validators", l.validators[i].name(), params.Protocol, size)
		}
	}
	complete := l.completeNode(l.members)
	l.WaitHeight(complete, l.Height())
	l.recordChainOf(l.members)
	for _, i := range l.members {
		l.Stop(i)
	}
	l.VotedOnce()
	for _, i := range l.members {
		l.checkNoConflicts(i)
		if first, last := l.audit(i); last < top || i == complete && first != 1 {
			l.t.Errorf("the audit of %s covers only blocks %d to %d of %d", l.validators[i].name(), first, last, top)
		}
	}
}

// audit audits a stopped node, and returns the range of verified blocks.
func (l *lifetime) audit(who int) (first, last uint64) {
	var report struct {
		First, Last, Evidence uint64
		Hash                  crypto.Hash
		FaultyBlocks          []json.RawMessage
	}
	out := l.run(who, "audit", "--json", "--genesis", l.genesisFile())
	l.must(json.Unmarshal([]byte(out), &report))
	if report.Evidence > 0 || len(report.FaultyBlocks) > 0 {
		l.t.Errorf("the audit of %s found double signing or faulty blocks: %s", l.validators[who].name(), out)
	}
	l.recordBlock(who, report.Last, report.Hash)
	return report.First, report.Last
}
