package payrun

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A node that is pruned or has joined from a snapshot can lack part of the duplicate period. This file searches the
// other listed nodes for that part. They only add payments, so one that lags cannot hide a pending or recent payment.

const (
	// maxStatusWait is how long a search waits for the other nodes to say which blocks they have.
	maxStatusWait = 10 * time.Second
	// otherNodeAttempts keeps one lost response from causing a second payment.
	otherNodeAttempts = 2
)

// otherSearch repeats a search on one listed node. It shares nothing mutable with the original.
type otherSearch struct {
	search
	original *search
	end      uint64 // the height after the node's latest block; 0 unless all its payments have been read
}

// readOtherNodes extends the searches that have ended at missing blocks. It ignores a node that fails, because one
// dead node must not stop all payments. The reviews then still report the missing blocks. The nodes are read
// concurrently, so that one that hangs cannot use up the time of the others.
func readOtherNodes(ctx context.Context, node Node, searches []*search) {
	incomplete := func() bool { return slices.ContainsFunc(searches, func(s *search) bool { return s.review.Pruned }) }
	nodes, isList := node.(nodeList)
	if !isList || len(nodes.URLs()) == 1 || !incomplete() {
		return
	}
	searches[0].options.Progress("Checking for duplicates on nodes with more history.")
	var readers sync.WaitGroup
	defer readers.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	finished := make(chan []*otherSearch, len(nodes.URLs()))
	for i := range cap(finished) {
		others := repeatOn(nodes.At(i), searches)
		readers.Go(func() {
			status := askStatus(ctx, nodes.At(i))
			for _, o := range others {
				if status != nil && status.EarliestHeight < o.coveredFrom && o.read(ctx) {
					o.end = status.Height + 1
				}
			}
			finished <- others
		})
	}
	for i := 0; i < cap(finished) && incomplete(); i++ {
		for _, o := range <-finished {
			o.merge()
		}
	}
}

// repeatOn copies the incomplete searches for a node.
func repeatOn(node Node, searches []*search) (others []*otherSearch) {
	for _, s := range searches {
		if s.review.Pruned {
			o := &otherSearch{search: *s, original: s}
			o.Run, o.review = &Run{Plan: s.Plan, node: node}, new(*s.review)
			o.counted, o.candidates, o.options.Progress = map[txLeg]int{}, nil, func(string) {}
			o.assets = maps.Clone(s.assets)
			others = append(others, o)
		}
	}
	return others
}

// askStatus returns nil if the node does not answer in time.
func askStatus(ctx context.Context, node Node) *wire.Status {
	wait := maxStatusWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/3)
	}
	ctx, cancel := awake.WithTimeout(ctx, max(wait, time.Millisecond))
	defer cancel()
	for range otherNodeAttempts {
		if status, err := node.Status(ctx); err == nil {
			return status
		}
	}
	return nil
}

// read collects the node's committed payments, and reports whether it could read all of them.
func (o *otherSearch) read(ctx context.Context) bool {
	for range otherNodeAttempts {
		o.review, o.coveredFrom = &Review{Since: o.review.Since, SpenderOnly: o.review.SpenderOnly}, 0
		err := o.readCommitted(ctx)
		denied := client.IsNotPermitted(err) && !o.Spender.IsZero() // each node can have a different API key
		if denied {
			err = o.readHistory(ctx, o.Spender)
		}
		if err == nil {
			return !denied
		}
	}
	return false
}

// merge adds the payments to the original search. The covered period grows only if the node's blocks reach those that
// have been read.
func (o *otherSearch) merge() {
	s, reported := o.original, map[txLeg]int{}
	for _, c := range o.candidates {
		s.addPayment(c.origin, reported, c.payment)
	}
	if o.coveredFrom < s.coveredFrom && s.coveredFrom <= o.end {
		s.review.Pruned, s.review.RetainedSince, s.coveredFrom = o.review.Pruned, o.review.RetainedSince, o.coveredFrom
	}
}
