package screen

import (
	"errors"
	"log/slog"
	"slices"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
)

func TestInvalidPendingEvidenceIsDeletedAtStartup(t *testing.T) {
	validator := types.NewValidator(ed25519.GenPrivKeyFromSecret(nil).PubKey(), 1)
	s := New(Options{
		Genesis: &types.GenesisDoc{ConsensusParams: types.DefaultConsensusParams()}, Log: slog.New(slog.DiscardHandler),
		Validators: func(height int64) (*types.ValidatorSet, error) {
			if height != 1 {
				return nil, errors.New("pruned")
			}
			return types.NewValidatorSet([]*types.Validator{validator}), nil
		},
	})
	against := func(address types.Address, height int64, second cmtproto.Vote) *cmtproto.Evidence {
		return &cmtproto.Evidence{Sum: &cmtproto.Evidence_DuplicateVoteEvidence{DuplicateVoteEvidence: &cmtproto.DuplicateVoteEvidence{
			VoteA: &cmtproto.Vote{Height: height, ValidatorAddress: address}, VoteB: &second,
		}}}
	}
	genuine := against(validator.Address, 1, cmtproto.Vote{})
	oversized := &cmtproto.Evidence{Sum: &cmtproto.Evidence_LightClientAttackEvidence{LightClientAttackEvidence: &cmtproto.LightClientAttackEvidence{
		ByzantineValidators: []*cmtproto.Validator{{Address: make([]byte, 1<<20)}},
	}}}
	db := cometdb.NewMemDB()
	for key, e := range map[string]*cmtproto.Evidence{
		"\x00committed": oversized, // kept, because only pending evidence is checked
		"\x01a padded":  against(validator.Address, 1, cmtproto.Vote{Extension: []byte{1}}),
		"\x01b index":   against(validator.Address, 1, cmtproto.Vote{ValidatorIndex: 1}),
		"\x01c large":   oversized,
		"\x01d1":        genuine, "\x01d2": genuine, "\x01d3": genuine, "\x01d4": genuine, "\x01d5": genuine,
		"\x01e pruned": against(types.Address{1}, 2, cmtproto.Vote{ValidatorIndex: 1}),
	} {
		value, err := e.Marshal()
		if err = errors.Join(err, db.Set([]byte(key), value)); err != nil {
			t.Fatal(err)
		}
	}
	for range 2 { // a second start changes nothing
		if _, err := s.EvidenceDB(db); err != nil {
			t.Fatal(err)
		}
		it, err := db.Iterator(nil, nil)
		if err != nil {
			t.Fatal(err)
		}
		var kept []string
		for ; it.Valid(); it.Next() {
			kept = append(kept, string(it.Key()))
		}
		it.Close()
		if want := []string{"\x00committed", "\x01d2", "\x01d3", "\x01d4", "\x01d5", "\x01e pruned"}; !slices.Equal(kept, want) {
			t.Fatalf("kept %q, want %q", kept, want)
		}
	}
}
