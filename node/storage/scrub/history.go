package scrub

import (
	"bytes"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/backupcheck"
)

// The names under which lost records are reported.
const (
	blockDB = chaindb.BlockDB + ".db"
	stateDB = chaindb.StateDB + ".db"
)

// lookupBytes is added to each block's size for pacing, because even an empty block needs several lookups.
const lookupBytes = 16 << 10

// History is the progress of the check of blocks and validator sets. Package datadir deletes it after an upgrade
// from Pebble v1 and after a restore, so that the check runs again.
type History struct {
	After  string `json:"after"`  // the last table that was verified before reading blocks
	Height int64  `json:"height"` // the last height that passed
	Done   bool   `json:"done"`
}

func isChainDatabase(name string) bool { return name == blockDB || name == stateDB }

// checkHistory continues the check. It reads through the databases, which stop the node if they meet a wrong checksum.
// It therefore verifies their tables first, and reads no blocks while one of those tables is damaged.
func (s *Scrubber) checkHistory(ctx context.Context) {
	h := &s.state.History
	if h.Done {
		return
	}
	top := s.blocks.Height()
	if top == 0 { // a new node has nothing to lose
		s.clearHistory(ctx)
		h.Done = ctx.Err() == nil
		return
	}
	s.data.Log.Info("verifying the stored blocks and validator sets", "from", max(h.Height+1, s.blocks.Base()), "to", top)
	tables := slices.DeleteFunc(s.list(), func(name string) bool { return !isChainDatabase(filepath.Dir(name)) })
	s.checkFiles(ctx, tables, &h.After)
	if slices.ContainsFunc(tables, func(name string) bool { return s.state.Damaged[name] != "" }) {
		return
	}
	if h.Height >= top { // the blocks were replaced, and the progress file was not
		h.Height = 0
	}
	if h.Done = s.checkBlocks(ctx, top); h.Done {
		s.save()
		s.data.Log.Info("the stored blocks and validator sets are intact", "to", h.Height)
	}
}

// checkBlocks reports whether all remaining heights up to top pass. It stops at the first that fails. The next pass
// resumes there, so the report clears once that height has been repaired or pruned.
func (s *Scrubber) checkBlocks(ctx context.Context, top int64) bool {
	h := &s.state.History
	for h.Height < top && ctx.Err() == nil {
		base := s.blocks.Base()
		height := max(h.Height+1, base)
		database, err := s.verifyHeight(ctx, height)
		if err != nil {
			// The pruner raises the base before it deletes anything.
			if now := s.blocks.Base(); now > base && now >= height {
				continue
			}
			awake.Sleep(ctx, confirmAfter) // the databases of a stopping node appear empty
			s.record(ctx, database, err)
			return false
		}
		s.clearHistory(ctx)
		if h.Height = height; time.Since(s.saved) > saveInterval {
			s.save()
		}
	}
	return ctx.Err() == nil
}

func (s *Scrubber) clearHistory(ctx context.Context) {
	s.record(ctx, blockDB, nil)
	s.record(ctx, stateDB, nil)
}

// verifyHeight checks a block and its validator set. With an error, it returns the database that it was reading.
func (s *Scrubber) verifyHeight(ctx context.Context, height int64) (database string, err error) {
	defer func() {
		r := recover()
		if cause, ok := r.(error); ok { // wrapped, so that record can recognise a system error
			err = fmt.Errorf("block %d: %w", height, cause)
		} else if r != nil {
			err = fmt.Errorf("block %d: %v", height, r)
		}
	}()
	database = blockDB
	meta, err := backupcheck.Block(s.blocks, s.states, height)
	if err != nil {
		return database, err
	}
	database = stateDB
	set, err := chaindb.LoadValidatorsFast(s.states, height)
	if err != nil {
		return database, fmt.Errorf("block %d: its validator set is missing or invalid", height)
	}
	if !bytes.Equal(set.Hash(), meta.Header.ValidatorsHash) {
		return database, fmt.Errorf("block %d: its validator set does not match its header", height)
	}
	return database, s.pace(ctx, lookupBytes+2*meta.BlockSize) // the parts are read twice
}
