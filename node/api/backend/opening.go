package backend

import (
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/wire"
)

// GenesisBlock presents the genesis as block 0. A successor's block has no events, and reads its opening events from
// the index instead.
func GenesisBlock(g *genesis.Document, x *index.Index) *feed.BlockResults {
	b := &feed.BlockResults{Hash: g.BlockHash(), Time: ledger.UnixTime(g.Doc.GenesisTime.Unix()), Receipts: []*wire.Receipt{}, Events: g.Events}
	if x.OpeningLen() > 0 {
		b.Opening = opening{x}
	}
	return b
}

// opening adapts the index to feed.Opening.
type opening struct{ index *index.Index }

func (o opening) Len() int { return o.index.OpeningLen() }

func (o opening) Find(s feed.Subject, from uint32, limit int) ([]uint32, error) {
	return o.index.FindOpening(index.Query{Account: s.Account, Asset: s.Asset, Reference: s.Reference, Limit: limit}, from)
}

func (o opening) Read(numbers []uint32) ([]ledger.Event, error) { return o.index.ReadOpening(numbers) }
