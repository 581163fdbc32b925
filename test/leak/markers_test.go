//go:build long

package leak

import (
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"html"
	"html/template"
	"math/big"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// decimals is the number of decimals of every asset.
const decimals = 2

// A marker is a value that the customer must not learn.
type marker struct{ what string }

// A trace is a secret value (a marker) in one encoding, such as hex or base64.
type trace struct {
	*marker
	encoding string
	text     string // in lower case
}

// prefixBytes is the minimum length of a search string. Search strings are indexed by a prefix of this length.
const prefixBytes = 8

// markers is a set of secret values. It finds them in text in several encodings, ignoring case.
type markers struct {
	byValue   map[string]*marker
	byPrefix  map[uint64][]trace
	hasPrefix [1 << 20]bool // a fast pre-check for byPrefix, indexed by slot(prefix)
	addresses map[crypto.Address]*marker
}

func prefixOf(text string) uint64 { return binary.LittleEndian.Uint64([]byte(text[:prefixBytes])) }

func slot(prefix uint64) uint64 { return prefix * 0x9e3779b97f4a7c15 >> 44 }

// add registers a secret value, to be searched for in hex, in base64 and in each of the given forms.
func (m *markers) add(what string, value []byte, forms map[string]string) *marker {
	if m.byValue == nil {
		m.byValue = map[string]*marker{}
		m.byPrefix = map[uint64][]trace{}
		m.addresses = map[crypto.Address]*marker{}
	}
	if known := m.byValue[string(value)]; known != nil {
		return known
	}
	added := &marker{what}
	m.byValue[string(value)] = added
	record := func(encoding, text string) {
		if text = strings.ToLower(text); len(text) >= prefixBytes {
			prefix := prefixOf(text)
			m.byPrefix[prefix], m.hasPrefix[slot(prefix)] = append(m.byPrefix[prefix], trace{added, encoding, text}), true
		}
	}
	record("hex", strings.TrimLeft(hex.EncodeToString(value), "0"))
	for _, text := range base64Forms(value) {
		record("base64", text)
	}
	for encoding, form := range forms {
		record(encoding, form)
	}
	for _, text := range base64Forms([]byte(forms["text"])) {
		record("base64", text)
	}
	return added
}

// base64Forms returns the substrings by which value can be recognised inside longer base64 data. It covers all three
// byte alignments, in the standard and URL alphabets.
func base64Forms(value []byte) (forms []string) {
	for offset := range min(3, len(value)) {
		for _, alphabet := range []*base64.Encoding{base64.RawStdEncoding, base64.RawURLEncoding} {
			text := alphabet.EncodeToString(append(make([]byte, offset), value...))
			forms = append(forms, text[(offset*8+5)/6:(offset+len(value))*8/6])
		}
	}
	return slices.Compact(forms)
}

func (m *markers) addBytes(what string, value []byte) { m.add(what, value, nil) }

func (m *markers) addHash(what string, h crypto.Hash) {
	m.add(what, h[:], map[string]string{"text": h.String(), "abbreviation": abbreviate(h.String())})
}

func (m *markers) addAddress(what string, a crypto.Address) {
	added := m.add(what, a[:], map[string]string{"text": a.String(), "abbreviation": abbreviate(a.String())})
	m.addresses[a] = added
}

func abbreviate(text string) string { return text[:6] + "…" + text[len(text)-4:] }

// addAmount registers a non-zero amount as secret. Only its integer part is searched for, so it is found with or without
// a decimal point.
func (m *markers) addAmount(what string, amount ledger.Amount) {
	if amount.IsZero() {
		return
	}
	digits := amount.String()
	units := digits[:len(digits)-decimals]
	wei := new(big.Int).Exp(big.NewInt(10), big.NewInt(ledger.MaxDecimals-decimals), nil)
	forms := map[string]string{"text": units, "wei": wei.Mul(wei, amount.Uint256().ToBig()).Text(16)}
	for _, separator := range []string{",", ".", " ", "'", "\u00a0", "\u202f"} {
		forms["digits grouped by "+separator] = strings.ReplaceAll(describe.Thousands(units), ",", separator)
	}
	m.add(what, amount.Bytes(), forms)
}

// addText registers text as a secret that must not appear in any output. The leak search uses only the longest word of
// text, so that it also finds copies in which the whitespace was escaped.
func (m *markers) addText(what, text string) {
	longest := slices.MaxFunc(strings.Fields(text), func(a, b string) int { return len(a) - len(b) })
	m.add(what, []byte(longest), map[string]string{"text": longest})
}

var bloomField = regexp.MustCompile(`"logsbloom":"0x([0-9a-f]{512})"`)

// find returns the secret values that occur in text, each with its encoding.
func (m *markers) find(text string) (found []trace) {
	text = strings.ToLower(text)
	for i := 0; i+prefixBytes <= len(text); i++ {
		if prefix := prefixOf(text[i:]); m.hasPrefix[slot(prefix)] {
			for _, t := range m.byPrefix[prefix] {
				if strings.HasPrefix(text[i:], t.text) {
					found = append(found, t)
				}
			}
		}
	}
	for _, match := range bloomField.FindAllStringSubmatch(text, -1) {
		found = append(found, m.inBloom(types.BytesToBloom(must(hex.DecodeString(match[1]))))...)
	}
	return found
}

// inBloom returns the secret addresses that a logs bloom filter contains as topics. It ignores a filter whose bits are
// all 0 or all 1, because that reveals nothing.
func (m *markers) inBloom(bloom types.Bloom) (found []trace) {
	if bloom == (types.Bloom{}) || !slices.ContainsFunc(bloom[:], func(b byte) bool { return b != 0xff }) {
		return nil
	}
	for a, marker := range m.addresses {
		if bloom.Test(append(make([]byte, 12), a[:]...)) {
			found = append(found, trace{marker, "bloom", "logsbloom"})
		}
	}
	return found
}

// revealed returns the secret values in a response, except those that the caller supplied in its request.
func (m *markers) revealed(a *answer) []trace {
	found := m.find(a.String())
	if len(found) == 0 {
		return nil
	}
	sent := map[*marker]bool{}
	unescaped, _ := url.QueryUnescape(a.text + a.implied)
	for _, t := range m.find(a.text + a.implied + unescaped) {
		sent[t.marker] = true
	}
	return slices.DeleteFunc(found, func(t trace) bool { return sent[t.marker] })
}

func TestLeakDetectorFindsSecretsInEveryEncoding(t *testing.T) {
	const text = "Z0123ABCD <ü&+/?>"
	account := address(stranger)
	amount := ledger.NewAmount(1234567890123456)
	m := &markers{}
	m.addAddress("address", account)
	m.addAmount("amount", amount)
	m.addText("text", text)
	var bloom types.Bloom
	bloom.Add(append(make([]byte, 12), account[:]...))
	samples := []string{
		account.String(), fmt.Sprintf("%X", account[:]), fmt.Sprintf("0x%064x", account[:]), abbreviate(account.String()),
		fmt.Sprintf(`{"logsBloom":"0x%x"}`, bloom[:]),
		"1234567890123456", "12345678901234.56", "12,345,678,901,234.56", "12.345.678.901.234,56",
		amount.Uint256().Hex(), fmt.Sprintf("%x", amount.Bytes32()),
		fmt.Sprintf("%#x", new(big.Int).Mul(amount.Uint256().ToBig(), big.NewInt(1e16))),
		text, url.QueryEscape(text), html.EscapeString(text), template.JSEscapeString(text), string(must(json.Marshal(text))),
		hex.EncodeToString([]byte(text)),
	}
	for _, value := range []string{string(account[:]), account.String(), string(amount.Bytes()), amount.String(), text} {
		for _, before := range []string{"", "\xff", "\xff\xff"} {
			padded := []byte(before + value + "\xff")
			samples = append(samples, base64.StdEncoding.EncodeToString(padded), base64.RawURLEncoding.EncodeToString(padded))
		}
	}
	for _, sample := range samples {
		if len(m.find("before "+sample+" after")) == 0 {
			t.Errorf("no marker was found in %s", sample)
		}
	}
	if found := m.find(address(customer).String() + " 123456789 " + ownReference); len(found) > 0 {
		t.Errorf("found %v in the customer's own data", found)
	}
}
