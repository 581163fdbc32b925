package signer

import (
	"fmt"
	"slices"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"

	"github.com/tallystick/tallystick/node/comet/wal"
)

// walDamage describes WAL damage that may hide a lock that the lock record does not have. Consensus syncs the
// WAL before each signature and after each signed message, so a power loss damages only the records that follow the
// validator's latest message. Damage before an end-of-height marker does not affect later heights.
type walDamage struct {
	// incomplete is the highest height at which damage precedes the validator's precommit, or any of its messages
	// of a round above 0. The damaged record may be a precommit, or a record that a precommit was based on.
	incomplete int64
	// gap means that intact records follow damage that is after the validator's latest message. Unlike a torn
	// tail, a gap may hide a message that was synced and sent. A power loss also leaves a gap if the disk wrote
	// unsynced pages out of order. The two cases look the same, so such a power loss can pause voting.
	gap bool
}

// readDamage inspects the WAL's files, which are listed newest first.
func readDamage(files []string, own ownRecords) (d walDamage, err error) {
	var sinceMarker, sinceOwn bool // whether there is damage after the last marker, and also after the last own message
	seen := map[string]bool{}      // signatures since the last marker; a peer's block part can contain copies of them
	visit := func(message *cmtcons.WALMessage, nested bool) {
		if end := message.GetEndHeight(); end != nil {
			if end.Height > 0 && !nested { // each new file may begin with height 0
				sinceMarker = false
				sinceOwn = false
				d.gap = false
				clear(seen)
			}
			return
		}
		m := own.candidate(message)
		newCandidate := m != nil && !seen[string(m.signature)]
		failsVerification := newCandidate && sinceMarker && !own.key.VerifySignature(m.bytes, m.signature)
		if !newCandidate || failsVerification {
			d.gap = d.gap || sinceOwn && !nested
			return
		}
		seen[string(m.signature)] = true
		sinceOwn = false
		d.gap = false
		if sinceMarker && (m.at.Step == StepPrecommit || m.at.Round > 0) {
			d.incomplete = max(d.incomplete, m.at.Height)
		}
	}
	for _, file := range slices.Backward(files) {
		if err := wal.Scan(file, visit, func() { sinceMarker, sinceOwn = true, true }); err != nil {
			return d, fmt.Errorf("read the consensus WAL: %w", err)
		}
	}
	return d, nil
}
