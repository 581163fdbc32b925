package snapshot

import (
	"time"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/ledger"
)

// Offers lists the verified snapshots for a peer that is joining.
func (k *Keeper) Offers() (offers []*abci.Snapshot) {
	for _, s := range k.verified() {
		offers = append(offers, &abci.Snapshot{Height: uint64(s.Height), Format: Format, Chunks: uint32(s.Chunks()), Hash: s.Hash[:], Metadata: s.Text})
	}
	return offers
}

// Chunk returns a chunk for a peer that is joining, or nil if the chunk is unavailable, in which case the peer asks
// another node.
func (k *Keeper) Chunk(height uint64, chunk uint32) []byte {
	for _, s := range k.verified() {
		if uint64(s.Height) == height && int64(chunk) < int64(s.Chunks()) {
			data, err := s.Chunk(int(chunk))
			if err != nil && k.mayWarn() {
				k.Log.Warn("cannot read a snapshot chunk", "height", height, "err", err)
			}
			return data
		}
	}
	return nil
}

// warnInterval is the shortest time between warnings about unreadable chunks, which a peer can request repeatedly.
const warnInterval = time.Minute

func (k *Keeper) mayWarn() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if time.Since(k.warned) < warnInterval {
		return false
	}
	k.warned = time.Now()
	return true
}

// Heights returns the heights of the verified snapshots, on which pruning can rely, in ascending order.
func (k *Keeper) Heights() (heights []ledger.Height) {
	for _, s := range k.verified() {
		heights = append(heights, s.Height)
	}
	return heights
}
