package comet

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	sm "github.com/cometbft/cometbft/state"
)

func TestHeightMismatchInTheABCIHandshakeIsReportedAsDamagedData(t *testing.T) {
	for cause, want := range map[error]bool{
		sm.ErrAppBlockHeightTooHigh{CoreHeight: 4, AppHeight: 9}: true,
		sm.ErrAppBlockHeightTooLow{AppHeight: 4, StoreBase: 9}:   true,
		errors.New("permission denied"):                          false,
	} {
		flattened := fmt.Errorf("error during handshake: %v", cause) // CometBFT's NewNode also uses %v, not %w
		err := classifyHandshakeError(flattened)
		if _, damaged := errors.AsType[*DamagedError](err); damaged != want || !errors.Is(err, flattened) {
			t.Errorf("%v: got %#v, want damaged=%t", cause, err, want)
		}
	}
}

func TestPanicFromTheClockOrTheWALGetsItsOwnAdvice(t *testing.T) {
	for reason, want := range map[string]string{
		"block time 2026-01-02 is too far in the future (wall clock 2026-01-01 + tolerance 1m0s)": "clock is more than 1m0s " +
			"behind the network's, correct it, " +
			"preferably with NTP, and restart the node; otherwise most validators' clocks are or were ahead",
		"unable to write end height message to WAL for height 7: no space left on device": "check your file system",
		"wrong Block.Header.AppHash": "",
	} {
		if got := panicAdvice(reason, time.Minute); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got the advice %q, want %q", reason, got, want)
		}
	}
}
