package comet

import (
	"time"

	"github.com/cometbft/cometbft/p2p"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/comet/screen"
)

// newScreen returns the checks of peers' messages. They first read the state database when CometBFT opens its
// evidence database, which it opens last.
func newScreen(o Options) *screen.Screen {
	return screen.New(screen.Options{
		Genesis: o.Genesis, MaxBlockBytes: o.App.MaxBlockBytes, Log: o.Log.Log, Registry: o.Registry,
		Validators: func(height int64) (*types.ValidatorSet, error) {
			return chaindb.LoadValidatorsFast(sm.NewStore(o.Databases.Opened(chaindb.StateDB), sm.StoreOptions{}), height)
		},
		MedianTime: func(commit *types.Commit, signers *types.ValidatorSet) (time.Time, error) {
			return medianTime(o.App, commit, signers)
		},
		Punished: func(validator types.Address, offence int64) bool {
			punished, _ := o.App.Punished(validator, ledger.Height(offence)) // if the state cannot be read, keep the evidence
			return punished
		},
		Member: func(validator types.Address, node p2p.ID) string { return MemberName(o.App, validator, node) },
	})
}

// installScreen connects the checks to consensus, and wraps the reactor for evidence.
func (e *Engine) installScreen() {
	e.screen.Attach(&e.Consensus.RoundState, e.Consensus.GetRoundState)
	e.screen.AttachEvidence(e.node.EvidencePool(), e.Chain.BlockStore)
	evidence, _ := e.Switch().Reactor(EvidenceReactor)
	e.SetReactor(EvidenceReactor, e.screen.Evidence(evidence))
}
