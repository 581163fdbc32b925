//go:build long

package compat

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/tools/successor"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newNode creates a home directory for a node of the successor network, and signs its member card.
func (n *opened) newNode(name string, admin *crypto.PrivateKey) (nodehome.Dir, *card.Card) {
	home := nodehome.Dir(filepath.Join(n.t.TempDir(), "node"))
	_, err := nodehome.Init(home, config.Default())
	check(n.t, err)
	return home, n.signCard(home, name, admin)
}

func (n *opened) signCard(home nodehome.Dir, name string, admin *crypto.PrivateKey) *card.Card {
	c, err := nodehome.SignCard(home, card.Card{
		Name: name, Address: "127.0.0.1:1", Roles: []string{"validator", "registrar"}, Power: card.DefaultPower, Time: ledger.UnixTime(time.Now().Unix()),
	}, admin)
	check(n.t, err)
	return c
}

// adminKey returns the key of Bank A, which runs the fixture's validator.
func (n *opened) adminKey() *crypto.PrivateKey {
	files, _ := filepath.Glob(filepath.Join(n.home, "keys", "UTC--*"))
	key, err := keystore.Load(files[0], n.was.Passphrase)
	check(n.t, err)
	return key
}

func (n *opened) sources(names ...string) (o successor.Options) {
	for _, name := range names {
		o.Sources = append(o.Sources, filepath.Join(n.dir, name))
	}
	o.LastBlock = ledger.Height(n.was.Height)
	o.StrandDeposits = true // the successors have only Bank A, so the deposit asset of Bank B stops converting
	o.Progress = func(_, _ ledger.Height) {}
	return o
}

// storedHeight returns the height of a stopped node's last block.
func storedHeight(t *testing.T, home nodehome.Dir) (last ledger.Height) {
	t.Helper()
	check(t, datadir.Inspect(home, func(chain chaindb.Chain) error {
		last = ledger.Height(chain.Height())
		return nil
	}))
	return last
}

// retireKey takes a stopped node's consensus key offline, as an export requires.
func retireKey(t *testing.T, home string) {
	t.Helper()
	check(t, os.Remove(nodehome.Dir(home).ValidatorKeyFile()))
}

// abandoning returns options for exporting a genesis from the named data sources. It sets AbandonMembers to all members
// that have a pending admin key recovery.
func (n *opened) abandoning(names ...string) successor.Options {
	o := n.sources(names...)
	check(n.t, store.Inspect(nodehome.Dir(n.home).LedgerDir(), func(state ledger.Reader) error {
		pending, err := monitor.ReadRecoveries(state)
		for _, r := range pending {
			o.AbandonMembers = append(o.AbandonMembers, r.Admin)
		}
		return err
	}))
	return o
}

// digests hashes the non-empty files in a directory. It skips empty files, because an offline command
// may create a lock file.
func digests(t *testing.T, dir string) map[string][32]byte {
	all := map[string][32]byte{}
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if data, _ := os.ReadFile(filepath.Join(dir, path)); len(data) > 0 {
			all[path] = sha256.Sum256(data)
		}
		return err
	}))
	return all
}

// A successor network is a new network that starts from an old chain's final state. It must keep that chain's protocol
// version. The export is given two nodes' data, and must use the killed node's, which has more blocks.
func TestSuccessorNetworkStartsFromAnOldReleasesData(t *testing.T) {
	forEach(t, released.All, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		home, c := n.newNode("Bank A", n.adminKey())
		retireKey(t, n.home)
		retireKey(t, filepath.Join(n.dir, homes.Killed))
		terms, before := genesis.Succession{NetworkID: "second", Cards: []*card.Card{c}}, digests(t, n.dir)
		output, again := filepath.Join(t.TempDir(), "out"), filepath.Join(t.TempDir(), "out")
		last := storedHeight(t, nodehome.Dir(filepath.Join(n.dir, homes.Killed)))
		sources := func(names ...string) successor.Options {
			o := n.abandoning(names...)
			o.LastBlock = last
			return o
		}
		report, err := successor.Export(t.Context(), sources(homes.Stopped, homes.Killed), terms, output)
		check(t, err)
		if report.Predecessor.Height <= n.was.Height || report.Protocol != r.Protocol || report.Holds == 0 ||
			len(report.DroppedProposals) == 0 || !report.Sources[1].Compared {
			t.Errorf("unexpected report: %+v, %+v", report, report.Report)
		}
		if !slices.ContainsFunc(report.Assets, func(a genesis.AssetReport) bool { return len(a.Largest) > 1 && !a.Supply.IsZero() }) {
			t.Errorf("the report shows no opening balances: %+v", report.Assets)
		}
		if !maps.Equal(before, digests(t, n.dir)) {
			t.Error("the export changed its sources")
		}
		for range 2 {
			n.tally("archive", "create", "--final", "--home", homes.Killed, "final")
		}
		fromArchive, err := successor.Export(t.Context(), sources(homes.Stopped, "final"), terms, again)
		if check(t, err); fromArchive.Hash != report.Hash {
			t.Error("an archive of the same chain gives a different genesis")
		}

		g, err := genesis.Read(filepath.Join(output, successor.GenesisName))
		check(t, err)
		_, err = successor.Verify(t.Context(), sources("final"), g)
		check(t, err)
		_, err = genesis.Install(home, filepath.Join(output, successor.GenesisName), false)
		check(t, err)
		n.home = string(home)
		n.settings = config.Default()
		n.was.APIKey = ""
		n.settings.P2P.Listen = anyPort
		n.settings.RPC.Listen = anyPort
		n.settings.Metrics.Listen = anyPort
		n.start()
		n.pay()
	})
}

// The current node starts on the data of a successor network that an old release created. It must give the recorded
// responses and commit new blocks.
func TestSuccessorNetworkOfAnOldReleaseContinuesAfterUpgrade(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.SuccessorNode)
		n.start()
		n.explorerAt(n.was.Height)
		n.ask(func(homes.Question) bool { return true })
		n.explorerAt(n.pay())
	})
}

// The test takes a successor network's genesis that an old release exported, and verifies it against the old chain. A
// node with only that genesis and its predecessor.state file must start with the old chain's accounts and balances.
func TestGenesisExportedByAnOldReleasePreservesBalances(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		file := filepath.Join(n.dir, homes.SuccessorGenesis)
		g, err := genesis.Read(file)
		check(t, err)
		_, err = successor.Verify(t.Context(), n.sources(homes.Stopped), g)
		check(t, err)

		n.home = filepath.Join(n.dir, "joined")
		n.tally("init", "--home", n.home)
		n.tally("genesis", "install", "--home", n.home, "--join", file)
		n.settings, n.was.APIKey = config.Default(), ""
		n.settings.P2P.Listen = anyPort
		n.settings.RPC.Listen = anyPort
		n.settings.Metrics.Listen = anyPort
		n.start()
		compared := 0
		for _, q := range n.was.Questions {
			if q.Method != "ledger_getAccount" || !q.Newest {
				continue
			}
			var was, now struct{ Balances []wire.AssetBalance }
			check(t, errors.Join(json.Unmarshal(q.Answer, &was), json.Unmarshal(n.answer(q), &now)))
			if compared += len(was.Balances); !slices.Equal(now.Balances, was.Balances) {
				t.Errorf("%s: the balances are %v, want %v", q.Name(), now.Balances, was.Balances)
			}
		}
		if compared < 10 {
			t.Errorf("only %d balances were compared", compared)
		}
	})
}

func TestGenesisExportRejectsInvalidOptionsAndSources(t *testing.T) {
	t.Parallel()
	n := unpack(t, sinceSecond[0], homes.Stopped)
	admin := n.adminKey()
	_, good := n.newNode("Bank A", admin)
	_, impostor := n.newNode("Bank A", ledgertest.Key("impostor"))
	old, err := datadir.ReadGenesis(nodehome.Dir(n.home))
	check(t, err)
	parent := t.TempDir()
	type request struct {
		successor.Options
		genesis.Succession
		output string
	}
	export := func(change func(*request)) error {
		r := request{n.sources(homes.Stopped), genesis.Succession{NetworkID: "second", Cards: []*card.Card{good}}, filepath.Join(parent, "out")}
		change(&r)
		_, err := successor.Export(t.Context(), r.Options, r.Succession, r.output)
		return err
	}
	if err := export(func(*request) {}); !strings.Contains(fmt.Sprint(err), "move "+nodehome.Dir(n.home).ValidatorKeyFile()+" offline") {
		t.Errorf("with the validator's key in the home: %v", err)
	}
	oldKey := n.signCard(nodehome.Dir(n.home), "Bank A", admin)
	retireKey(t, n.home)
	for want, mistake := range map[string]func(*request){
		"belongs to an earlier network":  func(r *request) { r.NetworkID = old.Network.ID },
		"belongs to the earlier network": func(r *request) { r.ChainID = old.Network.ChainID },
		"belongs to Ethereum":            func(r *request) { r.ChainID = 1 },
		"no cards":                       func(r *request) { r.Cards = nil },
		"not signed by a key of":         func(r *request) { r.Cards = []*card.Card{impostor} },
		"has been used before":           func(r *request) { r.Cards = []*card.Card{oldKey} },
		"before the last block":          func(r *request) { r.Time = time.Unix(1_000_000_000, 0) },
		"missing or empty":               func(r *request) { r.Sources = []string{""} },
		"neither the home":               func(r *request) { r.Sources = append(r.Sources, parent) },
		"but " + n.home + " belongs to":  func(r *request) { r.Sources = append(r.Sources, unpack(t, released.All[0], homes.Stopped).home) },
		"already exists":                 func(r *request) { r.output = parent },
		"must not change":                func(r *request) { r.output = filepath.Join(n.home, "data", "out") },
		"truncated or corrupt": func(r *request) {
			damaged := unpack(t, sinceSecond[0], homes.Stopped)
			r.Sources, r.LastBlock = damaged.sources(homes.Archive).Sources, ledger.Height(n.was.Height-1)
			files, _ := filepath.Glob(filepath.Join(r.Sources[0], "*.gz"))
			data, err := os.ReadFile(files[0])
			data[len(data)/2] ^= 1
			check(t, errors.Join(err, os.WriteFile(files[0], data, 0o600)))
		},
	} {
		if err := export(mistake); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got the error %v, want %q", err, want)
		}
		if left, _ := os.ReadDir(parent); len(left) > 0 {
			t.Fatalf("the failure %q left %v behind", want, left)
		}
	}
	unlock, err := datadir.Lock(nodehome.Dir(n.home))
	check(t, err)
	if err := export(func(*request) {}); err == nil || !strings.Contains(err.Error(), "stop it") {
		t.Errorf("with a running node: %v", err)
	}
	check(t, unlock())

	// Leave the files of an interrupted export behind, and then run three exports concurrently.
	// Exactly one must succeed.
	check(t, os.MkdirAll(filepath.Join(parent, "out.partial", "output", "left over"), 0o700))
	results := make([]error, 3)
	var running sync.WaitGroup
	for i := range results {
		running.Go(func() {
			results[i] = export(func(r *request) {
				r.Sources, r.LastBlock = n.sources(homes.Archive).Sources, ledger.Height(n.was.Height-1)
			})
		})
	}
	running.Wait()
	if failed := errors.Join(results...); failed == nil || len(failed.(interface{ Unwrap() []error }).Unwrap()) != len(results)-1 {
		t.Fatalf("concurrent exports: %v", results)
	}

	// Verify must reject a genesis that was exported before the source's last block, and a genesis with
	// a forged state root.
	text, err := os.ReadFile(filepath.Join(parent, "out", successor.GenesisName))
	check(t, err)
	behind, err := genesis.Parse(text)
	check(t, err)
	forged, err := genesis.Parse(bytes.Replace(text, []byte(behind.Ledger.Predecessor.StateRoot.String()), []byte(crypto.Hash{1}.String()), 1))
	check(t, err)
	for g, source := range map[*genesis.Document]string{behind: homes.Stopped, forged: homes.Archive} {
		o := n.sources(source)
		o.LastBlock-- // the height from which both documents continue
		if _, err := successor.Verify(t.Context(), o, g); !errors.Is(err, successor.ErrDiffers) {
			t.Errorf("compared with %s: %v", source, err)
		}
	}
}

// If a data source lacks committed blocks, or may lack them, Export and Verify must fail until the operator explicitly
// confirms the last block or accepts the loss.
func TestGenesisExportNeedsConfirmationIfBlocksMayBeMissing(t *testing.T) {
	t.Parallel()
	n := unpack(t, sinceSecond[0], homes.Stopped)
	_, c := n.newNode("Bank A", n.adminKey())
	terms, last := genesis.Succession{NetworkID: "second", Cards: []*card.Card{c}}, ledger.Height(n.was.Height)
	retireKey(t, n.home)
	needsConsent := func(source, want string, stated ledger.Height, consent func(*successor.Options)) {
		t.Helper()
		o, output := n.sources(source), filepath.Join(t.TempDir(), "out")
		o.LastBlock = stated
		agreed := o
		consent(&agreed)
		_, exportErr := successor.Export(t.Context(), o, terms, output)
		_, err := successor.Export(t.Context(), agreed, terms, output)
		check(t, err)
		g, err := genesis.Read(filepath.Join(output, successor.GenesisName))
		check(t, err)
		if _, err := successor.Verify(t.Context(), o, g); !strings.Contains(fmt.Sprint(exportErr), want) || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: the export gives %v, and the verification %v; want %q", source, exportErr, err, want)
		}
		_, err = successor.Verify(t.Context(), agreed, g)
		check(t, err)
	}
	endsAt := func(h ledger.Height) func(*successor.Options) { return func(o *successor.Options) { o.LastBlock = h } }
	needsConsent(homes.Archive, "--last-block is", last, endsAt(last-1))
	needsConsent(homes.Stopped, "--last-block is", 0, endsAt(last))
	needsConsent(homes.Stopped, "--last-block is", last+1, endsAt(last))

	old, err := genesis.Read(nodehome.Dir(n.home).GenesisFile())
	check(t, err)
	lost := datadir.LostBlocks{Network: old.Network.Hash, Height: last + 3, Source: "the receipt index"}
	check(t, lost.Write(nodehome.Dir(n.home)))
	needsConsent(homes.Stopped, "--abandon-blocks", last, func(o *successor.Options) { o.AbandonBlocks = true })
	lost.Abandoned = true
	check(t, lost.Write(nodehome.Dir(n.home)))

	n.tally("restore", "--home", "restored", "--ignore-archive", homes.Backup)
	n.tally("archive", "create", "--final", "--home", "restored", "of-restored")
	needsConsent("restored", "--last-block is", 0, endsAt(last))
	needsConsent("of-restored", "--last-block is", 0, endsAt(last))

	signed := fmt.Appendf(nil, `{"height": "%d", "round": 0, "step": 1}`, last+2)
	check(t, os.WriteFile(nodehome.Dir(n.home).ValidatorStateFile(), signed, 0o600))
	needsConsent(homes.Stopped, fmt.Sprintf("block %d was committed", last+1), last, func(o *successor.Options) { o.AbandonBlocks = true })
}
