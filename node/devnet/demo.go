package devnet

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// demoPause is the mean time between two payments of the demo.
	demoPause = 700 * time.Millisecond
	// These are the intervals, counted in payments, at which the demo creates a hold, a proposal, a multisig
	// payment and a payment between banks.
	holdEvery     = 12
	proposalEvery = 60
	multisigEvery = 10
	bankEvery     = 3
	// receiptTimeout limits the wait for a transaction that a later transaction depends on.
	receiptTimeout = 2 * time.Minute
)

// demo generates a small, steady load that resembles the traffic of a few firms.
type demo struct {
	node    *node.Node
	log     *slog.Logger
	keys    []*crypto.PrivateKey // of the funded accounts
	admins  []*crypto.PrivateKey // of the members
	firms   []*crypto.PrivateKey // of the accounts that the members sponsor
	banks   []*demoBank          // none before ledger.ProtocolDeposits
	nonces  map[crypto.Address]ledger.Nonce
	payment int
	pause   time.Duration // the mean time between two payments
}

func newDemo(n *node.Node, log *slog.Logger, mean time.Duration) *demo {
	return &demo{node: n, log: log, pause: mean, nonces: map[crypto.Address]ledger.Nonce{}}
}

// run sends transactions until ctx ends. It does not retry rejected transactions.
func (d *demo) run(ctx context.Context) {
	err := d.deriveKeys()
	if err == nil {
		err = d.createFirms(ctx)
	}
	if err != nil && ctx.Err() == nil {
		d.log.Error("cannot start the demo load", "err", err)
		return
	}
	if err := d.createBanks(ctx); err != nil && ctx.Err() == nil {
		d.log.Warn("the demo runs without its banks", "err", err)
	}
	for awake.Sleep(ctx, d.pause/2+rand.N(d.pause)) {
		err := d.pay(ctx)
		d.payment++
		if err == nil && d.payment%multisigEvery == multisigEvery/2 {
			err = d.payMultisig(ctx)
		}
		if err == nil && d.payment%bankEvery == 1 {
			err = d.payOtherBank(ctx)
		}
		if err == nil && d.payment%holdEvery == 0 {
			err = d.hold(ctx)
		}
		if err == nil && d.payment%proposalEvery == proposalEvery/10 {
			err = d.govern(ctx)
		}
		if err != nil && ctx.Err() == nil {
			d.log.Warn("a demo transaction failed", "err", err)
		}
	}
}

// deriveKeys derives the keys of the funded accounts, and the admin and firm keys of each validator's member.
func (d *demo) deriveKeys() error {
	validators, err := d.node.Backend().Validators()
	if err != nil {
		return err
	}
	d.keys = layout.Keys()
	d.admins = layout.DeriveKeys(layout.FirstAdmin, len(validators.Items))
	d.firms = layout.DeriveKeys(demoFirstFirm, len(d.admins))
	return nil
}

// demoTexts are the formats of the payments' references and memos.
var demoTexts = []struct{ reference, memo string }{
	{"INV-%05d", "Invoice %d, thank you for your order"},
	{"PO-%06d", "Purchase order %d, second delivery"},
	{"RENT-%04d", "Rent of the warehouse, contract %d"},
	{"SAL-%05d", ""},
	{"RF18539%06d", "Refund of invoice %d"},
	{"TRADE-%05d", "Settlement of trade %d"},
}

// pay moves an amount between two accounts.
func (d *demo) pay(ctx context.Context) error {
	from, to := d.pair()
	asset := rand.IntN(len(layout.Assets))
	words := demoTexts[rand.IntN(len(demoTexts))]
	number := 1000 + d.payment
	leg := ledger.Leg{
		From:      from.Address(),
		To:        to.Address(),
		Asset:     d.asset(asset),
		Amount:    d.amount(asset, 1),
		Reference: fmt.Sprintf(words.reference, number),
	}
	memo := words.memo
	if memo != "" {
		memo = fmt.Sprintf(memo, number)
	}
	_, err := d.send(ctx, from, &ledger.Transfer{Legs: []ledger.Leg{leg}}, memo)
	return err
}

func (d *demo) pair() (from, to *crypto.PrivateKey) {
	i := rand.IntN(len(d.keys))
	return d.keys[i], d.keys[(i+1+rand.IntN(len(d.keys)-1))%len(d.keys)]
}

func (d *demo) asset(i int) crypto.Address {
	return d.node.Network().AssetAddress(crypto.Address{}, ledger.Nonce(i))
}

// amount returns a random amount of an asset, from 1.00 to 999.99, multiplied by `times`.
func (d *demo) amount(asset, times int) ledger.Amount {
	cents := strconv.Itoa(times * (100 + rand.IntN(99_900)))
	amount, _ := ledger.ParseAmount(cents + strings.Repeat("0", int(layout.Assets[asset].Decimals)-2)) // far below 2^128
	return amount
}

// hold creates a hold. Of every three holds, one is captured, one is released and one stays open.
// The capture is sent twice, so that the explorer has refused transactions to show.
func (d *demo) hold(ctx context.Context) error {
	from, to := d.pair()
	h := ledger.CreateHold{From: from.Address(), To: to.Address(), Asset: d.asset(1), Amount: d.amount(1, 1),
		Expiry: ledger.UnixTime(time.Now().Add(time.Hour).Unix()), Reference: fmt.Sprintf("DEPOSIT-%04d", d.payment)}
	r, err := d.sendAndWait(ctx, from, &h, "Deposit until the goods have come")
	if err != nil || len(r.Events) == 0 {
		return err
	}
	holdAddress := r.Events[0].Other
	switch d.payment / holdEvery % 3 {
	case 1:
		err = d.sendTwice(ctx, to, &ledger.CaptureHold{Hold: holdAddress, Amount: h.Amount, Reference: h.Reference}, "The goods have come")
	case 2:
		_, err = d.send(ctx, to, &ledger.ReleaseHold{Hold: holdAddress}, "Cancelled: the deposit goes back")
	}
	return err
}

// demoResolutions are the texts of the demo's proposals.
var demoResolutions = []string{
	"Publish the audit report of the last quarter",
	"Move the yearly meeting of the members to October",
	"Adopt version 3 of the operations handbook",
	"Admit guests to the technical committee",
}

// govern submits a proposal as one member, and then votes on it as each of the other members.
func (d *demo) govern(ctx context.Context) error {
	if len(d.admins) == 0 {
		return nil
	}
	turn := d.payment / proposalEvery
	propose := &ledger.Propose{VotingPeriod: 3600,
		Actions: ledger.ActionList{&ledger.ResolutionAction{Text: demoResolutions[turn%len(demoResolutions)]}}}
	r, err := d.sendAndWait(ctx, d.admins[turn%len(d.admins)], propose, "")
	if err != nil || len(r.Events) == 0 {
		return err
	}
	number := r.Events[0].Number
	for i, admin := range d.admins {
		if i == turn%len(d.admins) {
			continue // proposing counts as a yes vote
		}
		choice := ledger.ChoiceYes
		if i == (turn+1)%len(d.admins) && len(d.admins) > 1 {
			choice = ledger.ChoiceNo
		}
		r, err := d.sendAndWait(ctx, admin, &ledger.CastVote{Proposal: number, Choice: choice}, "")
		if err != nil || slices.ContainsFunc(r.Events, endsVoting) {
			return err
		}
	}
	return nil
}

// endsVoting reports whether an event ends the voting on a proposal.
func endsVoting(e wire.Event) bool {
	return e.Type == ledger.EventProposalEnded || e.Type == ledger.EventProposalPassed
}

// sendAndWait sends an operation and waits for its receipt.
func (d *demo) sendAndWait(ctx context.Context, key *crypto.PrivateKey, op ledger.Operation, memo string) (*wire.Receipt, error) {
	hash, err := d.send(ctx, key, op, memo)
	if err != nil {
		return nil, err
	}
	return d.wait(ctx, hash)
}

func (d *demo) wait(ctx context.Context, hash crypto.Hash) (*wire.Receipt, error) {
	wait, cancel := context.WithTimeout(ctx, receiptTimeout)
	defer cancel()
	return d.node.Backend().WaitReceipt(wait, hash)
}

// sendTwice sends the same operation with two consecutive nonces. The operation must be able to
// succeed only once, so that the ledger refuses the second transaction.
func (d *demo) sendTwice(ctx context.Context, key *crypto.PrivateKey, op ledger.Operation, memo string) error {
	first, err := d.sign(key.Address(), op, memo, key)
	if err != nil {
		return err
	}
	again, err := d.sign(key.Address(), op, memo+" (sent again by mistake)", key)
	if err != nil {
		return err
	}
	if err := d.submit(ctx, first); err != nil {
		return err
	}
	_ = d.submit(ctx, again) // rejected at admission if the first is already in a block
	return nil
}

// send signs an operation and submits it.
func (d *demo) send(ctx context.Context, key *crypto.PrivateKey, op ledger.Operation, memo string) (crypto.Hash, error) {
	tx, err := d.sign(key.Address(), op, memo, key)
	if err != nil {
		return crypto.Hash{}, err
	}
	return tx.Hash, d.submit(ctx, tx)
}

// sign builds a transaction with sender's next nonce, and signs it with keys.
func (d *demo) sign(sender crypto.Address, op ledger.Operation, memo string, keys ...*crypto.PrivateKey) (*ledger.Tx, error) {
	account, err := d.account(sender)
	if err != nil {
		return nil, err
	}
	if account == nil {
		return nil, fmt.Errorf("account %s does not exist", sender)
	}
	nonce := max(d.nonces[sender], ledger.Nonce(account.NextNonce))
	body := ledger.Body{Sender: sender, Nonce: nonce, ValidUntil: ledger.UnixTime(time.Now().Add(time.Hour).Unix()), Memo: memo, Op: op}
	tx, code := ledger.Sign(d.node.Network(), body, ledger.SchemeBodyHash, keys...)
	if code != ledger.Applied {
		return nil, fmt.Errorf("%s: %s", op.Kind(), code.Info().Meaning)
	}
	d.nonces[sender] = nonce + 1
	return tx, nil
}

// submit sends a transaction to the node.
func (d *demo) submit(ctx context.Context, tx *ledger.Tx) error {
	verdict, err := d.node.Backend().Submit(ctx, tx.Raw)
	if err == nil && verdict.Code != ledger.Applied {
		err = fmt.Errorf("%s of %s: %s", tx.Body.Op.Kind(), tx.Sender, verdict.Code.Info().Meaning)
	}
	if err != nil {
		d.nonces[tx.Sender] = tx.Nonce // the nonce was not spent
	}
	return err
}
