package genesis

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
)

// minDerivedChainID is the smallest number of 31 bits. Some indexers cannot store a chain ID with more bits, and most
// public networks have one with fewer.
const minDerivedChainID = 1 << 30

// deriveChainID returns a new network's default chain ID, which has exactly 31 bits. It depends on the cards, in any
// order, so that a transaction cannot be replayed on a network that has the same name but other founders. It is not the
// ID of a known public network, or of one of the `earlier` networks.
//
// Founders compare documents that different releases have created, so the result must never change.
func deriveChainID(networkID string, cards []*card.Card, earlier []ledger.NetworkIDs) uint64 {
	hash := sha256.Sum256([]byte(networkID))
	for _, c := range sortedCards(cards) {
		hash = sha256.Sum256(append(hash[:], c.Text()...))
	}
	for {
		id := minDerivedChainID + binary.BigEndian.Uint64(hash[:])%minDerivedChainID
		used := slices.ContainsFunc(earlier, func(n ledger.NetworkIDs) bool { return n.ChainID == id })
		if !used && ledger.CheckChainID(id) == nil {
			return id
		}
		hash = sha256.Sum256(hash[:])
	}
}
