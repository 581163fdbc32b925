package eth

import (
	"fmt"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Content holds all data of one block.
type Content struct {
	feed.BlockResults
	Parent    crypto.Hash // for block 1, the hash of block 0; for block 0, zero
	Proposer  []byte      // address of the consensus key, 20 bytes; empty for block 0
	AppHash   crypto.Hash // from the header: the state root after the previous block
	SizeBytes uint64
	Raw       [][]byte // the transactions' bytes, in order
}

// check returns an error if the parts of c do not belong to one block.
func (c *Content) check() error {
	if len(c.Receipts) != len(c.Raw) {
		return fmt.Errorf("block %d: %d receipts for %d transactions", c.Height, len(c.Receipts), len(c.Raw))
	}
	for i, r := range c.Receipts {
		if int(r.Index) != i {
			return fmt.Errorf("block %d: receipt %d is at index %d", c.Height, r.Index, i)
		}
	}
	return nil
}

// Block 0 has logs for the genesis balances, but no real transaction created them, and indexers fail on a log
// whose transaction is missing. Block 0 is therefore shown with a synthetic transaction: unsigned, from and
// to the zero address, and with the same hash as the block.

// genesisTx is the synthetic transaction of block 0, and genesisRaw is its encoding, which no ledger accepts.
var (
	genesisTx  = types.NewTx(&types.LegacyTx{To: new(common.Address), Gas: GasValue})
	genesisRaw = func() []byte {
		raw, err := genesisTx.MarshalBinary()
		if err != nil {
			panic("eth: the transaction of block 0: " + err.Error())
		}
		return raw
	}()
)

// Genesis returns the content of block 0, whose events belong to its synthetic
// transaction.
func Genesis(hash crypto.Hash, time ledger.UnixTime, events []ledger.Event) *Content {
	r := &wire.Receipt{Hash: hash, BlockHash: hash, BlockTime: uint64(time), Events: feed.WireEvents(events)}
	return &Content{BlockResults: feed.BlockResults{Hash: hash, Time: time, Receipts: []*wire.Receipt{r}}, Raw: [][]byte{genesisRaw}}
}
