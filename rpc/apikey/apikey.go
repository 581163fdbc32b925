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
// name identifies the key to people and in logs, and scopes lists its
// permissions. rate limits its calls per second, and burst the calls in one
// burst. Both are optional; without them, calls count against the limit of the
// client's address. The file is parsed strictly, like the node's configuration:
// an unknown field or scope, or a duplicate name or hash, is an error. A file
// with no keys is valid and allows no calls.
package apikey

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/config/tomlfile"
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

// Has reports whether every scope of want is in s.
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
			return 0, fmt.Errorf("scope %q: want one of %s", name, strings.Join(scopeNames, ", "))
		}
		if s.Has(1 << i) {
			return 0, fmt.Errorf("scope %q stands twice", name)
		}
		s |= 1 << i
	}
	if s == 0 {
		return 0, fmt.Errorf("no scope: want some of %s", strings.Join(scopeNames, ", "))
	}
	return s, nil
}

// Hash is the SHA-256 of a secret.
type Hash [sha256.Size]byte

// HashOf hashes a secret as callers send it.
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
}

// Limits of the file.
const (
	MaxFileBytes = 4 << 20
	MaxKeys      = 10_000
	maxRate      = 1_000_000
)

// entry is the TOML form of a key.
type entry struct {
	Name   string   `toml:"name"`
	Scopes []string `toml:"scopes"`
	SHA256 string   `toml:"sha256"`
	Rate   *int64   `toml:"rate,omitempty"`
	Burst  *int64   `toml:"burst,omitempty"`
}

type file struct {
	Keys []entry `toml:"key"`
}

var goodName = regexp.MustCompile(`^[0-9A-Za-z._-]{1,64}$`)

// CheckName returns an error if name is not a valid key name.
func CheckName(name string) error {
	if strings.HasPrefix(name, Prefix) {
		return errors.New("a secret stands where the name should: keep it secret, and give the key a name")
	}
	if !goodName.MatchString(name) {
		return fmt.Errorf("name %s: want 1 to 64 letters of a-z and A-Z, digits, dots, _ and -", quoted(name))
	}
	return nil
}

// Parse parses a key file. The error lists every invalid entry, one per line.
// It never includes a hash, because the field may contain a secret by mistake.
func Parse(text []byte) ([]Key, error) {
	if len(text) > MaxFileBytes {
		return nil, fmt.Errorf("larger than %d bytes; is it a file of keys?", MaxFileBytes)
	}
	var f file
	if err := tomlfile.ReadStrictly(text, &f, "[[key]] with name, scopes, sha256, rate and burst"); err != nil {
		return nil, err
	}
	if len(f.Keys) > MaxKeys {
		return nil, fmt.Errorf("%d keys: want at most %d", len(f.Keys), MaxKeys)
	}
	keys := make([]Key, 0, len(f.Keys))
	names, hashes := map[string]int{}, map[Hash]int{}
	var problems []error
	for i, e := range f.Keys {
		k, err := e.key()
		if err != nil {
			problems = append(problems, fmt.Errorf("key %d (%s): %w", i+1, quoted(e.Name), err))
			continue
		}
		if first, again := names[k.Name]; again {
			problems = append(problems, fmt.Errorf("key %d has the name of key %d, %q: want each once", i+1, first, k.Name))
		}
		if first, again := hashes[k.Hash]; again {
			problems = append(problems, fmt.Errorf("key %d (%q) has the sha256 of key %d: make a key for each", i+1, k.Name, first))
		}
		names[k.Name], hashes[k.Hash] = i+1, i+1
		keys = append(keys, k)
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return keys, nil
}

// key validates an entry and converts it to a Key.
func (e entry) key() (Key, error) {
	if err := CheckName(e.Name); err != nil {
		return Key{}, err
	}
	k := Key{Name: e.Name}
	var err error
	if k.Scopes, err = ParseScopes(e.Scopes); err != nil {
		return Key{}, err
	}
	if raw, err := hex.DecodeString(e.SHA256); err != nil || len(raw) != len(k.Hash) {
		return Key{}, errors.New("sha256: want the 64 hexadecimal digits of the secret's SHA-256, never the secret itself")
	} else {
		copy(k.Hash[:], raw)
	}
	if k.Rate, err = number("rate", e.Rate); err != nil {
		return Key{}, err
	}
	if k.Burst, err = number("burst", e.Burst); err != nil {
		return Key{}, err
	}
	if k.Burst != 0 && k.Rate == 0 {
		return Key{}, errors.New("burst: want a rate with it")
	}
	if k.Burst == 0 {
		k.Burst = k.Rate
	}
	return k, nil
}

// number validates an optional field. It returns 0 if the field is omitted.
func number(name string, given *int64) (int, error) {
	if given == nil {
		return 0, nil
	}
	if *given < 1 || *given > maxRate {
		return 0, fmt.Errorf("%s = %d: want a whole number of calls from 1 to %d, or leave it out", name, *given, maxRate)
	}
	return int(*given), nil
}

// Entry formats the key as an entry of the file.
func (k Key) Entry() string {
	var b strings.Builder
	fmt.Fprintf(&b, "[[key]]\nname = %q\nscopes = [\"%s\"]\nsha256 = %q\n", k.Name, strings.Join(k.Scopes.Names(), `", "`), k.Hash)
	if k.Rate != 0 {
		fmt.Fprintf(&b, "rate = %d\nburst = %d\n", k.Rate, k.Burst)
	}
	return b.String()
}

// quoted quotes text from the file for an error message, redacting secrets.
func quoted(s string) string {
	if strings.HasPrefix(s, Prefix) {
		return `"` + Prefix + `…"` // a secret in the wrong field
	}
	const most = 64
	if len(s) > most {
		return fmt.Sprintf("%q…", s[:most])
	}
	return fmt.Sprintf("%q", s)
}
