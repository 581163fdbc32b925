package comet

import (
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	cometconfig "github.com/cometbft/cometbft/config"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// Each rotation of the proposer changes the priorities, so equal priorities show that none was computed.
func TestLoadingValidatorsComputesNoRotationsAtAnyHeight(t *testing.T) {
	set, _ := types.RandValidatorSet(4, 10)
	store := sm.NewStore(cometdb.NewMemDB(), sm.StoreOptions{})
	state := sm.State{InitialHeight: 1, Validators: set, NextValidators: set, LastValidators: set, LastHeightValidatorsChanged: 1}
	for _, state.LastBlockHeight = range []int64{0, 95_000} {
		if err := store.Save(state); err != nil {
			t.Fatal(err)
		}
	}
	for name, load := range map[string]func(int64) (*types.ValidatorSet, error){
		"CometBFT": store.LoadValidators, "executor": withoutPriorities{store}.LoadValidators, "chain": chaindb.Chain{States: store}.LoadValidators,
	} {
		loaded, err := load(95_002)
		if err != nil {
			t.Fatal(err)
		}
		if rotated := loaded.Validators[0].ProposerPriority != set.Validators[0].ProposerPriority; rotated != (name == "CometBFT") {
			t.Errorf("%s: rotated = %t", name, rotated)
		}
	}
}

// countedEvents counts the transactions that are published.
type countedEvents struct {
	types.NopEventBus
	txs int
}

func (c *countedEvents) PublishEventTx(types.EventDataTx) error {
	c.txs++
	return nil
}

// The executor is created while New has replaced the RPC address with the release's announcement.
func TestTransactionsArePublishedOnlyForCometBFTsRPCServer(t *testing.T) {
	for address, want := range map[string]int{"": 0, "tcp://127.0.0.1:26657": 1} {
		bus, rpc := &countedEvents{}, &cometconfig.RPCConfig{ListenAddress: "announcement"}
		events := blockEvents{bus, rpc}
		rpc.ListenAddress = address
		if err := events.PublishEventTx(types.EventDataTx{}); err != nil || bus.txs != want {
			t.Errorf("address %q: %d transactions were published, want %d; error %v", address, bus.txs, want, err)
		}
	}
}
