package genesis

import (
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/mediantime"
	"github.com/tallystick/tallystick/node/setup/card"
)

// Report summarises a genesis document.
type Report struct {
	// Hash is the SHA-256 hash of the document, as 64 hexadecimal digits. Founders compare it
	// before they start their nodes. It matches `sha256sum` unless an editor has changed the file's
	// encoding or line endings.
	Hash          string            `json:"hash"`
	NetworkID     string            `json:"networkId"`
	ChainID       uint64            `json:"chainId"`
	Protocol      uint64            `json:"protocol"` // the protocol version of the first block
	Time          uint64            `json:"time"`     // genesis time in seconds; no block is earlier
	AccountPolicy string            `json:"accountPolicy"`
	Signed        bool              `json:"signed"` // every member's card is in the document
	Members       []MemberReport    `json:"members"`
	Validators    int               `json:"validators"`
	StoppedBy     int               `json:"stoppedBy"` // the fewest validators whose absence halts the chain
	Thresholds    []ThresholdReport `json:"thresholds"`
	Assets        []AssetReport     `json:"assets"`
	Accounts      int               `json:"accounts"` // including admin accounts
	Balances      int               `json:"balances"`
	// AccountKeys lists a new network's accounts that have other keys than their own. It is empty for a successor.
	AccountKeys []ledger.GenesisAccount `json:"accountKeys"`
	// Parameters lists the numeric parameters and voting thresholds that differ from the defaults.
	Parameters []ParameterReport `json:"parameters"`
	Warnings   []string          `json:"warnings"`
	// Predecessor is set if the network is a successor.
	Predecessor *ledger.Predecessor `json:"predecessor,omitempty"`
	cards       []*card.Card
}

// Includes returns an error unless the genesis document contains exactly the given card.
func (r *Report) Includes(given *card.Card) error {
	i := slices.IndexFunc(r.cards, func(c *card.Card) bool { return c.Admin == given.Admin })
	switch {
	case i < 0:
		return fmt.Errorf("the card of %s is not in the document", given)
	case string(r.cards[i].Text()) != string(given.Text()):
		return fmt.Errorf("the document has a different card of %s: either the given card or the document is out of date", r.cards[i])
	}
	return nil
}

// MemberReport describes a founding member.
type MemberReport struct {
	Name         string              `json:"name"`
	Admin        crypto.Address      `json:"admin"`
	Roles        []string            `json:"roles"`
	ConsensusKey ledger.ConsensusKey `json:"consensusKey"`
	NodeIDs      []ledger.NodeID     `json:"nodeIds"`
	Address      string              `json:"address"` // the peer address on its card; empty without a card
	Power        uint64              `json:"power"`
	PowerPercent string              `json:"powerPercent"` // share of the total, such as "33.3"
	Customers    int                 `json:"customers"`    // the accounts that it sponsors, except its admin account
}

// ThresholdReport is the number of founders' votes that a kind of action requires.
type ThresholdReport struct {
	Action string `json:"action"`
	Needs  int    `json:"needs"`
	Of     int    `json:"of"`
}

// minFaultTolerant is the smallest number of validators that tolerates one faulty validator.
const minFaultTolerant = 4

// Describe validates the genesis document at path, as a starting node does, and summarises it.
func Describe(path string) (*Report, error) {
	g, err := Read(path)
	if err != nil {
		return nil, err
	}
	return g.report()
}

func (g *Document) report() (*Report, error) {
	l := g.Ledger
	r := &Report{
		Hash: hex.EncodeToString(g.Hash[:]), NetworkID: l.NetworkID, ChainID: l.ChainID, Time: uint64(g.Doc.GenesisTime.Unix()),
		Protocol: l.InitialProtocol(), AccountPolicy: l.Params.AccountPolicy, Signed: len(g.Cards) > 0,
		Members: []MemberReport{}, Assets: []AssetReport{}, Thresholds: []ThresholdReport{}, Warnings: []string{},
		AccountKeys: []ledger.GenesisAccount{}, Parameters: changedParameters(g.Params), Predecessor: l.Predecessor, cards: g.Cards,
	}
	powers, total := make([]uint64, len(g.founders)), uint64(0)
	for i, v := range g.founders {
		powers[i] = uint64(v.VotingPower)
		total += powers[i]
	}
	for i, m := range l.Members {
		report := MemberReport{
			Name: m.Name, Admin: m.Admin, Roles: m.Roles, ConsensusKey: m.ConsensusKey, NodeIDs: m.NodeIDs,
			Power: m.Power, PowerPercent: percent(m.Power, total),
		}
		if r.Signed {
			report.Address = g.Cards[i].Address
		}
		r.Members = append(r.Members, report)
	}
	if err := r.addInitialState(g); err != nil {
		return nil, err
	}
	if len(l.Members) > 0 {
		for i, t := range g.Params.Thresholds {
			n := uint64(len(l.Members))
			needs := int(n*t.Numerator/t.Denominator) + 1
			r.Thresholds = append(r.Thresholds, ThresholdReport{ledger.ActionKind(i + 1).String(), needs, len(l.Members)})
		}
	}
	r.Validators, r.StoppedBy = len(powers), stoppedBy(powers)
	r.warn()
	if warning := mediantime.Warning(powers); warning != "" {
		r.Warnings = append(r.Warnings, warning+". "+mediantime.Advice)
	}
	if g.resaved {
		r.Warnings = append(r.Warnings,
			"an editor has changed the file's encoding or line endings: the hash covers the normalised text, "+
				"so `sha256sum` prints a different value")
	}
	return r, nil
}

// MemberName returns the name of the member with the given admin account, or "".
func (r *Report) MemberName(admin crypto.Address) string {
	for _, m := range r.Members {
		if m.Admin == admin {
			return m.Name
		}
	}
	return ""
}

// percent formats part/whole as a percentage, rounded down to one decimal place.
func percent(part, whole uint64) string {
	tenths := part * 1000 / max(whole, 1) // below 2^60
	return fmt.Sprintf("%d.%d", tenths/10, tenths%10)
}

// stoppedBy returns the smallest number of validators that together have a third or more of the voting power,
// and so can halt the chain.
func stoppedBy(powers []uint64) int {
	slices.SortFunc(powers, func(a, b uint64) int { return int(int64(b) - int64(a)) })
	total, offline := uint64(0), uint64(0)
	for _, p := range powers {
		total += p
	}
	for i, p := range powers {
		if offline += p; 3*offline >= total {
			return i + 1
		}
	}
	return len(powers)
}

// warn adds the warnings that founders should read before they start.
func (r *Report) warn() {
	if r.Validators < minFaultTolerant {
		r.Warnings = append(r.Warnings, fmt.Sprintf("only %s: the chain halts if any validator stops. Start with at least %d",
			english.Plural(r.Validators, "validator", ""), minFaultTolerant))
	} else if r.StoppedBy == 1 {
		r.Warnings = append(r.Warnings, "one validator has a third or more of the voting power: the chain halts if it stops")
	}
	if len(r.Members) > 0 && len(r.Members) < minFaultTolerant {
		r.Warnings = append(r.Warnings, fmt.Sprintf("only %s: no member can be removed by the others' votes", english.Plural(len(r.Members), "member", "")))
	}
	if len(r.Members) == 0 {
		r.Warnings = append(r.Warnings, "the network has no members, so it can never be changed by vote. Use it for tests only")
	} else if !r.Signed {
		r.Warnings = append(r.Warnings, "the document has no cards, so nothing proves that the members own their keys")
	}
	if r.Predecessor != nil {
		return // a successor's assets already exist
	}
	for _, a := range r.Assets {
		if warning := SymbolWarning(a.Symbol); warning != "" {
			r.Warnings = append(r.Warnings, warning)
		}
		if a.IssuerName == "" && len(r.Members) > 0 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("the issuer of %s, %s, is not a member's admin account", a.Symbol, a.Issuer))
		}
	}
}

// walletSymbolBytes is the longest token symbol that MetaMask accepts.
const walletSymbolBytes = 11

// SymbolWarning returns a warning if an asset's symbol is too long for wallets, and otherwise "". The warning
// matters because a symbol cannot be changed later.
func SymbolWarning(symbol string) string {
	if len(symbol) <= walletSymbolBytes {
		return ""
	}
	return fmt.Sprintf("the symbol %s has %d characters, but MetaMask cannot add a token whose symbol has more than %d", symbol, len(symbol), walletSymbolBytes)
}
