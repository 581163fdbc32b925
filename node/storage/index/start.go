package index

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Start is the starting point of an index on a node that lacks early blocks: a block and the state
// after it. The index has no earlier data.
type Start struct {
	Block BlockInfo
	// State calls `set` with every key and value of the state.
	State func(set func(key, value []byte) error) error
}

// startBatchSize is the number of state keys that Index.start writes per batch.
const startBatchSize = 4096

// start writes the initial state and, on a successor network, the opening events. The cursor is written last, so
// after a crash Open finds keys but no cursor, and rebuilds the index.
func (x *Index) start(s *Start, successor *Successor) error {
	x.writes.reset()
	w := &writer{writes: &x.writes, height: s.Block.Height, db: x.db}
	at, n := height8(s.Block.Height), 0
	err := s.State(func(key, value []byte) error {
		if err := w.importKey(key, value, at); err != nil {
			return err
		}
		if n++; n%startBatchSize != 0 {
			return w.err
		}
		return errors.Join(w.err, x.writeOut())
	})
	if err == nil && successor != nil {
		err = x.writeOpening(w, successor)
	}
	if err != nil {
		return fmt.Errorf("initialise from block %d: %w", s.Block.Height, err)
	}
	height := uint64(s.Block.Height)
	if height > 0 { // the genesis has no block record
		w.put(w.at(spaceBlock, at), &blockRecord{s.Block.Hash, uint64(s.Block.Time), s.Block.Root})
		w.set(w.at(spaceBlockHash, s.Block.Hash[:]), at)
	}
	w.put(keyMeta, &metaRecord{formatVersion, x.net.Hash, height, w.counts.list(), 0, height})
	if err := errors.Join(w.err, x.writeOut()); err != nil {
		return fmt.Errorf("initialise from block %d: %w", s.Block.Height, err)
	}
	x.counts = w.counts
	x.base.Store(height)
	x.height.Store(height)
	return nil
}

// writeOut writes and clears the collected writes.
func (x *Index) writeOut() error {
	batch := x.db.NewBatch()
	defer batch.Close()
	if err := errors.Join(x.writes.into(batch), batch.Write()); err != nil {
		return err
	}
	x.writes.reset()
	return nil
}

// importKey writes one state key at a height, if the index stores keys of its type.
func (w *writer) importKey(key, value, height []byte) error {
	if account, ok := bytes.CutPrefix(key, ledger.KeyAccounts()); ok {
		record, err := importAccount(value)
		w.put(w.at(spaceAccount, account, height), &record)
		return err
	}
	if asset, ok := bytes.CutPrefix(key, ledger.KeyAssets()); ok {
		a, err := ledger.DecodeAsset(value)
		w.put(w.at(spaceAsset, asset, height), recordOfAsset(&a))
		return err
	}
	if accountAndAsset, ok := bytes.CutPrefix(key, balancePrefix); ok {
		b, err := ledger.DecodeBalance(value)
		w.put(w.at(spaceBalance, accountAndAsset, height), &balanceRecord{b.Available.Bytes(), b.Held.Bytes()})
		return err
	}
	if symbol, ok := bytes.CutPrefix(key, ledger.KeySymbol("")); ok {
		w.set(w.at(spaceSymbol, symbol), value)
	}
	return nil
}

// importAccount converts an account of the ledger's state.
func importAccount(value []byte) (accountRecord, error) {
	a, err := ledger.DecodeAccount(value)
	return accountRecord{uint64(a.Window.Next), uint8(a.Status), a.Member}, err
}

// balancePrefix is the state key prefix of balances.
var balancePrefix = bytes.TrimSuffix(ledger.KeyBalances(crypto.Address{}), make([]byte, len(crypto.Address{})))
