package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/holiman/uint256"
	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Difference is a value on a node that differs from the expected value.
type Difference struct {
	Node string // the node's URL
	What string // which value differs
	Have string // the node's value
	Want string // the value according to the receipts or another node
}

// Limits of a verification.
const (
	// catchUp is how long nodes may take to reach the height of the last receipt.
	catchUp = 2 * time.Minute
	// poll is the interval between checks of the nodes' heights.
	poll = 100 * time.Millisecond
	// readers is how many accounts are read from one node at a time.
	readers = 8
	// maxBlocks limits how many blocks are compared; the newest are chosen.
	maxBlocks = 5000
	// maxDifferences bounds the list of differences.
	maxDifferences = 100
)

// verifier compares every node with the recorded results at one height.
type verifier struct {
	*engine
	client *client.Client
	from   ledger.Height // first block to compare
	height ledger.Height // at which balances are compared

	comparing   sync.Mutex // guards differences
	differences []Difference
}

// run verifies the nodes and returns a sorted list of at most maxDifferences differences.
func (v *verifier) run(ctx context.Context) ([]Difference, error) {
	if err := v.reach(ctx); err != nil {
		return nil, err
	}
	// A transaction that was counted as lost may have been committed in the meantime.
	v.settle(ctx, v.client, v.height)
	if err := v.eachNode(ctx, v.balances); err != nil {
		return nil, err
	}
	if err := v.blocks(ctx); err != nil {
		return nil, err
	}
	slices.SortFunc(v.differences, func(a, b Difference) int {
		return cmp.Or(cmp.Compare(a.What, b.What), cmp.Compare(a.Node, b.Node))
	})
	return v.differences, nil
}

// reach waits until every node has reached the height of the highest receipt.
// It then sets v.height to the lowest of the nodes' heights, so that all nodes
// have that block.
func (v *verifier) reach(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUp)
	defer cancel()
	want := max(v.results.height, v.from)
	v.height = math.MaxUint64
	for i, u := range v.client.URLs() {
		for {
			v.cfg.Stage("wait for nodes", i, len(v.client.URLs()))
			status, err := v.client.At(i).Status(ctx)
			if err == nil && ledger.Height(status.Height) >= want {
				v.height = min(v.height, ledger.Height(status.Height))
				break
			}
			if !awake.Sleep(ctx, poll) {
				if err == nil {
					err = fmt.Errorf("it is at height %d", status.Height)
				}
				return fmt.Errorf("node %s did not reach height %d, which contains the last receipt: %w", u, want, err)
			}
		}
	}
	return nil
}

func (v *verifier) eachNode(ctx context.Context, f func(context.Context, int) error) error {
	problems := make([]error, len(v.client.URLs()))
	var running sync.WaitGroup
	for i := range problems {
		running.Go(func() { problems[i] = f(ctx, i) })
	}
	running.Wait()
	return errors.Join(problems...)
}

func (v *verifier) balances(ctx context.Context, node int) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(readers)
	for i := range v.plan.accounts {
		if node == 0 && i%100 == 0 {
			v.cfg.Stage("verify balances", i, len(v.plan.accounts))
		}
		group.Go(func() error { return v.account(ctx, node, i) })
	}
	return group.Wait()
}

func (v *verifier) account(ctx context.Context, node, i int) error {
	address := v.plan.accounts[i].address
	have := map[crypto.Address]wire.AssetBalance{}
	found, err := v.client.At(node).Account(ctx, address, &v.height)
	if err != nil && !isNotFound(err) {
		return err
	}
	if err == nil {
		for _, b := range found.Balances {
			have[b.Asset] = b
		}
	}
	want, err := v.expected(i)
	if err != nil {
		return err
	}
	for asset, b := range want {
		v.compareBalances(node, address, asset, have[asset], b)
		delete(have, asset)
	}
	for asset, b := range have {
		v.compareBalances(node, address, asset, b, wire.AssetBalance{})
	}
	return nil
}

// expected returns the balances that account i must have according to the
// receipts.
func (v *verifier) expected(i int) (map[crypto.Address]wire.AssetBalance, error) {
	a := &v.plan.accounts[i]
	want := map[crypto.Address]wire.AssetBalance{}
	for _, b := range a.others {
		want[b.Asset] = b
	}
	sum, change := a.opening.Uint256(), v.results.change[i]
	if change < 0 {
		sum.Sub(sum, uint256.NewInt(uint64(-change)))
	} else {
		sum.Add(sum, uint256.NewInt(uint64(change)))
	}
	amount, ok := ledger.AmountFromUint256(sum)
	if !ok {
		return nil, fmt.Errorf("account %s: according to the receipts, it paid more than it had (%s, change %d)", a.address, a.opening, change)
	}
	want[v.plan.asset.Asset] = wire.AssetBalance{Available: amount}
	return want, nil
}

func (v *verifier) compareBalances(node int, account, asset crypto.Address, have, want wire.AssetBalance) {
	v.compare(node, have.Available, want.Available, "balance of %s, asset %s", account, asset)
	v.compare(node, have.Held, want.Held, "held balance of %s, asset %s", account, asset)
}

// compare records a difference unless have equals want. The format and its arguments name the value.
func (v *verifier) compare(node int, have, want any, format string, args ...any) {
	v.comparing.Lock()
	defer v.comparing.Unlock()
	if have != want && len(v.differences) < maxDifferences {
		v.differences = append(v.differences, Difference{
			Node: v.client.URLs()[node],
			What: fmt.Sprintf(format, args...),
			Have: fmt.Sprint(have),
			Want: fmt.Sprint(want),
		})
	}
}

// The blocks method compares every block of the run across the nodes that have it: the block hash, the previous
// state root and the number of transactions.
func (v *verifier) blocks(ctx context.Context) error {
	first := max(v.from, 1)
	if v.height > first+maxBlocks {
		first = v.height - maxBlocks
	}
	chains := make([][]*wire.Block, len(v.client.URLs()))
	err := v.eachNode(ctx, func(ctx context.Context, node int) error {
		for h := first; h <= v.height; h++ {
			if node == 0 {
				v.cfg.Stage("verify blocks", int(h-first), int(v.height-first))
			}
			block, err := v.client.At(node).BlockAt(ctx, h)
			if e, is := errors.AsType[*client.Error](err); is && e.Name == "notKept" { // the node has pruned the block
				block, err = nil, nil
			}
			if err != nil {
				return err
			}
			chains[node] = append(chains[node], block)
		}
		return nil
	})
	if err != nil {
		return err
	}
	for i := range chains[0] {
		var first *wire.Block
		for node := range chains {
			switch block := chains[node][i]; {
			case block == nil:
			case first == nil:
				first = block
			default:
				v.compare(node, block.Hash, first.Hash, "hash of block %d", first.Height)
				v.compare(node, block.AppHash, first.AppHash, "app hash in block %d", first.Height)
				v.compare(node, len(block.Transactions), len(first.Transactions), "number of transactions in block %d", first.Height)
			}
		}
	}
	return nil
}
