// Package apikey implements the API key file, which lists who may call a node,
// and the secrets with which callers authenticate.
//
// # Secrets
//
// A secret is "tally_" followed by 32 random bytes in URL-safe base64 (43
// characters). The file stores only its SHA-256, so reading the file gives no
// access. The secret is long and random, so a slow password hash is
// unnecessary.
//
// # The file
//
// The file is TOML, with one table per key:
//
//	[[key]]
//	name = "bank-a-backoffice"
//	scopes = ["read", "submit"]
//	sha256 = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08"
//	rate = 200
//	burst = 400
//
// The name field identifies the key to operators and in logs, and scopes lists its permissions. The rate field
// is the key's limit in calls per second, and burst is the most calls allowed at once. The rate and burst
// fields are optional; without them, calls count against the limit of the client's address. The file is parsed
// strictly, like the node's configuration: an unknown field or scope, or a duplicate name or hash, is an error.
// A file with no keys is valid and allows no calls.
//
// # Bound keys and expiry
//
// An entry can have two more fields:
//
//	accounts = ["0x70997970C51812dc3A010C7d01b50e0d17dc79C8"]
//	expires = 2027-01-31T12:00:00Z
//
// The accounts field binds the key to a customer's accounts; see Binding and Policy. The expires field is the
// instant from which the key is rejected, and must include a UTC offset. A release that does not know these
// fields rejects the whole file, so it never treats a bound key as unbound.
//
// # Operations and limits
//
// The optional fields operations, leg_rate, max_connections, max_subscriptions and max_waiting restrict a key
// further; see Operations and Limits. If a bound key omits one, Load supplies a default. Earlier releases reject a
// file with these fields too.
package apikey

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"time"
)

// Scopes is a set of scopes. They are independent: none includes another.
type Scopes uint8

// The scopes.
const (
	Read   Scopes = 1 << iota // read the ledger and wait for receipts
	Submit                    // send transactions
	Admin                     // for the operator: exempt from rate limits, and may list the node's peers
)

// All is every scope.
const All = Read | Submit | Admin

// scopeNames holds the scopes' names in bit order.
var scopeNames = []string{"read", "submit", "admin"}

// Has reports whether s includes every scope in `want`.
func (s Scopes) Has(want Scopes) bool { return s&want == want }

// Names lists the scopes' names.
func (s Scopes) Names() []string {
	var names []string
	for i, name := range scopeNames {
		if s.Has(1 << i) {
			names = append(names, name)
		}
	}
	return names
}

// String returns the names separated by commas.
func (s Scopes) String() string { return strings.Join(s.Names(), ",") }

// ParseScopes parses scope names. It requires at least one, and rejects
// duplicates.
func ParseScopes(names []string) (Scopes, error) {
	var s Scopes
	for _, name := range names {
		i := slices.Index(scopeNames, name)
		if i < 0 {
			return 0, fmt.Errorf("scope %s: want one of %s", quoted(name), strings.Join(scopeNames, ", "))
		}
		if s.Has(1 << i) {
			return 0, fmt.Errorf("scope %q is listed twice", name)
		}
		s |= 1 << i
	}
	if s == 0 {
		return 0, fmt.Errorf("no scope: want at least one of %s", strings.Join(scopeNames, ", "))
	}
	return s, nil
}

// Hash is the SHA-256 of a secret.
type Hash [sha256.Size]byte

// HashOf hashes a secret, which must be in the form that callers send.
func HashOf(secret string) Hash { return sha256.Sum256([]byte(secret)) }

// String returns the hash as it appears in the file: 64 hexadecimal digits.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// Prefix starts every secret, so that people and secret scanners can recognise
// a leaked one.
const Prefix = "tally_"

// secretBytes is the length of a secret's random part.
const secretBytes = 32

// MaxSecretBytes limits how much input is hashed. No valid secret is longer.
const MaxSecretBytes = 128

// NewSecret generates a random secret.
func NewSecret() string {
	var b [secretBytes]byte
	rand.Read(b[:]) // never fails
	return Prefix + base64.RawURLEncoding.EncodeToString(b[:])
}

// Key is one entry of the file.
type Key struct {
	Name   string // 1 to 64 of a-z, A-Z, 0-9, ".", "_" and "-"
	Scopes Scopes
	Hash   Hash
	// Rate is the number of calls per second allowed for the key from all
	// addresses together, and Burst is the maximum burst. If Rate is 0, calls
	// count against the limit of the client's address.
	Rate, Burst int
	// Binding restricts the key to accounts. It is nil for an unbound key.
	Binding *Binding
	// Expires is the first instant at which the key is rejected, or zero if the key never expires.
	Expires    time.Time
	Operations Operations
	Limits
}

// Expired reports whether the key has expired at the given time.
func (k Key) Expired(now time.Time) bool { return !k.Expires.IsZero() && !now.Before(k.Expires) }

// Staff reports whether the key is exempt from the quotas on connections, and can therefore keep idle ones.
func (k *Key) Staff() bool { return k.Binding == nil && k.MaxConnections == 0 }

// Equal reports whether two keys have the same fields. Use it instead of ==, which compares bindings by address.
func (k Key) Equal(other Key) bool {
	same := k.Binding.Equal(other.Binding) && k.Expires.Equal(other.Expires)
	k.Binding, k.Expires = other.Binding, other.Expires
	return same && k == other
}
