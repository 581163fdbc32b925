package backend

import (
	"errors"
	"fmt"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (b *Backend) Header(height ledger.Height) (*wire.BlockContents, error) {
	if height > b.Height() {
		return nil, nil
	}
	out := &wire.BlockContents{Votes: []wire.CommitVote{}, Events: []wire.Event{}, Transactions: []wire.BlockTransaction{}}
	if height == 0 {
		out.Block = wire.Block{Hash: b.Genesis.Hash, Time: uint64(b.Genesis.Time), Proposer: make(wire.Bytes, 20), Transactions: []crypto.Hash{}}
		out.Params = native.ParamsOf(b.Protocol, &b.Params)
		return out, nil
	}
	meta, err := b.meta(height)
	if err != nil {
		return nil, err
	}
	out.Block, out.Millis = BlockOf(meta), uint64(meta.Header.Time.UnixMilli()%1000)
	if height > 1 {
		var commit *types.Commit
		if commit, err = chaindb.LoadLastVotes(b.Blocks, meta); err != nil {
			return nil, b.checkRead(height, err)
		}
		out.Votes, err = b.votes(int64(height)-1, commit)
	}
	if err := b.checkRetained(height); err != nil {
		return nil, err
	}
	return out, err
}

// BlockOf converts a block's header, and leaves its transaction list empty.
func BlockOf(meta *types.BlockMeta) wire.Block {
	h := &meta.Header
	return wire.Block{
		Height: uint64(h.Height), Hash: hash32(meta.BlockID.Hash), ParentHash: hash32(h.LastBlockID.Hash), Time: uint64(h.Time.Unix()),
		Proposer: wire.Bytes(h.ProposerAddress), AppHash: hash32(h.AppHash), ResultsHash: hash32(h.LastResultsHash),
		SizeBytes: uint64(meta.BlockSize), Transactions: []crypto.Hash{},
	}
}

// votes returns each validator's vote in a commit, in validator set order.
func (b *Backend) votes(height int64, commit *types.Commit) ([]wire.CommitVote, error) {
	set, err := chaindb.LoadValidatorsFast(b.States, height)
	if err != nil {
		return nil, b.missing(ledger.Height(height), fmt.Errorf("read the validators of height %d: %w", height, err))
	}
	if commit == nil || len(commit.Signatures) != len(set.Validators) {
		return nil, b.fail(fmt.Errorf("the commit of block %d does not match its %d validators", height, len(set.Validators)))
	}
	return CommitVotes(commit, set), nil
}

// CommitVotes returns the vote of each validator in set, as recorded in commit.
func CommitVotes(commit *types.Commit, set *types.ValidatorSet) []wire.CommitVote {
	votes := make([]wire.CommitVote, len(set.Validators))
	for i, v := range set.Validators {
		votes[i] = wire.CommitVote{ConsensusAddress: wire.Bytes(v.Address), Power: uint64(v.VotingPower), Vote: voteNames[commit.Signatures[i].BlockIDFlag]}
	}
	return votes
}

// voteNames maps each vote flag that a valid commit can contain to its name in the API.
var voteNames = map[types.BlockIDFlag]string{types.BlockIDFlagCommit: "signed", types.BlockIDFlagNil: "nil", types.BlockIDFlagAbsent: "missing"}

func (b *Backend) SignedBlock(height ledger.Height) (*wire.SignedBlock, error) {
	if height == 0 || height > b.Height() {
		return nil, nil
	}
	if _, err := b.fitBlock(height); err != nil {
		return nil, err
	}
	_, block, err := b.load(height)
	if err != nil {
		return nil, err
	}
	commit := chaindb.LoadCommit(b.Blocks, int64(height))
	set, err := chaindb.LoadValidatorsFast(b.States, int64(height))
	if gone := b.checkRetained(height); gone != nil {
		return nil, gone
	}
	if err == nil && commit == nil {
		err = fmt.Errorf("the commit is %w", chaindb.ErrMissing)
	}
	if err != nil {
		return nil, b.fail(fmt.Errorf("read the votes for block %d: %w", height, err))
	}
	out := &wire.SignedBlock{Height: uint64(height)}
	message, err1 := block.ToProto()
	voters, err2 := set.ToProto()
	if err := errors.Join(err1, err2); err != nil {
		return nil, fmt.Errorf("encode block %d: %w", height, err)
	}
	for into, message := range map[*wire.Bytes]interface{ Marshal() ([]byte, error) }{
		&out.Block:      message,
		&out.Commit:     commit.ToProto(),
		&out.Validators: voters,
	} {
		if *into, err = message.Marshal(); err != nil {
			return nil, fmt.Errorf("encode block %d: %w", height, err)
		}
	}
	return out, nil
}

func (b *Backend) Prove(key []byte) (*wire.StateProof, error) {
	height := b.Height()
	if height < 2 {
		return nil, native.ErrCatchingUp
	}
	height--
	value, proof, err := b.Store.Prove(height, key)
	if errors.Is(err, store.ErrNotProvable) || errors.Is(err, store.ErrUnknownHeight) {
		return nil, native.ErrCatchingUp
	}
	if err != nil {
		return nil, err
	}
	data, err := proof.Marshal()
	if err != nil {
		return nil, fmt.Errorf("encode a proof: %w", err)
	}
	return &wire.StateProof{Height: uint64(height), Key: key, Value: nonNil(value), Proof: data}, nil
}
