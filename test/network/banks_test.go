//go:build long

package network

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The load accounts of an interbank test. The payer banks at DEPA, and the payee at DEPB.
const (
	bankPayer = iota
	bankPayee
)

const exitDuplicates = 11

// interbank runs the commands of a payer and a payee that are customers of different banks. Every payment is one cent.
type interbank struct {
	*Network
	a, b       *Bank
	keys, home string
	due        map[string]int // how often each reference must be paid
}

// A payment file, a direct debit, a hold and a keyed payment each cross banks. Their commands are killed after a payment
// is committed, are repeated, and are repeated again without their journals and stores. The node is killed too. Each
// payment must be made once, and the payee's subscription and a webhook must each report it once.
func TestPaymentsBetweenBanksArePaidAndCreditedOnce(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{
		Genesis: func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolDeposits },
		Config:  func(_ int, c *config.Config) { c.Webhooks.File = "webhooks.toml" },
	})
	var posted, followed told
	posted.hooked(t, n, 0)
	n.StartAll()
	n.WaitCaughtUp(0)
	ctx, stop := context.WithCancel(t.Context())
	var following sync.WaitGroup
	defer following.Wait()
	defer stop()
	options := wire.SubscribeOptions{Cursor: &wire.Cursor{Index: wire.IndexBlockBegin}, Account: new(address(bankPayee))}
	random := Random(t)
	following.Go(func() { followed.mortal(ctx, t, []string{n.RPC(0).URL()}, client.Receipts, options, random) })

	k := newInterbank(n)
	for _, step := range []func(){k.payFile, k.collectDebits, k.captureHold, k.payWithKey} {
		step()
		n.Kill(0)
		n.StartAll()
		n.WaitCaughtUp(0)
	}
	last := n.Apply(&ledger.ChooseDeposit{Asset: k.b.Asset}, person(bankPayee))
	for name, receiver := range map[string]*told{"the subscription": &followed, "the webhook": &posted} {
		n.Until(name+" has every receipt", func() error {
			if !slices.Contains(hashesOf(receiver.all()), last.Hash) {
				return errors.New("the last one is missing")
			}
			return nil
		})
		if got := k.credits(receiver.all()); !maps.Equal(got, k.due) {
			t.Errorf("%s has the credits %v, want %v", name, got, k.due)
		}
	}
	var balance wire.Balance
	if n.Read(0, &balance, Ask("ledger_getBalance", address(bankPayee), k.b.Asset)); balance.Available != ledger.NewAmount(uint64(len(k.due))) {
		t.Errorf("the payee has %s cents, want %d", balance.Available, len(k.due))
	}
}

func newInterbank(n *Network) *interbank {
	k := &interbank{Network: n, a: n.FoundBank("DEPA"), b: n.FoundBank("DEPB"), keys: n.t.TempDir(), home: n.t.TempDir(), due: map[string]int{}}
	k.a.Open(person(bankPayer), 1000)
	k.b.Open(person(bankPayee), 0)
	k.b.Choose(person(bankPayee))
	for _, account := range []int{bankPayer, bankPayee} {
		if _, err := keystore.Store(k.keys, key(account), passphrase, true); err != nil {
			n.t.Fatal(err)
		}
	}
	return k
}

// credits counts the payee's credits by reference, as a receiver books them.
func (k *interbank) credits(notices []wire.Notice) map[string]int {
	count := map[string]int{}
	for _, notice := range notices {
		if notice.Receipt == nil {
			continue
		}
		for _, e := range notice.Receipt.Events {
			if e.To != address(bankPayee) || !e.Type.Movement().ChangesOwner() {
				continue
			}
			converted := e.Type == ledger.EventPaidIn && e.Payer() == address(bankPayer) && e.Asset == k.b.Asset
			if namesHold := !e.Other.IsZero(); !converted || namesHold != strings.HasPrefix(e.Reference, "CAPTURE") {
				k.t.Errorf("the payee is credited by %+v", e)
			}
			count[e.Reference]++
		}
	}
	return count
}

func (k *interbank) payFile() {
	pay := k.file(bankPayer, "DEPA", "INV", 30)
	k.a.AddReserve(12)
	k.killAfterPayment(pay...)
	if _, problems := k.run([]int{exitFailed, exitUnknown}, pay...); !strings.Contains(problems, "cannot settle") {
		k.t.Fatalf("without reserves: %s", problems)
	}
	k.a.AddReserve(18)
	k.killAfterPayment(pay...)
	k.run([]int{exitPaid}, pay...)

	k.a.AddReserve(30) // so that only the duplicate check can stop the run
	k.run([]int{exitDuplicates}, pay...)
	k.loseHome()
	k.run([]int{exitDuplicates}, pay...)
}

func (k *interbank) collectDebits() {
	k.Apply(&ledger.GrantAllowance{Spender: address(bankPayee), Purpose: ledger.PurposePay, Asset: k.a.Asset, Amount: ledger.NewAmount(100),
		AnyPayee: true, Expiry: ledger.UnixTime(time.Now().AddDate(0, 1, 0).Unix())}, person(bankPayer))
	collect := append(k.file(bankPayee, "DEPA", "DEBIT", 40), "--owner", address(bankPayer).String())
	if _, problems := k.run([]int{exitFailed, exitUnknown}, collect...); !strings.Contains(problems, "ask the payer's bank") {
		k.t.Fatalf("with a reserve of 30 cents: %s", problems)
	}
	k.a.AddReserve(100)
	k.loseHome()
	k.run([]int{exitDuplicates}, collect...)
	k.killAfterPayment(append(collect, "--skip-duplicates")...)
	k.run([]int{exitPaid}, append(collect, "--skip-duplicates")...)

	// The payer's other bank must not pay the same bills, although another account sent their transactions.
	k.b.Open(person(bankPayer), 1000)
	k.loseHome()
	k.run([]int{exitDuplicates}, k.file(bankPayer, "DEPB", "DEBIT", 40)...)
}

func (k *interbank) captureHold() {
	receipt := k.repeatWithKey(bankPayer, "hold", "hold", "create", "--to", address(bankPayee).String(), "--asset", "DEPA",
		"--amount", "0.02", "--expires-in", "72h", "--reference", "ORDER")
	for _, reference := range []string{"CAPTURE-1", "CAPTURE-2"} { // the second one ends the hold
		k.due[reference] = 1
		k.repeatWithKey(bankPayee, reference, "hold", "capture", receipt.Events[0].Other.String(), "--amount", "0.01", "--reference", reference)
	}
}

func (k *interbank) payWithKey() {
	k.due["KEYED"] = 1
	k.repeatWithKey(bankPayer, "order", "transfer", "--to", address(bankPayee).String(), "--asset", "DEPA", "--amount", "0.01", "--reference", "KEYED")

	// The reserve asset is paused after the simulation, so the node rejects a signed transaction. That is not final.
	k.due["RETRIED"] = 1
	retry := []string{"transfer", "--from", address(bankPayer).String(), "--idempotency-key", "retry",
		"--to", address(bankPayee).String(), "--asset", "DEPA", "--amount", "0.01", "--reference", "RETRIED"}
	cmd := k.atSubmission(retry, func(*exec.Cmd, string) { k.Apply(&ledger.PauseAsset{Asset: k.a.reserveAsset()}, "issuer") })
	if problems := fmt.Sprint(cmd.Stderr); cmd.ProcessState.ExitCode() == exitPaid || !strings.Contains(problems, "cannot settle") {
		k.t.Fatalf("a payment that the bank cannot settle: %s", problems)
	}
	k.Apply(&ledger.ResumeAsset{Asset: k.a.reserveAsset()}, "issuer")
	k.run([]int{exitPaid}, retry...)
	k.run([]int{exitPaid}, retry...)
}

// repeatWithKey kills a keyed command after its transaction is committed. It repeats the command with and without its
// store, and returns the receipt that both repeats must report.
func (k *interbank) repeatWithKey(sender int, key string, arguments ...string) *wire.Receipt {
	k.t.Helper()
	arguments = append(arguments, "--from", address(sender).String(), "--idempotency-key", key, "--json")
	paid := k.killAfterPayment(arguments...)
	for range 2 {
		var reported wire.Receipt
		if out, _ := k.run([]int{exitPaid}, arguments...); json.Unmarshal([]byte(out), &reported) != nil || reported.Hash != paid.Hash {
			k.t.Fatalf("the repeat of %v reports %s, want the transaction %s", arguments, out, paid.Hash)
		}
		k.loseHome()
	}
	return paid
}

// file writes a payment file, and returns the arguments that pay it.
func (k *interbank) file(sender int, asset, prefix string, rows int) []string {
	text := "to,amount,reference\n"
	for i := range rows {
		reference := fmt.Sprint(prefix, "-", i)
		k.due[reference] = 1
		text += fmt.Sprintf("%s,0.01,%s\n", address(bankPayee), reference)
	}
	path := filepath.Join(k.t.TempDir(), "payments.csv")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		k.t.Fatal(err)
	}
	return []string{"pay", path, "--from", address(sender).String(), "--asset", asset}
}

// loseHome discards the journals and the idempotency store.
func (k *interbank) loseHome() { k.home = k.t.TempDir() }

func (k *interbank) command(rpc string, arguments []string) *exec.Cmd {
	flags := []string{"--yes", "--rpc", rpc, "--keys", k.keys, "--timeout", "5m", "--valid-for", "1h"}
	cmd := exec.CommandContext(k.t.Context(), Build(k.t), slices.Concat(arguments, flags)...)
	cmd.Env = append(cleanEnvironment(), "TALLY_PASSPHRASE="+passphrase, "HOME="+k.home)
	cmd.Stdout, cmd.Stderr = &bytes.Buffer{}, &bytes.Buffer{}
	return cmd
}

// run runs a command, which must exit with one of the codes.
func (k *interbank) run(codes []int, arguments ...string) (out, problems string) {
	k.t.Helper()
	cmd := k.command(k.RPC(0).URL(), arguments)
	if err := cmd.Run(); !slices.Contains(codes, cmd.ProcessState.ExitCode()) {
		k.t.Fatalf("%v: %v, want an exit code in %v\n%s%s", arguments, err, codes, cmd.Stdout, cmd.Stderr)
	}
	return fmt.Sprint(cmd.Stdout), fmt.Sprint(cmd.Stderr)
}

// killAfterPayment kills a command when its first transaction has been applied, before the command has the receipt.
func (k *interbank) killAfterPayment(arguments ...string) *wire.Receipt {
	k.t.Helper()
	var receipt wire.Receipt
	k.atSubmission(arguments, func(cmd *exec.Cmd, raw string) {
		if k.Read(0, &receipt, Ask("ledger_sendRawTransactionSync", raw)); receipt.Code != 0 {
			k.t.Errorf("%v: %s", arguments, receipt.Message)
		}
		_ = cmd.Process.Kill() // it is blocked, so it cannot have ended
	})
	return &receipt
}

// atSubmission runs a command through a gateway that withholds its transactions until act has handled the first.
func (k *interbank) atSubmission(arguments []string, act func(cmd *exec.Cmd, raw string)) *exec.Cmd {
	k.t.Helper()
	node, err := url.Parse(k.RPC(0).URL())
	if err != nil {
		k.t.Fatal(err)
	}
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(node) }, ErrorLog: log.New(io.Discard, "", 0)}
	submitted := make(chan string)
	acted, release := context.WithCancel(k.t.Context())
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the node rejects an incomplete body
		var call struct {
			Method string
			Params []any
		}
		if json.Unmarshal(body, &call) == nil && call.Method == "ledger_sendRawTransactionSync" {
			select {
			case submitted <- call.Params[0].(string):
			case <-acted.Done():
			}
			<-acted.Done()
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		proxy.ServeHTTP(w, r)
	}))
	defer gateway.Close()
	defer release()
	cmd, ended := k.command(gateway.URL, arguments), make(chan error, 1)
	if err := cmd.Start(); err != nil {
		k.t.Fatal(err)
	}
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		k.t.Fatalf("%v sent nothing: %v\n%s%s", arguments, err, cmd.Stdout, cmd.Stderr)
	case raw := <-submitted:
		act(cmd, raw)
	}
	release()
	<-ended
	return cmd
}
