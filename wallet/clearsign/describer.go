// Package clearsign writes the text that a user reviews before signing a transaction:
// every signed field, each party's totals, and warnings about effects on others. It
// renders the sentences of package describe for a terminal, with details from a node.
package clearsign

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Describer describes transactions and events. Use Offline or Online to get one.
type Describer struct {
	// Each lookup returns nil if the answer is not available.
	padded        bool // amounts keep two decimals, and have thousands separators
	findAsset     func(crypto.Address) *wire.Asset
	findHold      func(crypto.Address) *wire.OpenHold
	FindProposal  func(ledger.ProposalID) *wire.Proposal
	findMember    func(admin crypto.Address) *wire.Member
	findAllowance func(ledger.AllowanceID) *wire.Allowance
	findDeposit   func(asset crypto.Address) *wire.Deposit // only for a deposit asset
	available     func(account, asset crypto.Address) *ledger.Amount

	findChoices func(account crypto.Address) ([]wire.DepositChoice, error)

	book *addressbook.Book // optional
}

// Offline uses no node, so it shows amounts in their assets' smallest units.
var Offline = Describer{
	findAsset:     func(crypto.Address) *wire.Asset { return nil },
	findHold:      func(crypto.Address) *wire.OpenHold { return nil },
	FindProposal:  func(ledger.ProposalID) *wire.Proposal { return nil },
	findMember:    func(crypto.Address) *wire.Member { return nil },
	findAllowance: func(ledger.AllowanceID) *wire.Allowance { return nil },
	findDeposit:   func(crypto.Address) *wire.Deposit { return nil },
	findChoices:   func(crypto.Address) ([]wire.DepositChoice, error) { return nil, nil },
	available:     func(_, _ crypto.Address) *ledger.Amount { return nil },
}

// WithAssets returns a copy of d that looks up assets with find, which returns nil for an unknown asset. It
// writes amounts as a statement does, such as 42.50.
func (d Describer) WithAssets(find func(crypto.Address) *wire.Asset) Describer {
	d.findAsset, d.padded = find, true
	return d
}

// hasValidUnit reports whether the ledger allows the decimals and the symbol that a node reports for an asset.
func hasValidUnit(asset *wire.Asset) bool {
	return asset.Decimals <= ledger.MaxDecimals && ledger.ValidSymbol(asset.Symbol)
}

// Online reads details from a node. It falls back to Offline's text if a request fails
// or returns a different object than was requested. The Describer is not safe for concurrent use.
func Online(ctx context.Context, node *client.Client) Describer {
	return Describer{
		findAsset: cached(func(address crypto.Address) (*wire.Asset, bool) {
			asset, err := node.Asset(ctx, address.String())
			return asset, err == nil && asset.Asset == address && hasValidUnit(asset)
		}),
		findHold: cached(func(id crypto.Address) (*wire.OpenHold, bool) {
			hold, err := node.Hold(ctx, id)
			return hold, err == nil && hold.Hold == id
		}),
		FindProposal: cached(func(id ledger.ProposalID) (*wire.Proposal, bool) {
			proposal, err := node.Proposal(ctx, id)
			return proposal, err == nil && proposal.Proposal == uint64(id)
		}),
		findMember: cached(func(address crypto.Address) (*wire.Member, bool) {
			member, err := node.Member(ctx, address)
			return member, err == nil && member.Member == address
		}),
		findAllowance: cached(func(id ledger.AllowanceID) (*wire.Allowance, bool) {
			allowance, err := node.Allowance(ctx, id)
			return allowance, err == nil && allowance.Record().ID() == id
		}),
		findDeposit: cached(func(asset crypto.Address) (*wire.Deposit, bool) {
			deposit, err := node.DepositAsset(ctx, asset)
			return deposit, err == nil && deposit.Asset == asset
		}),
		findChoices: func(account crypto.Address) ([]wire.DepositChoice, error) { return readChoices(ctx, node, account) },
		available: func(account, asset crypto.Address) *ledger.Amount {
			b, err := node.Balance(ctx, account, asset, nil)
			if err != nil {
				return nil
			}
			return &b.Available
		},
	}
}

// cached wraps the find function, calling it once per key. The wrapper returns nil if a key is not found.
func cached[K comparable, V any](find func(K) (v *V, ok bool)) func(K) *V {
	cache := map[K]*V{}
	return func(key K) *V {
		v, hit := cache[key]
		if !hit {
			if found, ok := find(key); ok {
				v = found
			}
			cache[key] = v
		}
		return v
	}
}

// names implements describe.Names. It returns no asset names, because the render method looks up assets itself.
// Account names come only from the signer's own address book, and never replace an address.
type names Describer

func (names) Asset(crypto.Address) (name describe.AssetName, ok bool) { return name, false }

func (n names) Account(address crypto.Address) string {
	name, _ := n.book.Name(address)
	return name
}

func (n names) Hold(id crypto.Address) (asset crypto.Address, ok bool) {
	if h := n.findHold(id); h != nil {
		return h.Asset, true
	}
	return asset, false
}

// render writes a sentence. If detailed is set, it also describes holds and proposals.
func (d Describer) render(s describe.Sentence, detailed bool) string {
	var t strings.Builder
	for _, p := range s {
		address, _ := crypto.ParseAddress(p.ID) // zero for parts without an address
		switch {
		case p.Kind == describe.Quote:
			t.WriteString(safetext.Quote(p.Text))
		case p.Kind == describe.Money:
			t.WriteString(d.Money(p.Amount, address))
		case p.Kind == describe.Asset && p.Text == p.ID:
			t.WriteString(d.asset(address))
		case p.Kind == describe.Asset:
			t.WriteString(p.Text + " (" + p.ID + ")")
		case p.Kind == describe.Account && p.Text != p.ID:
			t.WriteString(p.ID + " (" + safetext.Quote(p.Text) + ")")
		case p.Kind == describe.Hold && detailed:
			t.WriteString(d.hold(address))
		case p.Kind == describe.Proposal && detailed:
			t.WriteString(d.proposal(p))
		default:
			t.WriteString(p.Text)
		}
	}
	return t.String()
}

// Money formats an amount as a decimal number followed by the asset's symbol. If the asset's details are not available,
// Money returns the number of smallest units and the asset's address.
func (d Describer) Money(amount ledger.Amount, address crypto.Address) string {
	if asset := d.findAsset(address); asset != nil && d.padded {
		return describe.WithSymbol(describe.Decimal(amount, asset.Decimals), asset.Symbol)
	} else if asset != nil {
		return describe.WithSymbol(client.FormatDecimal(amount, asset.Decimals), asset.Symbol)
	}
	return fmt.Sprintf("%s units of asset %s", amount, address)
}

func (d Describer) asset(address crypto.Address) string {
	if asset := d.findAsset(address); asset != nil {
		return fmt.Sprintf("%s (%s)", asset.Symbol, address)
	}
	return address.String()
}

// Member returns a member's admin address and its self-chosen name.
func (d Describer) Member(address crypto.Address) string {
	if member := d.findMember(address); member != nil {
		return fmt.Sprintf("%s (%s)", address, safetext.Quote(member.Name))
	}
	return address.String()
}

func (d Describer) hold(id crypto.Address) string {
	h := d.findHold(id)
	if h == nil {
		return id.String() + " (details unavailable)"
	}
	remaining := d.Money(h.Amount, h.Asset) + " remaining"
	if time.Now().Unix() >= int64(h.Expiry) {
		remaining += ", expired"
	}
	return fmt.Sprintf("%s (payer %s, payee %s, %s)", id, h.From, h.To, remaining)
}

func (d Describer) proposal(part describe.Part) string {
	id, _ := strconv.ParseUint(part.ID, 10, 64)
	p := d.FindProposal(ledger.ProposalID(id))
	if p == nil {
		return part.Text + " (details unavailable)"
	}
	return fmt.Sprintf("%s by %s:\n%s", part.Text, d.Member(p.Proposer), strings.TrimSuffix(d.Actions("    ", p.Actions), "\n"))
}

// Operation returns one line for each effect of op, or "" if op has no description.
func (d Describer) Operation(sender crypto.Address, op ledger.Operation) string {
	sentences := describe.Describer{Names: names(d)}.Whole(sender, op)
	if actions := proposedActions(op); actions != nil { // the other sentences describe the actions
		return "  " + d.render(sentences[0], true) + "\n" + d.Actions("    ", actions)
	}
	var t strings.Builder
	for _, s := range sentences {
		t.WriteString("  " + d.render(s, true) + "\n")
	}
	return t.String()
}

// proposedActions returns the actions that op proposes, or nil if op does not create a proposal.
func proposedActions(op ledger.Operation) ledger.ActionList {
	switch o := op.(type) {
	case *ledger.Propose:
		return o.Actions
	case *ledger.ProposeRecovery:
		return ledger.ActionList{o.Action()}
	}
	return nil
}

// Actions returns one line for each action of a proposal.
func (d Describer) Actions(indent string, list ledger.ActionList) string {
	var t strings.Builder
	for _, action := range list {
		t.WriteString(indent + d.render(describe.Describer{Names: names(d)}.Action(action), true))
		if a, ok := action.(*ledger.ScheduleUpgradeAction); ok && !slices.Contains(ledger.Protocols(), a.Version) {
			t.WriteString("; this binary does not support that version and would halt at that height")
		}
		t.WriteString("\n")
	}
	return t.String()
}

// Event describes an event in one sentence.
func (d Describer) Event(e *ledger.Event) string {
	return d.render(describe.Describer{Names: names(d)}.Event(e), false)
}
