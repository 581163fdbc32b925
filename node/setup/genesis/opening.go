package genesis

import (
	"fmt"
	"sync"

	"github.com/tallystick/tallystick/ledger"
)

// opening caches a successor's initial state and events. They are loaded only when needed, because they take about
// 250 MB per million accounts.
type opening struct {
	mu     sync.Mutex
	state  *ledger.GenesisState // guarded by mu
	events ledger.EventList     // guarded by mu
}

// InitialState returns the state at height 0. For a successor, the first call reads and verifies the state file.
// The caller must not modify the result.
func (g *Document) InitialState() (*ledger.GenesisState, error) {
	if g.Ledger.Predecessor == nil {
		return g.Ledger.Build()
	}
	g.opening.mu.Lock()
	defer g.opening.mu.Unlock()
	if g.opening.state != nil {
		return g.opening.state, nil
	}
	old, err := g.readStateFile()
	if err != nil {
		return nil, err
	}
	g.opening.state, err = g.Ledger.BuildFrom(old)
	return g.opening.state, err
}

// OpeningEvents returns the events of height 0. A successor can have millions. The first call loads its initial state.
func (g *Document) OpeningEvents() (ledger.EventList, error) {
	if g.Ledger.Predecessor == nil {
		return ledger.EventSlice(g.Events), nil
	}
	state, err := g.InitialState()
	if err != nil {
		return nil, err
	}
	g.opening.mu.Lock()
	defer g.opening.mu.Unlock()
	if g.opening.events == nil {
		if g.opening.events, err = ledger.NewOpeningEvents(state.Changes); err != nil {
			return nil, fmt.Errorf("the predecessor's state: %w", err)
		}
	}
	return g.opening.events, nil
}

// ReleaseOpening frees the memory that InitialState and OpeningEvents have cached. A later call loads the state again.
func (g *Document) ReleaseOpening() {
	g.opening.mu.Lock()
	defer g.opening.mu.Unlock()
	g.opening.state, g.opening.events = nil, nil
}

// buildOrValidate checks app_state, and sets the fields of the document that are derived from it.
func (g *Document) buildOrValidate() (err error) {
	p := g.Ledger.Predecessor
	if p == nil {
		built, err := g.Ledger.Build()
		if err == nil {
			g.Network = built.Network
			g.Params = built.Params
			g.Events = built.Events
		}
		return err
	}
	if g.Network, g.Params, err = g.Ledger.Validate(); err != nil {
		return err
	}
	if g.Doc.GenesisTime.Unix() != int64(p.BlockTime)+int64(p.Outage) {
		return fmt.Errorf("genesis_time: must be app_state.predecessor.outage seconds after the predecessor's last block")
	}
	return nil
}
