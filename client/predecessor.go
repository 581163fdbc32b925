package client

import (
	"context"
	"fmt"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// NamePredecessor names the error with which a successor network rejects a transaction that may have been paid on its
// predecessor. The outcome is unknown, and resending does not change that.
const NamePredecessor = "predecessor"

// OutcomeOn is like Outcome, for a body that was built for the given network. Store the network's ID and chain ID with
// the body: Client.Network changes if a successor replaces the network. If the client's network is a successor of the
// given one, the outcome is unknown, with the reason wire.ReasonPredecessor.
func (c *Client) OutcomeOn(ctx context.Context, network *ledger.Network, body ledger.Body) (*wire.Outcome, error) {
	if e := c.checkBody(&body); e != nil {
		return nil, e
	}
	tx := &ledger.Tx{Body: body, BodyHash: network.BodyHash(&body)}
	if sameIDs(network, c.network) {
		return c.outcome(ctx, tx, byBody)
	}
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	for _, earlier := range wire.EarlierNetworks(status.Predecessor) {
		if sameIDs(network, earlier) {
			return wire.EarlierOutcome(earlier, tx.BodyHash, status.Height), nil
		}
	}
	return nil, &Error{Name: NameNetwork, Hint: "use a node of the transaction's network", Message: fmt.Sprintf(
		"the transaction is for network %q (chain %d), but the node belongs to %q (chain %d)", network.ID, network.ChainID, status.NetworkID, status.ChainID)}
}

func sameIDs(a, b *ledger.Network) bool { return a.ID == b.ID && a.ChainID == b.ChainID }

// otherNetworkOutcome returns the outcome of bytes that were not signed for the client's network.
func (c *Client) otherNetworkOutcome(ctx context.Context, raw []byte) (*wire.Outcome, error) {
	status, err := c.Status(ctx)
	if err != nil {
		return nil, err
	}
	tx, earlier := wire.DecodeEarlier(status.Predecessor, raw)
	if earlier == nil {
		return nil, Rejected(ledger.CodeWrongNetwork)
	}
	tx.RecoverSigners() // an Ethereum transaction has no body hash until its sender is known
	return wire.EarlierOutcome(earlier, tx.BodyHash, status.Height), nil
}
