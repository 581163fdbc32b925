package successor

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"

	"github.com/cometbft/cometbft/libs/protoio"
	"github.com/cometbft/cometbft/privval"
	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/wal"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// LaterBlock is a block after the exported one for which a source has precommits. Validators that are gone may have
// committed it. Its transactions are not part of the successor's state.
type LaterBlock struct {
	Height ledger.Height `json:"height"`
	Round  int32         `json:"round"`
	Hash   crypto.Hash   `json:"hash"`
	// Validators are the consensus addresses that are known to have precommitted the block.
	Validators []string `json:"validators"`
	Power      int64    `json:"power"` // of those validators
	TotalPower int64    `json:"totalPower"`
	// Decided reports whether more than two thirds of the power precommitted the block, which commits it.
	Decided bool `json:"decided"`
	// Transactions are the hashes of the block's transactions. The list is null if no source has the whole block.
	Transactions []crypto.Hash `json:"transactions"`

	parts types.PartSetHeader
}

// consensusMessages are the precommits and block parts that the sources have for heights after the exported one.
// They are not verified yet.
type consensusMessages struct {
	after      int64
	precommits []*cmtproto.Vote
	parts      []*cmtcons.BlockPart
}

func (m *consensusMessages) add(record *cmtcons.WALMessage) {
	message := record.GetMsgInfo().GetMsg()
	if vote := message.GetVote().GetVote(); vote.GetHeight() > m.after && vote.Type == cmtproto.PrecommitType {
		m.precommits = append(m.precommits, vote)
	}
	if part := message.GetBlockPart(); part.GetHeight() > m.after {
		m.parts = append(m.parts, part)
	}
}

// addSigned adds the vote in a last-sign state, if it is a precommit for a later block. The state does not name its
// key, so the vote is added for every validator, and tally keeps the copy whose signature is valid.
func (m *consensusMessages) addSigned(last *privval.FilePVLastSignState, validators *types.ValidatorSet) {
	var v cmtproto.CanonicalVote
	if protoio.UnmarshalDelimited(last.SignBytes, &v) != nil || v.Type != cmtproto.PrecommitType || v.Height <= m.after || v.BlockID == nil {
		return
	}
	id := cmtproto.BlockID{Hash: v.BlockID.Hash, PartSetHeader: cmtproto.PartSetHeader(v.BlockID.PartSetHeader)}
	for _, validator := range validators.Validators {
		m.precommits = append(m.precommits, &cmtproto.Vote{
			Type: v.Type, Height: v.Height, Round: last.Round, BlockID: id, Timestamp: v.Timestamp,
			ValidatorAddress: validator.Address, Signature: last.Signature,
		})
	}
}

// laterBlocks reads the consensus WALs and last-sign states of the sources, and sets their HasVotes and SignedAt
// fields. The `state` argument is CometBFT's state after the exported block.
func laterBlocks(sources []*Source, state sm.State) ([]*LaterBlock, error) {
	messages := consensusMessages{after: state.LastBlockHeight}
	for _, s := range sources {
		files, err := wal.Files(nodehome.Dir(s.Path).ConsensusLogFile())
		if err != nil {
			return nil, fmt.Errorf("read the consensus WAL: %w", err)
		}
		last, _, err := lastsign.Read(nodehome.Dir(s.Path).ValidatorStateFile()) // a lost state is empty
		if err != nil {
			return nil, err
		}
		s.SignedAt = signedLater(signer.RecordHRS(&last), messages.after)
		messages.addSigned(&last, state.Validators)
		for _, file := range files {
			data, err := wal.ReadFile(file)
			if err != nil {
				return nil, fmt.Errorf("read the consensus WAL: %w", err)
			}
			s.HasVotes = s.HasVotes || len(data) > 0
			wal.EachIntact(data, messages.add)
		}
	}
	blocks := messages.tally(state)
	for _, b := range blocks {
		slices.Sort(b.Validators)
		b.Transactions = messages.transactions(b)
	}
	slices.SortFunc(blocks, func(a, b *LaterBlock) int {
		return cmp.Or(cmp.Compare(a.Height, b.Height), cmp.Compare(a.Round, b.Round), bytes.Compare(a.Hash[:], b.Hash[:]))
	})
	return blocks, nil
}

// lastCommitted returns the highest block that the sources have, or that their votes show to be committed.
func lastCommitted(sources []*Source, later []*LaterBlock) (height ledger.Height) {
	for _, s := range sources {
		height = max(height, s.Height, max(s.SignedAt, 1)-1)
	}
	for _, b := range later {
		if height = max(height, b.Height-1); b.Decided {
			height = max(height, b.Height)
		}
	}
	return height
}

// signedLater returns the height in a node's last-sign state if it shows that a block after the exported one may have
// been committed, and otherwise 0. A vote shows that the previous height was committed.
func signedLater(last signer.HRS, exported int64) ledger.Height {
	if last.Height > exported+1 || last.Height > exported && last.Step == signer.StepPrecommit {
		return ledger.Height(last.Height)
	}
	return 0
}

// tally groups the valid precommits by block and round. The validators are known for the next two heights, and are
// assumed not to change after that.
func (m *consensusMessages) tally(state sm.State) []*LaterBlock {
	blocks := []*LaterBlock{}
	for _, message := range m.precommits {
		set := state.NextValidators
		if message.Height == m.after+1 {
			set = state.Validators
		}
		vote, err := types.VoteFromProto(message)
		if err != nil || !vote.BlockID.IsComplete() {
			continue
		}
		_, validator := set.GetByAddress(vote.ValidatorAddress)
		if validator == nil || vote.Verify(state.ChainID, validator.PubKey) != nil {
			continue
		}
		next := &LaterBlock{Height: ledger.Height(vote.Height), Round: vote.Round, Hash: crypto.Hash(vote.BlockID.Hash), TotalPower: set.TotalVotingPower(), parts: vote.BlockID.PartSetHeader}
		i := slices.IndexFunc(blocks, func(b *LaterBlock) bool {
			return b.Height == next.Height && b.Round == next.Round && b.Hash == next.Hash
		})
		if i < 0 {
			i, blocks = len(blocks), append(blocks, next)
		}
		if b, address := blocks[i], validator.Address.String(); !slices.Contains(b.Validators, address) {
			b.Validators, b.Power = append(b.Validators, address), b.Power+validator.VotingPower
			b.Decided = b.Power > b.TotalPower*2/3
		}
	}
	return blocks
}

// transactions reassembles a block from its parts, and returns its transactions' hashes, or nil if that fails.
func (m *consensusMessages) transactions(b *LaterBlock) []crypto.Hash {
	if b.parts.Total > types.MaxBlockPartsCount {
		return nil
	}
	set := types.NewPartSetFromHeader(b.parts)
	for _, message := range m.parts {
		if part, err := types.PartFromProto(&message.Part); err == nil {
			_, _ = set.AddPart(part) // rejects the parts of other blocks
		}
	}
	if !set.IsComplete() {
		return nil
	}
	var block cmtproto.Block
	if data, err := io.ReadAll(set.GetReader()); err != nil || block.Unmarshal(data) != nil {
		return nil
	}
	hashes := make([]crypto.Hash, len(block.Data.Txs))
	for i, raw := range block.Data.Txs {
		hashes[i] = crypto.Keccak256(raw)
	}
	return hashes
}
