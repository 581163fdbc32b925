package ledger

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
)

// TypedDataDigest is what a wallet signs for body: keccak256(0x1901 ‖
// domainSeparator ‖ hashStruct(message)), see EIP-712. The domain is {name:
// "Tallystick", version: "1", chainId, verifyingContract} with the last 20
// bytes of the network hash as verifyingContract.
func (n *Network) TypedDataDigest(body *Body) crypto.Hash {
	return crypto.TypedDataDigest(n.TypedDataHashes(body))
}

// TypedDataHashes returns the two hashes that a hardware wallet shows when it signs body.
func (n *Network) TypedDataHashes(body *Body) (domainSeparator, structHash crypto.Hash) {
	return n.domain, messageOf(body, nil).hash()
}

// TypedData is a transaction body in the format that eth_signTypedData_v4 accepts.
type TypedData struct {
	Types       map[string][]TypedField `json:"types"`
	PrimaryType string                  `json:"primaryType"`
	Domain      TypedDomain             `json:"domain"`
	Message     map[string]any          `json:"message"` // strings, small numbers, and lists of such maps
}

// TypedField is one field of a type.
type TypedField struct {
	Name string `json:"name"`
	Type string `json:"type"`
}

// TypedDomain is the EIP-712 domain of a network.
type TypedDomain struct {
	Name              string         `json:"name"`
	Version           string         `json:"version"`
	ChainID           uint64         `json:"chainId"`
	VerifyingContract crypto.Address `json:"verifyingContract"`
}

var domainFields = []TypedField{
	{"name", "string"}, {"version", "string"}, {"chainId", "uint256"}, {"verifyingContract", "address"},
}

// TypedData renders body for a wallet. Integers of more than 32 bits are
// decimal strings.
func (n *Network) TypedData(body *Body) TypedData {
	message := map[string]any{}
	messageOf(body, message)
	typ := specs[body.Op.Kind()].typ
	types := map[string][]TypedField{"EIP712Domain": domainFields, typ.name: typ.fields}
	for _, part := range typ.parts {
		types[part.name] = part.fields
	}
	return TypedData{
		Types: types, PrimaryType: typ.name, Message: message,
		Domain: TypedDomain{"Tallystick", "1", n.ChainID, n.VerifyingContract()},
	}
}

// message is a typed-data struct under construction.
type message struct {
	words  []byte         // typeHash, then 32 bytes per field
	values map[string]any // by field name; nil if only the hash is needed
	typ    *structType    // collects the field definitions; nil if they are already known
}

func newMessage(typ *structType, values map[string]any) *message {
	return &message{words: append(make([]byte, 0, 32*(1+len(typ.fields))), typ.hash[:]...), values: values}
}

// messageOf builds the message for b. If the `values` map is not nil, the field values are also stored in that
// map.
func messageOf(b *Body, values map[string]any) *message {
	m := newMessage(specs[b.Op.Kind()].typ, values)
	b.fields(&visitor{mode: modeTypedData, m: m})
	return m
}

func (m *message) hash() crypto.Hash { return crypto.Keccak256(m.words) }

func (m *message) add(name, typ string, word [32]byte, value func() any) {
	m.words = append(m.words, word[:]...)
	if m.values != nil {
		m.values[name] = value()
	}
	if m.typ != nil {
		m.typ.fields = append(m.typ.fields, TypedField{name, typ})
		m.typ.form = append(m.typ.form, jsonfile.Field{Name: name})
	}
}

// addWords adds a list of values that are each encoded as one 32-byte word.
func addWords[T any](m *message, name, typ string, list []T, encode func(T) (word [32]byte, shown any)) {
	words := make([]byte, 0, 32*len(list))
	values := make([]any, len(list))
	for i, v := range list {
		word, shown := encode(v)
		words, values[i] = append(words, word[:]...), shown
	}
	m.add(name, typ, crypto.Keccak256(words), func() any { return values })
}

// array adds a list of structs of one type.
func (m *message) array(name string, typ *structType, n int, item func(i int) fielded) {
	hashes := make([]byte, 0, 32*n)
	values := make([]any, n)
	for i := range n {
		var shown map[string]any
		if m.values != nil {
			shown = map[string]any{}
		}
		part := newMessage(typ, shown)
		item(i).fields(&visitor{mode: modeTypedData, m: part})
		h := part.hash()
		hashes, values[i] = append(hashes, h[:]...), shown
	}
	m.add(name, typ.name+"[]", crypto.Keccak256(hashes), func() any { return values })
	if m.typ != nil {
		m.typ.parts = append(m.typ.parts, typ)
		m.typ.form[len(m.typ.form)-1].Fields = typ.form
	}
}
