package native

import (
	"fmt"

	"github.com/tallystick/tallystick/ledger"
)

// UpgradeHint explains why an operation of the given kind is rejected in this state, and how to upgrade the network.
// It returns "" if the state's protocol version has the operation.
func UpgradeHint(state ledger.Reader, kind ledger.Kind) (string, error) {
	needed := kind.Protocol()
	if needed == ledger.FirstProtocol {
		return "", nil
	}
	active, err := ledger.ReadProtocol(state)
	if err != nil || active >= needed {
		return "", err
	}
	next, scheduled, err := ledger.ReadUpgrade(state)
	how := fmt.Sprintf("the members can upgrade with `tally proposal create --schedule-upgrade %d@HEIGHT:RELEASE` (see docs/GOVERNANCE.md#upgrades)", needed)
	if scheduled && next.Version >= needed {
		how = fmt.Sprintf("the upgrade is scheduled for height %d", next.Height)
	}
	return fmt.Sprintf("this operation needs protocol %d, but protocol %d is active: %s", needed, active, how), err
}
