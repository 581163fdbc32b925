package doctor

import (
	cometstore "github.com/cometbft/cometbft/store"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/monitor/liveness"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

// storedChain is the chain state read from a stopped node's databases.
type storedChain struct {
	base        ledger.Height // of the first block
	height      ledger.Height // of the last block
	heightKnown bool
	lost        datadir.LostBlocks // includes what the node records at its next start
	protocol    uint64             // the active version; 0 if unknown
	nodes       []ledger.NodeID    // of the active members
	recoveries  []monitor.Recovery
	powers      []uint64             // of the validators; nil if unknown
	rotated     *liveness.RotatedKey // nil unless the node's key is known to have been replaced
}

// readStoredChain reads the databases of a stopped node. It ignores read errors, because other checks (stores,
// keys and genesis) report the cause.
func readStoredChain(home nodehome.Dir) (s storedChain) {
	var err error
	s.base, s.height, err = storedBlocks(home)
	s.heightKnown = err == nil
	if s.height > 0 {
		_ = datadir.ReadChain(home, func(chain chaindb.Chain) (err error) {
			defer pebbledb.Recover(&err, "read the last block")
			s.lost, err = datadir.FindLostBlocks(home, home, chain)
			return err
		})
	}
	_ = store.Inspect(home.LedgerDir(), func(state ledger.Reader) (err error) {
		if s.protocol, err = ledger.ReadProtocol(state); err != nil {
			return err
		}
		if s.recoveries, err = monitor.ReadRecoveries(state); err != nil {
			return err
		}
		if s.powers, err = votingPowers(home, state); err != nil {
			return err
		}
		if s.nodes, err = activeNodes(state); err != nil {
			return err
		}
		identity, err := nodehome.ReadIdentity(home)
		if err != nil {
			return err
		}
		var key ledger.ConsensusKey
		copy(key[:], identity.ConsensusKey)
		s.rotated, err = liveness.FindRotatedKey(state, key.Address())
		return err
	})
	return s
}

// storedBlocks returns the first and last heights of the block store, which are 0 if the store is missing.
func storedBlocks(home nodehome.Dir) (base, height ledger.Height, err error) {
	if !datadir.HasBlockStore(home) {
		return 0, 0, nil
	}
	err = pebbledb.Inspect(chaindb.BlockDB, home.DataDir(), func(db *pebbledb.DB) (err error) {
		defer pebbledb.Recover(&err, "read the height of the block store")
		state := cometstore.LoadBlockStoreState(chaindb.NewDB(chaindb.BlockDB, db))
		base, height = ledger.Height(state.Base), ledger.Height(state.Height)
		return nil
	})
	return base, height, err
}

// votingPowers returns the members' powers. On a network without members, it returns the genesis
// validators' powers.
func votingPowers(home nodehome.Dir, state ledger.Reader) (powers []uint64, err error) {
	members, err := ledger.ReadMembers(state)
	if err != nil {
		return nil, err
	}
	for _, address := range members {
		m, _, err := ledger.ReadMember(state, address)
		if err != nil {
			return nil, err
		}
		powers = append(powers, m.Power)
	}
	if len(members) > 0 {
		return powers, nil
	}
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return nil, err
	}
	for _, v := range g.Doc.Validators {
		powers = append(powers, uint64(v.Power))
	}
	return powers, nil
}
