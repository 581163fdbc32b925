package payfile

import (
	"fmt"

	"github.com/tallystick/tallystick/client/safetext"
	"github.com/tallystick/tallystick/config/csvfile"
)

// payable has the statuses in the results of `tally pay`, and says whether a row with that status still needs a payment.
var payable = map[string]bool{"unsent": true, "failed": true, "invalid": true, "paid": false, "skipped": false, "duplicate": false, "unknown": false}

// checkResults handles rows that were copied from the results of an earlier run. It rejects those that may be paid, and
// restores the references that the results have escaped.
func (r *reader) checkResults(table *csvfile.Table) {
	for c := range table.Unread() {
		needsPayment, known := payable[c.Text]
		if !known || csvfile.Fold(c.Header) != "status" {
			continue
		}
		row := table.Rows[c.Row]
		if row.Cells[columnReference] = safetext.FromSpreadsheetCell(row.Cells[columnReference]); !needsPayment {
			r.reject(row.Line, fmt.Errorf("the status is %s, as in the results of an earlier run: delete the row, "+
				"or finish that run with its original command and file; if the status means something else, pass %s status=ignore", c.Text, r.Columns.Flag))
		}
	}
}
