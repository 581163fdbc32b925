package monitor

import (
	"context"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/monitor/liveness"
	"github.com/tallystick/tallystick/rpc/wire"
)

// WatchSigning tracks the validators' votes and this node's key, until ctx ends.
func (m *Monitor) WatchSigning(ctx context.Context) {
	logged := false
	for ok := true; ok; ok = awake.Sleep(ctx, checkInterval) {
		catchingUp := m.Sync.CatchingUp()
		if err := m.observeSigning(catchingUp); err != nil {
			m.Data.Log.Warn("cannot check which validators are signing", "err", err)
		}
		why := m.keyRotated().String()
		if why != "" && !logged && !catchingUp {
			m.Data.Log.Error("this validator is not voting", "reason", why)
		}
		logged = why != "" && (logged || !catchingUp)
	}
}

// observeSigning updates the monitor from the latest committed block.
func (m *Monitor) observeSigning(catchingUp bool) error {
	height := m.Data.Ledger.Height()
	if height == 0 {
		return nil
	}
	members, err := m.validatorNames(height + 1)
	if err != nil {
		return err
	}
	if catchingUp {
		m.signing.Pause()
	} else {
		m.signing.Observe(m.Engine.Chain, int64(height)-1, members) // a block's commit is in the next block
	}
	state, err := m.Data.Ledger.At(height)
	if err != nil {
		return err
	}
	own := m.Engine.PubKey.Address()
	rotated, err := liveness.FindRotatedKey(state, ledger.ConsensusAddress(own))
	if err != nil {
		return err
	}
	// Do not report a key rotation while the old key still votes, which it does for one more block. Also do
	// not report the rotation if another node votes with the new key, because this node is then a replica.
	if _, votes := members[string(own)]; votes || rotated != nil && m.signing.Active(rotated.Current[:]) {
		rotated = nil
	}
	m.rotated.Store(rotated)
	return nil
}

// validatorNames maps the addresses of a height's validators to their members' names.
func (m *Monitor) validatorNames(height ledger.Height) (map[string]string, error) {
	set, err := chaindb.LoadValidatorsFast(m.Engine.Chain.States, int64(height))
	if err != nil {
		return nil, err
	}
	voters, err := m.App.Voters()
	if err != nil {
		return nil, err
	}
	names := make(map[string]string, set.Size())
	for _, v := range set.Validators {
		names[string(v.Address)] = ""
	}
	for _, voter := range voters {
		if address := voter.Key.Address(); set.HasAddress(address[:]) {
			names[string(address[:])] = voter.Name
		}
	}
	return names, nil
}

// keyRotated explains that this validator cannot vote because its key was rotated, or returns nil.
func (m *Monitor) keyRotated() wire.Causes {
	rotated := m.rotated.Load()
	if rotated == nil {
		return nil
	}
	return wire.Causes{{Name: wire.CauseKeyRotated, Message: rotated.Problem(), Hint: liveness.RotatedKeyRemedy(m.Data.Config.Signer.Listen != "")}}
}
