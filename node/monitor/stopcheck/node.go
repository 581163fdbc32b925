package stopcheck

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/monitor/syncstatus"
)

// Node has the components that the check reads.
type Node struct {
	App        *app.Application
	Ledger     *store.Store
	Engine     *comet.Engine
	Sync       *syncstatus.Tracker
	ClockAhead func() time.Duration // of the peers' clocks
	Problem    func() string        // why the components cannot be read, or ""; it must not block
	KeyChanged func() bool          // consensus has used another key than Engine.PubKey; it must not block
}

var errKeyChanged = errors.New("the signer's key has changed since this node started, so the node cannot recognise its own votes; " +
	"restart the node and ask again, but note that the chain halts during the restart if it needs this validator")

// Check returns the answer, with a reason unless it is Yes. It returns Unknown when ctx ends.
func (n Node) Check(ctx context.Context) (answer Answer, reason string) {
	defer chaindb.OnDatabaseFailure(func(err error) { answer, reason = Unknown, err.Error() })
	return run(ctx, n, n.Engine.PubKey.Address())
}

// view reads the validator sets last, so that they show the effect of a proposal that has just stopped waiting.
func (n Node) view() (view, error) {
	if problem := n.Problem(); problem != "" {
		return view{}, errors.New(problem)
	}
	// This covers every vote that is counted: those belong to the previous view's height, whose key consensus already had.
	if n.KeyChanged() {
		return view{}, errKeyChanged
	}
	v := view{status: n.Sync.Status(), round: n.Engine.Consensus.GetRoundState(), clockBehind: -n.ClockAhead()}
	if v.status.State != syncstatus.Current {
		return v, nil
	}
	if err := n.checkProposals(); err != nil {
		return v, err
	}
	// Powers move in every block until they reach their targets, so the next set shows an unfinished change.
	state, hash := n.Engine.Consensus.GetState(), v.round.Validators.Hash()
	v.changing = !bytes.Equal(hash, state.Validators.Hash()) || !bytes.Equal(hash, state.NextValidators.Hash())
	return v, nil
}

// checkProposals returns an error if a proposal that can change the voting powers has passed, but has not taken effect.
func (n Node) checkProposals() error {
	height := n.Ledger.Height()
	if height == 0 {
		return nil
	}
	state, err := n.Ledger.At(height)
	if err != nil {
		return err
	}
	open, err := ledger.ReadOpenProposals(state)
	if err != nil {
		return err
	}
	for _, id := range open {
		p, _, err := ledger.ReadProposal(state, id)
		if err != nil {
			return err
		}
		if p.Status == ledger.ProposalWaiting && slices.ContainsFunc(p.Actions, changesPowers) {
			return fmt.Errorf("proposal %d has passed, and can change the voting powers at %s", id, time.Unix(int64(p.Due), 0).UTC().Format(time.RFC3339))
		}
	}
	return nil
}

func changesPowers(a ledger.Action) bool {
	switch a.(type) {
	case *ledger.AdmitMemberAction, *ledger.SuspendMemberAction, *ledger.ReinstateMemberAction, *ledger.RemoveMemberAction,
		*ledger.SetRolesAction, *ledger.SetPowerAction:
		return true
	}
	return false
}

func (n Node) block(height int64) (*types.BlockMeta, *types.Commit) {
	return n.Engine.Chain.LoadBlockMeta(height), n.Engine.Chain.LoadSeenCommit(height)
}

func (n Node) name(validator types.Address) string { return comet.MemberName(n.App, validator, "") }
