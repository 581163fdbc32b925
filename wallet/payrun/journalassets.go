package payrun

import (
	"os"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/wallet/payfile"
)

// Release 0.9.0 paid a row in the reserve asset if the row named its currency, even if the file's other rows were paid in a deposit
// asset. The same command now reads all rows in the deposit asset, but must still find such a run and finish it.

// adoptJournalAssets changes rows to their reserve asset, if that gives the plan of an unfinished run.
func (r *Run) adoptJournalAssets() error {
	if r.KeepAssets || !slices.ContainsFunc(r.Rows, hasDepositAsset) {
		return nil
	}
	if _, err := os.Stat(r.journal.path); err == nil {
		return nil
	}
	files, err := listJournals(r.dir, r.node.Network())
	if err != nil {
		return err
	}
	for _, file := range files {
		if !closedAt(file.path).IsZero() || strings.HasPrefix(file.Name(), draftPrefix) {
			continue
		}
		h, err := readJournalHeader(file.path)
		if err != nil {
			return err
		}
		// A run that is wholly in the reserve asset had another command, so the user has changed the asset on purpose.
		if plan := r.inAssetsOf(h); plan.id()+journalSuffix == file.Name() && slices.ContainsFunc(plan.Rows, hasDepositAsset) {
			r.Rows, r.journal.path = plan.Rows, file.path
			break
		}
	}
	return nil
}

func hasDepositAsset(row payfile.Row) bool { return !row.Asset.Reserve.IsZero() }

// inAssetsOf returns the plan with each row in its reserve asset, unless the row names its asset, or a journal's
// header has the row unchanged.
func (p Plan) inAssetsOf(h *header) Plan {
	p.Rows = slices.Clone(p.Rows)
	for i, row := range p.Rows[:min(len(p.Rows), len(h.Rows))] {
		if hasDepositAsset(row) && !row.NamesDeposit && h.Rows[i].Leg != legDigest(p.leg(i)) {
			p.Rows[i].Asset = payfile.Asset{Address: row.Asset.Reserve, Symbol: row.Asset.ReserveSymbol, Decimals: row.Asset.Decimals}
		}
	}
	return p
}
