//go:build long

package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// A sole validator continues automatically with a stale or missing last-sign state, and from a copy of its data.
func TestSoleValidatorContinuesWithStaleSignState(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	home := net.files.Home(0)
	net.startAll()
	net.commit(0, 0)
	net.stop()
	old, err := os.ReadFile(home.ValidatorStateFile())
	if err != nil {
		t.Fatal(err)
	}
	copied := filepath.Join(t.TempDir(), "data")
	if err := os.CopyFS(copied, os.DirFS(home.DataDir())); err != nil {
		t.Fatal(err)
	}
	for i, damage := range []func() error{
		func() error { return os.WriteFile(home.ValidatorStateFile(), old, 0o600) },
		func() error { return os.Remove(home.ValidatorStateFile()) },
		func() error { return os.WriteFile(home.ValidatorStateFile(), nil, 0o600) },
		func() error { return os.WriteFile(home.ValidatorStateFile(), old[:len(old)/2], 0o600) },
		func() error { return os.RemoveAll(home.DataDir()) },
	} {
		net.startAll()
		net.commit(0, ledger.Nonce(i+1))
		net.stop()
		if err := damage(); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.CopyFS(home.DataDir(), os.DirFS(copied)); err != nil {
		t.Fatal(err)
	}
	net.startAll()
	net.commit(0, 1)
	if _, err := os.Stat(home.ValidatorPauseFile()); !os.IsNotExist(err) {
		t.Errorf("it held its votes back: %v", err)
	}
}

// If all validators lose their data, they refuse to sign a new chain until their chain-started marker files are deleted.
func TestValidatorsThatLostTheirDataRefuseToStartANewChain(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 2)
	net.startAll()
	net.commit(0, 0)
	for i := range net.nodes {
		net.reach(i, 2)
	}
	net.stop()
	for i := range net.nodes {
		if err := os.RemoveAll(net.files.Home(i).DataDir()); err != nil {
			t.Fatal(err)
		}
		net.start(i)
	}
	for i, n := range net.nodes {
		// Wait for the prevote step, in which consensus asks the validator to sign.
		for n.engine.Consensus.GetRoundState().Step < cstypes.RoundStepPrevote && n.Height() == 0 {
			awake.Sleep(t.Context(), 10*time.Millisecond)
		}
		if _, err := os.Stat(n.home.ValidatorStateFile()); !os.IsNotExist(err) {
			t.Errorf("validator %d signed something: %v", i, err)
		}
		if why := n.validator.Paused(); !strings.Contains(why, "will not start a new history") {
			t.Errorf("validator %d reports %q", i, why)
		}
	}
	net.stop()
	for i := range net.nodes {
		if err := errors.Join(os.RemoveAll(net.files.Home(i).DataDir()), os.Remove(net.files.Home(i).StartedFile())); err != nil {
			t.Fatal(err)
		}
	}
	net.startAll()
	net.commit(0, 0)
}
