package backend

import (
	"testing"
	"time"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestPendingReasonExplainsWhyATransactionWaits(t *testing.T) {
	for _, test := range []struct {
		waits      app.WaitReason
		catchingUp bool
		quiet      time.Duration
		want       string
	}{
		{app.WaitsForNextBlock, false, noBlocksAfter, wire.PendingNext},
		{app.WaitsInQueue, false, 0, wire.PendingQueued},
		{app.WaitsForShortBlocks, false, 0, wire.PendingPaced},
		{app.WaitsNew, false, 0, wire.PendingNew},
		{app.WaitsForRecheck, false, 0, wire.PendingDoubted},
		{app.WaitsInQueue, false, noBlocksAfter + 1, wire.PendingNoBlocks},
		{app.WaitsForNextBlock, true, time.Hour, wire.PendingCatchingUp},
	} {
		if got := pendingReason(test.waits, test.catchingUp, test.quiet); got != test.want {
			t.Errorf("%+v: %s", test, got)
		}
	}
}
