package addressbook

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/csvfile"
)

func TestLoadPayeesRejectsAmbiguousAddressColumns(t *testing.T) {
	old, current := "0x"+strings.Repeat("1", 40), "0x"+strings.Repeat("2", 40)
	path := filepath.Join(t.TempDir(), "book.csv")
	if err := os.WriteFile(path, []byte("Name,Address,Wallet,New wallet\nAnn,1 Mill Road,"+old+","+current+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if book, err := Load(path); err != nil || book.Lookup("Ann")[0].String() != old {
		t.Errorf("a book for display: %v", err)
	}
	mapping := csvfile.Mapping{Flag: "--book-column"}
	if _, err := LoadPayees(path, mapping); err == nil || !strings.Contains(err.Error(), "--book-column new-wallet=address") {
		t.Errorf("a book of payees: %v", err)
	}
	_, _ = mapping.Set("new-wallet=address"), mapping.Set("wallet=ignore")
	if book, err := LoadPayees(path, mapping); err != nil || book.Lookup("Ann")[0].String() != current {
		t.Errorf("with the advised flags: %v", err)
	}
}

func TestLoadPayeesIgnoresApproverAndOldWalletColumns(t *testing.T) {
	own, other := "0x"+strings.Repeat("1", 40), "0x"+strings.Repeat("2", 40)
	path := filepath.Join(t.TempDir(), "book.csv")
	if err := os.WriteFile(path, []byte("Name,Address,Approved by,Old wallet\nAnn,"+own+","+other+","+other+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if book, err := LoadPayees(path, csvfile.Mapping{}); err != nil || book.Lookup("Ann")[0].String() != own {
		t.Error(err)
	}
}
