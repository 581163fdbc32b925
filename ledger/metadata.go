package ledger

import (
	"github.com/tallystick/tallystick/crypto"
)

// MaxURIBytes bounds the URI of an asset's metadata.
const MaxURIBytes = 256

// Metadata contains the location and hash of an asset's terms. The ledger does not
// fetch the document or verify either field.
type Metadata struct {
	URI  string      // at most MaxURIBytes of text; empty for none
	Hash crypto.Hash // the document's hash, using a function of the issuer's choice; zero if none
}

// IsZero reports whether the metadata is empty. Empty metadata is not stored.
func (m Metadata) IsZero() bool { return m == Metadata{} }

func (m *Metadata) fields(v *visitor) {
	v.text("uri", &m.URI, MaxURIBytes, validText)
	v.bytes32OrNone("hash", (*[32]byte)(&m.Hash))
	v.refuse(m.IsZero(), CodeInvalidField)
}

// DecodeMetadata decodes an asset's metadata record. An empty value (an absent key) is
// the zero Metadata.
func DecodeMetadata(value []byte) (m Metadata, err error) {
	if len(value) == 0 {
		return Metadata{}, nil
	}
	return decodeRecord[Metadata]("metadata", value)
}

// SetMetadata replaces an asset's metadata. An empty URI with a zero hash deletes the metadata. Only the
// issuer may send this operation.
type SetMetadata struct {
	Asset crypto.Address `json:"asset"`
	URI   string         `json:"uri"`  // at most MaxURIBytes of text
	Hash  crypto.Hash    `json:"hash"` // the document's hash; zero if none
}

func (o *SetMetadata) fields(v *visitor) {
	v.address("asset", &o.Asset)
	v.text("uri", &o.URI, MaxURIBytes, validText)
	v.bytes32("hash", (*[32]byte)(&o.Hash))
}

// apply checks, in order, that the asset exists, the sender is its issuer, the asset is not retired, and the
// new metadata differs from the current metadata.
func (o *SetMetadata) apply(s *state, b *Body) Code {
	if _, code := s.administered(o.Asset, b.Sender, 0, 0); code != Applied {
		return code
	}
	c := s.metadataTable.get(s, o.Asset)
	set := Metadata{o.URI, o.Hash}
	switch {
	case c.value == set:
		return CodeMetadataUnchanged
	case set.IsZero():
		s.metadataTable.remove(c)
	default:
		s.metadataTable.set(c, set)
	}
	s.emit(Event{Type: EventMetadataChanged, Asset: o.Asset, Name: o.URI, Hash: o.Hash})
	return Applied
}
