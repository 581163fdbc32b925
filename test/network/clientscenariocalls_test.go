//go:build long

package network

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// scenarioClient is the Go, command-line or TypeScript client. Each method call uses a new client instance.
type scenarioClient interface {
	name() string
	pay(*testing.T, clientCall) clientAnswer
	// balance returns the payer's available balance.
	balance(*testing.T, clientCall) ledger.Amount
}

// clientCall has the arguments of a payment with an idempotency key.
type clientCall struct {
	network    *ledger.Network
	nodes      []string
	home       string
	store      client.DirectoryStore
	key        string
	payer      *crypto.PrivateKey
	leg        ledger.Leg
	skipLookup bool
	since      time.Time
	timeout    time.Duration
}

// The results of a successful payment call. "adopted" means that the client found an existing payment with the same
// idempotency key on the network, and returned its receipt.
const (
	resultPaid    = "paid"
	resultAdopted = "adopted"
)

type clientAnswer struct {
	result  string // resultPaid or resultAdopted; after an error, its Outcome, or its Name if Outcome is empty
	hash    crypto.Hash
	details string
}

func receiptAnswer(hash crypto.Hash, isAdopted bool) clientAnswer {
	if isAdopted {
		return clientAnswer{result: resultAdopted, hash: hash}
	}
	return clientAnswer{result: resultPaid, hash: hash}
}

type goClient struct{}

func (goClient) name() string { return "Go" }

func (goClient) dial(t *testing.T, call clientCall) *client.Client {
	c, err := client.DialWith(t.Context(), client.Options{Network: call.network}, call.nodes...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func (g goClient) pay(t *testing.T, call clientCall) clientAnswer {
	ctx, cancel := context.WithTimeout(t.Context(), call.timeout)
	defer cancel()
	r, err := g.dial(t, call).Pay(ctx, call.leg.From, &ledger.Transfer{Legs: []ledger.Leg{call.leg}},
		client.PayOptions{IdempotencyKey: call.key, Store: call.store, SkipLookup: call.skipLookup, Since: call.since}, client.NewLocalSigner(call.payer))
	if e, failed := errors.AsType[*client.Error](err); failed {
		return clientAnswer{result: cmp.Or(e.Outcome, e.Name), details: e.Name + ": " + e.Error()}
	}
	return receiptAnswer(r.Hash, r.Adopted)
}

func (g goClient) balance(t *testing.T, call clientCall) ledger.Amount {
	b, err := g.dial(t, call).Balance(t.Context(), call.leg.From, call.leg.Asset, nil)
	if err != nil {
		t.Fatal(err)
	}
	return b.Available
}

type commandClient struct{ program string }

func (commandClient) name() string { return "command" }

func (c commandClient) pay(t *testing.T, call clientCall) clientAnswer {
	keys := filepath.Join(call.home, "keys")
	if _, err := os.Stat(keys); err != nil {
		if _, err := keystore.Store(keys, call.payer, passphrase, true); err != nil {
			t.Fatal(err)
		}
	}
	return call.answerOf(t, c.program, "transfer", "--json", "--yes", "--keys", keys, "--from", call.leg.From.String(), "--to", call.leg.To.String(),
		"--asset", Second, "--amount", client.FormatDecimal(call.leg.Amount, 2), "--reference", call.leg.Reference, "--timeout", call.timeout.String(),
		"--idempotency-key", call.key, "--idempotency-store", string(call.store), fmt.Sprint("--skip-lookup=", call.skipLookup))
}

func (c commandClient) balance(t *testing.T, call clientCall) ledger.Amount {
	var account wire.Account
	call.read(t, &account, c.program, "account", "show", call.leg.From.String(), "--json")
	for _, b := range account.Balances {
		if b.Asset == call.leg.Asset {
			return b.Available
		}
	}
	return ledger.Amount{}
}

type typeScriptClient struct{}

func (typeScriptClient) name() string { return "TypeScript" }

func (typeScriptClient) pay(t *testing.T, call clientCall) clientAnswer {
	arguments := []string{typeScriptSender, "--store", string(call.store), "--idempotency-key", call.key, "--to", call.leg.To.String(),
		"--asset", call.leg.Asset.String(), "--amount", call.leg.Amount.String(), "--reference", call.leg.Reference,
		"--timeout-ms", fmt.Sprint(call.timeout.Milliseconds()), "--network", fmt.Sprint(call.network.ID, ":", call.network.ChainID)}
	if call.skipLookup {
		arguments = append(arguments, "--skip-lookup")
	}
	return call.answerOf(t, "node", arguments...)
}

func (typeScriptClient) balance(t *testing.T, call clientCall) ledger.Amount {
	var b wire.Balance
	call.read(t, &b, "node", typeScriptSender, "--balance-of", call.leg.From.String(), "--asset", call.leg.Asset.String())
	return b.Available
}

func (call clientCall) run(t *testing.T, program string, arguments ...string) (stdout, stderr []byte, code int) {
	var problems bytes.Buffer
	cmd := exec.CommandContext(t.Context(), program, arguments...)
	cmd.Env = append(cleanEnvironment(), "HOME="+call.home, "TALLY_RPC="+strings.Join(call.nodes, ","), "TALLY_PASSPHRASE="+passphrase)
	if program == "node" {
		cmd.Env = append(cmd.Env, fmt.Sprintf("TALLY_PRIVATE_KEY=%x", call.payer.Bytes()))
	}
	cmd.Stderr = &problems
	stdout, _ = cmd.Output()
	return stdout, problems.Bytes(), cmd.ProcessState.ExitCode()
}

func (call clientCall) read(t *testing.T, result any, program string, arguments ...string) {
	stdout, stderr, code := call.run(t, program, arguments...)
	if err := json.Unmarshal(stdout, result); code != 0 || err != nil {
		t.Fatalf("exit code %d, %v: %s%s", code, err, stdout, stderr)
	}
}

// answerOf runs a payment, and interprets its exit code as docs/PAYMENTS.md says.
func (call clientCall) answerOf(t *testing.T, program string, arguments ...string) clientAnswer {
	if !call.since.IsZero() {
		arguments = append(arguments, "--since", call.since.Format(time.RFC3339))
	}
	stdout, stderr, code := call.run(t, program, arguments...)
	output := string(stdout) + string(stderr)
	answer := clientAnswer{result: wire.OutcomeUnknown, details: fmt.Sprintf("exit code %d: %s", code, output)}
	switch code {
	case exitPaid:
		var receipt struct {
			Hash    crypto.Hash
			Adopted bool
		}
		if err := json.Unmarshal(stdout, &receipt); err != nil {
			t.Fatalf("%v: %s", err, output)
		}
		return receiptAnswer(receipt.Hash, receipt.Adopted)
	case exitFailed:
		answer.result = wire.OutcomeFailed
	case exitUnknown, exitUnreachable:
	default:
		answer.result = "an unexpected error"
		for _, name := range []string{client.NameIdempotencyConflict, wire.NameHistoryChanged} {
			if strings.Contains(output, `"`+name+`"`) && !strings.Contains(output, `"outcome"`) {
				answer.result = name
			}
		}
	}
	return answer
}
