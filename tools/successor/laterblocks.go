package successor

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"maps"
	"os"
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

	parts   types.PartSetHeader
	addedBy string // the validator whose limit the block counts against; see maxUnconfirmedBlocks
}

// hasPrecommitOf reports whether a validator's precommit is already counted. The block may be nil.
func (b *LaterBlock) hasPrecommitOf(address string) bool {
	return b != nil && slices.Contains(b.Validators, address)
}

// maxUnconfirmedBlocks limits the blocks that one validator adds to the report while at most a third of the power has
// precommitted them, because a faulty validator can sign any number. Its further precommits still count for the blocks
// that others add.
const maxUnconfirmedBlocks = 1024

type blockKey struct {
	height int64
	round  int32
	hash   crypto.Hash
}

// precommitTally groups the valid precommits after the exported block by block and round.
type precommitTally struct {
	state       sm.State
	blocks      map[blockKey]*LaterBlock
	unconfirmed map[string]int // by validator address
	skipped     bool           // a validator has exceeded maxUnconfirmedBlocks
}

// addSigned adds the vote in a last-sign state, if it is a precommit for a later block. The state does not name its
// key, so the vote is added for every validator, and add keeps the copy whose signature is valid.
func (t *precommitTally) addSigned(last *privval.FilePVLastSignState) {
	var v cmtproto.CanonicalVote
	if protoio.UnmarshalDelimited(last.SignBytes, &v) != nil {
		return
	}
	precommitsLaterBlock := v.Type == cmtproto.PrecommitType && v.Height > t.state.LastBlockHeight && v.BlockID != nil
	if !precommitsLaterBlock {
		return
	}
	id := cmtproto.BlockID{Hash: v.BlockID.Hash, PartSetHeader: cmtproto.PartSetHeader(v.BlockID.PartSetHeader)}
	for _, validator := range t.state.Validators.Validators {
		t.add(&cmtproto.Vote{
			Type: v.Type, Height: v.Height, Round: last.Round, BlockID: id, Timestamp: v.Timestamp,
			ValidatorAddress: validator.Address, Signature: last.Signature,
		})
	}
}

// laterBlocks reads the consensus WALs and last-sign states of the sources, and sets their HasVotes and SignedAt
// fields. The `state` argument is CometBFT's state after the exported block.
func laterBlocks(sources []*Source, state sm.State) ([]*LaterBlock, error) {
	t := precommitTally{state: state, blocks: map[blockKey]*LaterBlock{}, unconfirmed: map[string]int{}}
	files, err := t.read(sources)
	if err == nil && t.skipped { // another validator may have added the block of a skipped precommit
		files, err = t.read(sources)
	}
	if err != nil {
		return nil, err
	}
	blocks := slices.AppendSeq([]*LaterBlock{}, maps.Values(t.blocks))
	var headers []types.PartSetHeader
	for _, b := range blocks {
		slices.Sort(b.Validators)
		headers = append(headers, b.parts)
	}
	err = wal.EachBlock(files, headers, func(i int, parts *types.PartSet) { blocks[i].Transactions = transactions(parts) })
	if err != nil {
		return nil, fmt.Errorf("read the consensus WAL: %w", err)
	}
	slices.SortFunc(blocks, func(a, b *LaterBlock) int {
		return cmp.Or(cmp.Compare(a.Height, b.Height), cmp.Compare(a.Round, b.Round), bytes.Compare(a.Hash[:], b.Hash[:]))
	})
	return blocks, nil
}

// lastCommitted returns the highest block that the sources have, or that their votes or other stores show to be committed.
func lastCommitted(sources []*Source, later []*LaterBlock) (height ledger.Height) {
	for _, s := range sources {
		height = max(height, s.Height, s.LostUpTo, max(s.SignedAt, 1)-1)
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

// read adds the precommits of the sources, and returns the paths of their WAL files.
func (t *precommitTally) read(sources []*Source) (paths []string, err error) {
	for _, s := range sources {
		files, err := wal.Files(nodehome.Dir(s.Path).ConsensusLogFile())
		if err != nil {
			return nil, fmt.Errorf("read the consensus WAL: %w", err)
		}
		last, _, err := lastsign.Read(nodehome.Dir(s.Path).ValidatorStateFile()) // a lost state is empty
		if err != nil {
			return nil, err
		}
		s.SignedAt = signedLater(signer.RecordHRS(&last), t.state.LastBlockHeight)
		t.addSigned(&last)
		for _, file := range files {
			info, err := os.Stat(file)
			if err == nil {
				err = wal.Scan(file, t.addRecord, nil)
			}
			if err != nil {
				return nil, fmt.Errorf("read the consensus WAL: %w", err)
			}
			s.HasVotes = s.HasVotes || info.Size() > 0
		}
		paths = append(paths, files...)
	}
	return paths, nil
}

func (t *precommitTally) addRecord(record *cmtcons.WALMessage, _ bool) {
	message := record.GetMsgInfo().GetMsg()
	if vote := message.GetVote().GetVote(); vote.GetHeight() > t.state.LastBlockHeight && vote.Type == cmtproto.PrecommitType {
		t.add(vote)
	}
}

// add counts a precommit if it is valid. The validators are known for the next two heights, and are assumed not to
// change after that.
func (t *precommitTally) add(message *cmtproto.Vote) {
	set := t.state.NextValidators
	if message.Height == t.state.LastBlockHeight+1 {
		set = t.state.Validators
	}
	vote, err := types.VoteFromProto(message)
	if err != nil || !vote.BlockID.IsComplete() {
		return
	}
	key, address := blockKey{vote.Height, vote.Round, crypto.Hash(vote.BlockID.Hash)}, vote.ValidatorAddress.String()
	b := t.blocks[key]
	if b == nil && t.unconfirmed[address] >= maxUnconfirmedBlocks {
		t.skipped = true
		return
	}
	_, validator := set.GetByAddress(vote.ValidatorAddress)
	if validator == nil || b.hasPrecommitOf(address) || vote.Verify(t.state.ChainID, validator.PubKey) != nil {
		return
	}
	if b == nil {
		b = &LaterBlock{
			Height:     ledger.Height(key.height),
			Round:      key.round,
			Hash:       key.hash,
			TotalPower: set.TotalVotingPower(),
			parts:      vote.BlockID.PartSetHeader,
			addedBy:    address,
		}
		t.blocks[key] = b
		t.unconfirmed[address]++
	}
	b.Validators, b.Power = append(b.Validators, address), b.Power+validator.VotingPower
	b.Decided = b.Power > b.TotalPower*2/3
	if b.addedBy != "" && b.Power > b.TotalPower/3 {
		t.unconfirmed[b.addedBy]--
		b.addedBy = ""
	}
}

// transactions returns the hashes of the transactions in a complete block, or nil if the block cannot be decoded.
func transactions(set *types.PartSet) []crypto.Hash {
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
