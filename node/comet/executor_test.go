package comet

import (
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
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
