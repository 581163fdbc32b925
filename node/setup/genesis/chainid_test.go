package genesis

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
)

func founded(t *testing.T, f Founding) *Document {
	t.Helper()
	document, err := f.Document()
	if err != nil {
		t.Fatal(err)
	}
	g, err := Parse(document)
	if err != nil {
		t.Fatal(err)
	}
	return g
}

// testChainID is the default chain ID of testFounding in every release.
const testChainID = 1329613917

func TestDefaultChainIDHas31BitsAndDependsOnTheNameAndTheFounders(t *testing.T) {
	seen := map[uint64]string{testChainID: "no change"}
	for name, change := range map[string]func(*Founding){
		"another name":    func(f *Founding) { f.NetworkID = "us-clearing" },
		"fewer founders":  func(f *Founding) { f.Cards = f.Cards[1:] },
		"another founder": func(f *Founding) { f.Cards[0] = testCard(t, 'e', nil) },
		"another consensus key": func(f *Founding) {
			f.Cards[0] = testCard(t, 'd', func(_ *card.Card, k *card.Keys) { k.Consensus = testKeys(t, 'e').Consensus })
		},
	} {
		f := testFounding(t)
		change(&f)
		id := founded(t, f).Network.ChainID
		if id>>30 != 1 || seen[id] != "" {
			t.Errorf("%s: the chain ID %d does not have 31 bits, or equals the one for %q", name, id, seen[id])
		}
		seen[id] = name
	}
}

func TestDefaultChainIDOfASuccessorDiffersFromItsPredecessors(t *testing.T) {
	f := testFounding(t)
	s := Succession{NetworkID: f.NetworkID, Cards: f.Cards}
	f.NetworkID, f.ChainID = "old", testChainID // the ID that the successor would otherwise get
	old := founded(t, f)
	if err := s.Check(old); err != nil {
		t.Errorf("after a predecessor with that ID: %v", err)
	}
	second := s.ids(old).ChainID
	old.Network.ChainID = second
	old.Ledger.Predecessor = &ledger.Predecessor{NetworkIDs: ledger.NetworkIDs{NetworkID: "older", ChainID: testChainID}}
	if third := s.ids(old).ChainID; third == testChainID || third == second || third>>30 != 1 {
		t.Errorf("after networks with the IDs %d and %d, the ID is %d", testChainID, second, third)
	}
}
