package apikey

import (
	"bytes"
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/internal/tomlfile"
)

// Limits of the file.
const (
	MaxFileBytes = 64 << 20
	MaxKeys      = 200_000
	MaxAccounts  = 100 // per key; a customer's lists merge one index range per account
	maxRate      = 1_000_000
	maxProblems  = 20 // invalid entries that one error lists
)

// entry is the TOML form of a key.
type entry struct {
	Name   string   `toml:"name"`
	Scopes []string `toml:"scopes"`
	SHA256 string   `toml:"sha256"`
	Rate   *int64   `toml:"rate,omitempty"`
	Burst  *int64   `toml:"burst,omitempty"`

	Accounts *[]string `toml:"accounts,omitempty"`
	Expires  any       `toml:"expires,omitempty"` // a time.Time field would accept a time without an offset

	Operations       *[]string `toml:"operations,omitempty"`
	LegRate          *int64    `toml:"leg_rate,omitempty"`
	MaxConnections   *int64    `toml:"max_connections,omitempty"`
	MaxSubscriptions *int64    `toml:"max_subscriptions,omitempty"`
	MaxWaiting       *int64    `toml:"max_waiting,omitempty"`
}

// limitField connects a field of an entry to a field of Limits.
type limitField struct {
	name  string
	given *int64
	value *int
}

func (e entry) limits(l *Limits) []limitField {
	return []limitField{
		{"leg_rate", e.LegRate, &l.LegRate}, {"max_connections", e.MaxConnections, &l.MaxConnections},
		{"max_subscriptions", e.MaxSubscriptions, &l.MaxSubscriptions}, {"max_waiting", e.MaxWaiting, &l.MaxWaiting},
	}
}

type file struct {
	Keys []entry `toml:"key"`
}

var goodName = regexp.MustCompile(`^[0-9A-Za-z._-]{1,64}$`)

// CheckName returns an error if name is not a valid key name.
func CheckName(name string) error {
	if strings.HasPrefix(name, Prefix) {
		return errors.New("the name looks like an API key's secret: keep the secret private and choose another name")
	}
	if !goodName.MatchString(name) {
		return fmt.Errorf("name %s: want 1 to 64 ASCII letters, digits, dots, _ and -", quoted(name))
	}
	return nil
}

// Parse parses a key file. The error lists the first invalid entries, one per line.
// The error never quotes a sha256 field, which could contain a secret by mistake.
func Parse(text []byte) ([]Key, error) {
	if len(text) > MaxFileBytes {
		return nil, fmt.Errorf("larger than %d bytes; is it an API key file?", MaxFileBytes)
	}
	entries, err := decode(text)
	if err != nil {
		return nil, err
	}
	if len(entries) > MaxKeys {
		return nil, fmt.Errorf("%d keys: want at most %d", len(entries), MaxKeys)
	}
	keys := make([]Key, 0, len(entries))
	names, hashes := make(map[string]int, len(entries)), make(map[Hash]int, len(entries))
	var problems []error
	for i, e := range entries {
		k, err := e.key()
		if err != nil {
			problems = append(problems, fmt.Errorf("key %d (%s): %w", i+1, quoted(e.Name), err))
			continue
		}
		if first, again := names[k.Name]; again {
			problems = append(problems, fmt.Errorf("key %d has the same name as key %d, %q: names must be unique", i+1, first, k.Name))
		}
		if first, again := hashes[k.Hash]; again {
			problems = append(problems, fmt.Errorf("key %d (%q) has the same sha256 as key %d: generate a separate key for each entry", i+1, k.Name, first))
		}
		names[k.Name], hashes[k.Hash] = i+1, i+1
		keys = append(keys, k)
	}
	if more := len(problems) - maxProblems; more > 0 {
		problems = append(problems[:maxProblems], fmt.Errorf("and %d more", more))
	}
	if len(problems) > 0 {
		return nil, errors.Join(problems...)
	}
	return keys, nil
}

// entriesPerPart is the number of entries that decode passes to the TOML library at once.
const entriesPerPart = 50

// decode decodes the file in parts, and stops at the first invalid part. The TOML library scans its whole input
// for each unknown field, so it would need hours to report a field that is misspelt throughout a large file.
func decode(text []byte) ([]entry, error) {
	text, err := textfile.Decode(text)
	if err != nil {
		return nil, err
	}
	var ends []int
	headers := 0
	for _, s := range tomlfile.Statements(text) {
		if s.Element {
			if headers++; headers%entriesPerPart == 0 {
				ends = append(ends, s.Start)
			}
		}
	}
	const want = "[[key]] with name, scopes, sha256, rate, burst, accounts, expires, operations, leg_rate, " +
		"max_connections, max_subscriptions and max_waiting"
	var entries []entry
	start := 0
	for _, end := range append(ends, len(text)) {
		var f file
		if err := tomlfile.ReadStrictly(text[start:end], &f, want); err != nil {
			// Decode the part again at its position in the file, so that the error has the right line numbers.
			padding := bytes.Repeat([]byte("\n"), bytes.Count(text[:start], []byte("\n")))
			return nil, cmp.Or(tomlfile.ReadStrictly(append(padding, text[start:end]...), new(file), want), err)
		}
		entries, start = append(entries, f.Keys...), end
	}
	return entries, nil
}

// key validates an entry and converts it to a Key.
func (e entry) key() (Key, error) {
	scopes, scopesErr := ParseScopes(e.Scopes)
	if err := cmp.Or(CheckName(e.Name), scopesErr); err != nil {
		return Key{}, err
	}
	hash, err := hex.DecodeString(e.SHA256)
	if err != nil || len(hash) != len(Hash{}) {
		return Key{}, errors.New("sha256: want the 64 hexadecimal digits of the secret's SHA-256, never the secret itself")
	}
	rate, rateErr := number("rate", e.Rate)
	burst, burstErr := number("burst", e.Burst)
	if err := cmp.Or(rateErr, burstErr); err != nil {
		return Key{}, err
	}
	if burst != 0 && rate == 0 {
		return Key{}, errors.New("burst: requires a rate")
	}
	k := Key{Name: e.Name, Scopes: scopes, Hash: Hash(hash), Rate: rate, Burst: cmp.Or(burst, rate)}
	if k.Binding, err = parseAccounts(e.Accounts); err != nil {
		return Key{}, fmt.Errorf("accounts: %w", err)
	}
	if k.Binding != nil && k.Scopes.Has(Admin) {
		return Key{}, errors.New("a key that is bound to accounts cannot have the admin scope")
	}
	if k.Expires, err = parseExpiry(e.Expires); err != nil {
		return Key{}, fmt.Errorf("expires: %w", err)
	}
	if e.Operations != nil {
		if k.Operations, err = ParseOperations(*e.Operations); err != nil {
			return Key{}, fmt.Errorf("operations: %w", err)
		}
	}
	for _, f := range e.limits(&k.Limits) {
		if *f.value, err = number(f.name, f.given); err != nil {
			return Key{}, err
		}
	}
	return k, nil
}

// parseAccounts validates the accounts field. It returns nil only if the field is omitted. Errors identify an
// account by its position, because the value could be a private key.
func parseAccounts(given *[]string) (*Binding, error) {
	if given == nil {
		return nil, nil
	}
	if n := len(*given); n == 0 {
		return nil, errors.New("the list is empty: list the customer's accounts, or remove the whole entry")
	} else if n > MaxAccounts {
		return nil, fmt.Errorf("%d accounts: want at most %d per key", n, MaxAccounts)
	}
	accounts := make([]crypto.Address, len(*given))
	for i, text := range *given {
		var err error
		if accounts[i], err = crypto.ParseAddress(text); err != nil {
			return nil, fmt.Errorf("address %d: %w", i+1, errors.Unwrap(err))
		}
		if accounts[i] == (crypto.Address{}) {
			return nil, fmt.Errorf("address %d is the zero address, which is not an account", i+1)
		}
	}
	return Bind(accounts...), nil
}

// parseExpiry validates the expires field, which is a TOML offset date-time, with or without quotation marks. It
// returns the time in UTC, or zero if the field is omitted.
func parseExpiry(given any) (time.Time, error) {
	if given == nil {
		return time.Time{}, nil
	}
	t, valid := given.(time.Time)
	if text, isText := given.(string); isText {
		valid = t.UnmarshalText([]byte(text)) == nil
	}
	if !valid {
		return time.Time{}, errors.New("want a date and time with a UTC offset, such as 2027-01-31T12:00:00Z or 2027-01-31T13:00:00+01:00")
	}
	if t = t.UTC(); t.Year() < 1970 || t.Year() > 9999 { // the zero time would mean no expiry
		return time.Time{}, errors.New("want a year from 1970 to 9999")
	}
	return t, nil
}

// number validates an optional field. It returns 0 if the field is omitted.
func number(name string, given *int64) (int, error) {
	if given == nil {
		return 0, nil
	}
	if *given < 1 || *given > maxRate {
		return 0, fmt.Errorf("%s = %d: want a whole number from 1 to %d, or omit it", name, *given, maxRate)
	}
	return int(*given), nil
}

// Validate returns the error that Parse would report for the key's entry.
func (k Key) Validate() error {
	entries, err := decode([]byte(k.Entry()))
	if err == nil {
		_, err = entries[0].key()
	}
	return err
}

// Entry formats the key as an entry of the file. The accounts, expiry and restrictions precede the mandatory hash, so that
// an entry that is only partly written or pasted is invalid instead of unrestricted.
func (k Key) Entry() string {
	var b strings.Builder
	fmt.Fprintf(&b, "[[key]]\nname = %q\nscopes = [\"%s\"]\n", k.Name, strings.Join(k.Scopes.Names(), `", "`))
	if k.Binding != nil {
		var accounts []string
		for _, a := range k.Binding.Accounts() {
			accounts = append(accounts, `"`+a.String()+`"`)
		}
		fmt.Fprintf(&b, "accounts = [%s]\n", strings.Join(accounts, ", "))
	}
	if !k.Expires.IsZero() {
		fmt.Fprintf(&b, "expires = %s\n", k.Expires.UTC().Format(time.RFC3339Nano))
	}
	for _, line := range k.Restrictions() {
		fmt.Fprintln(&b, line)
	}
	fmt.Fprintf(&b, "sha256 = %q\n", k.Hash)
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
	const limit = 64
	if len(s) > limit {
		return fmt.Sprintf("%q…", s[:limit])
	}
	return fmt.Sprintf("%q", s)
}
