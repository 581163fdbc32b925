//go:build long

package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	cmtstate "github.com/cometbft/cometbft/proto/tendermint/state"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/tools/audit"
)

// recorded unpacks validator home directories that an earlier release wrote, and returns their parent directory. Their
// chain has every kind of transaction.
func recorded(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	if _, err := homes.Unpack("../test/compat/testdata/b3fdabc/homes.tar.zst", dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func auditOptions(t testing.TB) audit.Request {
	return audit.Request{Dir: filepath.Join(t.TempDir(), "audit"), Progress: func(_, _ ledger.Height) {}}
}

// An earlier release's chain passes the audit, after both a clean stop and a kill. The audit does not modify the home.
func TestAuditPassesOnDataOfAnEarlierRelease(t *testing.T) {
	t.Parallel()
	dir := recorded(t)
	for _, which := range []string{homes.Stopped, homes.Killed} {
		home := nodehome.Dir(filepath.Join(dir, which))
		for _, pattern := range []string{"*/LOCK", "*/*/LOCK"} { // a backup has no lock files
			locks, err := filepath.Glob(filepath.Join(home.DataDir(), pattern))
			for _, lock := range locks {
				err = errors.Join(err, os.Remove(lock))
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		before := contents(t, home.DataDir())
		report, err := audit.OfHome(t.Context(), home, auditOptions(t))
		if err != nil {
			t.Fatalf("%s: %v", which, err)
		}
		var sum audit.Period
		for _, p := range report.Periods {
			sum.Issues = sum.Issues + p.Issues
			sum.Redemptions = sum.Redemptions + p.Redemptions
			sum.Clawbacks = sum.Clawbacks + p.Clawbacks
			sum.Freezes = sum.Freezes + p.Freezes
			sum.Votes = sum.Votes + p.Votes
			sum.PowerChanges = sum.PowerChanges + p.PowerChanges
		}
		if sum.Issues == 0 || sum.Redemptions == 0 || sum.Clawbacks == 0 || sum.Freezes == 0 || sum.Votes == 0 ||
			sum.PowerChanges == 0 || len(report.Assets) < 2 {
			t.Errorf("%s: %+v in %+v", which, sum, report)
		}
		if after := contents(t, home.DataDir()); after != before {
			t.Errorf("%s: the audit has changed the home:\n%s\nbefore:\n%s", which, after, before)
		}
	}
}

// contents returns the path and hash of every file under dir.
func contents(t testing.TB, dir string) string {
	t.Helper()
	text := ""
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		text += path + " " + crypto.Keccak256(data).String() + "\n"
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// stopped unpacks the fixture of a cleanly stopped node, and opens its databases.
func stopped(t testing.TB) (nodehome.Dir, *chaindb.Databases, chaindb.Chain) {
	t.Helper()
	home := nodehome.Dir(filepath.Join(recorded(t), homes.Stopped))
	dbs := &chaindb.Databases{Dir: home.DataDir()}
	chain, err := dbs.Chain()
	if err != nil {
		t.Fatal(err)
	}
	return home, dbs, chain
}

// The audit passes if the ledger is behind the block store, as in a backup of a running node. It reports missing data if
// the block store lacks blocks that the ledger has already executed.
func TestAuditAcceptsALaggingLedgerButReportsMissingBlocks(t *testing.T) {
	t.Parallel()
	home, dbs, chain := stopped(t)
	last := chain.Height()
	before := chain.LoadBlockMeta(last - 5).Header.Time
	if err := errors.Join(dbs.Close(), store.Rollback(home.LedgerDir(), store.Options{}, ledger.Height(last-5), ledger.UnixTime(before.Unix()))); err != nil {
		t.Fatal(err)
	}
	if report, err := audit.OfHome(t.Context(), home, auditOptions(t)); err != nil || report.Last != ledger.Height(last) {
		t.Errorf("with an older state of the ledger: %+v, %v", report, err)
	}

	home, dbs, chain = stopped(t)
	if err := errors.Join(chain.DeleteLatestBlock(), chain.DeleteLatestBlock(), dbs.Close()); err != nil {
		t.Fatal(err)
	}
	report, err := audit.OfHome(t.Context(), home, auditOptions(t))
	if d, is := errors.AsType[*audit.Difference](err); !is || d.Subject != audit.Record || !strings.Contains(d.Text, "so data is missing") {
		t.Errorf("without the last blocks: %+v, %v", report, err)
	}
}

// The audit compares the validator set at every height, even if the set did not change.
func TestAuditDetectsAnAlteredValidatorSet(t *testing.T) {
	t.Parallel()
	home, dbs, chain := stopped(t)
	const height = 100
	set, err := chain.LoadValidators(height)
	if err != nil {
		t.Fatal(err)
	}
	set.Validators[0].VotingPower++
	message, err := set.ToProto()
	if err != nil {
		t.Fatal(err)
	}
	record, err := (&cmtstate.ValidatorsInfo{LastHeightChanged: 1, ValidatorSet: message}).Marshal()
	if err := errors.Join(err, chain.StateDB.SetSync(fmt.Appendf(nil, "validatorsKey:%d", height), record), dbs.Close()); err != nil {
		t.Fatal(err)
	}
	report, err := audit.OfHome(t.Context(), home, auditOptions(t))
	if d, is := errors.AsType[*audit.Difference](err); !is || d.Subject != audit.Validators || d.Height != height {
		t.Errorf("%+v, %v", report, err)
	}
}
