package accesslog

import (
	"encoding/hex"
	"log/slog"
	"net/netip"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// OK is the result of a call that succeeded.
const OK = "ok"

// Call describes one call. Its strings must come from the server's own tables, and never from the request.
type Call struct {
	Began  time.Time
	Server string // "rpc", "explorer" or "approvals"
	Caller
	Method      string // a JSON-RPC method or a route's pattern; empty if the server has none of the requested name
	About       Subjects
	Transaction crypto.Hash // the transaction that the call submitted, or zero
	Accepted    bool        // the node accepted that transaction
	Result      string      // OK, or the name of an error
}

// Caller is the origin of a call.
type Caller struct {
	Client netip.Addr
	Key    *apikey.Key // nil if the key is missing or unknown
	// Authenticated is false if the server did not accept Key, which can have expired.
	Authenticated bool
}

// limit returns the group whose limit the call counts against, if there is one. A bound key's rejected submission counts
// as a read, because it costs the caller as little.
func (c *Call) limit() (group string, limited bool) {
	if !c.Authenticated {
		return "", true
	}
	return c.Key.Name, c.Key.Binding != nil && !c.Accepted
}

const maxAttributes = 9

func (c *Call) appendAttributes(list []slog.Attr, ended time.Time) []slog.Attr {
	list = append(list, slog.String("server", c.Server))
	if c.Key != nil {
		list = append(list, slog.String("key", c.Key.Name))
	}
	if c.Client.IsValid() {
		list = append(list, slog.String("client", c.Client.String()))
	}
	list = appendText(list, "method", c.Method)
	if c.About.count > 0 {
		list = append(list, slog.Any("about", c.About.texts()))
	}
	if c.About.more {
		list = append(list, slog.Bool("more", true))
	}
	if c.Transaction != (crypto.Hash{}) {
		list = append(list, slog.String("transaction", c.Transaction.String()))
	}
	return append(list, slog.String("result", c.Result), slog.Int64("durationUs", ended.Sub(c.Began).Microseconds()))
}

// appendText omits an empty text.
func appendText(list []slog.Attr, name, text string) []slog.Attr {
	if text == "" {
		return list
	}
	return append(list, slog.String(name, text))
}

// maxSubjects is the number of addresses and hashes in a line.
const maxSubjects = 4

// Subjects holds the first addresses and hashes that a call is about, without duplicates and zero values.
type Subjects struct {
	list  [maxSubjects]subject
	count uint8
	more  bool // some did not fit
}

type subject struct {
	bytes [crypto.HashSize]byte
	size  uint8
}

// AddAddress adds an address.
func (s *Subjects) AddAddress(a crypto.Address) { s.add(a[:]) }

// AddHash adds a hash.
func (s *Subjects) AddHash(h crypto.Hash) { s.add(h[:]) }

func (s *Subjects) add(value []byte) {
	added := subject{size: uint8(len(value))}
	copy(added.bytes[:], value)
	switch {
	case s.more || added.bytes == [crypto.HashSize]byte{} || slices.Contains(s.list[:s.count], added):
	case s.count == maxSubjects:
		s.more = true
	default:
		s.list[s.count] = added
		s.count++
	}
}

// texts returns the subjects in lower case, because an address's checksum would cost more than the rest of its line.
func (s *Subjects) texts() []string {
	texts := make([]string, s.count)
	for i := range texts {
		texts[i] = "0x" + hex.EncodeToString(s.list[i].bytes[:s.list[i].size])
	}
	return texts
}
