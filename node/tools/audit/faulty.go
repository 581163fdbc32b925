package audit

import (
	"context"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// FaultyBlock is a committed block with a flaw that does not affect the ledger.
type FaultyBlock struct {
	Height ledger.Height `json:"height"`
	Flaw   archive.Flaw  `json:"flaw"`
	Round  int32         `json:"round"` // in which the block was committed
	// Proposer is that round's proposer. The address in the block's header does not identify the author, who can
	// reuse another validator's header.
	Proposer Proposer `json:"proposer"`
	// EarlierProposers are the other validators that may be the author, because an honest proposer repeats a
	// block that had enough prevotes in an earlier round.
	EarlierProposers []Proposer `json:"earlierProposers,omitempty"`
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
	for round := range f.Round + 1 {
		address := set.GetProposer().Address
		member, err := a.store.Latest().Get(ledger.KeyKeyOwner(ledger.ConsensusAddress(address)))
		if err != nil {
			return fmt.Errorf("find the proposer of block %d: %w", b.Height, err)
		}
		f.Proposer = Proposer{ConsensusAddress: fmt.Sprintf("0x%x", address.Bytes())}
		copy(f.Proposer.Member[:], member)
		possible := round > 0 || b.flaw != archive.WrongLastCommit // validators always check the last commit in round 0
		if possible && !slices.Contains(f.EarlierProposers, f.Proposer) {
			f.EarlierProposers = append(f.EarlierProposers, f.Proposer)
		}
		set.IncrementProposerPriority(1)
	}
	if f.EarlierProposers = slices.DeleteFunc(f.EarlierProposers, func(p Proposer) bool { return p == f.Proposer }); len(f.EarlierProposers) == 0 {
		f.EarlierProposers = nil
	}
	a.report.FaultyBlocks = append(a.report.FaultyBlocks, f)
	return nil
}

// checkCorrected checks that a commit that needed correction was not altered by the source: the next block must
// contain that commit, in the encoding that the validators signed.
func (a *auditor) checkCorrected(ctx context.Context, b *readBlock) error {
	if !b.signed.Corrected {
		return nil
	}
	const wrong = "the commit has valid signatures but a wrong round, height or block ID"
	next := ledger.Height(b.Height) + 1
	if next > a.To {
		return differs(b.Height, Votes, "%s: include block %d in the audit to determine whether that block is faulty or this copy was altered", wrong, next)
	}
	return a.Source.Blocks(ctx, next, next, func(child *archive.Block) error {
		signed, err := child.VerifyCommit(a.chain.state.ChainID, a.chain.state.NextValidators)
		if err != nil || signed.NonCanonical || !same(child.LastCommit.ToProto(), b.Commit.ToProto()) {
			return differs(b.Height, Votes, "%s, and block %d does not prove that the validators committed it in that form", wrong, next)
		}
		return nil
	})
}
