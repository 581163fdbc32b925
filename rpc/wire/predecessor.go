package wire

import (
	"fmt"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// PredecessorHint is the advice for a payment that only a predecessor network can have made.
const PredecessorHint = "do not pay again until you have checked the predecessor's records: see docs/PAYMENTS.md#successor-networks"

// EarlierNetworks returns the networks before a successor, oldest first. It returns nil if p is nil, and omits invalid
// IDs.
func EarlierNetworks(p *ledger.Predecessor) (networks []*ledger.Network) {
	if p == nil {
		return nil
	}
	for _, ids := range p.Lineage() {
		if net, err := ledger.NewNetwork(ids.NetworkID, ids.ChainID, p.Settlement, p.SettlementDecimals); err == nil {
			networks = append(networks, net)
		}
	}
	return networks
}

// DecodeEarlier decodes a transaction that was signed for one of the networks before a successor, and returns that
// network. Both results are nil for any other bytes.
func DecodeEarlier(p *ledger.Predecessor, raw []byte) (*ledger.Tx, *ledger.Network) {
	for _, net := range EarlierNetworks(p) {
		if tx, code := ledger.Decode(net, raw); code == ledger.Applied {
			return tx, net
		}
	}
	return nil, nil
}

// EarlierOutcome returns the outcome, on a successor, of a transaction that was signed for an earlier network.
func EarlierOutcome(earlier *ledger.Network, bodyHash crypto.Hash, height uint64) *Outcome {
	return &Outcome{Outcome: OutcomeUnknown, Reason: ReasonPredecessor, BodyHash: bodyHash, Height: height, Message: SignedEarlier(earlier)}
}

// SignedEarlier explains why a successor can neither apply nor decide a transaction of an earlier network.
func SignedEarlier(earlier *ledger.Network) string {
	return fmt.Sprintf("the transaction was signed for the earlier network %q (chain %d): it is not valid on this network, but may have been paid on that one",
		earlier.ID, earlier.ChainID)
}
