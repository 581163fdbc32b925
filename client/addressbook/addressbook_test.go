package addressbook

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
)

const (
	alice = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"
	bob   = "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"
	carol = "0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC"
	dave  = "0x90F79bf6EB2c4f870365E785982E1f101E93b906"
)

func load(t *testing.T, lines ...string) (*Book, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "book.csv")
	if err := os.WriteFile(path, []byte(strings.Join(lines, "\n")+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(path)
}

func TestResolveFindsAPayeeByNameIBANOrAddress(t *testing.T) {
	book, err := load(t, "Name;IBAN;Account",
		"Müller  GmbH;DE89 3704 0044 0532 0130 00;"+alice, "müller gmbh;GB82WEST12345698765432;"+strings.ToLower(alice),
		"Jo Smith;;"+bob, "Jo Smith;;"+carol, "AB12 Holdings Limited;;"+dave)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		" MU\u0308LLER\u00a0GmbH ":    alice,
		"de89370400440532013000":      alice,
		"GB82 WEST 1234 5698 7654 32": alice,
		"AB12 Holdings Limited":       dave,
		strings.ToUpper(bob):          bob,
		"Muller GmbH":                 "is not in the address book",
		"Müller":                      "is not in the address book",
		"NL91ABNA0417164300":          `IBAN "NL91ABNA0417164300" is not in the address book`,
		"DE89370400440532013001":      "check digits",
		"Jo Smith":                    "2 accounts named",
		alice[:41] + "7":              "checksum",
		alice[:41]:                    "39 digits",
		alice[2:]:                     `"0x"`,
		"0xf39F…2266":                 "abbreviated",
		"1.39085E+48":                 "a spreadsheet turned",
		crypto.Address{}.String():     "zero address",
	} {
		address, err := book.Resolve(text)
		if err == nil && address.String() != want || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %s, %v, want %q", text, address, err, want)
		}
	}
	address, _ := crypto.ParseAddress(alice)
	if name, ok := book.Name(address); !ok || name != "Müller GmbH" {
		t.Errorf("the name is %q", name)
	}
}

func TestNilBookIsEmpty(t *testing.T) {
	var book *Book
	address, err := book.Resolve(alice)
	if _, named := book.Name(address); err != nil || address.String() != alice || named {
		t.Errorf("got %s, %v, named %t", address, err, named)
	}
	if _, err := book.Resolve("Alice"); err == nil || !strings.Contains(err.Error(), "--address-book") {
		t.Error(err)
	}
}

func TestLoadReportsEveryInvalidRow(t *testing.T) {
	rows := []struct{ text, want string }{
		{alice + ",Alicia,", "line 3: an earlier row gives " + alice + ` the name "Alice"`},
		{bob + ",Bob,DE89370400440532013000", "line 4: an earlier row gives IBAN DE89370400440532013000 to " + alice},
		{bob + ",Bob,DE88370400440532013000", "line 5: IBAN DE88370400440532013000 does not match its check digits"},
		{bob + ",Bob,12345", `line 6: "12345" is not an IBAN`},
		{carol + ",,", "line 7: the name is empty"},
		{",Carol,", "line 8: the address is empty"},
		{carol + "," + dave + ",", "line 9: name \"" + dave + "\" looks like an address"},
		{carol + ",Ca\u202erol,", `line 10: name "Ca\u202erol" contains a control character`},
		{carol + "," + strings.Repeat("x", 141) + ",", "line 11: the name is longer"},
		{carol + ",Carol, Inc,NL91ABNA0417164300", "line 12: the row has 4 cells"},
	}
	lines := []string{"address,name,iban", alice + ",Alice,DE89370400440532013000"}
	for _, row := range rows {
		lines = append(lines, row.text)
	}
	book, err := load(t, lines...)
	if book != nil || err == nil {
		t.Fatal("the book was loaded")
	}
	for _, row := range rows {
		if !strings.Contains(err.Error(), row.want) {
			t.Errorf("%q is missing from: %v", row.want, err)
		}
	}
}
