//go:build long

package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// twoMembers returns a genesis with two members, whose admin accounts are the first two of the devnet's mnemonic. Bank
// A has the only validator and the issuer and registrar roles, and sponsors the next eight accounts.
func twoMembers(t *testing.T, consensusKey []byte) ledger.Genesis {
	t.Helper()
	g := ledger.Genesis{
		NetworkID: "two-members", ChainID: 707_707, Settlement: "COIN", Params: ledger.NewGenesisParams(ledger.DefaultParams()),
	}
	var accounts []crypto.Address
	for i := range uint32(10) {
		key, err := mnemonic.Derive(layout.Mnemonic, "", i)
		if err != nil {
			t.Fatal(err)
		}
		accounts = append(accounts, key.Address())
	}
	for i, address := range accounts {
		member := accounts[0]
		if i == 1 {
			member = address
		}
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: address, Member: member})
	}
	g.Members = []ledger.GenesisMember{
		{
			Admin:        accounts[0],
			Name:         "Bank A",
			Roles:        []string{"validator", "issuer", "registrar"},
			ConsensusKey: ledger.ConsensusKey(consensusKey),
			Power:        genesis.MinValidatorPower,
			NodeIDs:      []ledger.NodeID{{1}},
		},
		{Admin: accounts[1], Name: "Bank B", Roles: []string{"auditor"}},
	}
	for _, symbol := range []string{"COIN", "USD", "EUR"} {
		g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: symbol, Name: symbol, Decimals: 2, Issuer: accounts[0]})
		for _, address := range accounts[2:] {
			g.Balances = append(g.Balances, ledger.GenesisBalance{Account: address, Symbol: symbol, Amount: ledger.NewAmount(100_000)})
		}
	}
	return g
}

// startMembers runs the only validator of twoMembers until the test ends, and
// returns its RPC address.
func startMembers(t *testing.T) string {
	t.Helper()
	return startMembersAt(t, 0)
}

// startMembersAt is like startMembers, with the given ledger.Genesis.Protocol.
func startMembersAt(t *testing.T, protocol uint64) string {
	t.Helper()
	home, settings := nodehome.Dir(t.TempDir()+"/node"), config.Default()
	settings.RPC.Listen, settings.P2P.Listen = devnettest.FreeAddress(t), devnettest.FreeAddress(t)
	settings.Metrics.Listen = devnettest.FreeAddress(t)
	settings.Log.Level = "error"
	identity, err := nodehome.Init(home, settings)
	if err != nil {
		t.Fatal(err)
	}
	g := twoMembers(t, identity.ConsensusKey)
	g.Protocol = protocol
	document, err := genesis.Spec{Time: time.Now(), Ledger: g}.Document()
	if err == nil {
		err = os.WriteFile(home.GenesisFile(), document, 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	ctx, stop := context.WithCancel(t.Context())
	done := make(chan int, 1)
	go func() { done <- execute(ctx, []string{"start", "--home", string(home)}, t.Output(), t.Output()) }()
	t.Cleanup(func() {
		stop()
		if code := <-done; code != exitOK {
			t.Errorf("the node ended with exit code %d", code)
		}
	})
	url := "http://" + settings.RPC.Listen
	awaitBlock(t, url)
	return url
}

// awaitBlock waits for a network's first block.
func awaitBlock(t *testing.T, url string) {
	t.Helper()
	for until := time.Now().Add(patience); time.Now().Before(until); time.Sleep(50 * time.Millisecond) {
		c, err := client.Dial(t.Context(), url)
		if err != nil {
			continue
		}
		status, err := c.Status(t.Context())
		c.Close()
		if err == nil && status.Height > 0 {
			return
		}
	}
	t.Fatal("the node makes no blocks")
}

// The scripts run against the validator of a member-governed network. Each script uses separate accounts.
func TestScriptsPassOnAMemberGovernedNetwork(t *testing.T) {
	runMemberScripts(t, "testdata/member", startMembers(t))
}

// runMemberScripts runs the scripts in dir against the node at url, and waits for them to finish.
func runMemberScripts(t *testing.T, dir, url string) {
	gatewayURL := withoutMethod(t, url, "ledger_getSponsored")
	t.Run("scripts", func(t *testing.T) {
		testscript.Run(t, testscript.Params{
			Dir:                 dir,
			RequireExplicitExec: true,
			RequireUniqueNames:  true,
			Cmds:                map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
			Setup: func(e *testscript.Env) error {
				e.Setenv("HOME", e.WorkDir)
				e.Setenv("RPC", url)
				e.Setenv("GATEWAY_RPC", gatewayURL)
				e.Setenv("TALLY_PASSPHRASE", "x")
				return os.WriteFile(e.WorkDir+"/words.txt", []byte(layout.Mnemonic), 0o600)
			},
		})
	})
}

// withoutMethod returns the address of a gateway that blocks a method.
func withoutMethod(t *testing.T, url, method string) string {
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		request, _ := io.ReadAll(r.Body) // ignore the error: the node rejects a truncated request
		response, err := http.Post(url, "application/json", bytes.NewReader(bytes.ReplaceAll(request, []byte(method), []byte("ledger_unknown"))))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadGateway)
			return
		}
		defer response.Body.Close()
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(response.StatusCode)
		io.Copy(w, response.Body)
	}))
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func TestCommandsGrantAndSpendAllowances(t *testing.T) {
	runBoundScripts(t, "testdata/allowance")
}

func TestCommandsShowTheConsequencesOfATransactionBeforeSigning(t *testing.T) {
	runBoundScripts(t, "testdata/consequence")
}

func TestCommandsExplainRejectionsCausedByTheStateGrowthLimit(t *testing.T) {
	runBoundScripts(t, "testdata/growth")
}

// This script needs its own network, because it changes one member's keys and removes the other member.
func TestAdmitCommandAdmitsAccountsFromAFile(t *testing.T) {
	url := startMembers(t)
	var customers strings.Builder
	for i := range 200 {
		fmt.Fprintf(&customers, "0x%040d\n", 5000+i)
	}
	testscript.Run(t, testscript.Params{
		Files:               []string{"testdata/admit.txtar"},
		RequireExplicitExec: true,
		Cmds:                map[string]func(*testscript.TestScript, bool, []string){"exits": exits},
		Setup: func(e *testscript.Env) error {
			e.Setenv("HOME", e.WorkDir)
			e.Setenv("TALLY_RPC", url)
			e.Setenv("TALLY_PASSPHRASE", "x")
			return os.WriteFile(e.WorkDir+"/customers.txt", []byte(customers.String()), 0o600)
		},
	})
}

func TestCommandsRunBanksWithDepositAssets(t *testing.T) {
	runBoundScripts(t, "testdata/deposit")
}
