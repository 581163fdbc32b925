package index

import (
	"bytes"
	"fmt"

	dbm "github.com/cosmos/cosmos-db"
	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// write indexes one block in one batch, and then makes the block visible. Block 0 is the genesis, which has
// only events.
func (x *Index) write(b *ledger.ExecutedBlock) error {
	var before ledger.Reader
	if x.stateAt != nil && b.Height > 1 { // the ledger stores the genesis together with block 1
		before = x.stateAt(b.Height - 1)
	}
	x.writes.reset()
	w := &writer{writes: &x.writes, height: b.Height, state: x.current.begin(before), db: x.db, counts: x.counts, unspent: x.unspent}
	if b.Height == 0 {
		w.applyEvents(b.Events)
		w.history(ledger.FirstPlace(0))
	} else {
		w.block(b)
	}
	w.flush()
	w.put(keyMeta, &metaRecord{formatVersion, x.net.Hash, uint64(b.Height), w.counts.list(), w.unspent, x.base.Load()})
	if w.err != nil {
		return w.err
	}
	batch := x.db.NewBatch()
	defer batch.Close()
	if err := x.writes.into(batch); err != nil {
		return fmt.Errorf("fill batch: %w", err)
	}
	supplement, err := x.supplementWith(batch, b)
	if err != nil {
		return fmt.Errorf("fill batch: %w", err)
	}
	if err := batch.Write(); err != nil {
		return fmt.Errorf("write batch: %w", err)
	}
	x.counts = w.counts
	x.unspent = w.unspent
	x.supplement = supplement
	return x.publish(b)
}

// writer fills one block's batch. It keeps the first error in err.
type writer struct {
	writes  *sortedBatch
	height  ledger.Height
	state   *blockState
	db      dbm.DB // includes this block only during Undo
	counts  keyCounts
	unspent uint64
	first   map[crypto.Hash]int // each transaction's first index in the block; nil until locate needs it
	err     error

	key      []byte       // buffer for the current key
	record   bytes.Buffer // buffer for the current value
	subjects subjects     // of the current place
}

// The `at` method builds a database key, which is valid until the method's next call.
func (w *writer) at(space byte, parts ...[]byte) []byte {
	w.key = appendKey(w.key[:0], space, parts...)
	return w.key
}

// set writes and counts a new key.
func (w *writer) set(k, v []byte) {
	w.counts[k[0]]++
	w.writes.set(k, v)
}

// put is like set, but encodes the value in RLP.
func (w *writer) put(k []byte, record any) {
	if w.err != nil {
		return
	}
	w.record.Reset()
	if w.err = rlp.Encode(&w.record, record); w.err == nil {
		w.set(k, w.record.Bytes())
	}
}

// applyEvents applies events, and collects the accounts, assets and references that they involve.
func (w *writer) applyEvents(events []ledger.Event) {
	for i := range events {
		w.apply(&events[i])
		w.subjects.add(&events[i])
	}
}

func (w *writer) block(b *ledger.ExecutedBlock) {
	w.put(w.at(spaceBlock, height8(b.Height)), &blockRecord{b.Hash, uint64(b.Time), b.Root})
	w.set(w.at(spaceBlockHash, b.Hash[:]), height8(b.Height))
	w.blockEvents(b)
	for i := range b.Txs {
		w.transaction(b, i)
	}
}

// blockEvents writes the block-level events, which precede the transactions.
func (w *writer) blockEvents(b *ledger.ExecutedBlock) {
	if len(b.Events) == 0 {
		return
	}
	w.put(w.at(spaceEvents, height8(b.Height)), recordsOf(b.Events))
	w.applyEvents(b.Events)
	w.history(ledger.FirstPlace(b.Height))
}

func (w *writer) transaction(b *ledger.ExecutedBlock, i int) {
	tx, result := b.Txs[i], &b.Results[i]
	place := ledger.Place{Height: b.Height, Index: uint32(i)}
	at := placeBytes(place)
	w.put(w.at(spaceReceipt, at), recordOf(tx, result))
	w.locate(b, i, at)
	if result.Code.SpendsNonce() {
		w.set(w.at(spaceNonce, tx.Sender[:], be64(uint64(tx.Nonce))), at)
		w.nonce(tx.Sender, uint64(tx.Nonce))
	}
	w.subjects.accounts = append(w.subjects.accounts, tx.Sender)
	w.applyEvents(result.Events)
	w.history(place)
}

// apply applies an event to accounts, assets and balances.
func (w *writer) apply(e *ledger.Event) {
	if w.err != nil {
		return
	}
	if m := e.Type.Movement(); !m.IsZero() {
		w.move(e, m)
		return
	}
	switch e.Type {
	case ledger.EventAssetCreated:
		w.set(w.at(spaceSymbol, []byte(e.Symbol)), e.Asset[:])
		w.state.assets[e.Asset] = &ledger.Asset{
			Symbol: e.Symbol, Name: e.Name, Decimals: e.Decimals, Issuer: e.Account,
			Cap: e.Amount, Flags: e.Flags, Status: ledger.AssetActive,
		}
	case ledger.EventAssetPaused, ledger.EventAssetResumed, ledger.EventAssetRetired,
		ledger.EventAssetPausedByNetwork, ledger.EventAssetResumedByNetwork:
		w.asset(e.Asset, func(a *ledger.Asset) (ok bool) { a.Status, ok = a.Status.After(e.Type); return ok })
	case ledger.EventAccountCreated:
		w.newAccount(e.Account)
	case ledger.EventAccountAdmitted, ledger.EventAccountFrozen, ledger.EventAccountUnfrozen, ledger.EventAccountClosed, ledger.EventAuthorityChanged:
		w.account(e)
	case ledger.EventIssuerChanged:
		w.asset(e.Asset, func(a *ledger.Asset) bool { a.Issuer = e.Account; return true })
	case ledger.EventMetadataChanged, ledger.EventHolderApproved, ledger.EventHolderRevoked,
		ledger.EventHolderFrozen, ledger.EventHolderUnfrozen, ledger.EventBalanceFrozen,
		ledger.EventAllowanceGranted, ledger.EventAllowanceUsed, ledger.EventAllowanceEnded,
		ledger.EventDepositCreated, ledger.EventDepositChosen, ledger.EventHoldCommitted:
		// These events appear only in receipts and histories. Queries read their effects from the ledger's
		// state.
	case ledger.EventMemberAdmitted, ledger.EventMemberSuspended, ledger.EventMemberReinstated, ledger.EventMemberRemoved, ledger.EventRolesChanged,
		ledger.EventPowerChanged, ledger.EventPowerMoved, ledger.EventValidatorKeyChanged, ledger.EventNodesChanged,
		ledger.EventValidatorPunished, ledger.EventProposalCreated, ledger.EventVoteCast, ledger.EventProposalPassed,
		ledger.EventProposalEnded, ledger.EventParameterChanged, ledger.EventThresholdChanged,
		ledger.EventUpgradeScheduled, ledger.EventUpgradeCancelled, ledger.EventUpgradeApplied, ledger.EventResolution,
		ledger.EventRecoveryStarted, ledger.EventRecoveryPostponed, ledger.EventRecoveryEnded:
		// Governance events also appear only in receipts and histories.
	default:
		w.err = fmt.Errorf("event type %d is not known to the index", e.Type)
	}
}

// move applies an event that moves funds.
func (w *writer) move(e *ledger.Event, m ledger.Movement) {
	w.balance(balanceID{e.From, e.Asset}, m.From, e.Amount)
	w.balance(balanceID{e.To, e.Asset}, m.To, e.Amount)
	if m.Issues() || m.Redeems() {
		w.asset(e.Asset, func(a *ledger.Asset) (ok bool) { a.Supply, ok = m.SupplyAfter(a.Supply, e.Amount); return ok })
	}
}

func (w *writer) balance(id balanceID, change ledger.BalanceChange, amount ledger.Amount) {
	if w.err != nil || change == ledger.BalanceUnchanged {
		return
	}
	b, err := w.state.balance(id)
	if err != nil {
		w.err = err
		return
	}
	b, ok := b.After(change, amount)
	if !ok {
		w.err = fmt.Errorf("the events do not add up: the balance of %s in asset %s would be out of range", id.account, id.asset)
		return
	}
	w.state.balances[id] = b
}

func (w *writer) asset(asset crypto.Address, change func(*ledger.Asset) bool) {
	if w.err != nil {
		return
	}
	a, err := w.state.asset(asset)
	if err == nil && (a == nil || !change(a)) {
		err = fmt.Errorf("the events do not add up: an event cannot apply to asset %s", asset)
	}
	w.err = err
}

func (w *writer) nonce(sender crypto.Address, nonce uint64) {
	if w.err != nil {
		return
	}
	record, ok, err := w.state.account(sender)
	if err == nil && !ok {
		err = fmt.Errorf("the events do not add up: %s spends a nonce and has no account", sender)
	}
	w.err = err
	record.NextNonce = max(record.NextNonce, nonce+1)
	w.state.accounts[sender] = record
}

// flush writes the final value of every account, asset and balance that the block changed. The
// order of keys in a batch does not matter.
func (w *writer) flush() {
	at := height8(w.height)
	for account, record := range w.state.accounts {
		w.put(w.at(spaceAccount, account[:], at), &record)
	}
	for asset, record := range w.state.assets {
		w.put(w.at(spaceAsset, asset[:], at), recordOfAsset(record))
	}
	for id, b := range w.state.balances {
		w.put(w.at(spaceBalance, id.account[:], id.asset[:], at), &balanceRecord{b.Available.Bytes(), b.Held.Bytes()})
	}
	if w.err == nil {
		w.state.updateCache()
	}
}
