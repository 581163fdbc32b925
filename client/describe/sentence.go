// Package describe renders the ledger's operations, actions and events as
// sentences that need no knowledge of the ledger. Signers read them before
// signing, and explorer users read them afterwards.
//
// A sentence is a list of parts: plain text, objects that a page can link to
// (an account, an asset, a hold, a proposal), and user-supplied text that must
// be displayed distinctly. It contains no markup, and user-supplied text never
// appears in a plain text part. A renderer therefore escapes each part once,
// and a payment reference cannot pass for part of the sentence.
//
// A description includes every field of the operation or action, so a signer
// who reads it knows everything that is being signed.
package describe

import (
	"cmp"
	"fmt"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Kind is the type of a part of a sentence.
type Kind string

// The kinds of parts. For a part that refers to an object, ID is the key for
// looking it up.
const (
	Text     Kind = ""         // the sentence's own words
	Account  Kind = "account"  // an address
	Asset    Kind = "asset"    // an address; Text is its symbol
	Money    Kind = "money"    // an amount and its asset's symbol; ID is the asset's address
	Hold     Kind = "hold"     // an address
	Proposal Kind = "proposal" // a number
	Height   Kind = "height"   // a number
	Hash     Kind = "hash"     // hex
	Time     Kind = "time"     // Unix seconds, in ID
	Quote    Kind = "quote"    // user-supplied text; display it as a quotation
)

// Part is a piece of a sentence.
type Part struct {
	Kind   Kind
	Text   string
	ID     string
	Amount ledger.Amount // of Money, in smallest units
}

// Sentence is a sequence of parts.
type Sentence []Part

// String returns the sentence as plain text, for example for an HTML alt attribute.
func (s Sentence) String() string {
	var t strings.Builder
	for _, p := range s {
		if p.Kind == Quote {
			t.WriteString("“" + p.Text + "”")
		} else {
			t.WriteString(p.Text)
		}
	}
	return t.String()
}

// AssetName holds what is needed to display an amount of an asset.
type AssetName struct {
	Symbol   string
	Decimals uint8
}

// Names resolves addresses for display. Any method may report that an address
// is unknown.
type Names interface {
	Asset(crypto.Address) (AssetName, bool)
	// Account returns the name of the member with this admin account, or "".
	Account(crypto.Address) string
	// Hold returns the asset of a hold.
	Hold(crypto.Address) (asset crypto.Address, ok bool)
}

// Describer builds sentences.
type Describer struct{ Names Names }

// compose replaces each % in format with the next part. All formats are defined in
// this package, and a test checks their part counts.
func compose(format string, parts ...Part) Sentence {
	var s Sentence
	pieces := strings.Split(format, "%")
	if len(pieces) != len(parts)+1 {
		panic(fmt.Sprintf("describe: %q with %d parts", format, len(parts)))
	}
	for i, piece := range pieces {
		if piece != "" {
			s = append(s, Part{Text: piece})
		}
		if i < len(parts) && parts[i].Text != "" {
			s = append(s, parts[i])
		}
	}
	return s
}

// The and method appends text to a sentence, formatting the text as compose does.
func (s Sentence) and(format string, parts ...Part) Sentence {
	return append(s, compose(format, parts...)...)
}

// The referring method appends a user-supplied reference, if there is one.
func (s Sentence) referring(reference string) Sentence {
	if reference == "" {
		return s
	}
	return s.and(", reference %", quote(reference))
}

func plain(values ...any) Part { return Part{Text: fmt.Sprint(values...)} }

func quote(text string) Part { return Part{Kind: Quote, Text: text} }

func (d Describer) account(a crypto.Address) Part {
	id := a.String()
	return Part{Kind: Account, Text: cmp.Or(d.Names.Account(a), id), ID: id}
}

func (d Describer) asset(a crypto.Address) Part {
	if name, ok := d.Names.Asset(a); ok {
		return Part{Kind: Asset, Text: name.Symbol, ID: a.String()}
	}
	return Part{Kind: Asset, Text: a.String(), ID: a.String()}
}

func (d Describer) money(amount ledger.Amount, asset crypto.Address) Part {
	p := Part{Kind: Money, ID: asset.String(), Amount: amount}
	if name, ok := d.Names.Asset(asset); ok {
		p.Text = WithSymbol(Decimal(amount, name.Decimals), name.Symbol)
	} else {
		p.Text = Decimal(amount, 0) + " smallest units of " + p.ID
	}
	return p
}

// The captured method formats an amount captured from a hold. The operation does not name the asset, so the
// method looks up the hold's asset.
func (d Describer) captured(amount ledger.Amount, hold crypto.Address) Part {
	if asset, ok := d.Names.Hold(hold); ok {
		return d.money(amount, asset)
	}
	return plain(Decimal(amount, 0), " smallest units")
}

func hold(a crypto.Address) Part { return Part{Kind: Hold, Text: a.String(), ID: a.String()} }

func proposal(n uint64) Part {
	return Part{Kind: Proposal, Text: fmt.Sprintf("proposal %d", n), ID: fmt.Sprint(n)}
}

func height(n uint64) Part {
	return Part{Kind: Height, Text: "block " + whole(n), ID: fmt.Sprint(n)}
}

func hash[T fmt.Stringer](h T) Part { return Part{Kind: Hash, Text: h.String(), ID: h.String()} }

func when(at ledger.UnixTime) Part {
	return Part{Kind: Time, Text: UTC(uint64(at)), ID: fmt.Sprint(uint64(at))}
}

// list joins the parts of the items with commas. An empty list is "none".
func list[T any](items []T, part func(T) Part) Sentence {
	if len(items) == 0 {
		return compose("none")
	}
	s := compose("%", part(items[0]))
	for _, item := range items[1:] {
		s = s.and(", %", part(item))
	}
	return s
}

func nodes(ids []ledger.NodeID) Sentence { return list(ids, hash) }

// keys lists an account's keys with their weights.
func keys(of []ledger.Key) (s Sentence) {
	for i, k := range of {
		if i > 0 {
			s = s.and(", ")
		}
		s = s.and("% (weight %)", Part{Kind: Account, Text: k.Address.String(), ID: k.Address.String()}, plain(k.Weight))
	}
	return s
}

// membership describes a new member's roles, voting power, consensus key and
// nodes.
func membership(roles ledger.Roles, power uint64, key string, ids []ledger.NodeID) Sentence {
	s := compose("the roles %, the voting power %, ", plain(roleNames(roles)), plain(whole(power)))
	if key == "" {
		s = s.and("no consensus key")
	} else {
		s = s.and("the consensus key %", Part{Kind: Hash, Text: key, ID: key})
	}
	if len(ids) == 0 {
		return s.and(" and no nodes")
	}
	return append(s.and(" and the nodes "), nodes(ids)...)
}

func roleNames(r ledger.Roles) string { return cmp.Or(strings.Join(r.Names(), ", "), "none") }

// terms describes a new asset's decimals, supply cap and issuer controls.
func terms(decimals uint8, supplyCap ledger.Amount, flags ledger.AssetFlags) Sentence {
	s := compose(", with % decimals", plain(decimals))
	if !supplyCap.IsZero() {
		s = s.and(", a supply cap of %", plain(Decimal(supplyCap, decimals)))
	}
	if flags != 0 {
		s = s.and(", and the flags %", plain(strings.Join(FlagNames(flags), ", ")))
	}
	return s
}

// AssetFlags holds the names of the issuer controls, starting from the lowest
// bit.
var AssetFlags = []string{"freezable", "clawback", "restricted"}

// FlagNames returns the names of an asset's controls, and "deposit" for a deposit asset. Unknown bits are returned
// as a number.
func FlagNames(flags ledger.AssetFlags) []string {
	names := []string{}
	for i, name := range AssetFlags {
		if flags&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	if flags&ledger.FlagDeposit != 0 {
		names = append(names, "deposit")
	}
	if unknown := flags >> len(AssetFlags) << len(AssetFlags) &^ ledger.FlagDeposit; unknown != 0 {
		names = append(names, fmt.Sprint(unknown))
	}
	return names
}

// description describes the URI and hash of an asset's terms.
func description(uri string, h crypto.Hash) Sentence {
	switch {
	case h == (crypto.Hash{}) && uri == "":
		return compose("nothing")
	case h == (crypto.Hash{}):
		return compose("%", quote(uri))
	case uri == "":
		return compose("the document with the hash %", hash(h))
	}
	return compose("% with the hash %", quote(uri), hash(h))
}

// document describes the document hash of a resolution, if it has one.
func document(h crypto.Hash) Sentence {
	if h == (crypto.Hash{}) {
		return nil
	}
	return compose(", with the document hash %", hash(h))
}

var choiceNames = map[ledger.Choice]string{ledger.ChoiceYes: "yes", ledger.ChoiceNo: "no", ledger.ChoiceVeto: "veto"}

// Choice returns the name of a vote.
func Choice(n ledger.Choice) string { return cmp.Or(choiceNames[n], fmt.Sprint(uint8(n))) }

// Spaced splits a lowerCamelCase name into words: holdCreated becomes "hold
// created".
func Spaced(name string) string {
	var out strings.Builder
	for _, r := range name {
		if unicode.IsUpper(r) {
			out.WriteByte(' ')
		}
		out.WriteRune(unicode.ToLower(r))
	}
	return out.String()
}
