package accesslog

import (
	"encoding/hex"
	"encoding/json/jsontext"
	"net/netip"
	"slices"
	"strconv"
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
	Added       bool        // this call added that transaction to the mempool
	Refused     bool        // no handler ran, so the key's rate does not limit such calls
	Result      string      // OK, or the name of an error
}

// Caller is the origin of a call.
type Caller struct {
	Client netip.Addr
	Key    *apikey.Key // nil if the key is missing or unknown
	// Authenticated is false if the server did not accept Key, which can have expired.
	Authenticated bool
}

// limit returns the group whose limit the call counts against, if there is one. A bound key's rejected or resent
// transaction counts as a read, because it costs the caller as little. The key's leg rate limits new transactions.
func (c *Call) limit() (group string, limited bool) {
	if !c.Authenticated {
		return "", true
	}
	return c.Key.Name, c.Refused || c.Key.Binding != nil && !c.Added
}

// lineBytes is a buffer size that fits nearly every line.
const lineBytes = 768

// appendLine appends the call's line, as slog.JSONHandler would write it. That handler takes several times as long, which
// would be a noticeable part of a small read.
func (c *Call) appendLine(line []byte, ended time.Time) []byte {
	line = c.Began.UTC().AppendFormat(append(line, `{"time":"`...), time.RFC3339Nano)
	line = appendText(append(line, `","level":"INFO","msg":"call"`...), `,"server":`, c.Server)
	if c.Key != nil {
		line = appendText(line, `,"key":`, c.Key.Name)
	}
	if c.Client.IsValid() {
		line = append(c.Client.WithZone("").AppendTo(append(line, `,"client":"`...)), '"')
	}
	line = c.About.appendTo(appendText(line, `,"method":`, c.Method))
	if c.Transaction != (crypto.Hash{}) {
		line = appendHex(append(line, `,"transaction":`...), c.Transaction[:])
	}
	line = appendText(line, `,"result":`, c.Result)
	line = strconv.AppendInt(append(line, `,"durationUs":`...), ended.Sub(c.Began).Microseconds(), 10)
	return append(line, "}\n"...)
}

// appendText appends a field, unless its text is empty.
func appendText(line []byte, prefix, text string) []byte {
	if text == "" {
		return line
	}
	line, _ = jsontext.AppendQuote(append(line, prefix...), text) // it replaces invalid UTF-8
	return line
}

// appendHex uses lower case, because an address's checksum would cost more than the rest of its line.
func appendHex(line, value []byte) []byte {
	return append(hex.AppendEncode(append(line, `"0x`...), value), '"')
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

// RemoveHashes removes the hashes. A hash that identifies nothing could be a private key that was pasted by mistake.
func (s *Subjects) RemoveHashes() {
	s.count = uint8(len(slices.DeleteFunc(s.list[:s.count], func(x subject) bool { return x.size == crypto.HashSize })))
}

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

func (s *Subjects) appendTo(line []byte) []byte {
	if s.count == 0 {
		return line
	}
	line = append(line, `,"about":[`...)
	for i := range s.count {
		line = append(appendHex(line, s.list[i].bytes[:s.list[i].size]), ',')
	}
	line[len(line)-1] = ']'
	if s.more {
		line = append(line, `,"more":true`...)
	}
	return line
}
