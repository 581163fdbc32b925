package native

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/nodeowner"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// PendingQuery requests a page of the node's pending transactions, in order of
// arrival.
type PendingQuery struct {
	Sender *crypto.Address // nil for all senders
	After  uint64          // the Seq of the last transaction already seen; 0 for none
	Limit  int             // at least 1
}

// Pending is the result of a PendingQuery.
type Pending struct {
	Total int // number of pending transactions from all senders
	Items []PendingTx
}

// PendingTx is a pending transaction.
type PendingTx struct {
	Tx     *ledger.Tx // shared; do not modify
	Seq    uint64     // position in order of arrival, from 1
	Since  time.Time  // when it arrived at this node
	Reason string     // why it is not in a block yet: one of wire.PendingReasons
}

func (a *API) pending(ctx context.Context, _ *jsonrpc.Request, sender *crypto.Address, part page[uint64]) (*wire.PendingPage, error) {
	found, err := a.node.Pending(PendingQuery{Sender: sender, After: part.after, Limit: part.limit + 1}) // one more shows whether a page follows
	if err != nil {
		return nil, err
	}
	a.node.Follow(ctx)
	status, err := a.node.Status(ctx) // read after the list, so that its height covers transactions committed from the mempool
	if err != nil {
		return nil, err
	}
	page := &wire.PendingPage{Total: found.Total, Items: []wire.PendingItem{}, Height: status.Height, BlockTime: status.BlockTime, Halted: status.Halted}
	for i := range found.Items {
		if i == part.limit {
			page.Next = new(strconv.FormatUint(found.Items[i-1].Seq, 10))
			break
		}
		page.Items = append(page.Items, pendingItem(&found.Items[i]))
	}
	return page, nil
}

func pendingItem(w *PendingTx) wire.PendingItem {
	item := wire.PendingItem{
		Hash: w.Tx.Hash, BodyHash: w.Tx.BodyHash, Sender: w.Tx.Sender, Nonce: uint64(w.Tx.Nonce), Kind: w.Tx.Op.Kind().String(),
		ValidUntil: uint64(w.Tx.ValidUntil), SizeBytes: uint64(len(w.Tx.Raw)),
		WaitingMs: uint64(max(time.Since(w.Since), 0).Milliseconds()), Reason: w.Reason,
	}
	for _, r := range wire.PendingReasons {
		if r.Name == w.Reason {
			item.Message = r.Meaning
		}
	}
	return item
}

func (a *API) peers(ctx context.Context, _ *jsonrpc.Request) (any, error) {
	status, err := a.node.Status(ctx)
	if err != nil {
		return nil, err
	}
	peers, err := a.node.Peers()
	if err != nil {
		return nil, err
	}
	missing := a.node.MissingPeers(peers)
	r, err := a.node.State()
	if err == nil {
		err = nameMembers(r, peers, missing)
	} else if errors.Is(err, ErrCatchingUp) { // the peer list matters most while catching up
		err = nil
	}
	return &wire.Peers{NodeID: status.NodeID, Items: peers, Missing: missing}, err
}

// nameMembers sets the member that each peer belongs to. If several members may run a peer, it sets only their names.
func nameMembers(r ledger.Reader, peers []wire.Peer, missing []wire.MissingPeer) error {
	var members []nodeowner.Member
	err := forEachMember(r, func(address crypto.Address, m *ledger.Member) {
		members = append(members, nodeowner.Member{Admin: address, Name: m.Name, Active: m.Status == ledger.MemberActive, Key: m.Key, Nodes: m.Nodes})
	})
	if err != nil {
		return err
	}
	for i, p := range missing {
		missing[i].MemberName = nodeowner.Names(nodeowner.Of(members, p.NodeID, nil))
	}
	for i, p := range peers {
		owners := nodeowner.Of(members, p.NodeID, *cmp.Or(p.ValidatorAddress, &wire.Bytes{}))
		if peers[i].MemberName = nodeowner.Names(owners); len(owners) == 1 {
			peers[i].Member = &owners[0].Admin
		}
	}
	return nil
}
