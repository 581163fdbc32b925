package clearsign

import (
	"errors"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestRecoveryShowsTheChoicesThatItKeeps(t *testing.T) {
	for _, c := range []struct {
		choices []wire.DepositChoice
		err     error
		want    string
	}{
		{[]wire.DepositChoice{{ReserveAsset: usd, Asset: gold}}, nil, "arrive as " + gold.String()},
		{nil, errors.New("timeout"), "it is unknown whether the account has chosen a bank"},
		{nil, nil, ""},
	} {
		d := Offline
		d.findChoices = func(crypto.Address) ([]wire.DepositChoice, error) { return c.choices, c.err }
		_, got, _ := strings.Cut(d.warnings(&ledger.ProposeRecovery{}), "\nchoice ")
		if !strings.Contains(got, c.want) || c.want == "" && got != "" {
			t.Errorf("want %q, got %q", c.want, got)
		}
	}
}

func TestOfflineSignerOfAChoiceIsToldThatTheBankIsUnknown(t *testing.T) {
	got := Offline.depositNotes(&ledger.Body{Op: &ledger.ChooseDeposit{Asset: gold}})
	if !strings.Contains(got, "bank        unknown") {
		t.Error(got)
	}
}
