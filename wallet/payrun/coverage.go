package payrun

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Consecutive calls can reach different nodes. The answer of one must not hide what the search has missed on another.

// nodeList is a Node whose nodes can be asked separately.
type nodeList interface {
	URLs() []string
	At(int) *client.Client
}

// pendingTransaction reads a transaction that a node has just listed. It returns nil only if every node lacks it.
func (s *search) pendingTransaction(ctx context.Context, hash crypto.Hash) (*wire.Transaction, error) {
	found, err := s.node.Transaction(ctx, hash)
	missing := found == nil && (err == nil || pruned(err))
	nodes, isList := s.node.(nodeList)
	if !missing || !isList || len(nodes.URLs()) == 1 {
		return found, err
	}
	var failure error
	for i := range nodes.URLs() {
		if found, err := nodes.At(i).Transaction(ctx, hash); found != nil {
			return found, nil
		} else if err != nil && !pruned(err) {
			failure = fmt.Errorf("read the pending transaction %s, which may be a duplicate: %w", hash, err)
		}
	}
	return nil, failure
}

// retainedFrom finds a node's earliest block in its error notKept, which has no field for it.
var retainedFrom = regexp.MustCompile(`from height (\d+) onwards`)

// notePruning records whether the blocks whose absence has ended the search are inside the period.
func (s *search) notePruning(ctx context.Context, notKept error) error {
	status, err := s.node.Status(ctx)
	if err != nil {
		return err
	}
	var from uint64
	if m := retainedFrom.FindStringSubmatch(notKept.Error()); m != nil {
		from, _ = strconv.ParseUint(m[1], 10, 64)
	}
	earliest := int64(status.EarliestBlockTime)
	if status.EarliestHeight < from || status.EarliestHeight == 1 && status.Predecessor == nil {
		earliest = 0 // this is not the node that lacks the blocks
	}
	if earliest != 0 && earliest < s.review.Since.Unix() {
		return nil
	}
	// Each asset has its own search, and the shortest one counts.
	if earliest == 0 {
		s.review.RetainedSince = time.Time{}
	} else if known := s.review.RetainedSince; !s.review.Pruned || !known.IsZero() && known.Unix() < earliest {
		s.review.RetainedSince = time.Unix(earliest, 0)
	}
	s.review.Pruned, s.coveredFrom = true, max(s.coveredFrom, cmp.Or(from, status.Height+1))
	return nil
}
