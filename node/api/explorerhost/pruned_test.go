package explorerhost

import (
	"context"
	"errors"
	"testing"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
)

// countingNode has genesis and the blocks from a height on, and counts the requests for others.
type countingNode struct {
	explorer.Source
	first  ledger.Height
	misses int
}

func (n *countingNode) Block(_ context.Context, height ledger.Height) (*explorer.Block, error) {
	if 0 < height && height < n.first {
		n.misses++
		return nil, explorer.ErrPruned
	}
	return &explorer.Block{}, nil
}

func TestNodeIsNotAskedForEachPrunedBlock(t *testing.T) {
	node := &countingNode{first: 100_000}
	var p prunedRange
	check := func(height ledger.Height) {
		t.Helper()
		if _, err := p.block(t.Context(), node, height); errors.Is(err, explorer.ErrPruned) != (0 < height && height < node.first) {
			t.Fatalf("block %d: %v", height, err)
		}
	}
	for height := range node.first + 10 {
		check(height)
	}
	check(0)
	if node.misses > 1000 {
		t.Errorf("%d requests for %d pruned blocks", node.misses, node.first)
	}
	node.first = 1
	p.forget()
	check(1)
}
