package proof

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/cometbft/cometbft/crypto/merkle"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Input limits. Proofs that nodes produce are far below them.
const (
	// MaxBytes is the maximum size of a proof's JSON, and of the file in a series of QR codes. A proof contains
	// the transaction in hex, and its effects both in hex and as JSON. For a full proof, see MaxFullBytes.
	MaxBytes      = 16 << 20
	maxSteps      = 40 // a Merkle path this long covers more transactions than any block has
	maxValidators = 10_000
)

// Proven holds the facts that a proof establishes.
type Proven struct {
	Hash      crypto.Hash // of the transaction
	Raw       []byte
	Height    ledger.Height
	BlockHash crypto.Hash
	Time      ledger.UnixTime // of the block
	NetworkID string

	Code     ledger.Code // Applied, or why it was refused
	BodyHash crypto.Hash
	Events   []ledger.Event
	// Tx is the transaction with its signers. It is nil if the bytes do not
	// decode, in which case the transaction had no effect.
	Tx *ledger.Tx
	// Assets are the assets whose symbols and decimals the trusted genesis document
	// proves, by address.
	Assets map[crypto.Address]Asset

	// Signers are the validators of the next block, whose header commits to the
	// outcome, with their votes on that block.
	Signers []Signer
	// ValidatorsHash is CometBFT's hash of that validator set. Power is its total
	// voting power, and Signed is the power that signed: more than two thirds.
	ValidatorsHash crypto.Hash
	Power, Signed  uint64
	// Trusted describes how the signers relate to the validators that the caller
	// trusts.
	Trusted Trusted
}

// Read parses a proof from JSON. The input must be one object with no unknown
// fields.
func Read(data []byte) (*wire.ReceiptProof, error) {
	if err := checkLists(data, minItemBytes); err != nil {
		return nil, fmt.Errorf("receipt proof: %w", err)
	}
	var p wire.ReceiptProof
	if err := jsonfile.UnmarshalStrict(data, jsonfile.SchemaOf(p), &p); err != nil {
		head := struct{ Format string }{wire.ReceiptProofFormat}
		if json.Unmarshal(data, &head) == nil && head.Format != wire.ReceiptProofFormat {
			return nil, fmt.Errorf("receipt proof: the format is %q, but this release supports %q", head.Format, wire.ReceiptProofFormat)
		}
		return nil, fmt.Errorf("receipt proof: %w", err)
	}
	if len(p.Validators) > maxValidators || len(p.TransactionPath) > maxSteps || len(p.ResultPath) > maxSteps {
		return nil, errors.New("receipt proof: too many validators or Merkle path steps")
	}
	if !isCanonical(data, &p) {
		return nil, errors.New("receipt proof: a field is missing, given twice, or not in canonical form")
	}
	return &p, nil
}

// isCanonical reports whether data contains exactly p, ignoring field order and
// white space. If two fields have the same name, or names that differ only in
// case, the decoder uses the last field, whereas a person may read the first.
func isCanonical(data []byte, p *wire.ReceiptProof) bool {
	own, err := json.Marshal(p)
	if err != nil {
		return false
	}
	read, tokens := values(data)
	want, all := values(own)
	return tokens == all && reflect.DeepEqual(read, want)
}

// values decodes a JSON value, and counts its tokens.
func values(data []byte) (v any, tokens int) {
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if d.Decode(&v) != nil {
		return nil, 0
	}
	for d = json.NewDecoder(bytes.NewReader(data)); ; tokens++ {
		if _, err := d.Token(); err != nil {
			return v, tokens
		}
	}
}

// Verify verifies a proof and returns what it establishes. The error names the
// first check that fails, and is ErrNotTrusted if trust names no validators. The cost is
// one signature check (about 0.1 ms) per validator and per transaction signature.
func Verify(p *wire.ReceiptProof, trust Trust) (*Proven, error) {
	if len(trust.Validators) == 0 && trust.ValidatorsHash == (crypto.Hash{}) {
		return nil, fmt.Errorf("%w: the Trust names no validators: get one from proof.Genesis, or set ValidatorsHash", ErrNotTrusted)
	}
	return verify(p, trust)
}

// verify is Verify, but accepts any signers if trust names no validators.
func verify(p *wire.ReceiptProof, trust Trust) (*Proven, error) {
	if p.Format != wire.ReceiptProofFormat {
		return nil, fmt.Errorf("the format is %q, but this release supports %q", p.Format, wire.ReceiptProofFormat)
	}
	if err := trust.CheckLineage(p); err != nil {
		return nil, err
	}
	out, result, err := outcome(p)
	if err != nil {
		return nil, err
	}
	header, err := headerOf("header", &p.Header)
	if err != nil {
		return nil, err
	}
	next, err := headerOf("nextHeader", &p.NextHeader)
	if err != nil {
		return nil, err
	}
	if !directlyFollows(next, header) {
		return nil, errors.New("nextHeader does not directly follow header")
	}
	txLeaf := sha256.Sum256(p.Raw)
	if err := verifyPath(p.TransactionPath, header.DataHash, txLeaf[:]); err != nil {
		return nil, fmt.Errorf("the transaction is not in the block: %w", err)
	}
	if !samePosition(p.TransactionPath, p.ResultPath) {
		return nil, errors.New("resultPath leads to the result of another transaction")
	}
	if err := verifyPath(p.ResultPath, next.LastResultsHash, resultLeaf(result)); err != nil {
		return nil, fmt.Errorf("the outcome does not match the next block's results hash: %w", err)
	}
	out.Height = ledger.Height(header.Height)
	out.BlockHash = crypto.Hash(header.Hash())
	out.Time = ledger.UnixTime(header.Time.Unix())
	out.NetworkID = header.ChainID
	if err := out.read(p.Network); err != nil {
		return nil, err
	}
	if err := out.commit(p.Commit, p.Validators, next); err != nil {
		return nil, err
	}
	out.Assets = trust.Assets
	return out, trust.checkSigners(out)
}

// outcome checks that the fields describing the transaction's outcome are
// consistent.
func outcome(p *wire.ReceiptProof) (*Proven, *ledger.TxResult, error) {
	if len(p.Raw) > ledger.MaxTxBytes {
		return nil, nil, fmt.Errorf("the raw field has %d bytes, but a transaction has at most %d", len(p.Raw), ledger.MaxTxBytes)
	}
	r := &ledger.TxResult{Code: ledger.Code(p.Code), BodyHash: p.BodyHash, Events: make([]ledger.Event, len(p.Events))}
	if uint32(r.Code) != p.Code || r.Code.Info().Name == "unknown" {
		return nil, nil, fmt.Errorf("unknown result code %d: a newer version may be needed", p.Code)
	}
	if r.Code != ledger.Applied && len(p.Events) > 0 {
		return nil, nil, errors.New("a refused transaction has events")
	}
	for i := range p.Events {
		e := p.Events[i].Event
		if e.Type.Name() == "unknown" {
			return nil, nil, fmt.Errorf("event %d has an unknown type", i)
		}
		if plain, ok := ledger.ParseEvent(e.Type.Name(), e.Attributes()); !ok || plain != e { // cannot happen for an event decoded from JSON
			return nil, nil, fmt.Errorf("event %d has a value that is invalid for %s", i, e.Type.Name())
		}
		r.Events[i] = e
	}
	if hash := crypto.Keccak256(p.Raw); hash != p.Hash {
		return nil, nil, fmt.Errorf("the transaction in the field raw has the hash %s, not %s", hash, p.Hash)
	}
	if !bytes.Equal(r.Outcome(), p.Outcome) {
		return nil, nil, errors.New("the field outcome is not the canonical form of the fields code, bodyHash and events")
	}
	return &Proven{Hash: p.Hash, Raw: p.Raw, Code: r.Code, BodyHash: r.BodyHash, Events: r.Events}, r, nil
}

// resultLeaf returns the part of a result that CometBFT commits to: a protobuf
// ExecTxResult with only code (1) and data (2), because the ledger's results
// have no gas.
func resultLeaf(r *ledger.TxResult) []byte {
	var leaf []byte
	if r.Code != 0 {
		leaf = binary.AppendUvarint(append(leaf, 1<<3), uint64(r.Code)) // field 1, a varint
	}
	digest := r.Digest()
	leaf = append(leaf, 2<<3|2, byte(len(digest))) // field 2, bytes
	return append(leaf, digest[:]...)
}

// verifyPath verifies a Merkle path from a leaf to a root. CometBFT's proofs
// identify a leaf by its index and the leaf count, but the root does not commit
// to the count. The path is therefore verified as in a full tree of its depth,
// with each step giving one bit of the index.
func verifyPath(path []wire.MerkleStep, root, leaf []byte) error {
	if len(path) > maxSteps {
		return fmt.Errorf("the path has %d steps, but the limit is %d", len(path), maxSteps)
	}
	if len(root) != sha256.Size {
		return errors.New("the header has no Merkle root")
	}
	hash := sha256.Sum256(append([]byte{0}, leaf...))
	p := merkle.Proof{Total: 1 << len(path), LeafHash: hash[:]}
	for i := range path {
		switch path[i].Side {
		case wire.SideLeft:
			p.Index |= 1 << i
		case wire.SideRight:
		default:
			return fmt.Errorf("step %d has the side %q, expected left or right", i, path[i].Side)
		}
		p.Aunts = append(p.Aunts, path[i].Hash[:])
	}
	return p.Verify(root, leaf)
}

// samePosition reports whether two paths start at the same position in two trees
// of the same shape, such as a block's transaction tree and result tree.
func samePosition(a, b []wire.MerkleStep) bool {
	return slices.EqualFunc(a, b, func(x, y wire.MerkleStep) bool { return x.Side == y.Side })
}

// read decodes the transaction. It rejects network parameters that decoding does not need: the proven body hash
// does not cover them, so they could be forged.
func (out *Proven) read(n *wire.ProofNetwork) error {
	if n == nil || out.BodyHash == (crypto.Hash{}) {
		if n != nil || out.BodyHash != (crypto.Hash{}) {
			return errors.New("network and bodyHash must be both present or both absent")
		}
		return nil
	}
	tx, err := decode(out, n.ChainID, wire.ProofSettlement{})
	if err != nil {
		return err
	}
	if n.Settlement != nil {
		if tx.BodyHash == out.BodyHash {
			return errors.New("network.settlement must be omitted: the transaction does not use Ethereum's value field")
		}
		if tx, err = decode(out, n.ChainID, *n.Settlement); err != nil {
			return err
		}
	}
	if tx.BodyHash != out.BodyHash {
		return fmt.Errorf("on the network %q with chain ID %d the transaction has the body hash %s, not %s",
			out.NetworkID, n.ChainID, tx.BodyHash, out.BodyHash)
	}
	out.Tx = tx
	return nil
}

func decode(out *Proven, chainID uint64, s wire.ProofSettlement) (*ledger.Tx, error) {
	network, err := ledger.NewNetwork(out.NetworkID, chainID, s.Asset, s.Decimals)
	if err != nil {
		return nil, fmt.Errorf("network: %w", err)
	}
	tx, _ := ledger.Decode(network, out.Raw) // the outcome already reports any decoding error
	tx.RecoverSigners()
	return tx, nil
}
