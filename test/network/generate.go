package network

import (
	"fmt"
	"os/exec"
)

const longChain = "github.com/tallystick/tallystick/test/network/longchain"

// GenerateChain gives validator 0 of a new network a chain with one payment in each block, signed by all validators. The payer is
// the first of the payerAccounts, and `flags` are additional flags of the longchain command. The validator indexes the blocks when
// it next starts. The other validators have lost their data, so they pause voting until the network commits a few blocks without
// them. The chain therefore continues only if validator 0 has a quorum (Options.Power).
func (n *Network) GenerateChain(blocks int, flags ...string) {
	n.t.Helper()
	n.Start(0)
	n.WaitHeight(0, 0)
	n.Stop(0)
	cmd := exec.Command(build(n.t, longChain), "-height", fmt.Sprint(blocks), "-accounts", fmt.Sprint(blocks), "-payer", person(payerAccounts))
	cmd.Args = append(cmd.Args, flags...)
	for _, v := range n.validators {
		if v.power > 0 {
			cmd.Args = append(cmd.Args, string(v.home))
		}
	}
	if out, err := cmd.CombinedOutput(); err != nil {
		n.t.Fatalf("%s: %v\n%s", cmd, err, out)
	}
}
