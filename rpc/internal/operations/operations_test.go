package operations

import (
	"strings"
	"testing"
)

// An operation's trait flags determine whether customers can submit, see or simulate it. This test repeats the lists, so
// that nobody widens customers' access by accident.
func TestOperationAccessFlagsMatchExpectedLists(t *testing.T) {
	for trait, want := range map[Traits]string{
		Customer: "transfer setKeys createHold captureHold releaseHold settle " +
			"grantAllowance revokeAllowance revokeAllAllowances approve transferFrom chooseDeposit",
		Shown: "issue redeem admitAccount freezeAccount unfreezeAccount closeAccount changeIssuer " +
			"approveHolder revokeHolder freezeHolder unfreezeHolder freezeBalance clawback createHold captureHold releaseHold " +
			"grantAllowance revokeAllowance revokeAllAllowances approve issueFor admitFor createDeposit chooseDeposit",
		Simulated: "transfer createAsset issue redeem pauseAsset resumeAsset setKeys changeIssuer setMetadata createHold " +
			"revokeAllowance revokeAllAllowances cancelRecovery createDeposit chooseDeposit",
	} {
		if got := strings.Join(Names(trait), " "); got != want {
			t.Errorf("trait %d:\n got %s\nwant %s", trait, got, want)
		}
	}
}
