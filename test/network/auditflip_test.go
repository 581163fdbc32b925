//go:build long

package network

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/archiver"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/tools/audit"
)

// The test flips a bit in a stopped node's blocks or state, or in an archive. The audit must locate the damage, or
// produce an unchanged report.
func TestAuditDetectsHarmfulBitFlips(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if _, err := homes.Unpack("../compat/testdata/b3fdabc/homes.tar.zst", dir); err != nil {
		t.Fatal(err)
	}
	home, archived := nodehome.Dir(filepath.Join(dir, homes.Stopped)), filepath.Join(dir, "archive")
	if err := archiver.Create(t.Context(), home, archived, archiver.Options{}); err != nil {
		t.Fatal(err)
	}
	genesis, err := os.ReadFile(home.GenesisFile())
	if err != nil {
		t.Fatal(err)
	}
	write(t, home.GenesisHashFile(), fmt.Sprintf("%x\n", sha256.Sum256(genesis))) // normally written at a node's first start
	options := func() audit.Request {
		return audit.Request{Dir: filepath.Join(dir, "audit"), Progress: func(_, _ ledger.Height) {}}
	}
	ofHome := func() (*audit.Report, error) { return audit.OfHome(t.Context(), home, options()) }
	ofArchive := func() (*audit.Report, error) {
		a, err := archive.Open(archived)
		if err != nil {
			return nil, err
		}
		return audit.OfArchives(t.Context(), []*archive.Archive{a}, options())
	}
	targets := []struct {
		store string
		audit func() (*audit.Report, error)
		good  string
	}{
		{store: filepath.Join(home.DataDir(), "blockstore.db"), audit: ofHome}, {store: filepath.Join(home.DataDir(), "state.db"), audit: ofHome},
		{store: home.LedgerDir(), audit: ofHome}, {store: home.GenesisFile(), audit: ofHome}, {store: archived, audit: ofArchive},
	}
	for i := range targets {
		report, err := targets[i].audit()
		if err != nil {
			t.Fatal(err)
		}
		targets[i].good = said(t, report)
	}
	random := Random(t)
	found := 0
	harmless := 0
	for round := range Rounds(t, 5, 60, 10_000) {
		target := &targets[round%len(targets)]
		path, flip := bitOf(t, target.store, random)
		flip()
		report, err := target.audit()
		flip()
		switch {
		case err == nil && said(t, report) == target.good:
			harmless++
		case err != nil && (strings.Contains(err.Error(), "block ") || strings.Contains(err.Error(), filepath.Base(dir))):
			found++
		default:
			t.Errorf("%s turns round: %v, and the report is %s, and was %s", path, err, said(t, report), target.good)
		}
	}
	t.Logf("%d flips harmless, %d found", harmless, found)
}

// said returns an audit report as JSON, with its duration zeroed so that reports can be compared.
func said(t *testing.T, r *audit.Report) string {
	t.Helper()
	if r != nil {
		r.Seconds = 0
	}
	text, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
