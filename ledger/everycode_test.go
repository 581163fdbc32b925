package ledger_test

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// Every result code must be produced by some test. Codes in the expected output of ledgertest's scenario files count too.
func TestEveryResultCodeIsCoveredByATest(t *testing.T) {
	produced := map[string]bool{}
	for _, cases := range [][]corruption{malformations(), invalidities(), forgeries(), allowanceCorruptions()} {
		for _, one := range cases {
			produced[one.want.String()] = true
		}
	}
	_, fields := valid(t)
	for _, one := range byteCorruptions(envelope(t, fields)) {
		produced[one.want.String()] = true
	}
	for _, one := range ethereumCorruptions() {
		produced[one.want.String()] = true
	}
	for _, one := range governRefusals() {
		produced[one.want.String()] = true
	}
	for _, rungs := range protocol3Ladders() {
		for _, one := range rungs.faults {
			produced[one.want.String()] = true
		}
	}
	for _, code := range slices.Concat(blockLimitCodes, holdCodes, growthCodes, depositCodes) {
		produced[code.String()] = true
	}
	// Only nodes return this code; see TestPaymentsToAddressesWithoutAKeyAreRejected in package node.
	produced[ledger.CodeKeylessRecipient.String()] = true
	for _, code := range registrarCodes {
		produced[code.String()] = true
	}
	for _, code := range ledger.LadderCodes() {
		produced[code.String()] = true
	}
	stories, err := filepath.Glob(filepath.Join("ledgertest", "testdata", "*.txt"))
	if err != nil || len(stories) == 0 {
		t.Fatalf("no stories (error %v)", err)
	}
	for _, path := range stories {
		story, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		for _, line := range strings.Split(string(story), "\n") {
			if words := strings.Fields(line); len(words) >= 3 {
				produced[words[len(words)-1]] = true
			}
		}
	}
	for _, info := range ledger.Codes() {
		if !produced[info.Name] {
			t.Errorf("no test produces %s (%d)", info.Name, info.Code)
		}
	}
}
