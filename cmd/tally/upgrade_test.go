package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/clearsign"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The ledger's refusal of an upgrade height states the minimum.
func TestRefusedUpgradeSaysHowFar(t *testing.T) {
	c := newStatus()
	c.SetOut(io.Discard)
	err := reportOutcome(c, clearsign.Offline, &wire.Receipt{Height: 41, Code: uint32(ledger.CodeUpgradeHeight), Status: "refused"}, nil, nil)
	if err == nil || !strings.Contains(err.Error(), "the block height was 41, so the minimum was 43") {
		t.Error(err)
	}
}

// runs runs commands, which it wants to end with an exit code, and returns what they say.
func runs(t *testing.T, wanted int, arguments ...string) string {
	t.Helper()
	var out bytes.Buffer
	if code := execute(t.Context(), arguments, &out, &out); code != wanted {
		t.Fatalf("tally %s: exit code %d, want %d:\n%s", strings.Join(arguments, " "), code, wanted, &out)
	}
	return out.String()
}

// TestDevnetSkipsUpgrade has a devnet agree on an upgrade that this program does not know,
// stand, and go on without it, all by commands.
func TestDevnetSkipsUpgrade(t *testing.T) {
	t.Setenv("TALLY_PASSPHRASE", "x")
	t.Setenv("HOME", t.TempDir())
	dir, member, payer, words := filepath.Join(t.TempDir(), "devnet"), t.TempDir(), t.TempDir(), filepath.Join(t.TempDir(), "words")
	if err := os.WriteFile(words, []byte(layout.Mnemonic), 0o600); err != nil {
		t.Fatal(err)
	}
	runs(t, exitOK, "key", "import", "--light", "--keys", member, "--index", "100", words) // the only member's
	runs(t, exitOK, "key", "import", "--light", "--keys", payer, "--index", "0", words)
	pay := []string{"transfer", "--keys", payer, "--to", "0x70997970C51812dc3A010C7d01b50e0d17dc79C8", "--asset", "USD", "--amount", "1", "--yes", "--rpc"}

	var height uint64
	t.Run("stands", func(t *testing.T) {
		url := startDevnet(t, dir)
		c, err := client.Dial(t.Context(), url)
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		top := func() uint64 {
			status, err := c.Status(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			return status.Height
		}
		height = top() + 8
		runs(t, exitOK, "proposal", "create", "--keys", member, "--yes", "--rpc", url, "--upgrade-notice", "0", "--schedule-upgrade", fmt.Sprintf("99@%d:v2", height))
		for top() < height-1 { // the last payment may be too late for a block
			_ = execute(t.Context(), append(pay, url, "--timeout", "1s"), io.Discard, io.Discard)
		}
		advice := fmt.Sprintf("consensus.skip_upgrades = [%d]", height)
		for _, said := range []string{
			runs(t, exitUnreachable, append(pay, url)...), runs(t, exitOK, "status", "--rpc", url), runs(t, exitOK, "tx", "pending", "--rpc", url),
		} {
			if !strings.Contains(said, advice) {
				t.Errorf("it does not say %q:\n%s", advice, said)
			}
		}
	})
	if t.Failed() {
		return
	}
	skip := fmt.Sprintf("--skip-upgrades %d", height)
	if said := runs(t, exitFailed, "devnet", "--dir", dir, "--base-port", strconv.Itoa(devnettest.FreePorts(t, 1))); !strings.Contains(said, "tally devnet "+skip) {
		t.Errorf("it does not say how to go on:\n%s", said)
	}
	t.Run("goes on", func(t *testing.T) {
		runs(t, exitOK, append(pay, startDevnet(t, dir, strings.Fields(skip)...))...)
	})
}
