//go:build long

package devnet

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// runDevnet runs a devnet until it is ready, and then stops it.
func runDevnet(t *testing.T, o Options) (Description, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), devnettest.Patience)
	defer cancel()
	var ready *Description
	o.Configure, o.Log = devnettest.Quick, devnettest.Log()
	o.Ready = func(d Description) {
		ready = &d
		checkLocalPage(t, d.RPC[0])
		cancel()
	}
	if o.BasePort == 0 {
		o.BasePort = devnettest.FreePorts(t, max(o.Validators, 1))
	}
	err := Run(ctx, o)
	if err == nil && ready == nil {
		t.Fatal("the devnet was never ready")
	}
	if ready == nil {
		ready = &Description{}
	}
	return *ready, err
}

func TestDevnetStartsRestartsAndResets(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "devnet")
	var out bytes.Buffer
	first, err := runDevnet(t, Options{Network: layout.Network{Dir: dir, Validators: 1}, JSON: true, Out: &out})
	if err != nil {
		t.Fatal(err)
	}
	if strings.Count(out.String(), "\n") != 1 {
		t.Errorf("not one line: %q", out.String())
	}
	var fields map[string]any
	if err := json.Unmarshal(out.Bytes(), &fields); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"networkId", "chainId", "rpc", "metrics", "explorer", "accounts", "assets"} {
		if fields[name] == nil {
			t.Errorf("no %s in %s", name, out.String())
		}
		delete(fields, name)
	}
	if len(fields) != 0 {
		t.Errorf("more fields than asked for: %v", fields)
	}
	checkDevnet(t, first, 1)
	checkWalletRPC(t, dir, first.RPC[0])

	out.Reset()
	again, err := runDevnet(t, Options{Network: layout.Network{Dir: dir}, Out: &out})
	if err != nil || again.NetworkID != first.NetworkID || again.ChainID != first.ChainID {
		t.Fatalf("after a restart the network is %s (chain %d), was %s (chain %d): %v", again.NetworkID, again.ChainID, first.NetworkID, first.ChainID, err)
	}
	checkWalletRPC(t, dir, again.RPC[0]) // on another port
	for _, line := range []string{
		again.RPC[0], again.Metrics[0], again.NetworkID, again.Accounts[0].PrivateKey, "public mnemonic",
		"tally key import", "tally transfer", dir, "Ctrl-C", "--reset",
	} {
		if !strings.Contains(out.String(), line) {
			t.Errorf("the screen does not show %q", line)
		}
	}
	if !strings.HasSuffix(out.String(), again.Explorer+"\n") {
		t.Error("the screen does not end with the explorer")
	}

	if _, err := runDevnet(t, Options{Network: layout.Network{Dir: dir, Validators: 2}}); err == nil || !strings.Contains(err.Error(), "--reset") {
		t.Errorf("with another number of validators: %v", err)
	}
	reset, err := runDevnet(t, Options{Network: layout.Network{Dir: dir, Validators: 2, Reset: true}})
	if err != nil || reset.NetworkID == first.NetworkID || len(reset.RPC) != 2 {
		t.Errorf("reset: %+v, %v", reset, err)
	}
}

func checkWalletRPC(t *testing.T, dir, want string) {
	t.Helper()
	c, err := config.Load((&layout.Files{Dir: dir}).Home(0).ConfigFile())
	if err != nil || c.Explorer.WalletRPC != want {
		t.Errorf("explorer.wallet_rpc is %q, want %q: %v", c.Explorer.WalletRPC, want, err)
	}
}

func TestDevnetOffersWalletsOnlyAURLThatTheyCanUse(t *testing.T) {
	for name, configure := range map[string]func(int, *config.Config){
		"API keys":        func(_ int, c *config.Config) { c.RPC.KeysFile = "keys.toml" },
		"another address": func(_ int, c *config.Config) { c.RPC.Listen = "0.0.0.0:8545" },
		"no explorer":     func(_ int, c *config.Config) { c.Explorer.Listen = "" },
	} {
		network := layout.Network{BasePort: layout.DefaultBasePort, Configure: configure}
		if url := walletRPC(network.Configuration(0, nil)); url != "" {
			t.Errorf("%s: the explorer offers %s", name, url)
		}
	}
}

// The startup screen must fit an 80x24 terminal, with two lines left for the command and the cursor. Its example commands
// must include --rpc, because $TALLY_RPC may point to another node.
func TestDevnetStartupScreenFitsAn80x24Terminal(t *testing.T) {
	network, err := ledger.NewNetwork("devnet-01234567", 4503599627370476, crypto.Address{19: 1}, 18)
	if err != nil {
		t.Fatal(err)
	}
	for _, o := range []Options{
		{Network: layout.Network{Validators: 1, BasePort: layout.DefaultBasePort}},
		{Network: layout.Network{Validators: layout.MaxValidators, BasePort: layout.MaxBasePort}},
		{Network: layout.Network{Validators: 4, BasePort: 18545}, Demo: true},
	} {
		o.Dir = "/home/user/.tallystick/devnet"
		screen := describe(o, network).screen(o)
		if lines := strings.Count(screen, "\n"); lines > 24-2 {
			t.Errorf("%d lines:\n%s", lines, screen)
		}
		if want := "tally transfer --rpc http://" + o.Address(0, 0) + " "; !strings.Contains(screen, want) {
			t.Errorf("no %q in\n%s", want, screen)
		}
		for line := range strings.Lines(screen) {
			if len(line) > 81 {
				t.Errorf("wider than 80 columns: %q", line)
			}
		}
	}
}

// checkLocalPage sends a CORS preflight request for a page on a developer's local server.
func checkLocalPage(t *testing.T, url string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), http.MethodOptions, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	const page = "http://localhost:5173"
	r.Header.Set("Origin", page)
	r.Header.Set("Access-Control-Request-Method", http.MethodPost)
	answer, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Error(err)
		return
	}
	answer.Body.Close()
	if got := answer.Header.Get("Access-Control-Allow-Origin"); got != page {
		t.Errorf("HTTP %d, origin %q: a page on localhost may not call", answer.StatusCode, got)
	}
}

func checkDevnet(t *testing.T, d Description, validators int) {
	t.Helper()
	if len(d.RPC) != validators || len(d.Metrics) != validators || len(d.Accounts) != layout.Accounts || len(d.Assets) != 2 {
		t.Fatalf("%+v", d)
	}
	// This is the first account of Ethereum's well-known test mnemonic.
	if d.Accounts[0].Address.String() != "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266" ||
		d.Accounts[0].PrivateKey != "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80" {
		t.Errorf("account 0 is %+v", d.Accounts[0])
	}
	if d.Assets[0].Symbol != "TALLY" || d.Assets[0].Decimals != 18 || d.Assets[1].Decimals != 2 {
		t.Errorf("assets %+v", d.Assets)
	}
}

func TestDevnetRejectsInvalidOptionsAndDirectories(t *testing.T) {
	t.Parallel()
	holdAddress := filepath.Join(t.TempDir(), "made")
	o := Options{Network: layout.Network{Dir: holdAddress, Validators: 1}}
	files, err := layout.Open(&o.Network)
	if err != nil {
		t.Fatal(err)
	}
	record := filepath.Join(holdAddress, layout.RecordFile)
	for _, c := range []struct {
		name   string
		change func(*testing.T, *Options)
		want   string
	}{
		{"running already", func(*testing.T, *Options) {}, "another process is running"},
		{"a directory is required", func(_ *testing.T, o *Options) { o.Dir = "" }, "directory"},
		{"too many", func(_ *testing.T, o *Options) { o.Validators = layout.MaxValidators + 1 }, "validators"},
		{"negative", func(_ *testing.T, o *Options) { o.Validators = -1 }, "validators"},
		{"port too high", func(_ *testing.T, o *Options) { o.BasePort = 65535 }, "base port"},
		{"port negative", func(_ *testing.T, o *Options) { o.BasePort = -1 }, "base port"},
		{"somebody's files", func(t *testing.T, o *Options) {
			o.Dir, o.Reset = t.TempDir(), true
			if err := os.WriteFile(filepath.Join(o.Dir, "thesis.tex"), []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
		}, "thesis.tex"},
		{"somebody's node", func(t *testing.T, o *Options) {
			o.Dir, o.Reset = t.TempDir(), true
			home := nodehome.Dir(filepath.Join(o.Dir, "node0"))
			if _, err := nodehome.Init(home, config.Default()); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				if _, err := nodehome.ReadIdentity(home); err != nil {
					t.Errorf("its keys are gone: %v", err)
				}
			})
		}, "the node node0"},
		{"a file", func(t *testing.T, o *Options) { o.Dir = record }, "devnet.json"},
		{"created by a newer version", func(t *testing.T, _ *Options) {
			files.Unlock()
			devnettest.Replace(t, record, []byte(`{"format":3,"networkId":"x","validators":9,"more":true}`))
		}, "newer version"},
		{"created by an earlier version", func(t *testing.T, _ *Options) {
			devnettest.Replace(t, record, []byte(`{"format":1,"networkId":"x","validators":1}`))
		}, "start over with --reset"},
		{"damaged", func(t *testing.T, _ *Options) { devnettest.Replace(t, record, []byte(`{"format":1`)) }, "damaged"},
		{"senseless", func(t *testing.T, _ *Options) { devnettest.Replace(t, record, []byte(`{"format":2,"validators":0}`)) }, "damaged"},
		{"a key is gone", func(t *testing.T, _ *Options) { devnettest.Replace(t, files.Home(0).NodeKeyFile(), nil) }, "node_key.json"},
		{"port taken", func(t *testing.T, o *Options) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { l.Close() })
			o.BasePort = l.Addr().(*net.TCPAddr).Port
		}, "--base-port"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := Options{Network: layout.Network{Dir: holdAddress}, Out: &bytes.Buffer{}}
			c.change(t, &o)
			ctx, cancel := context.WithTimeout(t.Context(), devnettest.Patience)
			defer cancel()
			err := Run(ctx, o)
			if err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("got %v, want something with %q", err, c.want)
			}
		})
	}
	if _, err := os.Stat(record); err != nil {
		t.Errorf("a refused start has removed the network: %v", err)
	}
}

// A devnet whose creation or removal was interrupted is recreated.
func TestIncompleteDevnetIsRecreated(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := &layout.Files{Dir: dir}
	if _, err := files.CreateMember(0, "127.0.0.1:1", "test"); err != nil {
		t.Fatal(err)
	}
	if _, err := runDevnet(t, Options{Network: layout.Network{Dir: dir, Validators: 1}}); err != nil {
		t.Error(err)
	}
}

// failing is a fake node that reports a failure if err is set.
type failing struct{ err error }

func (f failing) Failed() <-chan struct{} {
	failed := make(chan struct{})
	if f.err != nil {
		close(failed)
	}
	return failed
}

func (f failing) Wait() error { return f.err }

// If a validator fails, the devnet stops and names it.
func TestDevnetStopsWhenAValidatorFails(t *testing.T) {
	ctx, stop := context.WithCancelCause(t.Context())
	watch(ctx, []failing{{}, {errors.New("broken")}}, stop)
	<-ctx.Done()
	if err := context.Cause(ctx); !strings.Contains(err.Error(), "validator 1: broken") {
		t.Errorf("got %v", err)
	}
}
