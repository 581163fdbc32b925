// Package explorer defines the data source of the block explorer, which indexes a ledger's blocks
// in SQL tables and serves them as web pages and a REST API.
//
// The index is built only from committed blocks. A Source supplies them, from the node in the same process or
// from remote nodes over JSON-RPC. The index never blocks consensus and can be deleted at any time. It can lag
// behind the node, and always reports its lag. Package store is the database (SQLite or PostgreSQL), index
// writes to it, and query reads from it.
//
// The tables are derived from events alone; the ledger guarantees that events describe every change. The
// tables' contents are compared with proofs of the node's state. A difference is recorded and displayed, but
// never repaired automatically.
package explorer

import (
	"context"
	"errors"
	"os"
	"runtime/debug"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Source supplies committed blocks and proofs, and is safe for concurrent use. Any error that a
// method does not list means that the source failed, and the indexer retries later.
type Source interface {
	// Network returns the network's identity.
	Network() *ledger.Network
	// Height returns the height of the newest available block.
	Height(ctx context.Context) (ledger.Height, error)
	// WaitHeight waits until Height is at least height, or until ctx ends. It can return nil early, so
	// the caller must check the height again.
	WaitHeight(ctx context.Context, height ledger.Height) error
	// Block returns a committed block with its results, or nil if the block does not exist yet. Height 0 is
	// genesis, whose events describe the initial state. Errors: ErrPruned, ErrArchive.
	Block(ctx context.Context, height ledger.Height) (*Block, error)
	// Proof returns a committed state value with its proof, at the newest provable height. The caller
	// must verify it. Error: ErrNoProof.
	Proof(ctx context.Context, key []byte) (*Proof, error)
	Prover
	Mempool
}

type readingAheadKey struct{}

// ReadingAhead marks a call of Source.Block that overlaps with calls for earlier blocks. The source may then fail
// instead of reading a large block, which the caller must request again without the mark.
func ReadingAhead(ctx context.Context) context.Context {
	return context.WithValue(ctx, readingAheadKey{}, true)
}

// IsReadingAhead reports whether ctx comes from ReadingAhead.
func IsReadingAhead(ctx context.Context) bool { return ctx.Value(readingAheadKey{}) != nil }

// ErrPruned means that the source no longer retains the block.
var ErrPruned = errors.New("the block has been pruned")

// ErrArchive means that the block exists only in an archive that cannot be read or replayed.
var ErrArchive = errors.New("an archive is unusable")

// ErrInvalidResponse means that a node responded with something that is not a block.
var ErrInvalidResponse = errors.New("the block cannot be decoded")

// ErrNoProof means that the proof is not available now, but may be later.
var ErrNoProof = errors.New("no proof is available yet")

// Block is a committed block with its results and events. It must not be modified.
type Block struct {
	ledger.ExecutedBlock
	ParentHash  crypto.Hash             // zero for the first block
	AppHash     crypto.Hash             // from the header: the state root after the previous block
	ResultsHash crypto.Hash             // from the header: the hash of the previous block's results
	Millis      uint16                  // the fraction of a second after Time, 0..999
	Proposer    ledger.ConsensusAddress // zero for the genesis
	SizeBytes   uint64                  // the stored size

	// Params are the initial parameters. Only genesis has them.
	Params *ledger.Params
	// Predecessor is nil except in the genesis block of a successor network. That block can have millions of events,
	// so its Events are empty, and OpeningEvents supplies them instead.
	Predecessor *ledger.Predecessor
	// OpeningEvents returns a few thousand events, starting at an index, and reports whether more events follow.
	OpeningEvents func(ctx context.Context, from int) (events []ledger.Event, more bool, err error)
	// LastCommit has each validator's vote on the previous block, in validator set order. It is empty
	// for genesis and block 1.
	LastCommit []Vote
}

// Vote is one validator's entry in a commit.
type Vote struct {
	Validator ledger.ConsensusAddress
	Power     uint64
	Vote      VoteFlag
}

// VoteFlag records how a validator voted on a block.
type VoteFlag byte

// The values of VoteFlag.
const (
	VoteMissing VoteFlag = 0 // absent from the commit; the vote may have arrived late
	VoteSigned  VoteFlag = 1
	VoteNil     VoteFlag = 2 // a nil vote: the validator did not receive the block in time
)

// Proof is a state value with its Merkle proof.
type Proof struct {
	// Height is the state's height. The proof verifies against the AppHash in the next block's header.
	Height ledger.Height
	Value  []byte // nil if the key is absent
	// Proof is a protobuf-encoded ics23.CommitmentProof for ics23.SmtSpec.
	Proof []byte
}

// memoryLimit is the soft limit for the Go runtime. SQLite's caches do not count towards this limit. The largest
// blocks exceed it; docs/reference/performance.md has the measured peaks.
const memoryLimit = 84 << 20

// LimitMemory sets the Go runtime's memory limit, unless GOMEMLIMIT is set. Call it only in a
// process that runs nothing but the explorer.
func LimitMemory() {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memoryLimit)
	}
}
