package payrun

import (
	"context"
	"slices"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/awake"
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

// otherNode is one of the listed nodes. Its status is nil if it has not answered.
type otherNode struct {
	node   Node
	status *wire.Status
}

// readOtherNodes extends the searches that have ended at missing blocks. It ignores a node that fails, because one
// dead node must not stop all payments. The reviews then still report the missing blocks.
func readOtherNodes(ctx context.Context, node Node, searches []*search) {
	incomplete := func() bool { return slices.ContainsFunc(searches, func(s *search) bool { return s.review.Pruned }) }
	nodes, isList := node.(nodeList)
	if !isList || len(nodes.URLs()) == 1 || !incomplete() {
		return
	}
	wait := maxStatusWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, time.Until(deadline)/3)
	}
	within, cancel := awake.WithTimeout(ctx, max(wait, time.Millisecond))
	defer cancel()
	answers := make(chan otherNode, len(nodes.URLs()))
	for i := range cap(answers) {
		go func() { answers <- askStatus(within, nodes.At(i)) }()
	}
	for i := 0; i < cap(answers) && incomplete(); i++ {
		other := <-answers
		for _, s := range searches {
			if s.review.Pruned && other.status != nil && other.status.EarliestHeight < s.coveredFrom {
				s.readOtherNode(ctx, other)
			}
		}
	}
}

func askStatus(ctx context.Context, node Node) otherNode {
	for range otherNodeAttempts {
		if status, err := node.Status(ctx); err == nil {
			return otherNode{node, status}
		}
	}
	return otherNode{}
}

// readOtherNode adds a node's committed payments. The covered period grows only if the node's blocks reach those that
// have been read.
func (s *search) readOtherNode(ctx context.Context, other otherNode) {
	s.options.Progress("Checking for duplicates on a node with more history.")
	for range otherNodeAttempts {
		there := *s // shares s.counted, so that a payment on both nodes counts once
		there.Run = &Run{Plan: s.Plan, node: other.node}
		there.review, there.coveredFrom = &Review{Since: s.review.Since, SpenderOnly: s.review.SpenderOnly}, 0
		err := there.readCommitted(ctx)
		denied := client.IsNotPermitted(err) && !s.Spender.IsZero() // each node can have a different API key
		if denied {
			err = there.readHistory(ctx, s.Spender)
		}
		if s.candidates = there.candidates; err != nil {
			continue
		}
		if !denied && there.coveredFrom < s.coveredFrom && s.coveredFrom <= other.status.Height+1 {
			s.review.Pruned, s.review.RetainedSince, s.coveredFrom = there.review.Pruned, there.review.RetainedSince, there.coveredFrom
		}
		return
	}
}
