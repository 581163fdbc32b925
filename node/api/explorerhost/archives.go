package explorerhost

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/api/backend"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/replay"
	"github.com/tallystick/tallystick/rpc/wire"
)

// recentBlocks is the number of replayed blocks that are cached. The indexer requests several blocks
// concurrently, so requests can arrive out of order.
const recentBlocks = 16

// ArchiveSource reads blocks from a node, and gets the blocks that the node has pruned by replaying archives.
type ArchiveSource struct {
	explorer.Source
	dirs   []string
	pruned prunedRange

	lock   chan struct{}       // a cancellable mutex that guards the fields below
	replay *replay.Archives    // nil unless a replay is in progress
	voters *types.ValidatorSet // the validators of the last replayed block
	recent []*explorer.Block   // the last recentBlocks blocks, ascending
}

// WithArchives returns a source for a node and the archives in dirs, which may grow while it is in use.
func WithArchives(node explorer.Source, dirs ...string) *ArchiveSource {
	return &ArchiveSource{Source: node, dirs: dirs, lock: make(chan struct{}, 1)}
}

// Block implements explorer.Source. The first request for an archived block is slow, because it replays
// all earlier blocks.
func (s *ArchiveSource) Block(ctx context.Context, height ledger.Height) (*explorer.Block, error) {
	if len(s.dirs) == 0 {
		return s.Source.Block(ctx, height)
	}
	b, err := s.pruned.block(ctx, s.Source, height)
	if !errors.Is(err, explorer.ErrPruned) {
		s.passed(height)
		return b, err
	}
	select {
	case s.lock <- struct{}{}:
		defer func() { <-s.lock }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if len(s.recent) > 0 && height < s.recent[0].Height { // replayed, but no longer cached
		s.end()
	}
	if s.replay == nil {
		if err := s.begin(ctx); err != nil {
			s.end()
			return nil, err
		}
	}
	err = s.replayTo(ctx, height)
	if _, is := errors.AsType[*replay.ExecutionError](err); is {
		s.end()
	}
	switch {
	case ctx.Err() != nil:
		return nil, ctx.Err()
	case err != nil:
		s.pruned.forget()
		return nil, archiveError(err)
	}
	return s.recent[height-s.recent[0].Height], nil
}

// archiveError translates an archive replay error to the form that the explorer expects.
func archiveError(err error) error {
	if _, missing := errors.AsType[*replay.MissingError](err); missing {
		return fmt.Errorf("%w: %w", explorer.ErrPruned, err)
	}
	return fmt.Errorf("%w: %w", explorer.ErrArchive, err)
}

// passed releases the replay's state once the explorer has moved on from archived blocks to blocks that the node stores.
func (s *ArchiveSource) passed(height ledger.Height) {
	select {
	case s.lock <- struct{}{}:
		if s.replay != nil && height > s.replay.Height()+recentBlocks {
			s.end()
		}
		<-s.lock
	default: // a replay is in progress
	}
}

// Close releases the replay's state. No method may be called afterwards.
func (s *ArchiveSource) Close() {
	s.lock <- struct{}{}
	s.end()
}

func (s *ArchiveSource) end() {
	if s.replay != nil {
		s.replay.Close()
	}
	s.pruned.forget()
	s.replay = nil
	s.voters = nil
	s.recent = nil
}

// begin starts a replay. It fails immediately, rather than hours later, if there is a gap between the
// archives and the node's first block.
func (s *ArchiveSource) begin(ctx context.Context) error {
	first, err := s.Source.Block(ctx, 0)
	if err != nil {
		return err
	}
	if s.replay, err = replay.OpenArchives(s.dirs); err != nil {
		return archiveError(err)
	}
	if s.replay.Genesis.BlockHash() != first.Hash {
		return fmt.Errorf("%w: the archive %s belongs to a different network than the node", explorer.ErrPruned, strings.Join(s.dirs, ", "))
	}
	for {
		last := s.replay.Last()
		_, err := s.Source.Block(ctx, last+1)
		if !errors.Is(err, explorer.ErrPruned) {
			return nil
		}
		if failed := s.replay.Reload(); failed != nil || s.replay.Last() == last { // if the archives have grown, check again
			return errors.Join(failed,
				fmt.Errorf("%w: there is a gap between the archives, which end at block %d, "+
					"and the node's first block: to complete the archives, extend them with "+
					"`tally archive create` on a node that has the missing blocks, or add another archive", err, last))
		}
	}
}

// replayTo replays and caches the blocks up to a height.
func (s *ArchiveSource) replayTo(ctx context.Context, height ledger.Height) error {
	if height > s.replay.Last() {
		if err := s.replay.Reload(); err != nil {
			return err
		}
		if last := s.replay.Last(); height > last {
			return &replay.MissingError{Dirs: s.dirs, Height: last + 1}
		}
	}
	for s.replay.Height() < height {
		b, err := s.replay.Next(ctx)
		if err != nil {
			return err
		}
		converted, err := s.explorerBlock(b)
		if err != nil {
			s.end() // the cache would have a gap
			return err
		}
		if len(s.recent) == recentBlocks {
			s.recent = slices.Delete(s.recent, 0, 1)
		}
		s.recent, s.voters = append(s.recent, converted), b.Validators
	}
	return nil
}

// explorerBlock converts the block that was just executed to the form that a node returns.
func (s *ArchiveSource) explorerBlock(b *archive.Block) (*explorer.Block, error) {
	header := &wire.BlockContents{Block: backend.BlockOf(&types.BlockMeta{BlockSize: b.Size(), Header: b.Header}), Millis: uint64(b.Time.UnixMilli() % 1000)}
	if s.voters != nil { // block 1 has no previous commit
		header.Votes = backend.CommitVotes(b.LastCommit, s.voters)
	}
	out, err := explorer.FromHeader(header)
	if err != nil {
		return nil, err
	}
	out.ExecutedBlock = s.replay.Executed()
	out.Root = crypto.Hash{} // blocks read from a node have no root either
	return out, nil
}
