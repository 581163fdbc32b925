package main

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

func TestErrorForATooEarlyUpgradeStatesTheMinimumHeight(t *testing.T) {
	c := newStatus()
	c.SetOut(io.Discard)
	err := reportOutcome(c, clearsign.Offline, &wire.Receipt{Height: 41, Code: uint32(ledger.CodeUpgradeHeight), Status: "refused"}, nil, nil)
	if err == nil || !strings.Contains(err.Error(), "the block height was 41, so the minimum was 43") {
		t.Error(err)
	}
}

// runs runs a command, checks its exit code, and returns its output.
func runs(t *testing.T, wanted int, arguments ...string) string {
	t.Helper()
	var out bytes.Buffer
	if code := execute(t.Context(), arguments, &out, &out); code != wanted {
		t.Fatalf("tally %s: exit code %d, want %d:\n%s", strings.Join(arguments, " "), code, wanted, &out)
	}
	return out.String()
}
