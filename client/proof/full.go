package proof

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"sort"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/rpc/wire"
)

// maxLinks is the maximum number of links (signed headers that trace validator set changes) in a proof.
const maxLinks = 100_000

var fullBeginning = regexp.MustCompile(`^\s*\{\s*"format"\s*:\s*"` + wire.FullReceiptProofFormat + `"`)

// IsFull reports whether data starts like a full receipt proof, ignoring white
// space added by reformatting.
func IsFull(data []byte) bool { return fullBeginning.Match(data) }

var errNotCanonical = errors.New("the file is not in canonical " + wire.FullReceiptProofFormat + " form: it was edited, truncated, " +
	"or reformatted by a tool such as jq; save it exactly as the node returns it")

// ReadFull parses a full receipt proof of at most MaxFullBytes. It accepts only the canonical encoding,
// with or without a trailing newline.
func ReadFull(data []byte) (*wire.FullReceiptProof, error) {
	p, err := readFull(data)
	if err != nil {
		return nil, fmt.Errorf("full receipt proof: %w", err)
	}
	return p, nil
}

func readFull(data []byte) (*wire.FullReceiptProof, error) {
	genesis, rest, err := cutGenesis(data)
	if err != nil {
		return nil, err
	}
	if err := checkLists(rest, minLinkBytes); err != nil {
		return nil, err
	}
	var p wire.FullReceiptProof
	if err := jsonfile.Unmarshal(rest, &p); err != nil {
		return nil, cmp.Or(jsonfile.CheckSyntax(data), err) // a syntax error's column must include the genesis
	}
	own, err := json.Marshal(p)
	if err != nil {
		return nil, err
	}
	end := []byte("\n")
	if bytes.HasSuffix(rest, []byte("\r\n")) { // Windows line ending
		end = []byte("\r\n")
	}
	if !bytes.Equal(bytes.TrimSuffix(rest, end), own) {
		return nil, errNotCanonical
	}
	if genesis == nil { // another format, which VerifyFull reports
		return &p, nil
	}
	var canonical bool
	if p.Genesis, canonical = unquoteCanonical(genesis); !canonical {
		return nil, errNotCanonical
	}
	return &p, nil
}

// VerifyFull verifies a full proof using only the genesis hash: the SHA-256 of
// the genesis document, which `tally genesis verify` prints. Starting from the
// founding validators, each link must be signed by more than two thirds of the
// voting power of its own validator set. That set must be the one that the
// previous link names as next, unless more than two thirds of the previous
// set's voting power also signed the link. The same rule applies to the
// receipt's validators.
//
// The cost is that of Verify, plus one signature check per validator per link.
func VerifyFull(p *wire.FullReceiptProof, genesisHash [sha256.Size]byte) (*Proven, error) {
	if p.Format != wire.FullReceiptProofFormat {
		return nil, fmt.Errorf("the format is %q, but this release supports %q", p.Format, wire.FullReceiptProofFormat)
	}
	// The hash is checked first, so that only a trusted document is parsed.
	document := []byte(p.Genesis)
	if hash := sha256.Sum256(document); hash != genesisHash {
		return nil, fmt.Errorf("%w: the proof is for the network with the genesis hash %x, not %x", ErrNotTrusted, hash, genesisHash)
	}
	trust, err := Genesis(document)
	if err != nil {
		return nil, err
	}
	if len(p.Links) > maxLinks {
		return nil, fmt.Errorf("the proof has %d links, but the limit is %d", len(p.Links), maxLinks)
	}
	at := newVerifiedChain(trust.Validators)
	for i := range p.Links {
		link := &p.Links[i]
		header, err := headerOf("header", &link.Header)
		if err != nil {
			return nil, fmt.Errorf("links[%d]: %w", i, err)
		}
		if header.ChainID != trust.Network.ID {
			return nil, fmt.Errorf("links[%d] belongs to network %q, not %q", i, header.ChainID, trust.Network.ID)
		}
		var signed Proven
		if err := signed.commit(link.Commit, link.Validators, header); err != nil {
			return nil, fmt.Errorf("links[%d]: %w", i, err)
		}
		if err := at.step(header.Height, &signed); err != nil {
			return nil, fmt.Errorf("links[%d]: %w", i, err)
		}
		at.next = crypto.Hash(header.NextValidatorsHash)
	}
	out, err := verify(&p.Receipt, Trust{Network: trust.Network, Assets: trust.Assets})
	if err != nil {
		return nil, fmt.Errorf("receipt: %w", err)
	}
	if err := at.step(int64(out.Height)+1, out); err != nil {
		return nil, fmt.Errorf("receipt: %w", err)
	}
	out.Trusted = Trusted{Followed: true, Links: len(p.Links)}
	return out, nil
}

// verifiedChain is the verification state after the links checked so far.
type verifiedChain struct {
	height int64
	// The next field is the hash of the expected next validator set. The power and total fields describe the latest
	// verified set.
	next  crypto.Hash
	power map[[ed25519.PubKeySize]byte]uint64
	total uint64
}

// newVerifiedChain returns the state before the first block.
func newVerifiedChain(founders []Validator) *verifiedChain {
	at := &verifiedChain{power: map[[ed25519.PubKeySize]byte]uint64{}}
	set := &types.ValidatorSet{}
	for _, v := range founders {
		set.Validators = append(set.Validators, types.NewValidator(ed25519.PubKey(v.PublicKey[:]), int64(v.Power)))
		at.power[v.PublicKey] = v.Power
		at.total += v.Power
	}
	sort.Sort(types.ValidatorsByVotingPower(set.Validators))
	at.next = crypto.Hash(set.Hash())
	return at
}

// step advances to the validator set that signed a later block.
func (at *verifiedChain) step(height int64, signed *Proven) error {
	if height <= at.height {
		return fmt.Errorf("block %d does not come after block %d", height, at.height)
	}
	if signed.ValidatorsHash != at.next {
		var known uint64
		for _, s := range signed.Signers {
			if s.Vote == "signed" {
				known += at.power[s.PublicKey]
			}
		}
		if known <= at.total*2/3 {
			return fmt.Errorf("%w: block %d has a different validator set than block %d announced, "+
				"and its signers have only %d of the earlier set's %d voting power",
				ErrNotTrusted, height, at.height, known, at.total)
		}
	}
	at.height, at.total = height, signed.Power
	clear(at.power)
	for _, s := range signed.Signers {
		at.power[s.PublicKey] = s.Power
	}
	return nil
}
