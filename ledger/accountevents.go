package ledger

import (
	"encoding/hex"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/crypto"
)

// Fields of account and member events. A list is stored in an event as a single string, in the canonical form
// that the parsers below accept. Using a string keeps Event comparable with ==, and an event attribute must be
// a single string anyway.
var (
	fieldMember    = addressField("member", func(e *Event) *crypto.Address { return &e.Other })
	fieldThreshold = numberField("threshold", MaxAuthorityKeys*maxKeyWeight, func(e *Event) *uint64 { return &e.Number })
	fieldPower     = numberField("power", MaxPower, func(e *Event) *uint64 { return &e.Number })
	fieldRoles     = numberField("roles", uint64(allRoles), func(e *Event) *uint32 { return &e.Flags })

	fieldKeys = textField("keys", func(e *Event) *string { return &e.Keys }, func(s string) bool { _, ok := ParseKeys(s); return ok })

	fieldConsensusKey = textField("key", func(e *Event) *string { return &e.Keys }, validConsensusKeyText)
	fieldNodes        = textField("nodes", func(e *Event) *string { return &e.Nodes }, func(s string) bool { _, ok := ParseNodes(s); return ok })
)

// keysText formats keys for an event as comma-separated address=weight pairs, with
// addresses in 0x-prefixed lowercase hex.
func keysText(keys []Key) string {
	parts := make([]string, len(keys))
	for i, k := range keys {
		parts[i] = "0x" + hex.EncodeToString(k.Address[:]) + "=" + strconv.FormatUint(uint64(k.Weight), 10)
	}
	return strings.Join(parts, ",")
}

// ParseKeys parses the keys of an authorityChanged event. The empty string means that only the account's
// own key can sign. ok is false if text is not a canonical key list.
func ParseKeys(text string) (keys []Key, ok bool) {
	if text == "" {
		return nil, true
	}
	parts := strings.SplitN(text, ",", MaxAuthorityKeys+1)
	var sum uint64
	for _, part := range parts {
		address, weight, _ := strings.Cut(part, "=")
		a, addressErr := crypto.ParseAddress(address)
		n, weightErr := strconv.ParseUint(weight, 10, 32)
		if addressErr != nil || weightErr != nil {
			return nil, false
		}
		sum += n
		keys = append(keys, Key{a, uint32(n)})
	}
	authority := Authority{keys, sum}
	if authority.check() != nil || keysText(keys) != text {
		return nil, false
	}
	return keys, true
}

// nodesText formats node IDs for an event as a comma-separated list.
func nodesText(nodes []NodeID) string { return strings.Join(mapped(nodes, NodeID.String), ",") }

// ParseNodes parses the node IDs of a member event. ok is false if text is not a canonical node list.
func ParseNodes(text string) (nodes []NodeID, ok bool) {
	if text == "" {
		return nil, true
	}
	for _, part := range strings.SplitN(text, ",", MaxNodes+1) {
		var n NodeID
		if n.UnmarshalText([]byte(part)) != nil {
			return nil, false
		}
		nodes = append(nodes, n)
	}
	return nodes, validNodes(nodes)
}

// validConsensusKeyText reports whether text is a consensus key in canonical form, or
// is empty, which means no key.
func validConsensusKeyText(text string) bool {
	var k ConsensusKey
	if k.UnmarshalText([]byte(text)) != nil {
		return false
	}
	again, err := k.MarshalText()
	return err == nil && string(again) == text
}

func authorityChanged(account crypto.Address, a *Authority) Event {
	return Event{Type: EventAuthorityChanged, Account: account, Number: a.Threshold, Keys: keysText(a.Keys)}
}

// memberAdmitted returns the event that fully describes a new member, whose status is always active. The event
// contains the member's target voting power. A founding member has that power immediately; the power of a
// member admitted later rises gradually to the target.
func memberAdmitted(admin crypto.Address, m *Member) Event {
	e := Event{Type: EventMemberAdmitted, Other: admin, Name: m.Name, Flags: uint32(m.Roles), Number: m.Target, Nodes: nodesText(m.Nodes)}
	if !m.Key.IsZero() {
		e.Keys = m.Key.String()
	}
	return e
}
