package replay

import (
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

// State is a ledger state on which blocks are replayed in order.
type State struct {
	store *store.Store
	app   *app.Application
	root  []byte // the state root after the last replayed block; nil if unknown
}

// NewState continues from the state in s, or from the genesis document if s is empty. It takes ownership
// of s.
func NewState(s *store.Store, o app.Options, g *genesis.Document) (*State, error) {
	o.SuccessorState = g.InitialState
	a, err := app.New(s, o)
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	out := &State{store: s, app: a}
	if s.Height() == 0 {
		if out.root, err = a.InitGenesis(g.Doc, g.Founders()); err != nil {
			return nil, errors.Join(err, out.Close())
		}
	}
	return out, nil
}

// Height returns the height of the last executed block.
func (s *State) Height() ledger.Height { return s.store.Height() }

// Run executes the next block. It fails if the block's AppHash is not the current state root.
func (s *State) Run(b *types.Block) error {
	if s.root != nil && string(b.AppHash) != string(s.root) {
		return fmt.Errorf("this release computes the state root %x after block %d, but the validators signed %X: "+
			"use the release that the validators run",
			s.root, b.Height-1, b.AppHash)
	}
	done, err := s.app.ReplayBlock(b)
	if err != nil {
		return err
	}
	s.root = done.AppHash
	return nil
}

// Last returns the last executed block with its results.
func (s *State) Last() ledger.ExecutedBlock {
	executed, _ := s.app.Executed(s.store.Height())
	return executed
}

// Close closes the application and the store.
func (s *State) Close() error {
	s.app.Close()
	return s.store.Close()
}
