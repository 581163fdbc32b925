package payfile

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client/addressbook"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/csvfile"
)

const (
	alice     = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
	bob       = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
	payer     = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"
	aliceIBAN = "DE89370400440532013000"
	bobIBAN   = "GB82WEST12345698765432"
	payerIBAN = "NL91ABNA0417164300"
	otherIBAN = "BE68539007547034"
)

func write(t testing.TB, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "payments")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// options describes a network with a few assets at noon on 10 March 2026, in a zone ahead of UTC.
func options(t testing.TB) Options {
	t.Helper()
	book, err := addressbook.Load(write(t, fmt.Sprintf("address,name,iban\n%s,Alice,%s\n%s,Bob,%s\n%s,Us,%s\n0x%040d,Total,\n",
		alice, aliceIBAN, bob, bobIBAN, payer, payerIBAN, 1)))
	if err != nil {
		t.Fatal(err)
	}
	address, _ := crypto.ParseAddress(payer)
	return Options{Book: book, Payer: address, Asset: findAsset, IsSymbol: isSymbol, Columns: csvfile.Mapping{Flag: "--column"},
		Today: time.Date(2026, 3, 10, 12, 0, 0, 0, time.FixedZone("", 3600))}
}

func findAsset(name string) (Asset, error) {
	for i, symbol := range []string{"EUR", "USD", "EURC", "GBPX", "CASH", "USD1"} {
		if asset := (Asset{Address: crypto.Address{byte(i + 1)}, Symbol: symbol, Decimals: 2}); name == symbol || name == asset.Address.String() {
			return asset, nil
		}
	}
	for i, deposit := range [][2]string{{"USDA", "USD"}, {"NORD", "USD"}, {"EURX", "USD"}, {"SBD", "USD"}, {"USD2", "USD"}, {"SUED", "EUR"}, {"WEST", "GBPX"}, {"OST", "EURC"}} {
		if asset := (Asset{Address: crypto.Address{1: byte(i + 1)}, Symbol: deposit[0], Decimals: 2}); name == asset.Symbol || name == asset.Address.String() {
			reserve, err := findAsset(deposit[1])
			asset.Reserve, asset.ReserveSymbol = reserve.Address, reserve.Symbol
			return asset, err
		}
	}
	return Asset{}, ErrUnknownAsset
}

func isSymbol(text string) (is, known bool) {
	_, err := findAsset(text)
	return err == nil, true
}

func readText(text string, o Options) (*File, error) {
	r, err := newReader(o)
	if err != nil {
		return nil, err
	}
	return r.read(strings.NewReader(text))
}

// outcome parses text as a payment file, and returns a summary: the read error, the validation problems or the parsed
// rows.
func outcome(text string, o Options) string {
	f, err := readText(text, o)
	if err != nil {
		return "error: " + err.Error()
	}
	var parts []string
	for _, p := range f.Problems {
		parts = append(parts, p.String())
	}
	if parts != nil {
		return "problems: " + strings.Join(parts, "; ")
	}
	for _, row := range f.Rows {
		name, _ := o.Book.Name(row.To)
		parts = append(parts, strings.TrimSpace(fmt.Sprintf("%s %s %s %s", name, row.Amount, row.Asset.Symbol, row.Reference)))
	}
	return "pays " + strings.Join(parts, ", ")
}

// expect reads text as a payment file. If want starts with "pays", the result must equal want. Otherwise the file must
// be rejected with a message that contains want.
func expect(t *testing.T, text string, o Options, want string) {
	t.Helper()
	got := outcome(text, o)
	if got != want && (strings.HasPrefix(want, "pays ") || strings.HasPrefix(got, "pays ") || !strings.Contains(got, want)) {
		t.Errorf("%.300q\n got: %s\nwant: %s", text, got, want)
	}
}

func TestPaymentFileFormatIsDetectedAutomatically(t *testing.T) {
	for _, text := range []string{"to,amount,asset\nAlice,1,EUR\nBob,2,EUR\n", "\n" + version03} {
		if f, err := Read(write(t, text), options(t)); err != nil || len(f.Rows) != 2 || f.Problems != nil {
			t.Errorf("got %+v, %v", f, err)
		}
	}
}

func TestReadRejectsUnusableInput(t *testing.T) {
	large := write(t, version03)
	if err := os.Truncate(large, MaxFileBytes+1); err != nil {
		t.Fatal(err)
	}
	o := options(t)
	if _, err := Read(large, o); !errors.Is(err, errTooLarge) {
		t.Error(err)
	}
	if _, err := Read(t.TempDir(), o); err == nil || !strings.Contains(err.Error(), "is a directory") {
		t.Error(err)
	}
	expect(t, "to,amount\n", o, "the file contains no payments")
	o.Assets = []string{"XYZ"}
	expect(t, version03, o, "error: --asset: unknown asset")
	o.DecimalMark = "dot"
	expect(t, version03, o, "must be point or comma")
}

func TestAssetLookupsAreCachedAndTheirErrorsReported(t *testing.T) {
	o, calls := options(t), 0
	o.Asset = func(name string) (Asset, error) { calls++; return findAsset(name) }
	expect(t, "to,amount,asset\nAlice,1,EUR\nBob,2,eur\nBob,3,X\nBob,4,X\n", o, "line 5: the network has no asset")
	if calls != 2 {
		t.Errorf("two assets took %d lookups", calls)
	}
	text := "to,amount,asset\n"
	for i := range 2 * maxUnknownAssets {
		text += fmt.Sprintf("Bob,1,A%d\n", i)
	}
	expect(t, text, o, "error: the file names more than 100 unknown assets")

	o.Asset = func(string) (Asset, error) { return Asset{}, errors.New("connection refused") }
	expect(t, "to,amount,asset\nAlice,1,EUR\n", o, "error: look up asset EUR: connection refused")
	expect(t, version03, o, "error: look up asset EUR: connection refused")
}

func BenchmarkRead(b *testing.B) {
	var csv, transactions strings.Builder
	for i := range MaxRows {
		fmt.Fprintf(&csv, "%s,\"1,200.50\",INV-%d,EUR\n", alice, i)
		transactions.WriteString(transaction(fmt.Sprint("INV-", i), "1.00", aliceAccount))
	}
	for name, text := range map[string]string{
		"csv":      "to,amount,reference,asset\n" + csv.String(),
		"pain.001": pain001(MaxRows, "100000", batch(MaxRows, "100000", payerIBAN, transactions.String())),
	} {
		b.Run(name, func(b *testing.B) {
			path, o := write(b, text), options(b)
			for b.Loop() {
				if f, err := Read(path, o); err != nil || len(f.Rows) != MaxRows {
					b.Fatal(err)
				}
			}
		})
	}
}
