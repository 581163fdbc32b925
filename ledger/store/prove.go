package store

import (
	"errors"
	"fmt"

	ics23 "github.com/cosmos/ics23/go"

	"github.com/tallystick/tallystick/crypto/smt"
	"github.com/tallystick/tallystick/ledger"
)

// Prove returns the value of key at height h with a proof of it, or a nil value with a proof of its absence.
// Either proof can be checked against RootAt(h) with smt.Verify, or with any ics23 library using SmtSpec.
//
// Options determine which heights are provable. Heights before the one at which the store was opened are never
// provable. Prove returns ErrNotProvable for a height that is readable but not provable, ErrUnknownHeight for
// an unreadable height, and smt.ErrEmptyTree for an empty state, whose root is 32 zero bytes.
func (s *Store) Prove(h ledger.Height, key []byte) (value []byte, proof *ics23.CommitmentProof, err error) {
	v, err := s.At(h)
	if err != nil {
		return nil, nil, err
	}
	if value, err = v.Get(key); err != nil {
		return nil, nil, err
	}
	proof, err = s.tree.Prove(uint64(h), key, v.Get)
	if errors.Is(err, smt.ErrUnknownVersion) {
		versions := s.tree.Versions()
		return nil, nil, fmt.Errorf("store %s: height %d: %w: oldest is %d, newest is %d", s.dir, h, ErrNotProvable, versions[0], versions[len(versions)-1])
	}
	if err != nil {
		return nil, nil, fmt.Errorf("store %s: height %d: %w", s.dir, h, err)
	}
	return value, proof, nil
}
