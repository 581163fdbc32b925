package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

// New explains why a home is invalid and leaves it unchanged, so the node starts once the problem is fixed.
func TestNewRejectsInvalidConfigGenesisOrKeys(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	net.stop()
	home := net.files.Home(0)
	began, err := genesis.Describe(home.GenesisFile())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name  string
		spoil func(*testing.T, *config.Config)
		want  string
	}{
		{"setting", func(_ *testing.T, c *config.Config) { c.RPC.MaxBatch = -1 }, "rpc.max_batch"},
		{"raw setting", func(_ *testing.T, c *config.Config) { c.Comet = map[string]any{"p2p": map[string]any{"pex": true}} }, "comet.p2p.pex"},
		{"no genesis", func(t *testing.T, _ *config.Config) { devnettest.Replace(t, home.GenesisFile(), nil) }, "genesis"},
		{"bad genesis", func(t *testing.T, _ *config.Config) { devnettest.Replace(t, home.GenesisFile(), []byte("{}")) }, "genesis"},
		{"another genesis", func(t *testing.T, _ *config.Config) {
			g, err := genesis.Read(home.GenesisFile())
			if err != nil {
				t.Fatal(err)
			}
			later, err := genesis.Spec{Time: g.Doc.GenesisTime.Add(time.Hour), Ledger: *g.Ledger, Cards: g.Cards}.Document()
			if err != nil {
				t.Fatal(err)
			}
			devnettest.Replace(t, home.GenesisFile(), later)
		}, fmt.Sprintf("started from (network %q, hash %s)", began.NetworkID, began.Hash)},
		{"no node key", func(t *testing.T, _ *config.Config) { devnettest.Replace(t, home.NodeKeyFile(), nil) }, "node_key.json"},
		{"no validator key", func(t *testing.T, _ *config.Config) { devnettest.Replace(t, home.ValidatorKeyFile(), nil) }, "priv_validator_key.json"},
	} {
		t.Run(c.name, func(t *testing.T) {
			settings := net.o.Configuration(0, net.files.Identities)
			c.spoil(t, &settings)
			n, err := New(settings, string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
			if err == nil {
				n.Stop(context.Background())
			}
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want something with %q", err, c.want)
			}
		})
	}
	net.startAll()
}

func TestSecondNodeCannotOpenTheSameHomeDirectory(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	_, err := New(net.o.Configuration(0, net.files.Identities), string(net.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	if !errors.Is(err, store.ErrLocked) {
		t.Errorf("a second node in one home: %v", err)
	}
}

// Stop works on a node that was never started, and can be called twice.
func TestStoppingANodeThatWasNeverStartedSucceeds(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	n, err := New(net.o.Configuration(0, net.files.Identities), string(net.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	if err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := n.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}
	if err := n.Wait(); err != nil {
		t.Errorf("Wait after Stop: %v", err)
	}
	net.startAll()
}

// Run returns nil whenever its context is cancelled.
func TestRunReturnsNilWhenItsContextEnds(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	c, home := net.o.Configuration(0, net.files.Identities), string(net.files.Home(0))
	for _, after := range []time.Duration{0, time.Millisecond, 30 * time.Millisecond, time.Second} {
		ctx, cancel := context.WithTimeout(t.Context(), after)
		if err := Run(ctx, c, home, Options{BlockReaders: new(blockreaders.Services), Logger: net.log}); err != nil {
			t.Errorf("stopped after %s: %v", after, err)
		}
		cancel()
	}
	net.startAll()
}

func TestRunFailsIfTheHomeDirectoryIsMissing(t *testing.T) {
	t.Parallel()
	c := config.Default()
	if err := Run(t.Context(), c, filepath.Join(t.TempDir(), "none"), Options{BlockReaders: new(blockreaders.Services), Logger: devnettest.Log()}); err == nil {
		t.Error("a node ran without a home")
	}
}

// Peers reject a node whose ID no member has registered on the ledger, and they keep running.
func TestNodeThatNoMemberRegisteredIsRejectedByItsPeers(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 2)
	log := newTurnedAway()
	net.log = slog.New(log)
	keyFile := net.files.Home(0).NodeKeyFile()
	listed, err := os.ReadFile(keyFile)
	if err != nil {
		t.Fatal(err)
	}
	other := p2p.NodeKey{PrivKey: ed25519.GenPrivKey()} // a node key that no member has registered
	if err := other.SaveAs(keyFile); err != nil {
		t.Fatal(err)
	}
	net.start(1)
	n := net.start(0)
	select {
	case id := <-log.ids:
		if id != n.ID() {
			t.Errorf("turned away %s, want %s", id, n.ID())
		}
	case <-time.After(devnettest.Patience):
		t.Fatal("nobody was turned away")
	}
	if n.Height() != 0 || net.nodes[1].engine.Switch().Peers().Size() != 0 {
		t.Error("the stranger was let in")
	}
	net.stop(0)
	devnettest.Replace(t, keyFile, listed)
	net.start(0)
	net.ready(0)
	net.ready(1)
}

// turnedAway is a log handler that reports rejected nodes.
type turnedAway struct {
	slog.Handler
	ids chan string
}

func newTurnedAway() turnedAway {
	return turnedAway{devnettest.Log().Handler(), make(chan string, 100)}
}

func (h turnedAway) Enabled(context.Context, slog.Level) bool { return true }
func (h turnedAway) WithAttrs([]slog.Attr) slog.Handler       { return h }
func (h turnedAway) WithGroup(string) slog.Handler            { return h }

func (h turnedAway) Handle(_ context.Context, r slog.Record) error {
	if strings.Contains(r.Message, "rejected a connection") {
		r.Attrs(func(a slog.Attr) bool {
			h.ids <- a.Value.String()
			return false
		})
	}
	return nil
}

// While a starting node replays blocks, it holds the store's file lock but has no control socket yet. Commands must wait
// for it.
func TestCommandsWaitForANodeThatStartsForTheFirstTime(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	n, err := New(net.o.Configuration(0, net.files.Identities), string(net.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	noErrors(t, err)
	net.nodes[0] = n
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var status string
	client := control.Client{DataDir: n.home.DataDir(), Timeout: time.Hour, Reporter: control.Reporter{Progress: func(s string) { status = s; cancel() }}}
	_, _ = client.CallOr(ctx, control.Request{Command: control.Snapshot}, func() error { return store.ErrLocked })
	if !strings.Contains(status, "Waiting up to 1h") {
		t.Errorf("the command reports %q", status)
	}
}

// If the explorer and webhook services are not provided, New rejects their settings before it creates any data.
func TestNodeRejectsExplorerAndWebhookSettingsIfItLacksThoseServices(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	c, home := net.o.Configuration(0, net.files.Identities), net.files.Home(0)
	c.Explorer.Listen, c.Webhooks.File = "127.0.0.1:0", "webhooks.toml"
	_, err := New(c, string(home), Options{Logger: net.log})
	if !errors.Is(err, ErrNoService) {
		t.Fatalf("New: %v", err)
	}
	errorContains(t, err, "explorer.listen")
	errorContains(t, err, "webhooks.file")
	if _, err := os.Stat(home.LedgerDir()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the ledger's directory was created: %v", err)
	}
}
