package index

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
)

// block writes a block into the open transaction.
func (s *state) block(ctx context.Context, b *explorer.Block) error {
	if len(b.Txs) != len(b.Results) || len(b.Txs) > store.MaxTransactions {
		return fmt.Errorf("the block has %d transactions and %d results", len(b.Txs), len(b.Results))
	}
	if b.Height > 1 && b.ParentHash != s.prevHash {
		return fmt.Errorf("its parent hash is %s, but block %d is %s: the source is on another chain", b.ParentHash, b.Height-1, s.prevHash)
	}
	h := &blockIndexer{state: s, ctx: ctx, height: b.Height, time: b.Time}
	if err := h.genesis(b); err != nil {
		return err
	}
	if err := h.blockEvents(b, false); err != nil {
		return err
	}
	refused := int64(0)
	for i, tx := range b.Txs {
		if err := h.transaction(i, tx, &b.Results[i]); err != nil {
			return fmt.Errorf("transaction %d: %w", i, err)
		}
		if b.Results[i].Code != ledger.Applied {
			refused++
		}
	}
	if err := h.blockEvents(b, true); err != nil { // power changes may concern a member admitted in this block
		return err
	}
	h.subjects(crypto.Address{}, b.Events)
	if err := h.votes(b); err != nil {
		return err
	}
	h.header(b, int64(len(b.Events)), refused)
	return h.versions(store.Versions)
}

// genesis writes the initial data that has no events.
func (h *blockIndexer) genesis(b *explorer.Block) error {
	if b.Height > 0 {
		return nil
	}
	if b.Params == nil {
		return fmt.Errorf("the genesis block has no parameters")
	}
	for _, name := range []string{"accounts", "assets", "members", "proposals", "holds"} {
		h.counts[name] = 0 // creates the row
	}
	// If the network starts at a later protocol version, its first event is upgradeApplied.
	return h.create(store.KindParameters, store.SingleKey, &store.ParametersRecord{Protocol: ledger.FirstProtocol, Params: *b.Params})
}

// blockEvents applies the block-level events. Power changes are applied after the transactions, and
// all other events before them.
func (h *blockIndexer) blockEvents(b *explorer.Block, after bool) error {
	h.position = store.OwnAt(b.Height)
	for i := range b.Events {
		if (b.Events[i].Type == ledger.EventPowerMoved) != after {
			continue
		}
		h.n = int64(i)
		if err := h.apply(&b.Events[i]); err != nil {
			return fmt.Errorf("block-level event %d: %w", i, err)
		}
		if err := h.w.FlushIfLarge(h.ctx); err != nil {
			return err
		}
	}
	return nil
}

func (h *blockIndexer) transaction(i int, tx *ledger.Tx, result *ledger.TxResult) error {
	h.position = store.TxAt(h.height, i)
	h.movements = 0
	h.firstMovement = -1
	for n := range result.Events {
		h.n = int64(n)
		if err := h.apply(&result.Events[n]); err != nil {
			return fmt.Errorf("event %d: %w", n, err)
		}
	}
	kind := ledger.Kind(0)
	if tx.Op != nil {
		kind = tx.Op.Kind()
	}
	signers := make([]byte, 0, 20*len(tx.Signers))
	for _, a := range tx.Signers {
		signers = append(signers, a[:]...)
	}
	memo := strings.ReplaceAll(strings.ToValidUTF8(tx.Memo, "�"), "\x00", "�") // an invalid transaction may contain any bytes
	h.w.Add(store.Transactions, int64(h.position), tx.Hash[:], result.BodyHash[:], tx.Sender[:], int64(tx.Nonce), int64(kind),
		int64(tx.Envelope), int64(result.Code), int64(tx.ValidUntil), int64(len(tx.Raw)), int64(len(result.Events)), h.movements, h.firstMovement,
		memo, signers, tx.Raw)
	h.w.Add(store.Hashes, h.hashSegments.Next(), store.ShortHash(tx.Hash), int64(h.position))
	h.txCount++
	if words := store.MemoWords(memo); words != "" {
		h.w.Add(store.Memos, int64(h.position), words)
	}
	h.subjects(tx.Sender, result.Events)
	return h.w.FlushIfLarge(h.ctx)
}

// blockIndexer.subjects indexes a transaction under its sender, and under each other account, member or hold in
// its events. It leaves the accounts whose balances change to writeEntries.
func (h *blockIndexer) subjects(sender crypto.Address, events []ledger.Event) {
	list, posted := []crypto.Address{sender}, map[crypto.Address]bool{}
	for i := range events {
		e := &events[i]
		parties, m := e.Parties(), e.Type.Movement()
		list = append(list, parties[:]...)
		if m.From != ledger.BalanceUnchanged {
			posted[e.From] = true
		}
		if m.To != ledger.BalanceUnchanged {
			posted[e.To] = true
		}
	}
	slices.SortFunc(list, crypto.Address.Compare)
	for _, a := range slices.Compact(list) {
		if !a.IsZero() && !posted[a] {
			h.addSubject(a, h.position)
		}
	}
}

func (s *state) addSubject(subject crypto.Address, position store.Position) {
	table := store.Subjects
	if position == store.OwnAt(0) {
		table = store.OpeningSubjects
	}
	s.w.Add(table, subject[:], int64(position))
}

// header writes the block's row and adds it to the statistics.
func (h *blockIndexer) header(b *explorer.Block, events, refused int64) {
	time := int64(b.Time)*1000 + int64(b.Millis)
	interval := int64(0)
	if b.Height > 1 {
		interval = max(time-h.prevTime, 0)
	}
	setHeight, votes := int64(-1), []byte{}
	if len(b.LastCommit) > 0 {
		setHeight = h.set.height
		for _, v := range b.LastCommit {
			votes = append(votes, byte(v.Vote))
		}
	}
	proposer := b.Proposer[:]
	if b.Height == 0 {
		proposer = []byte{}
	}
	h.w.Add(store.Blocks, int64(b.Height), b.Hash[:], b.ParentHash[:], b.AppHash[:], b.ResultsHash[:], time, interval, proposer,
		int64(b.SizeBytes), int64(len(b.Txs)), refused, h.transfers, events, setHeight, votes)
	if b.Height > 0 { // statistics exclude the genesis
		h.addStatistics(time/1000, int64(len(b.Txs)), refused, h.transfers, int64(b.SizeBytes), interval)
	}
	h.prevHash, h.prevTime = b.Hash, time
}

// blockIndexer.versions writes a new version of each record that the block changed.
func (h *blockIndexer) versions(table *store.Table) error {
	for r := range h.changed {
		text, err := json.Marshal(r.value)
		if err != nil {
			return fmt.Errorf("record of kind %d: %w", r.kind, err)
		}
		h.w.Add(table, int64(r.kind), []byte(r.key), int64(h.height), string(text))
		if err := h.w.FlushIfLarge(h.ctx); err != nil {
			return err
		}
	}
	clear(h.changed)
	return nil
}

// validatorSet is the encoded validator set that has been active since height.
type validatorSet struct {
	height     int64
	validators []byte
}

// blockIndexer.votes records a change of the validator set. The votes in b are for the previous block, so they
// show the previous block's validator set.
func (h *blockIndexer) votes(b *explorer.Block) error {
	if len(b.LastCommit) == 0 {
		return nil
	}
	if b.Height < 2 {
		return fmt.Errorf("block %d has votes on a block that does not exist", b.Height)
	}
	validators := make([]byte, 0, store.ValidatorBytes*len(b.LastCommit))
	power := uint64(0)
	for _, v := range b.LastCommit {
		validators = append(validators, v.Validator[:]...)
		validators = binary.BigEndian.AppendUint64(validators, v.Power)
		power += v.Power
	}
	if bytes.Equal(validators, h.set.validators) {
		return nil
	}
	h.set = validatorSet{int64(b.Height) - 1, validators}
	h.w.Add(store.ValidatorSets, h.set.height, int64(power), validators)
	return nil
}
