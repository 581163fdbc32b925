package backend

import (
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/monitor/liveness"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// State returns the committed state at the latest height that the backend serves. No state exists before
// block 1, because the genesis state is first committed with that block.
func (b *Backend) State() (ledger.Reader, error) {
	height := b.Height()
	if height == 0 {
		return nil, native.ErrCatchingUp
	}
	state, err := b.Store.At(height)
	if errors.Is(err, store.ErrUnknownHeight) { // the index is being rebuilt and is far behind
		return nil, native.ErrCatchingUp
	}
	if err != nil {
		return nil, err
	}
	return state, nil
}

// StateAt returns the committed state and block time at height, if the store still retains it.
func (b *Backend) StateAt(height ledger.Height) (ledger.Reader, ledger.UnixTime, error) {
	switch top := b.Height(); {
	case top == 0:
		return nil, 0, native.ErrCatchingUp
	case height == 0 || height > top:
		return nil, 0, native.ErrUnknownHeight
	}
	block, err := b.Index.Block(height)
	if err != nil {
		return nil, 0, err
	}
	if block == nil {
		return nil, 0, native.ErrUnknownHeight
	}
	view, err := b.Store.At(height)
	if err != nil {
		return nil, 0, unknownHeight(err)
	}
	return prunableReader{view}, block.Time, nil
}

func (b *Backend) ProtocolAt(height ledger.Height) (uint64, error) {
	meta, err := chaindb.LoadMeta(b.Blocks, height)
	if err := b.checkRead(height, err); err != nil {
		return 0, err
	}
	return meta.Header.Version.App, nil
}

// prunableReader reads the state at a past height. Each commit prunes the oldest state, so that height may be
// pruned during the read. Reading a pruned state returns an unknown-height error and does not stop the node.
type prunableReader struct{ ledger.Reader }

func (l prunableReader) Get(key []byte) ([]byte, error) {
	value, err := l.Reader.Get(key)
	return value, unknownHeight(err)
}

func (l prunableReader) Scan(prefix, after []byte, visit func(key, value []byte) bool) error {
	return unknownHeight(l.Reader.Scan(prefix, after, visit))
}

// unknownHeight translates the store's ErrUnknownHeight to the equivalent RPC error.
func unknownHeight(err error) error {
	if errors.Is(err, store.ErrUnknownHeight) {
		return native.ErrUnknownHeight
	}
	return err
}

// Validators returns the validator set of the next block. Signature counts come from the commits,
// because they are not part of the state.
func (b *Backend) Validators() (*wire.Validators, error) {
	height := int64(b.Height())
	set, err := chaindb.LoadValidatorsFast(b.States, height+1)
	if err != nil {
		return nil, b.fail(fmt.Errorf("read the validators of height %d: %w", height+1, err))
	}
	signed, last, window := liveness.CountSigners(b.Blocks, height)
	out := &wire.Validators{Height: uint64(height), TotalPower: uint64(set.TotalVotingPower()), Window: window, Items: []wire.Validator{}}
	for _, v := range set.Validators { // sorted by descending power
		item := wire.Validator{
			ConsensusAddress: wire.Bytes(v.Address), ConsensusKey: v.PubKey.Bytes(), Power: uint64(v.VotingPower),
			Signed: signed[string(v.Address)],
		}
		if at, ok := last[string(v.Address)]; ok {
			item.LastSigned = &at
		}
		out.Items = append(out.Items, item)
	}
	return out, nil
}
