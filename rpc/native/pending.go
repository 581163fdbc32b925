package native

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// PendingQuery asks for a part of what waits on the node, in the order in which
// it came.
type PendingQuery struct {
	Sender *crypto.Address // whose transactions; nil: everybody's
	After  uint64          // the Seq of the last that is known already; 0: none
	Limit  int             // at least 1
}

// Pending is what waits on the node.
type Pending struct {
	Total int // of all senders
	Items []PendingTx
}

// PendingTx is a transaction that waits.
type PendingTx struct {
	Tx     *ledger.Tx // shared: not to be changed
	Seq    uint64     // its place in the order of arrival, from 1
	Since  time.Time  // when it came to this node
	Reason string     // why it is in no block yet: one of wire.PendingReasons
}

func (a *API) pending(ctx context.Context, _ *jsonrpc.Request, sender *crypto.Address, part page[uint64]) (any, error) {
	page, err := a.pendingPage(PendingQuery{Sender: sender, After: part.after, Limit: part.limit + 1})
	if err != nil {
		return nil, err
	}
	a.node.Follow(ctx)
	status, err := a.node.Status(ctx) // after the list: what has left it is in the chain up to here
	if err != nil {
		return nil, err
	}
	page.Height, page.BlockTime, page.Halted = status.Height, status.BlockTime, status.Halted
	return page, nil
}

// pendingPage asks for one more than the page has, to know whether it is the last.
func (a *API) pendingPage(q PendingQuery) (*wire.PendingPage, error) {
	found, err := a.node.Pending(q)
	if err != nil {
		return nil, err
	}
	page := &wire.PendingPage{Total: found.Total, Items: []wire.PendingItem{}}
	for i := range found.Items {
		if len(page.Items) == q.Limit-1 {
			next := strconv.FormatUint(found.Items[i-1].Seq, 10)
			page.Next = &next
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
	r, err := a.node.State()
	if err == nil {
		err = nameMembers(r, peers)
	} else if errors.Is(err, ErrCatchingUp) { // who is connected matters most then
		err = nil
	}
	return &wire.Peers{NodeID: status.NodeID, Items: peers}, err
}

// nameMembers says of each peer whose node it is.
func nameMembers(r ledger.Reader, peers []wire.Peer) error {
	members, err := ledger.ReadMembers(r)
	if err != nil {
		return err
	}
	for _, address := range members {
		m, _, err := ledger.ReadMember(r, address)
		if err != nil {
			return err
		}
		for i := range peers {
			listed := slices.ContainsFunc(m.Nodes, func(id ledger.NodeID) bool { return id.String() == peers[i].NodeID })
			if listed && (peers[i].Member == nil || m.Status == ledger.MemberActive) {
				peers[i].Member, peers[i].MemberName = &address, m.Name
			}
		}
	}
	return nil
}
