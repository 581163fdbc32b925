package genesis

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/setup/nodehome"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
)

// founder initialises a founding member's home directory, and returns it with the member's signed card.
func founder(t *testing.T, letter byte) (nodehome.Dir, *card.Card) {
	t.Helper()
	home, admin := nodehome.Dir(t.TempDir()), testKeys(t, letter).Admin.(card.LocalAdmin).PrivateKey
	o := nodehome.Organisation{Name: "Bank " + strings.ToUpper(string(letter)), Admin: admin.Address()}
	if _, err := nodehome.InitMember(home, config.Default(), o, func(string) error { return nil }); err != nil {
		t.Fatal(err)
	}
	if read, err := nodehome.ReadOrganisation(home); err != nil || read != o {
		t.Fatalf("%+v, %v", read, err)
	}
	c, err := nodehome.SignCard(home, card.Card{
		Name: o.Name, Address: "bank-" + string(letter) + ".example:26656", Roles: []string{"validator"}, Power: card.DefaultPower, Time: 1767323045,
	}, admin)
	if err != nil {
		t.Fatal(err)
	}
	return home, c
}

// foundedBy writes a genesis document whose founders have the given cards, and returns its path.
func foundedBy(t *testing.T, networkID string, cards ...*card.Card) string {
	t.Helper()
	f := testFounding(t)
	f.NetworkID = networkID
	f.Cards = cards
	f.Assets[0].Issuer = cards[0].Admin
	document, err := f.Document()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "genesis.json")
	if err := os.WriteFile(path, document, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestInstallWritesTheGenesisAndConfiguresPeers(t *testing.T) {
	home, a := founder(t, 'a')
	_, b := founder(t, 'b')
	path := foundedBy(t, "two-banks", a, b)
	for range 2 {
		done, err := Install(home, path, false)
		if err != nil {
			t.Fatal(err)
		}
		if done.Member != "Bank A" || !slices.Equal(done.Peers, []string{b.Peer()}) || len(done.Hash) != 64 {
			t.Errorf("%+v", done)
		}
	}
	settings, err := config.Load(home.ConfigFile())
	if err != nil || !slices.Equal(settings.P2P.Peers, []string{b.Peer()}) {
		t.Errorf("peers %v, %v", settings.P2P.Peers, err)
	}

	// Install undoes an editor's changes to the encoding, such as a byte-order mark or CRLF line endings.
	document, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	plain, err := Describe(path)
	if err != nil {
		t.Fatal(err)
	}
	for how, text := range map[string]string{
		"with a byte-order mark":  "\ufeff" + string(document),
		"with Windows' line ends": strings.ReplaceAll(string(document), "\n", "\r\n"),
		"without its last":        strings.TrimSpace(string(document)),
	} {
		saved := filepath.Join(t.TempDir(), "saved.json")
		if err := os.WriteFile(saved, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(home.GenesisFile()); err != nil {
			t.Fatal(err)
		}
		done, err := Install(home, saved, false)
		installed, _ := os.ReadFile(home.GenesisFile())
		if err != nil || done.Hash != plain.Hash || string(installed) != string(document) {
			t.Errorf("%s: %+v, %v, and %d bytes are installed of %d", how, done, err, len(installed), len(document))
		}
		if w := done.Report.Warnings; len(w) != len(plain.Warnings)+1 || !strings.Contains(w[len(w)-1], "changed the file's encoding") {
			t.Errorf("%s: it warns %q", how, w)
		}
	}
}

// For a member that joins after genesis, Install configures the founders as peers. AddPeers adds further peers from their
// cards, and skips duplicates and the member's own node.
func TestInstallConfiguresPeersForAMemberThatJoinsAfterGenesis(t *testing.T) {
	_, a := founder(t, 'a')
	_, b := founder(t, 'b')
	home, c := founder(t, 'c')
	_, d := founder(t, 'd')
	document := foundedBy(t, "two-banks", a, b)
	if done, err := Install(home, document, true); err != nil || done.Member != "" || len(done.Peers) != 2 {
		t.Fatalf("%+v, %v", done, err)
	}
	files := []string{document}
	for _, of := range []*card.Card{c, d} {
		text, err := json.Marshal(of)
		if err != nil {
			t.Fatal(err)
		}
		files = append(files, filepath.Join(t.TempDir(), "card.json"))
		if err := os.WriteFile(files[len(files)-1], text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := AddPeers(home, files); err != nil {
		t.Fatal(err)
	}
	want := []string{a.Peer(), b.Peer(), d.Peer()}
	slices.Sort(want)
	settings, err := config.Load(home.ConfigFile())
	if err != nil || !slices.Equal(slices.Sorted(slices.Values(settings.P2P.Peers)), want) {
		t.Errorf("peers %v, %v; want %v", settings.P2P.Peers, err, want)
	}
	if _, err := AddPeers(home, []string{home.ConfigFile()}); err == nil || !strings.Contains(err.Error(), "neither a member's card nor a genesis document") {
		t.Errorf("a configuration as a card: %v", err)
	}
}

// Install rejects a genesis document that is invalid or does not match the node's home directory, and changes no files.
func TestInstallRejectsAnInvalidOrMismatchedGenesis(t *testing.T) {
	home, a := founder(t, 'a')
	_, b := founder(t, 'b')
	stranger, c := founder(t, 'c')
	whole, err := os.ReadFile(foundedBy(t, "two-banks", a, b))
	if err != nil {
		t.Fatal(err)
	}
	good := foundedBy(t, "two-banks", a, b)
	damaged := filepath.Join(t.TempDir(), "damaged.json")
	if err := os.WriteFile(damaged, whole[:len(whole)/2], 0o600); err != nil {
		t.Fatal(err)
	}
	mixed := nodehome.Dir(t.TempDir())
	if err := os.CopyFS(string(mixed), os.DirFS(string(home))); err != nil {
		t.Fatal(err)
	}
	key, err := os.ReadFile(stranger.NodeKeyFile())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(mixed.NodeKeyFile(), key, 0o600); err != nil {
		t.Fatal(err)
	}
	taken, d := founder(t, 'd')
	if err := os.WriteFile(taken.GenesisFile(), []byte("{}"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, try := range []struct {
		name string
		home nodehome.Dir
		path string
		want string
	}{
		{"no file", home, filepath.Join(t.TempDir(), "none"), "no such file"},
		{"half a document", home, damaged, "genesis document"},
		{"no founder's home", stranger, good, "does not belong to a founder"},
		{"another node key", mixed, good, "a different node key"},
		{"no home", nodehome.Dir(t.TempDir()), good, "node_key.json"},
		{"another genesis", taken, foundedBy(t, "other", c, d), "another network"},
	} {
		t.Run(try.name, func(t *testing.T) {
			before, _ := os.ReadFile(try.home.ConfigFile())
			_, err := Install(try.home, try.path, false)
			if err == nil || !strings.Contains(err.Error(), try.want) {
				t.Errorf("got %v, want something with %q", err, try.want)
			}
			if after, _ := os.ReadFile(try.home.ConfigFile()); string(after) != string(before) {
				t.Error("the configuration was changed")
			}
			if _, err := os.Stat(try.home.GenesisFile()); try.home != taken && !errors.Is(err, fs.ErrNotExist) {
				t.Error("there is a genesis now")
			}
		})
	}
}

// InitMember overwrites no file, and writes no configuration if it fails.
func TestFailedMemberInitialisationWritesNoConfiguration(t *testing.T) {
	home, _ := founder(t, 'a')
	if _, err := nodehome.InitMember(home, config.Default(), nodehome.Organisation{}, func(string) error {
		t.Error("a key was stored")
		return nil
	}); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v", err)
	}
	half := nodehome.Dir(t.TempDir())
	if _, err := nodehome.InitMember(half, config.Default(), nodehome.Organisation{}, func(string) error { return errors.New("disk full") }); err == nil {
		t.Error("no error")
	}
	if _, err := os.Stat(half.ConfigFile()); !errors.Is(err, fs.ErrNotExist) {
		t.Error("a home that is not whole has a configuration")
	}
}

func TestGenesisReportCountsHowManyOfflineValidatorsWouldHaltTheChain(t *testing.T) {
	for _, c := range []struct {
		powers []uint64
		want   int
	}{
		{[]uint64{1}, 1}, {[]uint64{1, 1}, 1}, {[]uint64{1, 1, 1}, 1}, {[]uint64{1, 1, 1, 1}, 2}, {[]uint64{1, 2, 1, 1}, 1},
		{[]uint64{1, 1, 1, 1, 1, 1}, 2}, {[]uint64{1, 1, 1, 1, 1, 1, 1}, 3}, {[]uint64{3, 1, 1, 3, 3, 3}, 2},
		{[]uint64{ledger.MaxPower, ledger.MaxPower, ledger.MaxPower, 1}, 2},
	} {
		if got := stoppedBy(slices.Clone(c.powers)); got != c.want {
			t.Errorf("%v: %d, want %d", c.powers, got, c.want)
		}
	}
}

func TestGenesisReportDetectsAMissingOrDifferentMemberCard(t *testing.T) {
	f := testFounding(t)
	path := foundedBy(t, "eu-clearing", f.Cards...)
	report, err := Describe(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := report.Includes(f.Cards[2]); err != nil {
		t.Error(err)
	}
	newer := testCard(t, 'a', func(c *card.Card, _ *card.Keys) { c.Power = 2 * card.DefaultPower })
	if err := report.Includes(newer); err == nil || !strings.Contains(err.Error(), "a different card") {
		t.Errorf("got %v", err)
	}
	if err := report.Includes(testCard(t, 'z', nil)); err == nil || !strings.Contains(err.Error(), "not in the document") {
		t.Errorf("got %v", err)
	}
}
