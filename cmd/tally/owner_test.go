//go:build long

package main

import (
	"os"
	"testing"
)

func TestCommandsRunAsRootPreserveTheOwnerOfTheNodesFiles(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can change owners")
	}
	runScripts(t, "testdata/owner.txtar")
}
