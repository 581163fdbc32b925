package web

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/query"
)

// unindexedData is the content of the page of a transaction that is not in the index.
type unindexedData struct {
	*query.TransactionStatus        // the status is "unavailable" if the node could not be asked
	Coverage                 string // the blocks that were searched
	Window                   window // of the requested actions
}

var unindexedTitles = map[string]string{
	"pending": "Pending transaction", "committed": "Waiting for the result",
	"unknown": "No record of this hash", "unavailable": "Status not known",
}

// anyTransaction renders a transaction from the index or, if the index does not have it, from the node.
func (s *site) anyTransaction(r *http.Request) (*view, error) {
	v, err := s.consistent(s.transaction)(r)
	absent, ok := errors.AsType[*notFoundError](err)
	hash, invalid := crypto.ParseHash(r.PathValue("hash"))
	if !ok || invalid != nil {
		return v, err
	}
	status, err := s.q.StatusOnNode(r.Context(), s.mempool, hash)
	if s.nodeUnavailable(err) {
		status = &query.TransactionStatus{Hash: hash, Status: "unavailable"}
	} else if err != nil {
		return nil, err
	}
	d := &unindexedData{TransactionStatus: status, Coverage: absent.coverage()}
	if status.Body != nil {
		d.Window = windowOf(r, describe.SentenceCount(status.Body.Op), effectRows)
	}
	v = &view{name: "unindexed", Title: unindexedTitles[status.Status], Nav: "transactions", Data: d, status: absent.status}
	if status.Sender == nil {
		v.code = http.StatusNotFound
	}
	return v, nil
}

// nodeUnavailable reports whether err means that the node could not be asked, and logs the cause.
func (s *site) nodeUnavailable(err error) bool {
	if !errors.Is(err, query.ErrNodeUnavailable) {
		return false
	}
	s.log.Debug("explorer: failed to read the node's mempool", "err", err)
	return true
}

type pendingData struct {
	*query.Account
	Balances *query.List[query.Balance]
	Frozen   []query.AssetRef
	Pending  *query.PendingList // nil if the node could not be asked
	Refused  *query.List[query.Transaction]
}

// pending renders the reasons why an account's payments may not have arrived. It asks the node before it reads the
// index, which is the order in which a transaction passes through them.
func (s *site) pending(r *http.Request) (*view, error) {
	address, err := addressIn(r, "account")
	if err != nil {
		return nil, err
	}
	d := &pendingData{}
	if d.Pending, err = s.q.Pending(r.Context(), s.mempool, address); err != nil && !s.nodeUnavailable(err) {
		return nil, err
	}
	return s.consistent(func(r *http.Request) (*view, error) {
		ctx, refused := r.Context(), query.TransactionFilter{Account: &address, Refused: new(true)}
		var accountErr, balancesErr, frozenErr, refusedErr error
		d.Account, accountErr = s.q.Account(ctx, address, query.Moment{})
		d.Balances, balancesErr = s.q.Balances(ctx, address, query.Moment{}, firstRows(ctx, accountBalances))
		d.Frozen, frozenErr = s.frozenAssets(ctx, address, query.Moment{})
		d.Refused, refusedErr = s.q.Transactions(ctx, refused, firstRows(ctx, accountRows))
		v := &view{name: "pending", Title: "Pending and refused payments", Nav: "accounts", Data: d}
		return v, cmp.Or(accountErr, balancesErr, frozenErr, refusedErr)
	})(r)
}
