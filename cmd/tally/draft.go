package main

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/cmd/internal/program"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
	"github.com/tallystick/tallystick/wallet/noncefile"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// draft is an unsigned transaction that a command is about to write.
type draft struct {
	name          string // a file or a stream
	network       *ledger.Network
	node          *client.Client // nil if the command is offline
	body          *ledger.Body
	explicitNonce bool // the user chose body.Nonce
}

// draftOf returns the draft of a command with --build.
func (f *sendFlags) draftOf(node *client.Client, body *ledger.Body) draft {
	return draft{name: f.out, network: node.Network(), node: node, body: body, explicitNonce: f.command.Flags().Changed("nonce")}
}

// write writes the draft. Unless the user chose the nonce, the draft gets the first nonce from body.Nonce onwards that
// no other local draft or payment has reserved, and body is updated.
func (d draft) write(ctx context.Context, c *cobra.Command) error {
	stream := isStream(d.name)
	if !stream {
		if err := d.checkReplaceable(ctx, c); err != nil {
			return err
		}
	}
	if err := d.reserveNonce(c); err != nil {
		return err
	}
	if err := writeTx(c, d.name, &txfile.File{Network: d.network, Body: *d.body}); err != nil || stream && asJSON(c) {
		return err
	}
	expiry := "valid until " + clearsign.ExpiryText(d.body.ValidUntil, time.Now())
	if stream {
		fmt.Fprintln(c.ErrOrStderr(), expiry)
		return nil
	}
	hash, word := d.network.BodyHash(d.body), program.ShellWord(d.name)
	return show(c, map[string]any{"file": d.name, "bodyHash": hash, "validUntil": d.body.ValidUntil},
		fmt.Sprintf("wrote %s (body hash %s)\n%s\nsign it with `tally tx sign %s` (add --rpc to see asset names), then send it with `tally tx send %s`\n",
			d.name, hash, expiry, word, word))
}

func (d draft) reserveNonce(c *cobra.Command) (err error) {
	reserved := nonceFile(d.network, d.body.Sender)
	if d.explicitNonce {
		reserved.Claim(d.body)
		return nil
	}
	if d.body.Nonce, err = reserved.ReserveDraft(d.body.Nonce, d.body.ValidUntil); errors.Is(err, noncefile.ErrTooManyDrafts) {
		return exitError(exitFailed, err, fmt.Sprintf("send some of them first, or delete %s if they are abandoned", reserved))
	} else if err != nil {
		warn(c, "cannot reserve a nonce (%v); this draft has a random nonce, so check that no other draft uses it", err)
	}
	return nil
}

// checkReplaceable fails if the file exists, unless it holds an unsigned transaction that can no longer be paid, or
// that has the draft's nonce. Overwriting a file does not cancel the copies that its signers have.
func (d draft) checkReplaceable(ctx context.Context, c *cobra.Command) error {
	data, err := textfile.Read(d.name, txfile.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	old, invalid := txfile.Parse(textfile.Plain(data))
	if err != nil || !txfile.IsUnsigned(textfile.Plain(data)) {
		if invalid == nil {
			return d.signedFailure(ctx, c, old)
		}
		return exitError(exitConfig, fmt.Errorf("%s already exists and is not an unsigned transaction", d.name), "choose another file, or remove this one")
	}
	if invalid != nil || d.explicitNonce && d.sharesNonces(old) && old.Body.Nonce == d.body.Nonce {
		return nil
	}
	outcome, payable := d.outcomeOf(ctx, old)
	if payable {
		return &failure{code: exitConfig, name: nameDraftPayable, hint: d.correctionHint(c, old, false) + "; for a separate payment, choose another file",
			err: fmt.Errorf("%s holds a draft with nonce %d, whose copies may still be signed and paid", d.name, old.Body.Nonce)}
	}
	if outcome != wire.OutcomeFailed && !asJSON(c) {
		warn(c, "the outcome of the draft that %s held is %s; the new draft is a separate payment", d.name, outcome)
	}
	return nil
}

const nameDraftPayable = "draftPayable"

// signedFailure refuses to overwrite a transaction that has signatures. It offers the nonce only while that can still be used.
func (d draft) signedFailure(ctx context.Context, c *cobra.Command, old *txfile.File) error {
	outcome, payable := d.outcomeOf(ctx, old)
	name, state, hint := "draftSigned", "", ""
	switch {
	case payable:
		name, state = nameDraftPayable, fmt.Sprintf("has nonce %d and may still be paid", old.Body.Nonce)
		hint = d.correctionHint(c, old, true) + "; for a separate payment, choose another file and do not reuse the nonce"
	case outcome == wire.OutcomePaid:
		state, hint = "has been applied", "it can no longer be corrected; only if you intend a second transaction, build to another file with a new nonce"
	case outcome == wire.OutcomeFailed:
		state, hint = "has failed and can no longer be applied", "unless another draft has replaced it, build to another file with a new nonce"
	default:
		state, hint = "has expired, and may have been applied", "find its outcome before you build to another file with a new nonce"
	}
	return &failure{code: exitConfig, name: name, hint: hint, err: fmt.Errorf("%s holds a signed transaction that %s", d.name, state)}
}

// sharesNonces reports whether old has the draft's sender and network, so that the two can exclude each other.
func (d draft) sharesNonces(old *txfile.File) bool {
	return old.Body.Sender == d.body.Sender && d.sameNetwork(old)
}

func (d draft) sameNetwork(old *txfile.File) bool {
	return old.Network.ID == d.network.ID && old.Network.ChainID == d.network.ChainID
}

// outcomeOf returns the outcome of an earlier draft, and whether a block may still apply it. The local clock decides
// only if the command has no node that knows the draft's history.
func (d draft) outcomeOf(ctx context.Context, old *txfile.File) (outcome string, payable bool) {
	if d.node != nil && d.sameNetwork(old) {
		o, err := d.node.OutcomeOn(ctx, old.Network, old.Body)
		if err != nil || o.Reason == wire.ReasonOpen {
			return wire.OutcomeUnknown, true
		}
		if o.Outcome != wire.OutcomeUnknown {
			return o.Outcome, false
		}
	}
	return wire.OutcomeUnknown, old.Body.ValidUntil == 0 || old.Body.ValidUntil >= ledger.UnixTime(time.Now().Unix())
}

// correctionHint says how to build a correction of old so that at most one of the two is paid. A signed file is never overwritten.
func (d draft) correctionHint(c *cobra.Command, old *txfile.File, signed bool) string {
	var step string
	switch fromBody := c.Flags().Changed("body"); {
	case !d.sharesNonces(old):
		return fmt.Sprintf("that transaction has another sender or network, so to correct it, first cancel nonce %d of %s "+
			"(docs/reference/retries.md#cancelling)", old.Body.Nonce, old.Body.Sender)
	case signed && fromBody:
		step = "build to another file with the body's nonce set to"
	case signed:
		step = "build to another file with --nonce"
	case fromBody:
		step = "set the body's nonce to"
	default:
		step = "add --nonce"
	}
	return fmt.Sprintf("to correct that transaction, %s %d, so that only one of the two can be paid", step, old.Body.Nonce)
}
