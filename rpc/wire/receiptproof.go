package wire

import "github.com/tallystick/tallystick/crypto"

// ReceiptProofFormat identifies the format of a ReceiptProof. A different proof scheme
// would use a different identifier.
const ReceiptProofFormat = "tallystick-receipt-proof-1"

// Values of MerkleStep.Side.
const (
	SideLeft  = "left"
	SideRight = "right"
)

// ReceiptProof is the result of ledger_getReceiptProof, and the file that the explorer
// offers for download. It contains a transaction's result and everything needed to verify that result, given
// only the network's validator set. docs/reference/formats.md specifies the verification, and package client/proof
// implements it.
//
// Every field is bound by the signatures on NextHeader, so a change to any of them is
// detected.
type ReceiptProof struct {
	Format   string        `json:"format"` // ReceiptProofFormat
	Hash     crypto.Hash   `json:"hash"`   // the transaction hash
	Raw      Bytes         `json:"raw"`    // the transaction
	Network  *ProofNetwork `json:"network"`
	Code     uint32        `json:"code"` // 0: applied
	BodyHash crypto.Hash   `json:"bodyHash"`
	Events   []Event       `json:"events"`
	Outcome  Bytes         `json:"outcome"` // the canonical bytes of code, body hash and events

	TransactionPath []MerkleStep     `json:"transactionPath"` // from the transaction to Header.DataHash
	ResultPath      []MerkleStep     `json:"resultPath"`      // from its result to NextHeader.LastResultsHash
	Header          ProofHeader      `json:"header"`          // header of the transaction's block
	NextHeader      ProofHeader      `json:"nextHeader"`      // header of the following block
	Commit          ProofCommit      `json:"commit"`          // the commit for NextHeader
	Validators      []ProofValidator `json:"validators"`      // NextHeader's validators, in validator set order
}

// ProofNetwork contains the network parameters, other than its ID, that are needed to
// decode the transaction.
type ProofNetwork struct {
	ChainID uint64 `json:"chainId"`
	// Settlement is the asset moved by an Ethereum transaction's value field. It is
	// omitted unless the transaction transfers value in that way.
	Settlement *ProofSettlement `json:"settlement,omitempty"`
}

// ProofSettlement is the settlement asset.
type ProofSettlement struct {
	Asset    crypto.Address `json:"asset"`
	Decimals uint8          `json:"decimals"`
}

// MerkleStep is one step from a leaf towards the root of an RFC 6962 Merkle tree: the
// sibling's hash and its side.
type MerkleStep struct {
	Side string      `json:"side"` // SideLeft or SideRight
	Hash crypto.Hash `json:"hash"`
}

// ProofHeader is a block header. Its CometBFT hash is the block hash.
type ProofHeader struct {
	BlockVersion       uint64       `json:"blockVersion"`
	AppVersion         uint64       `json:"appVersion"`
	ChainID            string       `json:"chainId"` // the network's ID
	Height             uint64       `json:"height"`
	Time               string       `json:"time"` // RFC 3339 in UTC, with all significant fractional digits
	LastBlockID        ProofBlockID `json:"lastBlockId"`
	LastCommitHash     Bytes        `json:"lastCommitHash"`
	DataHash           Bytes        `json:"dataHash"`
	ValidatorsHash     Bytes        `json:"validatorsHash"`
	NextValidatorsHash Bytes        `json:"nextValidatorsHash"`
	ConsensusHash      Bytes        `json:"consensusHash"`
	AppHash            Bytes        `json:"appHash"`
	LastResultsHash    Bytes        `json:"lastResultsHash"`
	EvidenceHash       Bytes        `json:"evidenceHash"`
	ProposerAddress    Bytes        `json:"proposerAddress"` // 20 bytes
}

// ProofBlockID identifies a block. The first block's LastBlockID has no hash and no
// parts.
type ProofBlockID struct {
	Hash  Bytes      `json:"hash"`
	Parts ProofParts `json:"parts"`
}

// ProofParts is CometBFT's part set header: the number and hash of the parts into which
// a block was split for gossip.
type ProofParts struct {
	Total uint32 `json:"total"`
	Hash  Bytes  `json:"hash"`
}

// ProofCommit contains the fields that all votes of a commit share, other than the
// block's height and hash.
type ProofCommit struct {
	Round uint32     `json:"round"`
	Parts ProofParts `json:"parts"`
}

// ProofValidator is a validator, and how it voted in the commit.
type ProofValidator struct {
	PublicKey Bytes  `json:"publicKey"` // ed25519, 32 bytes
	Power     uint64 `json:"power"`
	Vote      string `json:"vote"`      // "signed", "nil" (for no block) or "missing"
	Time      string `json:"time"`      // the vote's timestamp, formatted like Header.Time; empty if the vote is missing
	Signature Bytes  `json:"signature"` // ed25519, 64 bytes; 0x if the vote is missing
}
