package layout_test

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// The devnet regenerates each validator's configuration file on every start, and reports if that discards manual edits.
func TestDevnetOverwritesAndReportsManualConfigChanges(t *testing.T) {
	f := &layout.Files{Dir: t.TempDir()}
	path := f.Home(0).ConfigFile()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	change := func(from, to string) {
		text, err := os.ReadFile(path)
		if err != nil || !strings.Contains(string(text), from) {
			t.Fatalf("no %q in %s, %v", from, text, err)
		}
		devnettest.Replace(t, path, []byte(strings.Replace(string(text), from, to, 1)))
	}
	earlierNote := func() { change("at every start and discards any changes", "anew at each start, and keeps no change") }
	for i, c := range []struct {
		change func()
		want   bool
	}{
		{func() {}, false}, {func() {}, false},
		{func() { change("\nrate = 0\n", "\nrate = 5\n") }, true}, {func() {}, false},
		{func() { appendTo(t, path, "[comet.p2p]\nsend_rate = 1\n") }, true},
		{earlierNote, false},
		{func() { earlierNote(); change("\nrate = 0\n", "\nrate = 5\n") }, true},
	} {
		c.change()
		changed, err := f.WriteConfig(0, config.Default())
		if err != nil || changed != c.want {
			t.Errorf("start %d: changed %v, %v; want %v", i, changed, err, c.want)
		}
		if got, err := config.Load(path); err != nil || got.RPC.Rate != 0 {
			t.Errorf("start %d: %+v %v", i, got.RPC, err)
		}
	}
}

func appendTo(t *testing.T, path, text string) {
	t.Helper()
	before, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	devnettest.Replace(t, path, append(before, text...))
}

// Each devnet validator belongs to a member with a signed card in the genesis document, as on a production network.
func TestDevnetValidatorsAreMembers(t *testing.T) {
	t.Parallel()
	o := layout.Network{Dir: t.TempDir(), Validators: 4, BasePort: layout.DefaultBasePort}
	files, err := layout.Open(&o)
	if err != nil {
		t.Fatal(err)
	}
	files.Unlock()
	report, err := genesis.Describe(files.Home(2).GenesisFile())
	if err != nil {
		t.Fatal(err)
	}
	if !report.Signed || len(report.Members) != 4 || report.StoppedBy != 2 || report.AccountPolicy != "open" {
		t.Errorf("%+v", report)
	}
	for i := range 4 {
		organisation, err := nodehome.ReadOrganisation(files.Home(i))
		if err != nil {
			t.Fatal(err)
		}
		secret, err := os.ReadFile(filepath.Join(files.Home(i).KeysDir(), layout.AdminFile))
		if err != nil {
			t.Fatal(err)
		}
		key, err := crypto.ParsePrivateKey(strings.TrimSpace(string(secret)))
		if err != nil || key.Address() != organisation.Admin || report.MemberName(organisation.Admin) != fmt.Sprint("Devnet ", i+1) {
			t.Errorf("validator %d is of %+v, %v", i, organisation, err)
		}
	}
}

func TestDevnetGetsARandom31BitChainIDAndKeepsIt(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	chainID := func(reset bool) uint64 {
		files, err := layout.Open(&layout.Network{Dir: dir, Validators: 1, BasePort: layout.DefaultBasePort, Reset: reset})
		if err != nil {
			t.Fatal(err)
		}
		defer files.Unlock()
		g, err := genesis.Read(files.Home(0).GenesisFile())
		if err != nil {
			t.Fatal(err)
		}
		return g.Ledger.ChainID
	}
	first, resumed, reset := chainID(false), chainID(false), chainID(true)
	if first > math.MaxInt32 || reset > math.MaxInt32 || resumed != first || reset == first {
		t.Errorf("the chain ID is %d at first, %d when resumed, and %d after a reset", first, resumed, reset)
	}
}

// --reset removes a devnet that an earlier release created.
func TestResetReplacesADevnetOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	o := layout.Network{Dir: t.TempDir(), Reset: true, BasePort: layout.DefaultBasePort}
	record := filepath.Join(o.Dir, layout.RecordFile)
	if err := os.WriteFile(record, []byte(`{"format":1,"networkId":"old","validators":2}`), 0o600); err != nil {
		t.Fatal(err)
	}
	files, err := layout.Open(&o)
	if err != nil {
		t.Fatal(err)
	}
	files.Unlock()
	if g, err := genesis.Read(files.Home(3).GenesisFile()); err != nil || g.Ledger.NetworkID == "old" {
		t.Errorf("%v, %v", g, err)
	}
}

// --reset must not delete files that the devnet did not create, even if they are named like its node directories.
func TestDevnetResetKeepsFilesThatTheDevnetDidNotCreate(t *testing.T) {
	t.Parallel()
	for file, record := range map[string]string{
		"node0/config.toml": "", "node1": "", "node7/notes.txt": `{"format":2,"networkId":"old","validators":2}`,
	} {
		o := layout.Network{Dir: t.TempDir(), Reset: true, BasePort: layout.DefaultBasePort}
		path := filepath.Join(o.Dir, file)
		err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, nil, 0o600))
		if record != "" {
			err = errors.Join(err, os.WriteFile(filepath.Join(o.Dir, layout.RecordFile), []byte(record), 0o600))
		}
		if err != nil {
			t.Fatal(err)
		}
		_, refused := layout.Open(&o)
		if _, err := os.Stat(path); err != nil || refused == nil {
			t.Errorf("%s: %v; the devnet said %v", file, err, refused)
		}
	}
}

func TestExistingDevnetCannotBeReopenedWithADifferentProtocolVersion(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	open := func(protocol uint64, reset bool) error {
		files, err := layout.Open(&layout.Network{Dir: dir, Validators: 1, BasePort: layout.DefaultBasePort, Protocol: protocol, Reset: reset})
		if err == nil {
			files.Unlock()
		}
		return err
	}
	for _, protocol := range []uint64{3, 3, 0} {
		if err := open(protocol, false); err != nil {
			t.Fatalf("protocol %d: %v", protocol, err)
		}
	}
	if err := open(1, false); err == nil || !strings.Contains(err.Error(), "created with protocol 3, not 1") {
		t.Errorf("another protocol: %v", err)
	}
	if err := open(0, true); err != nil {
		t.Fatal(err)
	}
	if err := open(3, false); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("created with protocol %d, not 3", ledger.Protocol)) {
		t.Errorf("after a reset to the default: %v", err)
	}
}
