package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/tools/successor"
)

func TestGenesisExportWarnsIfTheArchiveLacksTheChainsLastBlock(t *testing.T) {
	for source, warns := range map[successor.Source]bool{
		{Archive: true, Height: 14}:              true,
		{Archive: true, Height: 14, Final: true}: false,
		{Archive: true, Height: 13}:              false, // this archive did not supply the exported height, 14
	} {
		var text strings.Builder
		writeSources(&text, &successor.Report{Report: &genesis.Report{Predecessor: &ledger.Predecessor{Height: 14}}, Sources: []*successor.Source{&source}})
		if got := text.String(); strings.Contains(got, "Warning") != warns || warns && !strings.Contains(got, "block 15 was committed") {
			t.Errorf("%+v: %s", source, got)
		}
	}
}

func TestAdviceOfARefusedExportGivesConsentToStrandDeposits(t *testing.T) {
	refusal := asFailure(successorFailure(fmt.Errorf("%w: USDA", successor.ErrStrandedDeposits)))
	_, advised, _ := strings.Cut(refusal.hint, "--accept ")
	if refusal.code != exitRefused || refusal.name != advised {
		t.Errorf("%+v", refusal)
	}
	t.Setenv("GOGC", "100") // otherwise forExport tunes this process
	for name, want := range map[string]bool{advised: true, "strandedAccounts": false} {
		c := &cobra.Command{}
		flags := sourceFlags(c, "")
		if err := c.ParseFlags([]string{"--accept", name}); err != nil || forExport(c, *flags).StrandDeposits != want {
			t.Errorf("--accept %s: want consent %t (%v)", name, want, err)
		}
	}
}
