package apikey

import (
	"encoding/binary"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
)

// customer returns the nth of a series of keys, each with two accounts and an expiry.
func customer(n int) Key {
	name := fmt.Sprint("customer-", n)
	first, second := crypto.Address{0xab}, crypto.Address{0xcd}
	binary.BigEndian.PutUint64(first[12:], uint64(n))
	binary.BigEndian.PutUint64(second[12:], uint64(n))
	return Key{
		Name: name, Scopes: Read | Submit, Hash: HashOf(name),
		Binding: Bind(first, second), Expires: time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC),
	}
}

// customers returns the text of an API key file with the keys customer(0) to customer(n-1).
func customers(n int) string {
	var text strings.Builder
	for i := range n {
		text.WriteString(customer(i).Entry() + "\n")
	}
	return text.String()
}

func TestKeyExpiryRespectsTimeZoneOffsets(t *testing.T) {
	want := time.Date(2027, 1, 31, 12, 0, 0, 0, time.UTC)
	for _, value := range []string{"2027-01-31T12:00:00Z", "2027-01-31 13:00:00+01:00", `"2027-01-31T07:00:00-05:00"`} {
		keys, err := Parse([]byte(with("", "") + "expires = " + value))
		if err != nil {
			t.Fatalf("%s: %v", value, err)
		}
		if k := keys[0]; k.Expired(want.Add(-time.Nanosecond)) || !k.Expired(want) {
			t.Errorf("%s: expires at %s", value, k.Expires)
		}
	}
}

func TestTruncatedFileNeverYieldsAKeyWithoutItsAccountsOrExpiry(t *testing.T) {
	want := customer(1)
	entry := want.Entry()
	for n := range len(entry) {
		if keys, _ := Parse([]byte(entry[:n])); len(keys) > 0 && !keys[0].Equal(want) {
			t.Errorf("%q is read as %+v", entry[:n], keys[0])
		}
	}
}

func TestLargeKeyFileIsParsedWithConciseErrors(t *testing.T) {
	const n = 4*entriesPerPart + 1
	text := customers(n)
	keys, err := Parse([]byte(text))
	if err != nil || len(keys) != n || !keys[n-1].Equal(customer(n-1)) {
		t.Fatalf("%d keys, %v", len(keys), err)
	}
	for name, c := range map[string]struct{ text, want string }{
		"a late unknown field":       {text + "account = 1\n", fmt.Sprintf("line %d, column 1: unknown field", strings.Count(text, "\n")+1)},
		"a late syntax error":        {text + "[[key]\n" + text, fmt.Sprintf("line %d,", strings.Count(text, "\n")+1)},
		"a duplicate in a late part": {text + customer(0).Entry(), "same name as key 1,"},
		"unknown fields throughout":  {strings.ReplaceAll(text, "accounts", "account"), "line 4, column 1: unknown field"},
		"bad values throughout":      {strings.ReplaceAll(text, "submit", "admin"), fmt.Sprintf("and %d more", n-maxProblems)},
	} {
		_, err := Parse([]byte(c.text))
		if err == nil || !strings.Contains(err.Error(), c.want) || strings.Count(err.Error(), "\n") > maxProblems {
			t.Errorf("%s: want a short error with %q, got %v", name, c.want, err)
		}
	}
}

// BenchmarkLoad loads 100,000 bound keys. The target is under 2 s, also for a file with an error in every entry.
func BenchmarkLoad(b *testing.B) {
	valid := customers(100_000)
	for name, text := range map[string]string{"valid": valid, "misspelt": strings.ReplaceAll(valid, "accounts", "account")} {
		b.Run(name, func(b *testing.B) {
			path := filepath.Join(b.TempDir(), "keys.toml")
			if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
				b.Fatal(err)
			}
			for b.Loop() {
				if _, err := Load(path, slog.Default()); (err == nil) != (name == "valid") {
					b.Fatal(err)
				}
			}
		})
	}
}
