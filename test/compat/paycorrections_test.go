//go:build long

package compat

import "slices"

// A payCorrection describes a known bug in an old release's `tally pay`. It overrides one decision of the payRules
// model, so that the model still predicts that release's exit code and payments exactly.
type payCorrection struct {
	releases []string
	wrong    string

	// run reports whether the bug affects a command. If so, `exit` is the code with which the old release exited before
	// its duplicate check, or 0 if it reached that check.
	run  func(payStep) bool
	exit int

	// pair reports whether the bug made the old release misclassify a row and an earlier payment with the same payee,
	// asset and amount. treatedAs is the classification that the release gave them.
	pair      func(row, earlier payRow) bool
	treatedAs relation
}

// payCorrections lists every accepted difference between an old release and the current code. Two kinds of difference
// are regressions and must not be listed: rejecting a file that a release paid correctly, and paying without a warning a
// file that a release correctly rejected (see wantWarnings).
var payCorrections = []*payCorrection{
	{
		releases: []string{"0.3.0", "0.4.0"},
		wrong:    "paid a credit note, or the full amount of a settled, partly paid, cancelled or held bill",
		run:      func(s payStep) bool { return s.file.has(notOwed) },
	}, {
		releases: []string{"0.3.0"},
		wrong:    "paid a row although another column gave a different account or asset, a future execution date, or the result paid",
		run:      func(s payStep) bool { return s.file.has(contradictory) },
	}, {
		releases: []string{"0.3.0"},
		wrong:    "paid amounts under a header such as Amount (EUR) in another asset, although the network has EUR",
		run:      func(s payStep) bool { return s.file.unitContradicts() },
	}, {
		releases: []string{"0.3.0"},
		wrong:    "rejected a file for naming no asset, although the header of its amounts named one",
		run:      func(s payStep) bool { return s.file.onlyUnit },
		exit:     exitRejected,
	}, {
		releases: []string{"0.3.0"},
		wrong:    "began a new run if --resume found none, which repeated the payments of an old run whose file was edited",
		run:      func(s payStep) bool { return s.has(resumeFlag) && !s.has(dryRunFlag) },
	}, {
		releases: []string{"0.3.0"},
		wrong:    "paid an invoice again if its reference was spelled differently",
		pair: func(row, earlier payRow) bool {
			return row.number == earlier.number && row.reference() != earlier.reference()
		},
		treatedAs: unrelated,
	}, {
		releases:  []string{"0.3.0"},
		wrong:     "paid an invoice again if its pain.001 message was exported again with other references",
		pair:      func(row, earlier payRow) bool { return relate(row, earlier) == renumbered },
		treatedAs: unrelated,
	}, {
		releases: []string{"0.3.0"},
		wrong:    "took a row with another invoice text for a duplicate, so --skip-duplicates left that invoice unpaid with exit code 0",
		pair: func(row, earlier payRow) bool {
			return row.reference() == earlier.reference() && textsDiffer(row, earlier)
		},
		treatedAs: sameText,
	}, {
		releases: []string{"0.4.0"},
		wrong:    "rejected a correct file because a harmless column resembled a date, an asset or an account",
		run:      func(s payStep) bool { return s.file.has(lookalike) },
		exit:     exitRejected,
	}, {
		releases: []string{"0.4.0"},
		wrong:    "failed a dry run because --resume found no run",
		run:      func(s payStep) bool { return s.has(resumeFlag) && s.has(dryRunFlag) },
		exit:     exitDuplicates,
	}, {
		releases:  []string{"0.4.0"},
		wrong:     "skipped a new week's wage with exit code 0, because only its reference had changed",
		pair:      func(row, earlier payRow) bool { return relate(row, earlier) == renumbered },
		treatedAs: sameText,
	}, {
		releases:  []string{"0.4.0"},
		wrong:     "paid a row without a reference again despite --skip-duplicates, if its invoice text was corrected",
		pair:      func(row, earlier payRow) bool { return relate(row, earlier) == reworded },
		treatedAs: unrelated,
	}, {
		releases: []string{"0.3.0", "0.5.0"},
		wrong:    "paid a row despite another Denomination Currency or a future Disbursement Date",
		run:      func(s payStep) bool { return s.file.has(overlooked) },
	}, {
		releases: []string{"0.4.0"},
		wrong:    "stopped at currencies, accounts and dates in unknown columns, which may or may not concern the payment",
		run:      func(s payStep) bool { return s.file.has(doubtful) || s.file.has(unknownDate) },
		exit:     exitRejected,
	}, {
		releases: []string{"0.3.0", "0.4.0", "0.5.0"},
		wrong:    "rejected an execution date such as 31/Dec/2020, or a dash for none",
		run:      func(s payStep) bool { return s.file.has(oddDate) },
		exit:     exitRejected,
	}, {
		releases: []string{"0.5.0"},
		wrong:    "took a placeholder such as 1900-01-01 for the date of an earlier payment",
		run:      func(s payStep) bool { return s.file.has(neverPaid) },
		exit:     exitRejected,
	}, {
		// These releases also rejected 02/01/2027 on 2 January. Most days have no such date, so package payfile tests it
		// with a fixed clock.
		releases: []string{"0.3.0", "0.4.0", "0.5.0", "0.6.0"},
		wrong:    "rejected a past execution date with a time, such as 31.12.2020 00:00",
		run:      func(s payStep) bool { return s.file.has(timedDate) },
		exit:     exitRejected,
	},
}

// rulesOf returns the rules that a release follows. No correction applies to thisBuild.
func rulesOf(release string) (rules payRules) {
	for _, c := range payCorrections {
		if slices.Contains(c.releases, release) {
			rules = append(rules, c)
		}
	}
	return rules
}
