package payrun

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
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

// notePruning records whether the blocks whose absence has ended the search are inside the period.
func (s *search) notePruning(ctx context.Context, notKept error) error {
	status, err := s.node.Status(ctx)
	if err != nil {
		return err
	}
	var from uint64
	if e, is := errors.AsType[*client.Error](notKept); is {
		from = e.EarliestHeight
	}
	earliest := int64(status.EarliestBlockTime)
	if from == 0 || status.EarliestHeight < from {
		earliest = 0 // this may not be the node that lacks the blocks
	}
	if earliest != 0 && earliest < s.review.Since.Unix() {
		return nil
	}
	if earliest != 0 {
		s.review.RetainedSince = time.Unix(earliest, 0)
	}
	s.review.Pruned, s.coveredFrom = true, cmp.Or(from, status.Height+1)
	return nil
}

// checkCoverage decides whether the nodes and the journals together cover the period. A journal covers the time from which
// its own check was complete, so a payer that keeps its journals is not affected if its node prunes later. A run with a
// shorter period vouches only for that period.
func (s *search) checkCoverage() error {
	review, since := s.review, s.review.Since.Unix()
	s.covered = since
	if !review.Pruned && review.Predecessor == "" {
		if s.status.EarliestHeight == 1 && s.status.Predecessor == nil {
			s.covered = 0
		}
		return nil
	}
	onNodes := s.nodesCoverFrom()
	inJournals, err := s.journalsCoverFrom(since)
	if err != nil || inJournals <= since {
		return err
	}
	if from := min(onNodes, inJournals); from != never {
		review.CoveredSince = time.Unix(from, 0)
	}
	s.covered = min(onNodes, inJournals, s.opened.Unix())
	review.Uncovered = len(s.Remaining()) > 0 && !s.options.OnDuplicate.repeats() && !s.options.AcceptShortHistory
	return nil
}

// never is later than any Unix time.
const never = math.MaxInt64

// nodesCoverFrom returns the Unix time from which the nodes have every payment, or never if they do not report it.
func (s *search) nodesCoverFrom() (from int64) {
	if s.review.Pruned && s.review.RetainedSince.IsZero() {
		return never
	} else if s.review.Pruned {
		from = s.review.RetainedSince.Unix()
	}
	if p := s.status.Predecessor; p != nil {
		from = max(from, int64(p.BlockTime)+int64(p.Outage))
	}
	return from + 1 // the missing blocks can have the same time in seconds
}

// journalsCoverFrom returns the earliest Unix time that a journal covers, or never. It stops at one that covers since.
func (s *search) journalsCoverFrom(since int64) (int64, error) {
	from := int64(never)
	if s.resumed != nil {
		from = s.resumed.Covered
	}
	for i := 0; i < len(s.journals) && from > since; i++ {
		h, err := readJournalHeader(s.journals[i].path)
		if err != nil {
			return 0, err
		}
		from = min(from, h.Covered)
	}
	return from, nil
}
