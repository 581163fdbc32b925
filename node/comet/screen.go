package comet

import (
	"cmp"
	"slices"
	"time"

	"github.com/cometbft/cometbft/p2p"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/comet/wal"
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
	e.Consensus.SetLogger(e.screen.Attach(&e.Consensus.RoundState, e.Consensus.GetRoundState, e.Consensus.Logger))
	e.screen.AttachEvidence(e.node.EvidencePool(), e.Chain.BlockStore)
	evidence, _ := e.Switch().Reactor(EvidenceReactor)
	e.SetReactor(EvidenceReactor, e.screen.Evidence(evidence))
}

// keepLocks gives the screen this node's precommits in the WAL, and the block of the latest.
func (e *Engine) keepLocks() error {
	head := e.Config.Consensus.WalFile()
	precommits, err := wal.Precommits(head, e.Chain.Height())
	if err != nil || len(precommits) == 0 {
		return err
	}
	latest := screen.Lock{Precommit: slices.MaxFunc(precommits, func(a, b *types.Vote) int {
		return cmp.Or(cmp.Compare(a.Height, b.Height), cmp.Compare(a.Round, b.Round))
	})}
	latest.Block, latest.Parts, err = wal.Block(head, latest.Precommit)
	// After a rollback, the block may be invalid. Consensus then stops in the replay, unless it is already locked.
	if b := latest.Block; b != nil && b.Height == e.Chain.Height()+1 && e.Executor().ValidateBlockSkipLastCommit(e.Consensus.GetState(), b) != nil {
		latest.Block = nil
	}
	e.screen.KeepLocks(precommits, latest)
	return err
}
