//go:build long

package network

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

// keyedCall makes one payment attempt with the intent's idempotency key. final is true if the payment was made or has
// definitely failed. r is the receipt if it was made.
type keyedCall func(*intent, context.Context) (r *wire.Receipt, final bool, err error)

// clientsOnThisMachine returns a payment function for the Go client, the command line and, if npm is
// installed, TypeScript.
func clientsOnThisMachine(t *testing.T) []keyedCall {
	calls := []keyedCall{(*intent).keyInGo, (*intent).keyByCommand}
	if buildTypeScript(t) {
		calls = append(calls, (*intent).keyInTypeScript)
	}
	return calls
}

const typeScriptSender = "../../client/typescript/test/sender.mjs"

var buildTypeScriptOnce = sync.OnceValues(exec.Command("../../scripts/build-typescript").CombinedOutput)

// buildTypeScript builds the TypeScript client. Outside CI, it returns false if npm is missing.
func buildTypeScript(t *testing.T) bool {
	if _, err := exec.LookPath("npm"); err != nil && os.Getenv("CI") != "true" {
		t.Log("npm is missing, so the TypeScript client is not tested")
		return false
	}
	if out, err := buildTypeScriptOnce(); err != nil {
		t.Fatalf("build the TypeScript package, which needs Node.js 26 and npm: %v\n%s", err, out)
	}
	return true
}

// useKey gives the payment an idempotency key and a dedicated idempotency store. One time in three, a second machine
// shares the store and makes the same payment concurrently. Stores that the test deletes or rolls back are never shared.
func (in *intent) useKey(store string, call keyedCall, other *machine) {
	in.store = client.DirectoryStore(store)
	machines := []*machine{in.machine}
	if in.losses == nil && in.random.IntN(3) == 0 {
		machines = append(machines, other)
	}
	in.send = func(in *intent, ctx context.Context) (*wire.Receipt, error) {
		receipts, errs := make([]*wire.Receipt, len(machines)), make([]error, len(machines))
		var callers sync.WaitGroup
		for i, m := range machines {
			caller := *in
			caller.machine, caller.random = m, rand.New(rand.NewPCG(in.random.Uint64(), 0))
			callers.Go(func() { receipts[i], errs[i] = caller.repeat(ctx, call) })
		}
		callers.Wait()
		if err := errors.Join(errs...); err != nil {
			return nil, err
		}
		return in.checkAnswers(ctx, call, receipts)
	}
}

// repeat retries a payment with the same idempotency key until it has been paid or has definitely failed.
func (in *intent) repeat(ctx context.Context, call keyedCall) (*wire.Receipt, error) {
	var problem error
	r, err := untilFinal(ctx, func() (r *wire.Receipt, final bool) {
		if in.losses != nil {
			if problem = in.losses.strike(ctx, in); problem != nil {
				return nil, true
			}
		}
		r, final, problem = call(in, ctx)
		return r, final || problem != nil
	})
	return r, cmp.Or(problem, err)
}

// checkAnswers checks that all successful callers and one further retry got the same receipt, and returns it. If all
// callers failed, it checks that the stored transaction can never be committed.
func (in *intent) checkAnswers(ctx context.Context, call keyedCall, receipts []*wire.Receipt) (*wire.Receipt, error) {
	first := cmp.Or(receipts...)
	if first == nil {
		var record struct{ Raw wire.Bytes }
		data, version, err := in.store.Load(ctx, in.idempotencyKey())
		if err == nil && version > 0 {
			if err = json.Unmarshal(data, &record); err == nil {
				in.machine.checkFailure(record.Raw)
			}
		}
		return nil, err
	}
	again, err := in.repeat(ctx, call)
	if err == nil && again == nil {
		err = errors.New("a repeat of a paid key failed")
	}
	for _, r := range append(receipts, again) {
		if r != nil && r.Hash != first.Hash {
			err = fmt.Errorf("one key has the receipts %s and %s", first.Hash, r.Hash)
		}
	}
	return first, err
}

func (in *intent) idempotencyKey() string { return fmt.Sprint("intent ", in.id) }

// deterministicSigner always produces the same signature for a digest, as Ethereum wallets do.
type deterministicSigner struct{ *crypto.PrivateKey }

func (s deterministicSigner) SignDigest(_ context.Context, digest crypto.Hash) (crypto.Signature, error) {
	return s.Sign(digest), nil
}

func (in *intent) keyInGo(ctx context.Context) (*wire.Receipt, bool, error) {
	ctx, cancel := in.lifetime(ctx)
	defer cancel()
	options := client.PayOptions{ValidFor: in.validFor, IdempotencyKey: in.idempotencyKey(), Store: in.store}
	r, err := in.machine.client.Pay(ctx, in.leg.From, in.transfer(), options, deterministicSigner{key(in.account)})
	e, failed := errors.AsType[*client.Error](err)
	switch {
	case ctx.Err() != nil:
		in.machine.kills.Add(1)
		return nil, false, nil
	case !failed:
		return r, true, nil
	case e.Name == client.NameIdempotencyConflict || e.Name == client.NameIdempotencyStore || e.Name == wire.NameHistoryChanged:
		return nil, false, e
	}
	return nil, e.Outcome == wire.OutcomeFailed, nil
}

func (in *intent) keyByCommand(ctx context.Context) (*wire.Receipt, bool, error) {
	r, code := in.runTransfer(ctx, "--idempotency-key", in.idempotencyKey(), "--idempotency-store", string(in.store))
	if code == exitUsage || code == exitConfig {
		return nil, false, fmt.Errorf("tally exited with %d", code)
	}
	return r, code == exitPaid || code == exitFailed, nil
}

func (in *intent) keyInTypeScript(ctx context.Context) (*wire.Receipt, bool, error) {
	var diagnostics bytes.Buffer
	r, code := in.execute(ctx, &diagnostics, "node", typeScriptSender, "--store", string(in.store),
		"--idempotency-key", in.idempotencyKey(), "--to", in.leg.To.String(), "--asset", in.leg.Asset.String(), "--amount", in.leg.Amount.String(),
		"--reference", in.leg.Reference, "--valid-for-ms", fmt.Sprint(in.validFor.Milliseconds()))
	if code != exitPaid && code != exitFailed && code != exitUnknown && code != exitKilled {
		return nil, false, fmt.Errorf("the TypeScript sender exited with %d: %s", code, &diagnostics)
	}
	return r, code == exitPaid || code == exitFailed, nil
}

// sharedKeyIntents returns one payment for each client. After that client has paid, every client repeats the payment
// with the same idempotency key and store, and must get the same receipt.
func sharedKeyIntents(t *testing.T, template intent, keyedCalls []keyedCall) (intents []*intent) {
	for i, first := range keyedCalls {
		in := template
		in.id = -1 - i
		in.store = client.DirectoryStore(t.TempDir())
		in.random = rand.New(rand.NewPCG(template.random.Uint64(), 0))
		in.send = func(in *intent, ctx context.Context) (*wire.Receipt, error) {
			r, err := in.repeat(ctx, first)
			for r == nil && err == nil { // the transaction expired, so retry with the same idempotency key
				r, err = in.repeat(ctx, first)
			}
			for _, other := range keyedCalls {
				if err == nil {
					_, err = in.checkAnswers(ctx, other, []*wire.Receipt{r})
				}
			}
			return r, err
		}
		intents = append(intents, &in)
	}
	return intents
}
