package addressbook

import (
	"fmt"
	"testing"
)

func TestSearchIgnoresAccentsButResolveDoesNot(t *testing.T) {
	book, err := load(t, "address,name", alice+",Müller", bob+",Søren Weiß", carol+",Jose", dave+",José")
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string][]string{
		"Muller": {alice}, "MÜLL": {alice}, "soren weiss": {bob}, "jos": {carol, dave}, "José": {dave}, "Miller": nil, "\u0308": nil,
	} {
		if got := book.Search(text); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%q finds %v, want %v", text, got, want)
		}
	}
	if address, err := book.Resolve("Muller"); err == nil {
		t.Errorf("Muller is resolved to %s", address)
	}
}
