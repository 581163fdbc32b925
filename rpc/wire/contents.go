package wire

import "github.com/tallystick/tallystick/crypto"

// BlockContents is the result of ledger_getBlockContents: a block with its transactions
// and events, or one page of them. Every page repeats the `block`, `millis`, `votes` and `params` fields.
type BlockContents struct {
	Block        Block              `json:"block"`        // without its transaction list; at height 0, only the hash and time are set
	Millis       uint64             `json:"millis"`       // the millisecond part of the block time; Block has whole seconds
	Votes        []CommitVote       `json:"votes"`        // votes for the previous block, in validator set order
	Params       *Params            `json:"params"`       // the genesis parameters; null above height 0
	Events       []Event            `json:"events"`       // block-level events; at height 0, the genesis events
	Transactions []BlockTransaction `json:"transactions"` // in order
	Next         *uint64            `json:"next"`         // start of the next page; null on the last page
}

// BlockTransaction is a transaction as included in its block, with its result.
type BlockTransaction struct {
	Raw      Bytes       `json:"raw"`
	Code     uint32      `json:"code"` // 0: applied
	BodyHash crypto.Hash `json:"bodyHash"`
	Events   []Event     `json:"events"`
}

// SignedBlock is the result of ledger_getSignedBlock: a block and its commit, as
// CometBFT protobuf messages. The Archives section of docs/reference/formats.md lists the
// messages.
type SignedBlock struct {
	Height     uint64  `json:"height"`
	Block      Bytes   `json:"block"`      // a Block, or one page of its bytes
	Commit     Bytes   `json:"commit"`     // a Commit, from the next block; for the latest block, the votes this node has seen
	Validators Bytes   `json:"validators"` // the ValidatorSet that could vote on the block
	Next       *uint64 `json:"next"`       // byte offset of the next page; null on the last page
}

// CommitVote is one validator's vote in a commit.
type CommitVote struct {
	ConsensusAddress Bytes  `json:"consensusAddress"` // 20 bytes
	Power            uint64 `json:"power"`
	Vote             string `json:"vote"` // "signed", "nil" (for no block) or "missing"
}

// StateProof is the result of ledger_getStateProof. Verify it with any ics23 library
// and its SmtSpec against the appHash of the block at height + 1.
type StateProof struct {
	Height uint64 `json:"height"` // height of the state
	Key    Bytes  `json:"key"`
	Value  Bytes  `json:"value"` // 0x if the key is absent
	Proof  Bytes  `json:"proof"` // an ics23.CommitmentProof in protobuf
}
