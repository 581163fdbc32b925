package surface

import (
	"testing"

	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Released commands compare these messages of a node with their own copies. If the hint changed, they would report a
// payment that a predecessor network may have made as not found. The pages that the messages name cannot move either.
func TestMessagesThatReleasedCommandsCompareAreUnchanged(t *testing.T) {
	for _, c := range []struct{ name, got, released string }{
		{"wire.PredecessorHint", wire.PredecessorHint,
			"do not pay again until you have checked the predecessor's records: see docs/PAYMENTS.md#successor-networks"},
		{"signer.LostVotesRemedy", signer.LostVotesRemedy,
			"tell the other operators, and fetch or restore that block from any node, backup or archive that has it; " +
				`if there is no copy, follow "Continuing without lost blocks" in docs/RECOVERY.md`},
	} {
		if c.got != c.released {
			t.Errorf("%s is %q, but released commands expect %q", c.name, c.got, c.released)
		}
	}
}
