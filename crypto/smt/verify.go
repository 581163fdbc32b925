package smt

import (
	"bytes"
	"crypto/sha256"
	"fmt"

	ics23 "github.com/cosmos/ics23/go"
)

// Verify checks a proof against root. The proof must show that key has the given value
// or, if value is nil, that key is absent. Any error wraps ErrProof and describes the
// problem.
//
// The proof may be untrusted. Before passing it to the ics23 verifier, Verify requires the canonical form that
// Prove produces. The proof must be a single, complete proof of the requested kind for this key. Its leaf and
// inner operations must match ics23.SmtSpec exactly. There may be at most 256 inner operations, and their turns
// must follow the key's path. Verify does not modify proof.
func Verify(root [32]byte, key, value []byte, proof *ics23.CommitmentProof) (err error) {
	// ics23 panics with an out-of-range index if the paths of two neighbours never diverge. Such paths can
	// share a root only through a SHA-256 collision, but the proof is untrusted, so guard against any panic.
	defer func() {
		if r := recover(); r != nil {
			err = fmt.Errorf("%w: %v", ErrProof, r)
		}
	}()
	switch {
	case len(key) == 0 || len(key) > MaxKeyLength:
		return fmt.Errorf("%w: %w", ErrProof, checkKey(key))
	case proof == nil:
		return fmt.Errorf("%w: no proof", ErrProof)
	case value == nil:
		err = verifyAbsent(root, key, proof)
	case len(value) == 0:
		err = ErrEmptyValue
	default:
		err = verifyPresent(root, key, value, proof)
	}
	if err != nil {
		return fmt.Errorf("%w: key %x: %w", ErrProof, key, err)
	}
	return nil
}

func verifyPresent(root hash, key, value []byte, proof *ics23.CommitmentProof) error {
	p, ok := proof.Proof.(*ics23.CommitmentProof_Exist)
	if !ok || p == nil {
		return fmt.Errorf("not a proof of existence")
	}
	exist, err := cleanExistence(p.Exist)
	if err != nil {
		return err
	}
	if !bytes.Equal(exist.Key, key) {
		return fmt.Errorf("proof is for key %x", exist.Key)
	}
	if !bytes.Equal(exist.Value, value) {
		return fmt.Errorf("proof is for another value")
	}
	return exist.Verify(ics23.SmtSpec, root[:], key, value)
}

func verifyAbsent(root hash, key []byte, proof *ics23.CommitmentProof) error {
	p, ok := proof.Proof.(*ics23.CommitmentProof_Nonexist)
	if !ok || p == nil || p.Nonexist == nil {
		return fmt.Errorf("not a proof of non-existence")
	}
	if !bytes.Equal(p.Nonexist.Key, key) {
		return fmt.Errorf("proof is for key %x", p.Nonexist.Key)
	}
	clean := &ics23.NonExistenceProof{Key: key}
	var err error
	if p.Nonexist.Left != nil {
		if clean.Left, err = cleanExistence(p.Nonexist.Left); err != nil {
			return fmt.Errorf("left neighbour: %w", err)
		}
	}
	if p.Nonexist.Right != nil {
		if clean.Right, err = cleanExistence(p.Nonexist.Right); err != nil {
			return fmt.Errorf("right neighbour: %w", err)
		}
	}
	return clean.Verify(ics23.SmtSpec, root[:], key)
}

// cleanExistence validates the form of a proof and returns a copy for ics23, which
// appends to its input slices and could overwrite their backing arrays.
func cleanExistence(p *ics23.ExistenceProof) (*ics23.ExistenceProof, error) {
	if p == nil {
		return nil, fmt.Errorf("no existence proof")
	}
	if err := checkKey(p.Key); err != nil {
		return nil, err
	}
	if len(p.Value) == 0 {
		return nil, ErrEmptyValue
	}
	if err := checkLeafOp(p.Leaf); err != nil {
		return nil, err
	}
	if len(p.Path) > pathBits {
		return nil, fmt.Errorf("path of %d operations", len(p.Path))
	}
	clean := &ics23.ExistenceProof{Key: p.Key, Value: p.Value, Leaf: leafOp()}
	path := hash(sha256.Sum256(p.Key))
	for i, op := range p.Path {
		turn, err := checkInnerOp(op)
		if err != nil {
			return nil, fmt.Errorf("operation %d: %w", i, err)
		}
		if turn != bit(&path, len(p.Path)-1-i) {
			return nil, fmt.Errorf("operation %d: direction does not match the key's path", i)
		}
		clean.Path = append(clean.Path, &ics23.InnerOp{
			Hash: op.Hash, Prefix: bytes.Clone(op.Prefix)[:len(op.Prefix):len(op.Prefix)], Suffix: op.Suffix,
		})
	}
	return clean, nil
}

func checkLeafOp(op *ics23.LeafOp) error {
	want := leafOp()
	switch {
	case op == nil:
		return fmt.Errorf("no leaf operation")
	case op.Hash != want.Hash, op.PrehashKey != want.PrehashKey,
		op.PrehashValue != want.PrehashValue, op.Length != want.Length,
		!bytes.Equal(op.Prefix, want.Prefix):
		return fmt.Errorf("leaf operation does not match the tree's specification")
	}
	return nil
}

// checkInnerOp returns the turn that op represents: 0 if the child is on the left and
// the suffix contains its sibling, and 1 otherwise.
func checkInnerOp(op *ics23.InnerOp) (turn byte, err error) {
	switch {
	case op == nil:
		return 0, fmt.Errorf("missing")
	case op.Hash != ics23.HashOp_SHA256:
		return 0, fmt.Errorf("hash is not SHA-256")
	case len(op.Prefix) == 0 || op.Prefix[0] != innerTag:
		return 0, fmt.Errorf("invalid inner node prefix")
	case len(op.Prefix) == 1 && len(op.Suffix) == len(hash{}):
		return 0, nil
	case len(op.Prefix) == 1+len(hash{}) && len(op.Suffix) == 0:
		return 1, nil
	}
	return 0, fmt.Errorf("prefix of %d and suffix of %d bytes do not match the tree's specification", len(op.Prefix), len(op.Suffix))
}
