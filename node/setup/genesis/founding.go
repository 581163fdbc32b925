package genesis

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
)

// Founding is the input for a new network: the members' cards and the initial state that they have
// agreed on. The resulting document is deterministic and independent of the order of the cards, so every
// member can reproduce it.
type Founding struct {
	NetworkID string
	ChainID   uint64       // derived from NetworkID and Cards if 0
	Protocol  uint64       // of the first block; ledger.FirstProtocol if 0
	Time      time.Time    // genesis time; defaults to the time of the latest card
	Cards     []*card.Card // in any order
	Params    ledger.GenesisParams

	Settlement string                // symbol of the settlement asset
	Assets     []ledger.GenesisAsset // including the settlement asset
	Accounts   []ledger.GenesisAccount
	Balances   []ledger.GenesisBalance

	start startFile // set by ParseStartFile
}

// Document builds the genesis document. The error names the invalid field or cards.
func (f Founding) Document() ([]byte, error) {
	spec, err := f.spec()
	if err != nil {
		return nil, err
	}
	document, err := spec.Document()
	if err != nil {
		return nil, f.inStartFile(err)
	}
	return document, nil
}

// spec derives a member, an admin account and a validator from each card, sorted by admin address.
func (f Founding) spec() (Spec, error) {
	if len(f.Cards) == 0 {
		return Spec{}, errors.New("no cards were given: each founder must create one with `tally member card`")
	}
	cards := sortedCards(f.Cards)
	if err := checkDistinct(cards); err != nil {
		return Spec{}, err
	}
	spec := Spec{Time: f.Time, Cards: cards, Ledger: ledger.Genesis{
		NetworkID: f.NetworkID, ChainID: cmp.Or(f.ChainID, deriveChainID(f.NetworkID, cards, nil)),
		Settlement: f.Settlement, Params: f.Params,
		Assets: f.Assets, Balances: f.Balances,
	}}
	if f.Protocol > ledger.FirstProtocol { // otherwise the field is omitted, so that every release can read the document
		spec.Ledger.Protocol = f.Protocol
	}
	var latest ledger.UnixTime
	for _, c := range cards {
		if f.Protocol >= ledger.ProtocolAllowances && c.Power%2 != 0 {
			return Spec{}, fmt.Errorf("the card of %s requests the odd voting power %d, but powers must be even from protocol %d: "+
				"ask its owner for a new card from `tally member card --power %d`", c, c.Power, ledger.ProtocolAllowances, c.Power+1)
		}
		spec.Ledger.Members = append(spec.Ledger.Members, c.Member())
		spec.Ledger.Accounts = append(spec.Ledger.Accounts, ledger.GenesisAccount{Address: c.Admin, Member: c.Admin})
		if c.Power > 0 {
			spec.Validators = append(spec.Validators, Validator{Name: c.Name, ConsensusKey: c.ConsensusKey[:], Power: int64(c.Power)})
		}
		latest = max(latest, c.Time)
	}
	spec.Ledger.Accounts = append(spec.Ledger.Accounts, f.Accounts...)
	if spec.Time.IsZero() {
		spec.Time = time.Unix(int64(latest), 0)
	}
	return spec, nil
}

func sortedCards(cards []*card.Card) []*card.Card {
	return slices.SortedFunc(slices.Values(cards), func(a, b *card.Card) int {
		return cmp.Or(a.Admin.Compare(b.Admin), bytes.Compare(a.Text(), b.Text()))
	})
}

// checkDistinct returns an error if two cards have the same value in a field that must be unique.
func checkDistinct(cards []*card.Card) error {
	parts := []struct {
		name string
		of   func(*card.Card) string
	}{
		{"admin", func(c *card.Card) string { return c.Admin.String() }},
		{"name", func(c *card.Card) string { return fmt.Sprintf("%q", c.Name) }},
		{"consensusKey", func(c *card.Card) string { return c.ConsensusKey.String() }},
		{"nodeKey", func(c *card.Card) string { return c.NodeKey.String() }},
		{"address", func(c *card.Card) string { return c.Address }},
	}
	for _, part := range parts {
		first := map[string]*card.Card{}
		for _, c := range cards {
			value := part.of(c)
			other, duplicate := first[value]
			if duplicate && bytes.Equal(other.Text(), c.Text()) {
				return fmt.Errorf("the card of %s is given twice", c)
			}
			if duplicate {
				return fmt.Errorf("the cards of %s and %s have the same %s, %s, which must be unique to each member", other, c, part.name, value)
			}
			first[value] = c
		}
	}
	return nil
}

// parseCards decodes and verifies the cards in a genesis document.
func parseCards(data []byte) ([]*card.Card, error) {
	var document struct {
		Cards []json.RawMessage `json:"cards"`
	}
	if err := jsonfile.Unmarshal(data, &document); err != nil {
		return nil, err
	}
	var cards []*card.Card
	for i, text := range document.Cards {
		c, err := card.Parse(text)
		if err != nil {
			return nil, jsonfile.At(data, fmt.Sprintf("cards[%d]", i), err)
		}
		cards = append(cards, c)
	}
	return cards, nil
}

// checkCards verifies that the document's members match its cards. A document without cards is unsigned
// and intended for tests.
func checkCards(cards []*card.Card, doc *types.GenesisDoc, state *ledger.Genesis) error {
	if len(cards) == 0 {
		return nil
	}
	if err := checkDistinct(cards); err != nil {
		return fmt.Errorf("cards: %w", err)
	}
	if !slices.IsSortedFunc(cards, func(a, b *card.Card) int { return a.Admin.Compare(b.Admin) }) {
		return errors.New("cards: must be sorted by admin address")
	}
	for i, c := range cards {
		switch {
		case c.NetworkID != "" && c.NetworkID != doc.ChainID:
			return fmt.Errorf("cards[%d]: the card of %s is for the network %q, not for %q", i, c, c.NetworkID, doc.ChainID)
		case int64(c.Time) > doc.GenesisTime.Unix():
			return fmt.Errorf("genesis_time: is %s, before the card of %s was created", doc.GenesisTime.UTC().Format(time.RFC3339), c)
		case i >= len(state.Members):
			return fmt.Errorf("cards[%d]: %s is not among app_state.members", i, c)
		}
		want := c.Member()
		if state.Predecessor != nil {
			want.Admin = state.Members[i].Admin // the card may be signed by another key of the account; see adminOf
		}
		if field := memberDiffers(state.Members[i], want); field != "" {
			return fmt.Errorf("app_state.members[%d].%s: does not match the card of %s", i, field, c)
		}
	}
	if len(state.Members) > len(cards) {
		m := state.Members[len(cards)]
		return fmt.Errorf("app_state.members[%d]: %q (%s) has no card", len(cards), m.Name, m.Admin)
	}
	return nil
}

// memberDiffers returns the first field in which two members differ, or "".
func memberDiffers(a, b ledger.GenesisMember) string {
	switch {
	case a.Admin != b.Admin:
		return "admin"
	case a.Name != b.Name:
		return "name"
	case !slices.Equal(a.Roles, b.Roles):
		return "roles"
	case a.ConsensusKey != b.ConsensusKey:
		return "consensusKey"
	case a.Power != b.Power:
		return "power"
	case !slices.Equal(a.NodeIDs, b.NodeIDs):
		return "nodeIds"
	}
	return ""
}
