package main

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestEveryOperationHasACommand(t *testing.T) {
	commands := map[string]string{
		"transfer": "transfer", "setKeys": "account keys set",
		"admitAccount": "account admit", "closeAccount": "account close",
		"freezeAccount": "account freeze", "unfreezeAccount": "account unfreeze",
		"createAsset": "asset create", "issue": "asset issue", "redeem": "asset redeem", "clawback": "asset clawback",
		"pauseAsset": "asset pause", "resumeAsset": "asset resume", "retireAsset": "asset retire",
		"changeIssuer": "asset issuer", "setMetadata": "asset metadata",
		"approveHolder": "asset approve", "revokeHolder": "asset revoke",
		"freezeHolder": "asset freeze", "unfreezeHolder": "asset unfreeze", "freezeBalance": "asset freeze-balance",
		"createHold": "hold create", "captureHold": "hold capture", "releaseHold": "hold release", "settle": "hold settle",
		"propose": "proposal create", "castVote": "proposal vote", "withdrawProposal": "proposal withdraw",
		"rotateValidatorKey": "member rotate-key", "setNodes": "member nodes set",
		"grantAllowance": "allowance grant", "approve": "allowance grant", // approve is a special case of grantAllowance
		"revokeAllowance": "allowance revoke", "revokeAllAllowances": "allowance revoke",
		"transferFrom": "transfer", "issueFor": "asset issue", "admitFor": "account admit",
		"proposeRecovery": "proposal create", "cancelRecovery": "member cancel-recovery",
		"createDeposit": "asset create", "chooseDeposit": "account choose-deposit",
	}
	root := newRoot()
	for _, name := range ledger.KindNames() {
		c, _, err := root.Find(strings.Fields(commands[name]))
		if err != nil || c.CommandPath() != "tally "+commands[name] {
			t.Errorf("the operation %s has no command %q", name, commands[name])
		}
	}
}
