// Package genesis builds, validates and installs a network's genesis document. A document is built from the
// founders' cards (Founding), from another network's last state (Succession), or from a Spec. The document is
// fully validated before CometBFT reads it, because CometBFT would fill in missing fields differently on each node.
package genesis

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// MinValidatorPower is the minimum voting power of a founding validator. Powers are large numbers,
// so that a change can be split into steps that each move less than a third of the total power.
const MinValidatorPower = 1_000_000

// MaxBytes limits the size of the genesis file, which is read into memory.
const MaxBytes = nodehome.MaxGenesisBytes

// Evidence of double-signing is accepted until it is older than both a light client's trusting period and
// evidenceBlocks blocks.
const (
	evidenceBlocks = 1_000_000
	evidenceAge    = 21 * 24 * time.Hour
	evidenceBytes  = 256 << 10
)

// Spec describes a network before its first block.
type Spec struct {
	// Time is the genesis time. If it were zero, each node would substitute its own clock's time.
	Time time.Time
	// Ledger is the state that the network starts with.
	Ledger ledger.Genesis
	// Validators are the initial validators. At least one is required if the ledger has no members. If the ledger
	// has members, they define the validators and this field is optional.
	Validators []Validator
	// Cards are the members' cards to embed in the document. They are optional.
	Cards []*card.Card
}

// Validator is a founding validator.
type Validator struct {
	// Name is a display name.
	Name string
	// ConsensusKey is the validator's ed25519 public key, 32 bytes.
	ConsensusKey []byte
	// Power is the validator's voting power, at least MinValidatorPower.
	Power int64
}

// Document builds the genesis document in CometBFT's format. The error names the invalid field.
func (g Spec) Document() ([]byte, error) {
	state, err := json.Marshal(g.Ledger)
	if err != nil {
		return nil, fmt.Errorf("genesis app_state: %w", err)
	}
	doc := types.GenesisDoc{
		GenesisTime:     g.Time.UTC().Round(time.Millisecond),
		ChainID:         g.Ledger.NetworkID,
		InitialHeight:   1,
		ConsensusParams: consensusParams(g.Ledger.InitialProtocol()),
		AppState:        state,
	}
	for i, v := range g.Validators {
		if len(v.ConsensusKey) != ed25519.PubKeySize {
			return nil, fmt.Errorf("genesis validators[%d]: key of %d bytes, want an ed25519 public key of %d",
				i, len(v.ConsensusKey), ed25519.PubKeySize)
		}
		key := ed25519.PubKey(v.ConsensusKey)
		doc.Validators = append(doc.Validators, types.GenesisValidator{
			Address: key.Address(), PubKey: key, Power: v.Power, Name: v.Name,
		})
	}
	data, err := cometjson.Marshal(&doc)
	if err != nil {
		return nil, fmt.Errorf("genesis: %w", err)
	}
	data = withCards(data, g.Cards)
	if _, err := Parse(data); err != nil {
		return nil, err
	}
	return data, nil
}

// withCards adds the "cards" field, which CometBFT ignores, and indents the document.
func withCards(document []byte, cards []*card.Card) []byte {
	if len(cards) > 0 {
		var texts [][]byte
		for _, c := range cards {
			texts = append(texts, c.Text())
		}
		document = fmt.Appendf(nil, `%s,"cards":[%s]}`, bytes.TrimSuffix(document, []byte("}")), bytes.Join(texts, []byte(",")))
	}
	var b bytes.Buffer
	if err := json.Indent(&b, document, "", "  "); err != nil {
		panic("genesis: the generated document is not valid JSON: " + err.Error())
	}
	b.WriteByte('\n')
	return b.Bytes()
}

// consensusParams returns the CometBFT parameters of a network that starts with the given protocol version.
// CometBFT's block limits are disabled because the ledger enforces its own.
func consensusParams(protocol uint64) *types.ConsensusParams {
	p := types.DefaultConsensusParams()
	p.Block.MaxBytes, p.Block.MaxGas = -1, -1
	p.Evidence = types.EvidenceParams{
		MaxAgeNumBlocks: evidenceBlocks, MaxAgeDuration: evidenceAge, MaxBytes: evidenceBytes,
	}
	p.Validator.PubKeyTypes = []string{types.ABCIPubKeyTypeEd25519}
	p.Version.App = protocol
	return p
}

// Document is a validated genesis document.
type Document struct {
	Doc      *types.GenesisDoc
	Ledger   *ledger.Genesis
	Network  *ledger.Network
	Events   []ledger.Event // the events that created the initial state; nil for a successor, see OpeningEvents
	Params   ledger.Params
	Cards    []*card.Card      // empty in a test network
	Hash     [sha256.Size]byte // of the document's text
	text     []byte
	resaved  bool   // the file's encoding or line endings differ from the normalised text
	dir      string // the directory that contains the file
	opening  opening
	founders []*types.Validator
}

// BlockHash returns the hash of the unsigned block 0 as which the APIs present the genesis. It commits to the network
// and its initial events. For a successor, the document's hash takes the place of the events' digest.
func (g *Document) BlockHash() crypto.Hash {
	digest := ledger.BlockEventsDigest(g.Events)
	if g.Ledger.Predecessor != nil {
		digest = g.Hash
	}
	return crypto.Keccak256([]byte("tallystick/genesis"), g.Network.Hash[:], digest[:])
}

// Text returns the text that Hash covers.
func (g *Document) Text() string { return string(g.text) }

// Founders returns the validator set of the first block.
func (g *Document) Founders() *types.ValidatorSet { return types.NewValidatorSet(g.founders) }

// Read reads and validates the genesis document at path. It normalises the encoding and line endings, so
// that all members compute the same hash.
func Read(path string) (*Document, error) {
	data, err := textfile.Read(path, MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("read genesis document: %w", err)
	}
	text := textfile.Lines(data)
	g, err := Parse(text)
	if err != nil {
		// The error gets a line number if it names a field that is in the document.
		field := fieldPath.FindString(strings.Replace(err.Error(), appStatePrefix, "app_state.", 1))
		return nil, fmt.Errorf("genesis document %s: %w", path, &jsonfile.Error{Line: jsonfile.Line(text, field), Err: err})
	}
	g.resaved, g.dir = !bytes.Equal(text, data), filepath.Dir(path)
	return g, nil
}

// Parse decodes and validates a genesis document.
func Parse(data []byte) (*Document, error) {
	if err := checkKnownFields(data); err != nil {
		return nil, err
	}
	var doc types.GenesisDoc
	if err := jsonfile.UnmarshalWith(cometjson.Unmarshal, data, &doc); err != nil {
		return nil, fmt.Errorf("not a genesis document: %w", err)
	}
	for _, check := range []func(*types.GenesisDoc) error{checkHeader, checkParams, checkValidators} {
		if err := check(&doc); err != nil {
			return nil, err
		}
	}
	state, err := parseAppState(data, &doc)
	if err != nil {
		return nil, err
	}
	g := &Document{Doc: &doc, Ledger: state, Hash: sha256.Sum256(data), text: data}
	if err := g.buildOrValidate(); err != nil {
		return nil, err
	}
	if g.founders, err = founders(&doc, state); err != nil {
		return nil, err
	}
	if g.Cards, err = parseCards(data); err != nil {
		return nil, err
	}
	if err := checkCards(g.Cards, &doc, state); err != nil {
		return nil, err
	}
	if err := doc.ValidateAndComplete(); err != nil {
		return nil, err
	}
	return g, nil
}

// parseAppState decodes app_state, and checks that the fields that CometBFT's part repeats have the same values.
func parseAppState(data []byte, doc *types.GenesisDoc) (*ledger.Genesis, error) {
	if len(doc.AppState) == 0 {
		return nil, errors.New("app_state: is missing")
	}
	state, err := ledger.ParseGenesis(doc.AppState)
	switch version := doc.ConsensusParams.Version.App; {
	case err != nil:
		return nil, jsonfile.At(data, "app_state", errors.Unwrap(err))
	case state.NetworkID != doc.ChainID:
		return nil, fmt.Errorf("chain_id: is %q, but app_state.networkId is %q: they must be the same", doc.ChainID, state.NetworkID)
	case state.InitialProtocol() != version:
		return nil, fmt.Errorf("consensus_params.version.app: is %d, but app_state.protocol is %d (%d if omitted): they must be the same",
			version, state.InitialProtocol(), ledger.FirstProtocol)
	}
	return state, nil
}

// checkKnownFields rejects a misspelt field, which CometBFT would treat as missing.
func checkKnownFields(data []byte) error {
	var fields map[string]json.RawMessage
	if err := jsonfile.Unmarshal(data, &fields); err != nil {
		return fmt.Errorf("not a JSON object: %w", err)
	}
	known := []string{"genesis_time", "chain_id", "initial_height", "consensus_params", "validators", "app_hash", "app_state", "cards"}
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if !slices.Contains(known, name) {
			return fmt.Errorf("%s: unknown field; valid fields are %s", name, strings.Join(known, ", "))
		}
	}
	return nil
}

func checkHeader(doc *types.GenesisDoc) error {
	switch {
	case doc.ChainID == "":
		return errors.New("chain_id: is missing")
	case len(doc.ChainID) > types.MaxChainIDLen:
		return fmt.Errorf("chain_id: %d characters, want at most %d", len(doc.ChainID), types.MaxChainIDLen)
	case doc.GenesisTime.IsZero():
		return errors.New("genesis_time: is missing or zero, so each node would substitute its own clock's time")
	case doc.InitialHeight != 1:
		return fmt.Errorf("initial_height: is %d, want 1", doc.InitialHeight)
	case len(doc.AppHash) != 0:
		return errors.New("app_hash: must be empty, because it is computed from app_state")
	}
	return nil
}

// checkParams verifies the consensus parameters that the ledger relies on.
func checkParams(doc *types.GenesisDoc) error {
	p := doc.ConsensusParams
	switch {
	case p == nil:
		return errors.New("consensus_params: is missing")
	case p.Block.MaxBytes != -1:
		return fmt.Errorf("consensus_params.block.max_bytes: is %d, want -1: block size is limited by params.maxBlockBytes instead", p.Block.MaxBytes)
	case p.Block.MaxGas != -1:
		return fmt.Errorf("consensus_params.block.max_gas: is %d, want -1: the ledger does not use gas", p.Block.MaxGas)
	case p.Version.App > ledger.Protocol: // before app_state is parsed, which may have fields that this release does not know
		return fmt.Errorf("consensus_params.version.app: is %d, "+
			"but this release supports only protocol versions up to %d: install a newer release",
			p.Version.App, ledger.Protocol)
	case !slices.Equal(p.Validator.PubKeyTypes, []string{types.ABCIPubKeyTypeEd25519}):
		return fmt.Errorf("consensus_params.validator.pub_key_types: is %v, want [%s]", p.Validator.PubKeyTypes, types.ABCIPubKeyTypeEd25519)
	case p.ABCI.VoteExtensionsEnableHeight != 0:
		return fmt.Errorf("consensus_params.abci.vote_extensions_enable_height: is %d, want 0: "+
			"vote extensions are not supported",
			p.ABCI.VoteExtensionsEnableHeight)
	}
	if err := p.ValidateBasic(); err != nil {
		return fmt.Errorf("consensus_params: %w", err)
	}
	return nil
}

// founders returns the initial validators: the members' validators, or those listed in the document if
// there are no members.
func founders(doc *types.GenesisDoc, state *ledger.Genesis) ([]*types.Validator, error) {
	listed := make([]abci.ValidatorUpdate, len(doc.Validators))
	for i, v := range doc.Validators {
		listed[i] = abci.UpdateValidator(v.PubKey.Bytes(), v.Power, ed25519.KeyType)
	}
	validators, err := app.FoundingValidators(state.Members, listed)
	if err == nil && len(validators) == 0 {
		validators, err = listed, app.CheckFoundingPowers(state.InitialProtocol(), listed)
	}
	if err != nil {
		return nil, err
	}
	if len(validators) == 0 {
		return nil, errors.New("validators: at least one validator is required")
	}
	return types.PB2TM.ValidatorUpdates(validators)
}

func checkValidators(doc *types.GenesisDoc) error {
	seen := map[string]int{}
	total := int64(0)
	for i, v := range doc.Validators {
		// CometBFT panics on a key of another size.
		if key, ok := v.PubKey.(ed25519.PubKey); !ok || len(key) != ed25519.PubKeySize {
			return fmt.Errorf("validators[%d].pub_key: want an ed25519 key of %d bytes", i, ed25519.PubKeySize)
		}
		if v.Power < MinValidatorPower {
			return fmt.Errorf("validators[%d].power: is %d, want at least %d", i, v.Power, MinValidatorPower)
		}
		if len(v.Address) > 0 && !bytes.Equal(v.Address, v.PubKey.Address()) {
			return fmt.Errorf("validators[%d].address: is %s, but the key's address is %s", i, v.Address, v.PubKey.Address())
		}
		key := string(v.PubKey.Bytes())
		if first, duplicate := seen[key]; duplicate {
			return fmt.Errorf("validators[%d].pub_key: duplicates the key of validators[%d], %s",
				i, first, base64.StdEncoding.EncodeToString(v.PubKey.Bytes()))
		}
		seen[key] = i
		if total += v.Power; total > types.MaxTotalVotingPower || total < 0 {
			return fmt.Errorf("validators[%d].power: raises the total voting power above %d", i, types.MaxTotalVotingPower)
		}
	}
	return nil
}
