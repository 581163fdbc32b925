package ledger

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
)

// Genesis is the ledger's part of a network's genesis document (app_state).
type Genesis struct {
	// Protocol is the protocol version of the first block. It is omitted for FirstProtocol, because releases 0.1.0
	// and 0.2.0 reject a genesis that has this field.
	Protocol   uint64           `json:"protocol,omitempty"`
	NetworkID  string           `json:"networkId"`
	ChainID    uint64           `json:"chainId"`
	Settlement string           `json:"settlement"` // symbol of the settlement asset
	Params     GenesisParams    `json:"params"`
	Members    []GenesisMember  `json:"members,omitempty"`
	Assets     []GenesisAsset   `json:"assets"`
	Accounts   []GenesisAccount `json:"accounts"`
	Holders    []GenesisHolder  `json:"holders,omitempty"`
	Balances   []GenesisBalance `json:"balances"`
	// Predecessor is set if the network is a successor, which continues another network's state. See BuildFrom.
	Predecessor *Predecessor `json:"predecessor,omitempty"`
}

// GenesisParams is the JSON form of Params.
type GenesisParams struct {
	AccountPolicy         string `json:"accountPolicy"` // "admitted" or "open"
	MaxNewAccounts        uint64 `json:"maxNewAccounts"`
	MaxMultiPartyLifetime uint64 `json:"maxMultiPartyLifetime"`
	MaxBlockSignatures    uint64 `json:"maxBlockSignatures"`
	MaxBlockLegs          uint64 `json:"maxBlockLegs"`
	MaxBlockBytes         uint64 `json:"maxBlockBytes"`
	MinProposalDelay      uint64 `json:"minProposalDelay,omitempty"`
	KeyRotationCooldown   uint64 `json:"keyRotationCooldown,omitempty"` // seconds; defaults to one day
	// Thresholds lists the thresholds that differ from the defaults.
	Thresholds []GenesisThreshold `json:"thresholds,omitempty"`
}

// GenesisThreshold is the voting threshold for a kind of action: more than
// numerator/denominator of the active members.
type GenesisThreshold struct {
	Action      string `json:"action"`
	Numerator   uint64 `json:"numerator"`
	Denominator uint64 `json:"denominator"`
}

// GenesisAsset is an asset that exists from genesis. Its address is AssetAddress(zero
// address, its index in the list).
type GenesisAsset struct {
	Symbol   string         `json:"symbol"`
	Name     string         `json:"name"`
	Decimals uint8          `json:"decimals"`
	Issuer   crypto.Address `json:"issuer"` // must be a genesis account
	Cap      Amount         `json:"cap"`
	Flags    uint32         `json:"flags"`
}

// GenesisMember is a founding member. Its admin account must be listed in Accounts.
type GenesisMember struct {
	Admin        crypto.Address `json:"admin"`
	Name         string         `json:"name"`
	Roles        []string       `json:"roles"`
	ConsensusKey ConsensusKey   `json:"consensusKey"` // empty for none
	Power        uint64         `json:"power"`        // must be 0 without the validator role
	NodeIDs      []NodeID       `json:"nodeIds"`      // ascending; at least one if Power is above 0
}

// GenesisAccount is an account that exists from genesis. Omit Keys and Threshold for an
// account that is controlled by its own key.
type GenesisAccount struct {
	Address   crypto.Address `json:"address"`
	Keys      []Key          `json:"keys,omitempty"`
	Threshold uint64         `json:"threshold,omitempty"`
	Member    crypto.Address `json:"member,omitzero"` // the sponsor; an admin account names itself
}

// GenesisBalance is an initial balance. It counts towards the asset's supply.
type GenesisBalance struct {
	Account crypto.Address `json:"account"`
	Symbol  string         `json:"symbol"`
	Amount  Amount         `json:"amount"`
}

// GenesisState is the state at height 0, built from a Genesis.
type GenesisState struct {
	Network *Network
	Params  Params
	Changes []Change // ascending by key
	Events  []Event  // every account, asset and balance, as if transactions had created them
}

// NewGenesisParams returns p in JSON form.
func NewGenesisParams(p Params) GenesisParams {
	g := GenesisParams{
		AccountPolicy: p.AccountPolicy.String(), MaxNewAccounts: p.MaxNewAccounts, MaxMultiPartyLifetime: p.MaxMultiPartyLifetime,
		MaxBlockSignatures: p.MaxBlockSignatures, MaxBlockLegs: p.MaxBlockLegs, MaxBlockBytes: p.MaxBlockBytes,
		MinProposalDelay: p.MinProposalDelay,
	}
	defaults := DefaultParams()
	if p.KeyRotationCooldown != defaults.KeyRotationCooldown {
		g.KeyRotationCooldown = p.KeyRotationCooldown
	}
	for i, t := range p.Thresholds {
		if t != defaults.Thresholds[i] {
			g.Thresholds = append(g.Thresholds, GenesisThreshold{ActionKind(i + 1).String(), t.Numerator, t.Denominator})
		}
	}
	return g
}

// MarshalJSON writes the form that ParseGenesis reads. Empty lists are written as [],
// not null.
func (g Genesis) MarshalJSON() ([]byte, error) {
	type plain Genesis
	g.Members = slices.Clone(g.Members)
	for i := range g.Members {
		m := &g.Members[i]
		m.Roles, m.NodeIDs = append([]string{}, m.Roles...), append([]NodeID{}, m.NodeIDs...)
	}
	g.Assets = append([]GenesisAsset{}, g.Assets...)
	g.Accounts = append([]GenesisAccount{}, g.Accounts...)
	g.Balances = append([]GenesisBalance{}, g.Balances...)
	return json.Marshal(plain(g))
}

// genesisSchema lists the fields of app_state.
var genesisSchema = jsonfile.Required("networkId", "chainId", "settlement").Optional("protocol").
	Object("params", jsonfile.Required("accountPolicy", "maxNewAccounts", "maxMultiPartyLifetime", "maxBlockSignatures", "maxBlockLegs", "maxBlockBytes").
		Optional("minProposalDelay", "keyRotationCooldown").
		OptionalObject("thresholds", jsonfile.Required("action", "numerator", "denominator"))).
	Object("assets", jsonfile.Required("symbol", "name", "decimals", "issuer", "cap", "flags")).
	OptionalObject("members", jsonfile.Required("admin", "name", "roles", "consensusKey", "power", "nodeIds")).
	Object("accounts", jsonfile.Required("address").Optional("threshold", "member").
		OptionalObject("keys", jsonfile.Required("address", "weight"))).
	Object("balances", jsonfile.Required("account", "symbol", "amount")).
	OptionalObject("holders", jsonfile.Required("account", "symbol")).
	OptionalObject("predecessor", predecessorSchema)

// ParseGenesis strictly decodes app_state. The `protocol`, `members`, `holders` and `predecessor` fields are optional.
// So are an account's `keys`, `threshold` and `member` fields, and the parameters `minProposalDelay`,
// `keyRotationCooldown` and `thresholds`. Unknown fields are errors.
func ParseGenesis(data []byte) (*Genesis, error) {
	var g Genesis
	if err := jsonfile.UnmarshalStrict(data, genesisSchema, &g); err != nil {
		return nil, fmt.Errorf("genesis app_state: %w", err)
	}
	return &g, nil
}

// Build validates the genesis and builds the initial state. Errors name the invalid
// field. For a successor, use BuildFrom.
func (g *Genesis) Build() (*GenesisState, error) {
	if g.Predecessor != nil {
		return nil, errors.New("genesis app_state: predecessor: the initial state of a successor is built from its predecessor's state")
	}
	b := newGenesisBuilder(g, empty{})
	if err := runSteps(b.protocol, b.params, b.accounts, b.members, b.assets, b.network, b.holders, b.balances, b.failure); err != nil {
		return nil, err
	}
	changes := append(b.s.changes(), b.networkRecord(), Change{[]byte(KeyParams), encodeParams(b.s.params)})
	sortChanges(changes)
	return &GenesisState{Network: b.net, Params: b.s.params, Changes: changes, Events: b.s.events}, nil
}

func newGenesisBuilder(g *Genesis, before Reader) *genesisBuilder {
	return &genesisBuilder{g: g, symbols: map[string]crypto.Address{}, s: state{reader: before, tables: newTables()}}
}

// runSteps calls the steps of a genesisBuilder in order, until one fails.
func runSteps(steps ...func() error) error {
	for _, step := range steps {
		if err := step(); err != nil {
			return fmt.Errorf("genesis app_state: %w", err)
		}
	}
	return nil
}

func (b *genesisBuilder) networkRecord() Change {
	return Change{[]byte(KeyNetwork), encode(96, nil, func(w *encoder) { writeRecord(w, b.net) })}
}

func (b *genesisBuilder) failure() error { return b.s.err }

// genesisBuilder builds the initial state.
type genesisBuilder struct {
	g       *Genesis
	net     *Network
	s       state
	symbols map[string]crypto.Address
}

// empty is a Reader with no keys. It represents the state before genesis.
type empty struct{}

func (empty) Get([]byte) ([]byte, error) { return nil, nil }

func (empty) Scan(_, _ []byte, _ func(_, _ []byte) bool) error { return nil }

// InitialProtocol returns the protocol version of the first block.
func (g *Genesis) InitialProtocol() uint64 { return max(g.Protocol, FirstProtocol) }

func (b *genesisBuilder) protocol() error {
	switch version := b.g.InitialProtocol(); {
	case version > Protocol:
		return fmt.Errorf("protocol: is %d, but this release supports only versions up to %d: install a newer release", version, Protocol)
	case version > FirstProtocol:
		b.s.activate(version, "genesis")
	}
	return nil
}

func (b *genesisBuilder) params() error {
	p := b.g.Params
	b.s.params = Params{
		MaxNewAccounts: p.MaxNewAccounts, MaxMultiPartyLifetime: p.MaxMultiPartyLifetime,
		MaxBlockSignatures: p.MaxBlockSignatures, MaxBlockLegs: p.MaxBlockLegs, MaxBlockBytes: p.MaxBlockBytes,
		MinProposalDelay: p.MinProposalDelay, Thresholds: DefaultThresholds(),
	}
	b.s.params.KeyRotationCooldown = cmp.Or(p.KeyRotationCooldown, DefaultParams().KeyRotationCooldown)
	given := map[string]bool{}
	for i, t := range p.Thresholds {
		kind, known := ParseActionKind(t.Action)
		switch {
		case !known:
			return fmt.Errorf("params.thresholds[%d].action: %q is not an action", i, t.Action)
		case given[t.Action]:
			return fmt.Errorf("params.thresholds[%d].action: %q is listed twice", i, t.Action)
		}
		given[t.Action] = true
		b.s.params.Thresholds[kind-1] = Threshold{t.Numerator, t.Denominator}
	}
	b.s.params.AccountPolicy = AccountPolicy(slices.Index(policyNames, p.AccountPolicy) + 1) // Check rejects 0
	if err := b.s.params.Check(); err != nil {
		return fmt.Errorf("params.%w", err)
	}
	return nil
}

func (b *genesisBuilder) accounts() error {
	for i, a := range b.g.Accounts {
		record := Account{Status: StatusActive, Authority: Authority{a.Keys, a.Threshold}, Member: a.Member}
		if a.Address.IsZero() {
			return fmt.Errorf("accounts[%d].address: is the zero address", i)
		}
		if err := record.Authority.Check(a.Address); err != nil {
			return fmt.Errorf("accounts[%d] (%s): %w", i, a.Address, err)
		}
		c := b.s.account(a.Address)
		if c.present {
			return fmt.Errorf("accounts[%d]: %s is listed twice", i, a.Address)
		}
		b.s.accountTable.set(c, record)
		b.s.emit(Event{Type: EventAccountCreated, Account: a.Address})
		if len(a.Keys) > 0 {
			b.s.emit(authorityChanged(a.Address, &record.Authority))
		}
	}
	return nil
}

func (b *genesisBuilder) assets() error {
	hash := crypto.Keccak256([]byte(b.g.NetworkID))
	for i, a := range b.g.Assets {
		address := assetAddress(hash, crypto.Address{}, Nonce(i))
		if err := b.asset(address, a); err != nil {
			return fmt.Errorf("assets[%d] (%q): %w", i, a.Symbol, err)
		}
	}
	return nil
}

func (b *genesisBuilder) asset(address crypto.Address, a GenesisAsset) error {
	op := CreateAsset{Symbol: a.Symbol, Name: a.Name, Decimals: a.Decimals, Cap: a.Cap, Flags: a.Flags}
	if code := faultOf(&op); code != Applied {
		return fmt.Errorf("%s: symbol must be 1 to %d characters from A-Z and 0-9, "+
			"name must be 1 to %d bytes without control characters, and decimals must be at most %d",
			code.Info().Meaning, MaxSymbolBytes, MaxNameBytes, MaxDecimals)
	}
	if a.Flags&^allFlags != 0 {
		return fmt.Errorf("flags: %s", CodeUnsupportedFlags.Info().Meaning)
	}
	if _, taken := b.symbols[a.Symbol]; taken {
		return fmt.Errorf("symbol: listed twice")
	}
	if !b.s.account(a.Issuer).present {
		return fmt.Errorf("issuer: %s is not listed in the genesis accounts", a.Issuer)
	}
	if b.s.account(address).present {
		return fmt.Errorf("address: an account already exists at %s", address)
	}
	b.symbols[a.Symbol] = address
	b.s.createAsset(address, a.Issuer, &op)
	return nil
}

func (b *genesisBuilder) network() (err error) {
	settlement, ok := b.symbols[b.g.Settlement]
	if !ok {
		return fmt.Errorf("settlement: no asset has the symbol %q", b.g.Settlement)
	}
	b.net, err = NewNetwork(b.g.NetworkID, b.g.ChainID, settlement, b.s.asset(settlement).value.Decimals)
	return err
}

func (b *genesisBuilder) balances() error {
	for i, bal := range b.g.Balances {
		if err := b.balance(bal); err != nil {
			return fmt.Errorf("balances[%d] (%s %q): %w", i, bal.Account, bal.Symbol, err)
		}
	}
	return nil
}

func (b *genesisBuilder) balance(bal GenesisBalance) error {
	address, ok := b.symbols[bal.Symbol]
	if !ok {
		return fmt.Errorf("symbol: there is no such asset")
	}
	if !b.s.account(bal.Account).present {
		return fmt.Errorf("account: the address is not listed in the genesis accounts")
	}
	balance := b.s.balance(bal.Account, address)
	if balance.present {
		return fmt.Errorf("account: two balances of this asset are listed for this account")
	}
	asset := b.s.asset(address)
	record := asset.value
	if code := b.s.mayHold(address, bal.Account); code != Applied {
		return fmt.Errorf("account: %s: list it among the holders", code.Info().Meaning)
	}
	if left := record.issuable(); bal.Amount.IsZero() || left.Cmp(bal.Amount) < 0 {
		return fmt.Errorf("amount: %s is zero, or brings the supply above the cap", bal.Amount)
	}
	record.Supply, _ = record.Supply.Add(bal.Amount)
	b.s.assetTable.set(asset, record)
	b.s.setBalance(balance, Balance{Available: bal.Amount})
	b.s.emit(Event{Type: EventIssue, Asset: address, To: bal.Account, Amount: bal.Amount})
	return nil
}

// GenesisHolder is an account that is approved for a restricted asset from genesis.
// Only these accounts and the issuer can have a genesis balance of such an asset.
type GenesisHolder struct {
	Account crypto.Address `json:"account"`
	Symbol  string         `json:"symbol"`
}

// holders approves the accounts that the genesis lists as holders of restricted assets.
func (b *genesisBuilder) holders() error {
	for i := range b.g.Holders {
		if err := b.holder(&b.g.Holders[i]); err != nil {
			return fmt.Errorf("holders[%d] (%s %q): %w", i, b.g.Holders[i].Account, b.g.Holders[i].Symbol, err)
		}
	}
	return nil
}

func (b *genesisBuilder) holder(h *GenesisHolder) error {
	address, ok := b.symbols[h.Symbol]
	if !ok {
		return fmt.Errorf("symbol: there is no such asset")
	}
	asset := b.s.asset(address)
	if asset.value.Flags&FlagRestricted == 0 {
		return fmt.Errorf("symbol: %s", CodeNotRestricted.Info().Meaning)
	}
	if !b.s.account(h.Account).present {
		return fmt.Errorf("account: the address is not listed in the genesis accounts")
	}
	c := b.s.holder(address, h.Account)
	if c.present {
		return fmt.Errorf("account: the address is listed twice for this asset")
	}
	b.s.setHolder(c, Holder{Approved: true})
	b.s.emit(Event{Type: EventHolderApproved, Asset: address, Account: h.Account})
	return nil
}
