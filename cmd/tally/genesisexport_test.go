package main

import (
	"strings"
	"testing"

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
