package audit

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// FaultyBlock is a committed block that validators should have rejected, in a chain that is valid nevertheless.
type FaultyBlock struct {
	Height ledger.Height `json:"height"`
	Flaw   archive.Flaw  `json:"flaw"`
	Round  int32         `json:"round"` // in which the block was committed
	// Proposers are the distinct proposers of rounds 0 to Round. One of them is the author, and the others may be
	// honest: validators repeat and vote for blocks from earlier rounds. The address in the block's header does not
	// identify the author, who can reuse another validator's header. If the flaw is in the evidence, the author may be
	// honest too.
	Proposers []Proposer `json:"proposers"`
}

// Proposer identifies a validator.
type Proposer struct {
	ConsensusAddress string         `json:"consensusAddress"` // hexadecimal, with 0x
	Member           crypto.Address `json:"member,omitzero"`  // zero if no member has the key
}

func (p Proposer) String() string {
	if p.Member == (crypto.Address{}) {
		return "validator " + p.ConsensusAddress
	}
	return fmt.Sprintf("validator %s (member %s)", p.ConsensusAddress, p.Member)
}

// reportFlaw adds b to the report if it has a flaw. Call it after b is executed, because the store has no members
// before block 1, and before the chain's state advances.
func (a *auditor) reportFlaw(b *readBlock) error {
	if b.flaw == "" {
		return nil
	}
	f := FaultyBlock{Height: ledger.Height(b.Height), Flaw: b.flaw, Round: b.signed.Commit.Round}
	set := a.chain.state.Validators.Copy()
	for range f.Round + 1 {
		address := set.GetProposer().Address
		member, err := a.store.Latest().Get(ledger.KeyKeyOwner(ledger.ConsensusAddress(address)))
		if err != nil {
			return fmt.Errorf("find the proposer of block %d: %w", b.Height, err)
		}
		p := Proposer{ConsensusAddress: fmt.Sprintf("0x%x", address.Bytes())}
		copy(p.Member[:], member)
		if !slices.Contains(f.Proposers, p) {
			f.Proposers = append(f.Proposers, p)
		}
		set.IncrementProposerPriority(1)
	}
	a.report.FaultyBlocks = append(a.report.FaultyBlocks, f)
	return nil
}

// checkCorrected uses the next block to check that a commit that needed correction was not altered by the source. If archives end
// with such a commit, it is accepted: its votes are valid, and the next block may no longer exist.
func (a *auditor) checkCorrected(ctx context.Context, b *readBlock) error {
	if !b.signed.Corrected {
		return nil
	}
	const wrong = "the commit has valid signatures but a wrong round, height or block ID"
	next := ledger.Height(b.Height) + 1
	if archives, is := a.Source.(Archives); is && len(archives.containing(next)) == 0 && b.MayPrecedeFlaw() {
		return nil
	}
	if next > a.To {
		return differs(b.Height, Votes, "%s: include block %d in the audit to determine whether that block is faulty or this copy was altered", wrong, next)
	}
	return a.Source.Blocks(ctx, next, next, func(child *archive.Block) error {
		signed, err := child.VerifyCommit(a.chain.state.ChainID, a.chain.state.NextValidators)
		if err != nil || child.Refutes(signed, b.Commit) {
			return differs(b.Height, Votes, "%s, and block %d does not prove that the validators committed it in that form", wrong, next)
		}
		return nil
	})
}
