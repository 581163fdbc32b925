package txfile

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

// signedBy returns a transfer from alice to bob, signed by the named keys.
func signedBy(t testing.TB, names ...string) *File {
	t.Helper()
	network, err := ledger.NewNetwork("test-net", 7077, crypto.Address{}, 0)
	if err != nil {
		t.Fatal(err)
	}
	alice := ledgertest.Address("alice")
	f := &File{Network: network, Body: ledger.Body{Sender: alice, Nonce: 3, ValidUntil: 1_800_000_000, Memo: "rent", Op: &ledger.Transfer{Legs: []ledger.Leg{
		{From: alice, To: ledgertest.Address("bob"), Asset: crypto.Address{19: 7}, Amount: ledger.NewAmount(1250), Reference: "INV-1"},
	}}}}
	for _, name := range names {
		key := ledgertest.Key(name)
		f.Add(ledger.SchemeTypedData, key.Sign(network.TypedDataDigest(&f.Body)), key.Address())
	}
	return f
}

func marshal(t testing.TB, f *File) []byte {
	t.Helper()
	data, err := f.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return data
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// signedFile returns a signed file and its content without white space.
func signedFile(t testing.TB) ([]byte, *File) {
	t.Helper()
	f := signedBy(t, "alice")
	var compact bytes.Buffer
	if err := json.Compact(&compact, marshal(t, f)); err != nil {
		t.Fatal(err)
	}
	return compact.Bytes(), f
}

// Releases 0.1.0 and 0.2.0 both wrote unsigned.json and signed.json with these bytes.
func TestGoldenTransactionFilesRoundTrip(t *testing.T) {
	record := signedBy(t, "alice")
	record.IsRecord = true
	for name, f := range map[string]*File{"unsigned.json": signedBy(t), "signed.json": signedBy(t, "alice"), "record.json": record} {
		want := read(t, filepath.Join("testdata", name))
		if got := marshal(t, f); !bytes.Equal(got, want) {
			t.Errorf("%s is written as\n%s", name, got)
		}
		parsed, err := Parse(want)
		if err != nil || !bytes.Equal(marshal(t, parsed), want) {
			t.Errorf("%s does not survive a round trip: %v", name, err)
		}
		if IsUnsigned(want) != (name == "unsigned.json") {
			t.Errorf("IsUnsigned is wrong for %s", name)
		}
	}
	if !bytes.Contains(read(t, "../../docs/reference/formats.md"), read(t, "testdata/signed.json")) {
		t.Error("docs/reference/formats.md does not show testdata/signed.json")
	}
}

func TestAWalletSignatureIsNormalised(t *testing.T) {
	want := signedBy(t, "alice")
	signature := slices.Clone(want.Signatures[0].Signature)
	signature[64] += 27
	pasted := fmt.Sprintf(`"signatures": [{"signature": "0x%x"}]`, []byte(signature))
	got, err := Parse(bytes.Replace(marshal(t, signedBy(t)), []byte(`"signatures": []`), []byte(pasted), 1))
	if err != nil || !bytes.Equal(marshal(t, got), marshal(t, want)) {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestMergeCombinesSignaturesOnlyForTheSameTransaction(t *testing.T) {
	f, other := signedBy(t, "alice"), signedBy(t, "carol")
	other.Body.Nonce++
	if f.Merge(other) || !f.Merge(signedBy(t, "bob", "alice")) || !bytes.Equal(marshal(t, f), marshal(t, signedBy(t, "alice", "bob"))) {
		t.Errorf("the result is\n%s", marshal(t, f))
	}
}

func TestProgressReportsMissingAndSuperfluousSignatures(t *testing.T) {
	keys := []ledger.Key{
		{Address: ledgertest.Address("one"), Weight: 1},
		{Address: ledgertest.Address("two"), Weight: 2},
		{Address: ledgertest.Address("three"), Weight: 3},
	}
	slices.SortFunc(keys, func(a, b ledger.Key) int { return a.Address.Compare(b.Address) })
	authority := func(context.Context, crypto.Address) (*wire.Authority, error) {
		return &wire.Authority{Threshold: 3, Keys: keys}, nil
	}
	for _, c := range []struct {
		signers           []string
		superfluous       string
		complete, needTwo bool
	}{
		{nil, "", false, true},
		{[]string{"one"}, "", false, true},
		{[]string{"one", "stranger"}, "stranger", false, true},
		{[]string{"one", "two"}, "", true, false},
		{[]string{"three"}, "", true, false},
		{[]string{"one", "three"}, "one", true, false},
		{[]string{"three", "stranger"}, "stranger", true, false},
		{[]string{"one", "two", "three"}, "three", true, false},
	} {
		p, err := signedBy(t, c.signers...).Progress(t.Context(), authority)
		if err != nil {
			t.Fatal(err)
		}
		var superfluous []crypto.Address
		if c.superfluous != "" {
			superfluous = append(superfluous, ledgertest.Address(c.superfluous))
		}
		if p.Complete != c.complete || !slices.Equal(p.Superfluous, superfluous) || p.Needs(ledgertest.Address("two")) != c.needTwo {
			t.Errorf("%v: %+v", c.signers, p)
		}
	}
}

func TestSigningIsNeverCompleteIfTheAccountDoesNotExist(t *testing.T) {
	alice := ledgertest.Address("alice")
	p, err := signedBy(t, "alice").Progress(t.Context(), func(context.Context, crypto.Address) (*wire.Authority, error) {
		return nil, &client.Error{Name: client.NameNotFound}
	})
	if err != nil || p.Complete || p.Exists(alice) || len(p.Superfluous) > 0 || p.CheckSigner(alice) == nil {
		t.Errorf("%+v, %v", p, err)
	}
}

func TestPaymentRecordFileRejectsASecondWriter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "record.json")
	first, second := &RecordWriter{Path: path}, &RecordWriter{Path: path}
	attempts := []*File{signedBy(t, "alice"), signedBy(t, "bob")}
	for i, attempt := range attempts {
		attempt.IsRecord = true
		if err := first.Write(attempt); err != nil {
			t.Fatal(err)
		}
		if inUse, err := attempt.InUse(path); !inUse || err != nil {
			t.Errorf("attempt %d is not in use while its writer is open: %v", i, err)
		}
	}
	if err := second.Write(attempts[0]); !errors.Is(err, fs.ErrExist) || second.Discard() != nil {
		t.Errorf("a second writer wrote the record: %v", err)
	}
	first.Close()
	for i, want := range []bool{true, false} { // InUse is true for attempt 0, because attempt 1 has replaced its record
		if inUse, err := attempts[i].InUse(path); inUse != want || err != nil {
			t.Errorf("after Close, attempt %d: in use %t, %v", i, inUse, err)
		}
	}
}

func TestParseRejectsInvalidTransactionFiles(t *testing.T) {
	good, file := signedFile(t)
	if _, err := Parse(good); err != nil {
		t.Fatal(err)
	}
	one, err := json.Marshal(file.Signatures[0])
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ old, new, want string }{
		"signed twice":    {string(one), string(one) + "," + string(one), "has already signed"},
		"another nonce":   {`"nonce":3`, `"nonce":4`, "changed after it was signed"},
		"another amount":  {`"1250"`, `"1251"`, "changed after it was signed"},
		"another network": {`"test-net"`, `"test-net2"`, "changed after it was signed"},
		"another chain":   {`7077`, `7078`, "changed after it was signed"},
		"another scheme":  {`"scheme":0`, `"scheme":1`, "changed after it was signed"},
		"another signer": {
			`"signer":"` + file.Signatures[0].Signer.String(),
			`"signer":"` + ledgertest.Address("bob").String(),
			"changed after it was signed",
		},
		"a digest of its own": {`"networkId"`, `"digest":"0x00","networkId"`, "unknown field"},
		"a short signature":   {`"signature":"0x`, `"signature":"0x00`, "65 bytes"},
		"an unknown format":   {`"networkId"`, `"format":"other","networkId"`, "does not support"},
		"an unsigned record":  {`[` + string(one) + `]`, `[],"format":"` + recordFormat + `"`, "has no signatures"},
		"a public chain":      {`7077`, `1`, "Ethereum"},
	} {
		bad := strings.Replace(string(good), c.old, c.new, 1)
		if bad == string(good) {
			t.Fatalf("%s: nothing was changed", name)
		}
		if _, err := Parse([]byte(bad)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v, want %q", name, err, c.want)
		}
	}
}

// Any input is either rejected, or yields a file that can be displayed, checked for signatures and encoded again.
func FuzzParse(tf *testing.F) {
	f := fuzztest.New(tf)
	good, _ := signedFile(f)
	f.Add(good)
	f.Add([]byte(`{"networkId":"a","chainId":7077,` +
		`"tx":{"sender":"0x7E5F4552091A69125d5DfCb7b8C2659029395Bdf","nonce":3,"transfer":{"legs":[]}},"signatures":[]}`))
	f.Fuzz(func(t *testing.T, data []byte) {
		file, err := Parse(data)
		if err != nil {
			return
		}
		if text := clearsign.Offline.Statement(file.Network, &file.Body, time.Now()); text == "" {
			t.Error("it shows as nothing")
		}
		again, err := file.Marshal()
		if err != nil {
			t.Fatal(err)
		}
		second, err := Parse(again)
		if err != nil || second.Network.BodyHash(&second.Body) != file.Network.BodyHash(&file.Body) || len(second.Signatures) != len(file.Signatures) {
			t.Errorf("%s is written as %s: %v", data, again, err)
		}
	})
}
