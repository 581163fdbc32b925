package backend

import (
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc/feed"
)

// Opening returns the opening events that the index stores, or nil if the network is not a successor.
func Opening(x *index.Index) feed.Opening {
	if x.OpeningLen() == 0 {
		return nil
	}
	return opening{x}
}

// opening adapts the index to feed.Opening.
type opening struct{ index *index.Index }

func (o opening) Len() int { return o.index.OpeningLen() }

func (o opening) Find(s feed.Subject, from uint32, limit int) ([]uint32, error) {
	return o.index.FindOpening(index.Query{Account: s.Account, Asset: s.Asset, Reference: s.Reference, Limit: limit}, from)
}

func (o opening) Read(numbers []uint32) ([]ledger.Event, error) { return o.index.ReadOpening(numbers) }
