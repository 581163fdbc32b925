//go:build long

package main

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestGovernanceAndKeyRecoveryCommandsWorkUnderProtocol3(t *testing.T) {
	runMemberScripts(t, "testdata/recovery", startMembersAt(t, ledger.ProtocolAllowances))
}
