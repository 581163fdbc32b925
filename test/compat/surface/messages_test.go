package surface

import (
	"testing"

	"github.com/tallystick/tallystick/rpc/wire"
)

// The commands of 0.8.0 compare this hint with their own copy. If it changed, they would report a payment that a
// predecessor network may have made as not found. The page that the hint names cannot move either.
func TestHintThatReleasedCommandsCompareIsUnchanged(t *testing.T) {
	const released = "do not pay again until you have checked the predecessor's records: see docs/PAYMENTS.md#successor-networks"
	if wire.PredecessorHint != released {
		t.Errorf("wire.PredecessorHint is %q, but released commands expect %q", wire.PredecessorHint, released)
	}
}
