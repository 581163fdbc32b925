//go:build long

package doctor

import (
	"errors"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

// setting applies change to the home's configuration file.
func setting(t *testing.T, home nodehome.Dir, change func(*config.Config)) {
	t.Helper()
	c, err := config.Load(home.ConfigFile())
	if err != nil {
		t.Fatal(err)
	}
	change(&c)
	if err := config.Write(home.ConfigFile(), c); err != nil {
		t.Fatal(err)
	}
}

// Each case introduces one problem into a stopped node's home directory, and expects exactly one finding.
func TestDoctorFindsProblemsOfAStoppedNode(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		check string
		words []string
		cause func(t *testing.T, home nodehome.Dir)
	}{
		"a setting that there is not": {"configuration", []string{"pears"}, func(t *testing.T, home nodehome.Dir) {
			write(t, home.ConfigFile(), "[p2p]\npears = []\n")
		}},
		"a file that a setting names is missing": {"configuration", []string{"apikeys.toml"}, func(t *testing.T, home nodehome.Dir) {
			setting(t, home, func(c *config.Config) { c.Explorer.Listen, c.RPC.KeysFile = "", "apikeys.toml" })
		}},
		"everybody can read the API keys": {"configuration", []string{"world-readable", "apikeys.toml"}, func(t *testing.T, home nodehome.Dir) {
			file := filepath.Join(string(home), "apikeys.toml")
			write(t, file, "")
			if err := os.Chmod(file, 0o644); err != nil {
				t.Fatal(err)
			}
			setting(t, home, func(c *config.Config) { c.Explorer.Listen, c.RPC.KeysFile = "", "apikeys.toml" })
		}},
		"the explorer's key file is missing": {"configuration", []string{"explorer.keys_file"}, func(t *testing.T, home nodehome.Dir) {
			setting(t, home, func(c *config.Config) { c.Explorer.Listen, c.Explorer.KeysFile = "127.0.0.1:0", "apikeys.toml" })
		}},
		"JSON-RPC would be open to other machines": {"configuration", []string{"rpc.listen", "rpc.public"}, func(t *testing.T, home nodehome.Dir) {
			setting(t, home, func(c *config.Config) { c.RPC.Listen = "192.0.2.1:0" })
		}},
		"the key file setting was lost": {"configuration", []string{"rpc.keys_file", "rejects every client"}, func(t *testing.T, home nodehome.Dir) {
			write(t, home.KeysRequiredFile("rpc"), "")
			setting(t, home, func(c *config.Config) { c.Explorer.Listen = "" })
		}},
		"no genesis document": {"genesis", []string{"genesis.json"}, func(t *testing.T, home nodehome.Dir) {
			if err := os.Remove(home.GenesisFile()); err != nil {
				t.Fatal(err)
			}
		}},
		"another network's genesis document": {"genesis", []string{"began with"}, func(t *testing.T, home nodehome.Dir) {
			write(t, home.GenesisHashFile(), strings.Repeat("ab", 32)+"\n")
		}},
		"a damaged key": {"keys", []string{"priv_validator_key.json"}, func(t *testing.T, home nodehome.Dir) {
			write(t, home.ValidatorKeyFile(), "{")
		}},
		"a key that is with a signer now": {"keys", []string{"was moved", "set signer.listen"}, func(t *testing.T, home nodehome.Dir) {
			write(t, home.MovedKeyFile(), "{}")
		}},
		"a key that others can read": {"keys", []string{"other users", "priv_validator_key.json"}, func(t *testing.T, home nodehome.Dir) {
			if err := errors.Join(os.Chmod(string(home), 0o755), os.Chmod(home.KeysDir(), 0o755), os.Chmod(home.ValidatorKeyFile(), 0o644)); err != nil {
				t.Fatal(err)
			}
		}},
		"data that the node's user cannot write": {"permissions", []string{"webhooks"}, func(t *testing.T, home nodehome.Dir) {
			err := os.Mkdir(home.WebhooksDir(), 0o500)
			if os.Getuid() == 0 { // root ignores the mode, so also give the directory another owner
				err = errors.Join(err, os.Chown(home.WebhooksDir(), 1, 1))
			}
			if err != nil {
				t.Fatal(err)
			}
		}},
		"an address that is taken": {"ports", []string{"rpc.listen", "in use"}, func(t *testing.T, home nodehome.Dir) {
			taken, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { taken.Close() })
			setting(t, home, func(c *config.Config) { c.RPC.Listen = taken.Addr().String() })
		}},
		"a clock that was set back": {"clocks", []string{"last wrote at"}, func(t *testing.T, home nodehome.Dir) {
			write(t, home.ConsensusLogFile(), "")
			later := time.Now().Add(time.Hour)
			if err := os.Chtimes(home.ConsensusLogFile(), later, later); err != nil {
				t.Fatal(err)
			}
		}},
		"a validator that has lost a block": {"votes", []string{"already precommitted block 7", "Continuing without lost blocks"},
			func(t *testing.T, home nodehome.Dir) {
				write(t, home.ValidatorPauseFile(), `{"height": 7, "reason": "an old copy", "waiting": 7, "precommitted": "0x01"}`)
			}},
		"a restored node that has not started": {"votes", []string{"will pause voting", "restored"}, func(t *testing.T, home nodehome.Dir) {
			if err := signer.PauseRestored(home.ValidatorPauseFile()); err != nil {
				t.Fatal(err)
			}
		}},
		"a validator that has lost many blocks": {"votes", []string{"block 4 was committed", "Continuing without lost blocks"},
			func(t *testing.T, home nodehome.Dir) {
				write(t, home.ValidatorPauseFile(), `{"height": 13, "reason": "an old copy", "waiting": 4}`)
			}},
		"a validator that has forgotten its votes": {"votes", []string{"has paused voting", "an old copy"}, func(t *testing.T, home nodehome.Dir) {
			write(t, home.ValidatorPauseFile(), `{"height": 7, "reason": "an old copy", "waiting": 0}`)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			home := newNetwork(t, 1).Home(0)
			c.cause(t, home)
			r := examine(t, home)
			if len(r.Findings) != 1 || !r.finds(c.check, c.words...) {
				t.Errorf("not a finding of %s with %q:\n%s", c.check, c.words, r.Text())
			}
		})
	}
}

// A node without blocks is normal on a new network. On a month-old network, it has probably lost its data.
func TestNodeWithoutBlocksOnAnOldNetworkIsReported(t *testing.T) {
	t.Parallel()
	e := &evidence{home: newNetwork(t, 1).Home(0), now: time.Now(), empty: true}
	if found := genesisDocument(e); len(found) > 0 {
		t.Errorf("a new node: %+v", found)
	}
	e.now = e.now.Add(30 * day)
	if found := genesisDocument(e); len(found) != 1 || !strings.Contains(found[0].Problem, "about 30 days ago") ||
		!strings.Contains(found[0].Remedy, "tally join") {
		t.Errorf("after a month: %+v", found)
	}
}

// The doctor estimates when the disk will be full from the data's growth in the last week.
func TestDoctorEstimatesWhenTheDiskWillBeFull(t *testing.T) {
	t.Parallel()
	home, now := nodehome.Dir(t.TempDir()), time.Now()
	for path, age := range map[string]time.Duration{
		"genesis.sha256":      30 * day,
		"blockstore.db/1.sst": 30 * day, "blockstore.db/2.sst": 20 * day, "blockstore.db/3.sst": 3 * day,
		"index/1.sst": day, "index/2.sst": day, "index/3.sst": day,
	} {
		file := filepath.Join(home.DataDir(), filepath.FromSlash(path))
		write(t, file, strings.Repeat("x", 1<<20))
		if err := os.Chtimes(file, now.Add(-age), now.Add(-age)); err != nil {
			t.Fatal(err)
		}
	}
	// The data totals 7 MiB, and a third of the block files are from the last week. So the doctor estimates a growth of
	// 7/3 MiB per week.
	for spareBytes, want := range map[uint64]string{0: "is full", 1 << 20: "about 3 days", 1 << 19: "about 36 hours", 5 << 20: ""} {
		e := &evidence{home: home, now: now, spareKnown: true, spareBytes: spareBytes}
		found := diskSpace(e)
		if len(found) > 1 || (len(found) == 1) != (want != "") || want != "" && !strings.Contains(found[0].Problem, want) {
			t.Errorf("with %d bytes left: %+v, want %q", spareBytes, found, want)
		}
	}
	// With pruning, the data stops growing.
	for keep, stays := range map[string]bool{"all": false, "90d": false, "20d": true, "100000 blocks": true} {
		e := &evidence{home: home, now: now, spareKnown: true, spareBytes: 1 << 20, settings: config.Config{Storage: config.Storage{Keep: keep}}}
		if _, known := e.diskDays(); known == stays {
			t.Errorf("with storage.keep %s it is known how long the disk lasts: %v", keep, known)
		}
	}
	// Data that existed from the start does not count as growth.
	state := filepath.Join(home.DataDir(), "ledger", "1.sst")
	if write(t, state, ""); os.Truncate(state, 10<<30) != nil {
		t.Fatal("no large file can be made")
	}
	if left, known := (&evidence{home: home, now: now, spareKnown: true, spareBytes: 20 << 20}).diskDays(); !known || left < minDiskDays {
		t.Errorf("with a large state from the start the disk is said to last %g days", left)
	}
	if err := os.Chtimes(home.GenesisHashFile(), now.Add(-time.Hour), now.Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	if left, known := (&evidence{home: home, now: now, spareKnown: true, spareBytes: 1}).diskDays(); known {
		t.Errorf("after an hour the disk is said to last %g days", left)
	}
}
