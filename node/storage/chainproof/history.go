package chainproof

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// History is the part of a verified proof that can be compared with another proof of the same network.
type History struct {
	Blocks map[int64]crypto.Hash // the known block hashes, by height
	Sets   []SetSpan             // in ascending order; never empty
}

// SetSpan is a validator set, which is active from the end of the previous span.
type SetSpan struct {
	Hash crypto.Hash
	Last int64 // the last height at which the set is known to be active
}

// History summarises a verified proof.
func (p *Proof) History() *History {
	h := &History{Blocks: map[int64]crypto.Hash{}}
	for _, signed := range p.Signed {
		h.Blocks[signed.Height] = crypto.Hash(signed.Hash())
		h.Sets = append(h.Sets, SetSpan{crypto.Hash(signed.ValidatorsHash), signed.Height})
	}
	for _, header := range p.Headers {
		h.Blocks[header.Height] = crypto.Hash(header.Hash())
	}
	return h
}

// Conflicts reports whether two proofs contradict each other. A false result does not prove that they belong to one chain,
// because they may have no block in common.
//
// Validator sets are compared only at the end of the shorter proof. If a set returns after a period, such as a suspension,
// anyone can omit that period from a genuine proof, and must not be able to cause a conflict that way.
func (h *History) Conflicts(other *History) bool {
	for height, hash := range h.Blocks {
		if theirs, known := other.Blocks[height]; known && theirs != hash {
			return true
		}
	}
	end := min(h.end(), other.end())
	return h.Blocks[end] != other.Blocks[end] && h.setAt(end) != other.setAt(end)
}

// ValidatorsChangeAfter reports whether the proof shows that a later block has other validators than the block at height.
func (h *History) ValidatorsChangeAfter(height int64) bool {
	return slices.ContainsFunc(h.Sets, func(s SetSpan) bool { return s.Last >= height && s.Hash != h.Sets[len(h.Sets)-1].Hash })
}

func (h *History) end() int64 { return h.Sets[len(h.Sets)-1].Last }

func (h *History) setAt(height int64) crypto.Hash {
	return h.Sets[slices.IndexFunc(h.Sets, func(s SetSpan) bool { return s.Last >= height })].Hash
}
