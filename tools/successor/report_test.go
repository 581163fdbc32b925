package successor

import (
	"errors"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger/ledgertest"
)

func TestRemovingAMemberWithDepositAssetsNeedsConsent(t *testing.T) {
	banks := ledgertest.NewBanks(t)
	for _, c := range []struct {
		gone    GoneMember
		refused bool
	}{
		{GoneMember{Name: "m1"}, true},
		{GoneMember{Name: "m1", RemovedEarlier: true}, false},
		{GoneMember{Name: "m2"}, false},
	} {
		c.gone.Admin = ledgertest.Address(c.gone.Name)
		r := &Report{Gone: []*GoneMember{&c.gone}}
		must(t, r.addStranded(banks.State))
		must(t, r.checkDeposits(true))
		err := r.checkDeposits(false)
		if errors.Is(err, ErrStrandedDeposits) != c.refused || c.refused && !strings.Contains(err.Error(), `: DEPB of "m1"`) {
			t.Errorf("%+v: %v", c.gone, err)
		}
	}
}
