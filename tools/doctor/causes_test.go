//go:build long

package doctor

import "testing"

// The sentences are written out, because nodes of earlier releases send them.
func TestCausesAreRecognisedInMessagesOfReleasedNodes(t *testing.T) {
	const (
		missing = "votes are missing from Bank B"
		rotated = "this node's consensus key was rotated, so it cannot vote"
		genesis = "the genesis documents differ: this node's has the hash 01"
		remote  = "this validator cannot vote: its remote signer is disconnected"
		lost    = "block 9 exists; it precommitted"
		remedy  = "tell the other operators, and fetch or restore that block from any node, backup or archive that has it; " +
			`if there is no copy, follow "Continuing without lost blocks" in docs/RECOVERY.md`
	)
	for message, want := range map[string]causes{
		"":      {},
		missing: {},
		"a commit is stuck: no progress for 31s; check the disk":     {commitStuck: true},
		"no peer retains block 10":                                   {peersPruned: true},
		"the receipt index is catching up with the stored blocks":    {indexBehind: true},
		"it has no last-sign state and could start a second history": {firstBlock: true},
		"the TLS certificate has expired: clients will reject it":    {badCertificate: true},
		lost + "; " + remedy:                                          {lostVotes: lost},
		missing + "; " + genesis + "; " + remote:                      {genesisDiffers: genesis, signerFailing: true},
		missing + "; " + rotated + "; install the new key; " + remote: {rotatedKey: rotated, chain: missing},
	} {
		if want.rotatedKey == "" {
			want.chain = message
		}
		if got := causesIn(message); got != want {
			t.Errorf("%q names %+v, want %+v", message, got, want)
		}
	}
}
