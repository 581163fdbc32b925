//go:build long

package network

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// intent is one payment that a user wants to make, over any number of attempts. Its send function follows the retry rule
// in docs/reference/retries.md, and returns the receipt, or nil if the payment failed.
type intent struct {
	id       int
	account  int
	leg      ledger.Leg
	validFor time.Duration
	tries    int // the number of failed attempts after which the sender gives up
	machine  *machine
	random   *rand.Rand
	send     func(*intent, context.Context) (*wire.Receipt, error)
	store    client.DirectoryStore // empty if the intent has no idempotency key
	losses   *storeLosses          // nil if the test never deletes or rolls back the idempotency store

	signed  []byte        // the latest transaction that the Go client signed
	receipt *wire.Receipt // the receipt that the sender got; nil if the payment failed
}

// machine is a sender's computer. Machines share only the signing keys, and some idempotency stores.
type machine struct {
	program, home, keys, rpc string
	client                   *client.Client
	kills                    *atomic.Int64
	checkFailure             func(raw []byte)
}

// lifetime returns a context for one payment attempt. One time in four it expires early, to simulate a killed sender.
func (in *intent) lifetime(ctx context.Context) (context.Context, context.CancelFunc) {
	if in.random.IntN(4) == 0 {
		return context.WithTimeout(ctx, time.Duration(1+in.random.IntN(1<<(4+in.random.IntN(8))))*time.Millisecond)
	}
	return context.WithCancel(ctx)
}

// call runs one Go client call. If the context ends early, it discards the result to simulate a killed process.
func (in *intent) call(ctx context.Context, f func(context.Context) (*wire.Receipt, error)) (r *wire.Receipt, final bool) {
	ctx, cancel := in.lifetime(ctx)
	defer cancel()
	r, err := f(ctx)
	if ctx.Err() != nil {
		in.machine.kills.Add(1)
		return nil, false
	}
	if e, failed := errors.AsType[*client.Error](err); failed {
		if e.Outcome == wire.OutcomeFailed && e.Submitted != nil {
			in.machine.checkFailure(in.signed)
		}
		return nil, e.Outcome == wire.OutcomeFailed
	}
	if ledger.Code(r.Code) != ledger.Applied {
		return nil, true
	}
	return r, true
}

// untilFinal repeats a step until it reaches a final outcome.
func untilFinal(ctx context.Context, step func() (*wire.Receipt, bool)) (*wire.Receipt, error) {
	for ctx.Err() == nil {
		if r, final := step(); final {
			return r, nil
		}
		time.Sleep(10 * pollInterval)
	}
	return nil, ctx.Err()
}

func (in *intent) transfer() ledger.Operation { return &ledger.Transfer{Legs: []ledger.Leg{in.leg}} }

func (in *intent) payInGo(ctx context.Context) (*wire.Receipt, error) {
	in.signed = nil
	options := client.PayOptions{ValidFor: in.validFor, Record: func(tx *ledger.Tx) error { in.signed = tx.Raw; return nil }}
	return untilFinal(ctx, func() (*wire.Receipt, bool) {
		return in.call(ctx, func(ctx context.Context) (*wire.Receipt, error) {
			if in.signed != nil {
				return in.machine.client.ResumePayment(ctx, in.signed)
			}
			return in.machine.client.Pay(ctx, in.leg.From, in.transfer(), options, client.NewLocalSigner(key(in.account)))
		})
	})
}

func (in *intent) draftInGo(ctx context.Context) (*wire.Receipt, error) {
	c := in.machine.client
	body, err := c.Build(ctx, in.leg.From, in.transfer(), client.BuildOptions{ValidFor: in.validFor})
	if err != nil {
		return nil, nil
	}
	tx, err := c.Sign(ctx, body, ledger.SchemeBodyHash, client.NewLocalSigner(key(in.account)))
	if err != nil {
		return nil, err
	}
	in.signed = tx.Raw
	return untilFinal(ctx, func() (*wire.Receipt, bool) {
		return in.call(ctx, func(ctx context.Context) (*wire.Receipt, error) { return c.SubmitAndWait(ctx, tx.Raw) })
	})
}

// The exit codes of a payment command. exitKilled means that the test killed the process.
const (
	exitKilled      = -1
	exitPaid        = 0
	exitUsage       = 2
	exitConfig      = 3
	exitUnreachable = 5
	exitFailed      = 7
	exitUnknown     = 8
)

func (in *intent) run(ctx context.Context, arguments ...string) (*wire.Receipt, int) {
	return in.execute(ctx, nil, in.machine.program, append(arguments, "--json")...)
}

// execute runs a program once, and returns its exit code and the receipt of a payment.
func (in *intent) execute(ctx context.Context, stderr io.Writer, program string, arguments ...string) (*wire.Receipt, int) {
	ctx, cancel := in.lifetime(ctx)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, arguments...)
	cmd.Env = append(cleanEnvironment(), "HOME="+in.machine.home, "TALLY_RPC="+in.machine.rpc, "TALLY_PASSPHRASE="+passphrase)
	if program != in.machine.program {
		cmd.Env = append(cmd.Env, fmt.Sprintf("TALLY_PRIVATE_KEY=%x", key(in.account).Bytes()))
	}
	cmd.Stderr = stderr
	out, _ := cmd.Output()
	code := cmd.ProcessState.ExitCode()
	if code == exitKilled {
		in.machine.kills.Add(1)
	}
	if code != exitPaid {
		return nil, code
	}
	var receipt struct{ Hash crypto.Hash }
	_ = json.Unmarshal(out, &receipt) // on error the hash stays zero, which checkIntents reports
	return &wire.Receipt{Hash: receipt.Hash}, code
}

func (in *intent) file() string { return filepath.Join(in.machine.home, fmt.Sprint(in.id, ".json")) }

func (in *intent) runTransfer(ctx context.Context, flags ...string) (*wire.Receipt, int) {
	return in.run(ctx, append([]string{"transfer", "--yes", "--keys", in.machine.keys, "--from", in.leg.From.String(), "--to", in.leg.To.String(),
		"--asset", Second, "--amount", client.FormatDecimal(in.leg.Amount, 2), "--reference", in.leg.Reference,
		"--valid-for", in.validFor.String()}, flags...)...)
}

func (in *intent) payByCommand(ctx context.Context) (*wire.Receipt, error) {
	if r, code := in.runTransfer(ctx, "--record", in.file()); code != exitUnknown && code != exitKilled {
		return r, nil
	}
	if _, err := os.Stat(in.file()); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return in.sendFile(ctx)
}

func (in *intent) draftByCommand(ctx context.Context) (*wire.Receipt, error) {
	_, code := in.runTransfer(ctx, "--build", in.file())
	if code == 0 {
		_, code = in.run(ctx, "tx", "sign", in.file(), "--yes", "--keys", in.machine.keys, "--from", in.leg.From.String())
	}
	if code != 0 {
		return nil, os.RemoveAll(in.file())
	}
	return in.sendFile(ctx)
}

func (in *intent) sendFile(ctx context.Context) (*wire.Receipt, error) {
	r, err := untilFinal(ctx, func() (*wire.Receipt, bool) {
		r, code := in.run(ctx, "tx", "send", in.file())
		return r, code == exitPaid || code == exitFailed
	})
	return r, errors.Join(err, os.Remove(in.file()))
}
