package audit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Remote is a Source that reads from running nodes.
type Remote struct{ Nodes *client.Client }

// remoteAhead is the number of concurrent block requests.
const remoteAhead = 8

// remoteTries is the number of attempts, at least a second apart, if a node is unreachable or busy.
const remoteTries = 30

// Blocks implements Source.
func (s Remote) Blocks(ctx context.Context, from, to ledger.Height, use func(*archive.Block) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	type answer struct {
		block *archive.Block
		err   error
	}
	answers := make(chan chan answer, remoteAhead)
	go func() {
		defer close(answers)
		for height := from; height <= to; height++ {
			one := make(chan answer, 1)
			if send(ctx, answers, one) != nil {
				return
			}
			go func() {
				b, err := s.block(ctx, height)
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

func (s Remote) block(ctx context.Context, height ledger.Height) (*archive.Block, error) {
	signed, err := s.Nodes.SignedBlock(ctx, height)
	for tries := 1; err != nil && tries < remoteTries; tries++ {
		e, is := errors.AsType[*client.Error](err)
		if !is || !e.Temporary() {
			break
		}
		if !awake.Sleep(ctx, max(e.RetryAfter, time.Second)) {
			return nil, ctx.Err()
		}
		signed, err = s.Nodes.SignedBlock(ctx, height)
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
