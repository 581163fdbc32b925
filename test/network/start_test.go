//go:build long

package network

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// damage is a way to corrupt a validator's home directory.
type damage struct {
	name string
	do   func(t *testing.T, home nodehome.Dir)
	want []string // substrings that the error must contain
}

func replace(path func(nodehome.Dir) string, old, new string) func(*testing.T, nodehome.Dir) {
	return func(t *testing.T, home nodehome.Dir) {
		t.Helper()
		data, err := os.ReadFile(path(home))
		if err != nil {
			t.Fatal(err)
		}
		if !strings.Contains(string(data), old) {
			t.Fatalf("%s has no %q", path(home), old)
		}
		write(t, path(home), strings.Replace(string(data), old, new, 1))
	}
}

func overwrite(path func(nodehome.Dir) string, text string) func(*testing.T, nodehome.Dir) {
	return func(t *testing.T, home nodehome.Dir) { t.Helper(); write(t, path(home), text) }
}

func remove(path func(nodehome.Dir) string) func(*testing.T, nodehome.Dir) {
	return func(t *testing.T, home nodehome.Dir) {
		t.Helper()
		if err := os.Remove(path(home)); err != nil {
			t.Fatal(err)
		}
	}
}

func write(t testing.TB, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

var damages = []damage{
	{"no genesis", remove(nodehome.Dir.GenesisFile), []string{"genesis.json"}},
	{"empty genesis", overwrite(nodehome.Dir.GenesisFile, ""), []string{"genesis.json"}},
	{"genesis cut off", func(t *testing.T, home nodehome.Dir) {
		if err := os.Truncate(home.GenesisFile(), 200); err != nil {
			t.Fatal(err)
		}
	}, []string{"genesis.json"}},
	{"genesis is an array", overwrite(nodehome.Dir.GenesisFile, "[1, 2]"), []string{"genesis.json"}},
	{"misspelt field", replace(nodehome.Dir.GenesisFile, `"genesis_time"`, `"genesisTime"`), []string{"genesis.json", "genesisTime"}},
	{"misspelt field of the ledger", replace(nodehome.Dir.GenesisFile, `"settlement"`, `"setlement"`), []string{"genesis.json", "setlement"}},
	{
		"no genesis time",
		replace(nodehome.Dir.GenesisFile, `"genesis_time": "2`, `"genesis_time": "0001-01-01T00:00:00Z", "app_hash": "2`),
		[]string{"genesis.json"},
	},
	{
		"two names of the network",
		replace(nodehome.Dir.GenesisFile, `"chain_id": "test-`, `"chain_id": "toast-`),
		[]string{"genesis.json", "chain_id", "networkId"},
	},
	{"validator without power", replace(nodehome.Dir.GenesisFile, `"power": "1000000"`, `"power": "0"`), []string{"genesis.json", "power"}},
	{"negative power", replace(nodehome.Dir.GenesisFile, `"power": "1000000"`, `"power": "-5"`), []string{"genesis.json", "power"}},
	{"blocks bounded twice", replace(nodehome.Dir.GenesisFile, `"max_bytes": "-1"`, `"max_bytes": "1000"`), []string{"genesis.json", "max_bytes"}},
	{"amount with a sign", replace(nodehome.Dir.GenesisFile, `"1000000000000"`, `"-1000000000000"`), []string{"genesis.json"}},
	{"amount too large", replace(nodehome.Dir.GenesisFile, `"1000000000000"`, `"1`+strings.Repeat("0", 40)+`"`), []string{"genesis.json"}},
	{"unknown policy", replace(nodehome.Dir.GenesisFile, `"open"`, `"ajar"`), []string{"genesis.json", "accountPolicy"}},
	{"number of Ethereum", func(t *testing.T, home nodehome.Dir) {
		g, err := genesis.Read(home.GenesisFile())
		if err != nil {
			t.Fatal(err)
		}
		replace(nodehome.Dir.GenesisFile, fmt.Sprintf(`"chainId": %d`, g.Ledger.ChainID), `"chainId": 1`)(t, home)
	}, []string{"genesis.json", "Ethereum"}},
	{
		"another genesis",
		replace(nodehome.Dir.GenesisFile, `"1000000000000"`, `"1000000000001"`),
		[]string{"genesis.json", "not the one", "test-", "tally genesis verify"},
	},

	{"no configuration", remove(nodehome.Dir.ConfigFile), []string{"tally init"}},
	{"configuration is no TOML", overwrite(nodehome.Dir.ConfigFile, "rpc = [\n"), []string{"config.toml"}},
	{"unknown key", replace(nodehome.Dir.ConfigFile, "heartbeat_interval", "hartbeat_interval"), []string{"hartbeat_interval", "heartbeat_interval"}},
	{"value out of range", replace(nodehome.Dir.ConfigFile, "max_batch = 1000\n", "max_batch = -3\n"), []string{"max_batch", "-3"}},
	{"value of a wrong type", replace(nodehome.Dir.ConfigFile, "max_batch = 1000\n", "max_batch = \"many\"\n"), []string{"max_batch"}},
	{"unknown setting of CometBFT", func(t *testing.T, home nodehome.Dir) {
		appendTo(t, home.ConfigFile(), "\n[comet.mempool]\nrechekc = true\n")
	}, []string{"rechekc"}},
	{"setting of CometBFT that is the node's", func(t *testing.T, home nodehome.Dir) {
		appendTo(t, home.ConfigFile(), "\n[comet.p2p]\npex = true\n")
	}, []string{"p2p.pex"}},

	{"no node key", remove(nodehome.Dir.NodeKeyFile), []string{"node_key.json"}},
	{"node key is no key", overwrite(nodehome.Dir.NodeKeyFile, "{}"), []string{"node_key.json"}},
	{"node key cut off", overwrite(nodehome.Dir.NodeKeyFile, `{"priv_key":{"type":"tendermint/PrivKeyEd25519","value":"AAAA"}}`), []string{"node_key.json"}},
	{"no validator key", remove(nodehome.Dir.ValidatorKeyFile), []string{"priv_validator_key.json"}},
	{"validator key is no key", overwrite(nodehome.Dir.ValidatorKeyFile, "{}"), []string{"priv_validator_key.json"}},
	{"validator key is garbage", overwrite(nodehome.Dir.ValidatorKeyFile, "\x00\x01"), []string{"priv_validator_key.json"}},
	{
		"validator key of two bytes",
		overwrite(nodehome.Dir.ValidatorKeyFile, `{"priv_key":{"type":"tendermint/PrivKeyEd25519","value":"AAE="}}`),
		[]string{"priv_validator_key.json"},
	},
}

func appendTo(t *testing.T, path, text string) {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	write(t, path, string(data)+text)
}

// A misconfigured or damaged validator or explorer exits with a reason and an exit code, and leaves its directory
// unchanged. The validator starts once the damage is repaired.
func TestNodeRefusesToStartWithInvalidConfigGenesisOrKeys(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{})
	n.StartAll()
	t.Run("second process", func(t *testing.T) { secondProcess(t, n) })
	t.Run("explorer", func(t *testing.T) { explorerRefuses(t, n) })
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(20)
	load.Stop()
	n.Stop(0)
	before := contents(t, n.Home(0))
	for _, d := range slices.Concat(damages, accessDamages) {
		t.Run(d.name, func(t *testing.T) {
			d.do(t, n.Home(0))
			defer restore(t, n.Home(0), before)
			damaged := contents(t, n.Home(0))
			n.Start(0)
			code, log := n.WaitExit(0)
			if code <= 0 || strings.Contains(log, "panic:") || strings.Contains(log, "goroutine ") {
				t.Errorf("exit code %d, want an error and no panic", code)
			}
			for _, want := range d.want {
				if !strings.Contains(log, want) {
					t.Errorf("the error does not say %q", want)
				}
			}
			for _, path := range changed(damaged, contents(t, n.Home(0))) {
				t.Errorf("%s has changed", path)
			}
			if t.Failed() {
				t.Logf("its output:\n%s", log)
			}
		})
	}
	n.Start(0)
	n.WaitCaughtUp(0)
	load.Verify(0)
}

// contents reads every file of a home except the databases, which may change when they are opened.
func contents(t *testing.T, home nodehome.Dir) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(string(home), func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() && filepath.Dir(path) == home.DataDir() {
			return filepath.SkipDir
		}
		if entry.Type().IsRegular() {
			data, err := os.ReadFile(path)
			files[path] = string(data)
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// restore writes back the files that `contents` returned.
func restore(t *testing.T, home nodehome.Dir, files map[string]string) {
	t.Helper()
	for _, path := range changed(files, contents(t, home)) {
		text, was := files[path]
		if !was {
			if err := os.Remove(path); err != nil {
				t.Fatal(err)
			}
			continue
		}
		write(t, path, text)
	}
}

// changed lists the files that differ between two results of `contents`.
func changed(before, after map[string]string) (paths []string) {
	for path, text := range before {
		if now, is := after[path]; !is || now != text {
			paths = append(paths, path)
		}
	}
	for path := range after {
		if _, was := before[path]; !was {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	return paths
}

// secondProcess checks that a second node process cannot start in a home directory that is already in use.
func secondProcess(t *testing.T, n *Network) {
	second, err := launch(starts, filepath.Join(t.TempDir(), "second.log"), []string{Build(t), "start", "--home", string(n.Home(0))}, nil)
	if err != nil {
		t.Fatal(err)
	}
	n.Until("the second process has ended", second.running)
	log, err := os.ReadFile(second.log)
	if err != nil {
		t.Fatal(err)
	}
	if second.code <= 0 || !strings.Contains(string(log), "another process") {
		t.Errorf("exit code %d, and the error does not say that another process has the home:\n%s", second.code, log)
	}
}

// A validator that cannot write its last-sign state must exit with an error, and must resume once the
// file is writable again.
func TestValidatorExitsIfItCannotWriteItsLastSignState(t *testing.T) {
	t.Parallel()
	n := New(t, 4, Options{Config: slowBlocks})
	n.StartAll()
	load := n.StartLoad(LoadOptions{})
	load.WaitReceipts(20)
	const victim = 2
	state := n.Home(victim).ValidatorStateFile()
	// Replace the last-sign state with a directory. The validator cannot save the state, so it must not sign.
	kept := state + ".kept"
	for {
		if err := os.Rename(state, kept); err != nil {
			t.Fatal(err)
		}
		err := os.Mkdir(state, 0o700)
		if err == nil {
			break
		}
		if !errors.Is(err, fs.ErrExist) { // ErrExist means that the validator has just rewritten the file
			t.Fatal(err)
		}
	}
	code, log := n.WaitExit(victim)
	if code <= 0 {
		t.Errorf("exit code %d", code)
	}
	for _, want := range []string{"write the last-sign state", "priv_validator_state.json"} {
		if !strings.Contains(log, want) {
			t.Errorf("the log does not say %q:\n%s", want, lastLines(log, shownLines))
		}
	}
	load.WaitReceipts(20)
	if err := os.Remove(state); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(kept, state); err != nil {
		t.Fatal(err)
	}
	n.Start(victim)
	n.WaitCaughtUp(victim)
	load.Stop()
	load.Verify(n.All()...)
	n.SameChain(n.All()...)
}
