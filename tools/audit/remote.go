package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"golang.org/x/sync/semaphore"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Remote is a Source that reads from running nodes.
type Remote struct{ Nodes *client.Client }

// remoteAhead is the number of blocks that are read concurrently. Small blocks also arrive in batches.
const remoteAhead = 8

// remoteTries is the number of attempts, at least a second apart, if a node is unreachable or busy.
const remoteTries = 30

// Limits on the blocks that wait to be audited, so that the audit has work while the next batch is in transit.
const (
	queuedBlocks = 256
	queuedBytes  = 4 << 20 // a larger block is queued alone
)

// Blocks implements Source.
func (s Remote) Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	type queued struct {
		block *archive.Block
		bytes int64
	}
	queue, memory := make(chan queued, queuedBlocks), semaphore.NewWeighted(queuedBytes)
	var readErr error // set before the queue is closed
	go func() {
		defer close(queue)
		readErr = s.read(ctx, from, to, func(b *archive.Block) error {
			bytes := int64(min(b.Size(), queuedBytes))
			if err := memory.Acquire(ctx, bytes); err != nil {
				return err
			}
			return send(ctx, queue, queued{b, bytes})
		})
	}()
	for q := range queue {
		if err := use(q.block); err != nil {
			return err
		}
		memory.Release(q.bytes)
	}
	return readErr
}

// read reads blocks concurrently, and passes them to `use` in order.
func (s Remote) read(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	type answer struct {
		block *archive.Block
		err   error
	}
	blocks := s.Nodes.SignedBlockReader()
	answers := make(chan chan answer, remoteAhead)
	go func() {
		defer close(answers)
		for height := from; height <= to; height++ {
			one := make(chan answer, 1)
			if send(ctx, answers, one) != nil {
				return
			}
			go func() {
				b, err := remoteBlock(ctx, blocks, height, to)
				one <- answer{b, err}
			}()
		}
	}()
	for one := range answers {
		got := <-one
		if got.err == nil {
			got.err = use(got.block)
		}
		if got.err != nil {
			return got.err
		}
	}
	return ctx.Err()
}

func remoteBlock(ctx context.Context, blocks *client.BlockReader[wire.SignedBlock], height, last ledger.Height) (*archive.Block, error) {
	signed, err := blocks.Read(ctx, height, last)
	for tries := 1; err != nil && tries < remoteTries; tries++ {
		e, is := errors.AsType[*client.Error](err)
		if !is || !e.Temporary() {
			break
		}
		if !awake.Sleep(ctx, max(e.RetryAfter, time.Second)) {
			return nil, ctx.Err()
		}
		signed, err = blocks.Read(ctx, height, last)
	}
	if err != nil {
		return nil, fmt.Errorf("read block %d: %w", height, err)
	}
	b, err := decode(signed)
	if err == nil && ledger.Height(b.Height) != height {
		err = fmt.Errorf("received block %d instead", b.Height)
	}
	if err != nil {
		return nil, fmt.Errorf("a node returned invalid data for block %d: %w", height, err)
	}
	return b, nil
}

func decode(signed *wire.SignedBlock) (*archive.Block, error) {
	var (
		block      cmtproto.Block
		commit     cmtproto.Commit
		validators cmtproto.ValidatorSet
	)
	if err := block.Unmarshal(signed.Block); err != nil {
		return nil, err
	}
	if err := commit.Unmarshal(signed.Commit); err != nil {
		return nil, err
	}
	if err := validators.Unmarshal(signed.Validators); err != nil {
		return nil, err
	}
	b, blockErr := types.BlockFromProto(&block)
	votes, commitErr := types.CommitFromProto(&commit)
	set, validatorsErr := types.ValidatorSetFromProto(&validators)
	return &archive.Block{Block: b, Commit: votes, Validators: set}, cmp.Or(blockErr, commitErr, validatorsErr)
}

// Compare implements Source. Remote nodes supply only blocks.
func (Remote) Compare(*Outcome) error { return nil }

// Finish implements Source.
func (Remote) Finish(context.Context) error { return nil }
