package main

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/homes"
)

const (
	dropped = "DROPPED" // the reference of the payments that must not reach the node
	century = 100 * 365 * 24 * time.Hour

	// Each store has its own payer, so that their unsent transactions do not compete for a nonce.
	goPayer, typeScriptPayer = "ivan", "julia"
)

// recordKeys gives the Go client's and the TypeScript package's store a key with each outcome.
func (m *maker) recordKeys() {
	gateway := httptest.NewServer(dropping(dropped))
	defer gateway.Close()
	m.newPayer(goPayer)
	m.newPayer(typeScriptPayer)
	m.captureWithKey()
	for store, payer := range map[string]string{homes.GoStore: goPayer, homes.TypeScriptStore: typeScriptPayer} {
		pay := func(p homes.KeyedPayment, validFor time.Duration) homes.KeyedPayment {
			p.Store, p.Payer = store, payer
			p.Hash = m.payWithKey(p, validFor, gateway.URL).String()
			return p
		}
		paid := pay(homes.KeyedPayment{Key: "facture/été 17", Memo: "March", Reference: "INV-17", Outcome: wire.OutcomePaid}, time.Hour)
		failed := pay(homes.KeyedPayment{Key: "expired", Reference: dropped, Outcome: wire.OutcomeFailed}, 5*time.Second)
		unknown := pay(homes.KeyedPayment{Key: "unsent", Reference: dropped, Outcome: wire.OutcomeUnknown}, century)
		m.recording.Keyed = append(m.recording.Keyed, paid, unknown, failed)
	}
}

// newPayer admits and funds an account, and saves its key file.
func (m *maker) newPayer(name string) {
	m.send("Bank A", "admitAccount", object{"account": m.address(name)})
	m.send("Bank A", "issue", object{"asset": m.assets["EUR"], "to": m.address(name), "amount": "100000"})
	m.saveKey(name, name)
}

// captureWithKey runs a command that cannot build its transaction a second time, because the hold no longer exists.
func (m *maker) captureWithKey() {
	hold := m.leg("alice", goPayer, "EUR", 200, "order 8")
	hold["expiry"] = far()
	m.send("alice", "createHold", hold)
	arguments := []string{"hold", "capture", m.holds[len(m.holds)-1], "--amount", "2.00", "--keys", goPayer,
		"--idempotency-key", "capture", "--idempotency-store", homes.GoStore, "--timeout", "5m", "--yes", "--json"}
	out, err := m.runClient(m.command(arguments...), "http://"+local(rpcPort))
	must(err)
	m.recording.Capture = &homes.Command{Arguments: arguments, Output: out}
}

// payWithKey repeats a payment until its store has the wanted outcome, and returns the hash of the stored attempt.
func (m *maker) payWithKey(p homes.KeyedPayment, validFor time.Duration, node string) crypto.Hash {
	const timeout = 5 * time.Second
	var failure error
	for range 6 {
		cmd := m.command(p.TallyArguments(validFor, timeout)...)
		if p.Store == homes.TypeScriptStore {
			cmd = m.typeScript(p.TypeScriptArguments(validFor, timeout)...)
		}
		_, failure = m.runClient(cmd, node)
		text, _, err := client.DirectoryStore(m.output(p.Store)).Load(context.Background(), p.Key)
		must(err)
		var stored struct {
			Outcome string
			Raw     wire.Bytes
		}
		if json.Unmarshal(text, &stored) == nil && stored.Outcome == p.Outcome {
			return crypto.Keccak256(stored.Raw)
		}
		m.pay("") // advances block time
	}
	panic(fmt.Errorf("%+v does not reach its outcome: %v", p, failure))
}

// recordDeposits saves bob's deposits and their cursors, up to a new payment.
func (m *maker) recordDeposits() {
	last := m.pay("the last deposit").Height
	out, err := m.runClient(m.typeScript("deposits", m.address("bob"), fmt.Sprint(last)), "http://"+local(rpcPort))
	must(err)
	m.recording.Deposits = out
}

// typeScript prepares a call of the release's TypeScript package, which interfaces.sh has built.
func (m *maker) typeScript(arguments ...string) *exec.Cmd {
	script, err := filepath.Abs("test/compat/homes/client.mjs")
	must(err)
	source, err := m.release.CachedSource()
	must(err)
	cmd := exec.Command("node", append([]string{script, filepath.Join(source, "client/typescript")}, arguments...)...)
	cmd.Env = append(os.Environ(), "TALLY_API_KEY="+m.apiKey)
	return cmd
}

// runClient runs a command in the output directory, so that tests can repeat it with the same arguments.
func (m *maker) runClient(cmd *exec.Cmd, node string) ([]byte, error) {
	cmd.Dir, cmd.Env = m.output(""), append(cmd.Env, "TALLY_RPC="+node)
	out, err := cmd.Output()
	if exit, ok := err.(*exec.ExitError); ok {
		err = fmt.Errorf("%s: %w\n%s%s", cmd, err, out, exit.Stderr)
	}
	return out, err
}
