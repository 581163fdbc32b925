package main

import (
	"fmt"

	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/payrun"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// draftFailure reports rows that match only drafts, and so are probably a correction.
func (p *payCommand) draftFailure(review *payrun.Review) error {
	stopped := p.run.Count()[payrun.Duplicate]
	name, separate := "duplicates", "use --repeat-duplicates without --skip-duplicates"+toPay(review, 0)
	if len(review.Reused) > 0 && len(review.Conflicts) == 0 {
		name = "reusedReference"
	}
	if p.run.Resumed || p.run.Count()[payrun.Skipped] > 0 { // that flag would repeat the rows that have been paid
		separate = "give the matching rows new references"
	}
	if len(review.Reused) == stopped && !p.flags.recurring && !hasGarbledRows(review) {
		separate = "add --recurring" + toPay(review, review.Matches)
	}
	if p.flags.out != "" {
		separate += ", and build to another file"
	}
	return &failure{code: exitDuplicates, name: name,
		err:  fmt.Errorf("a draft that can still be paid has a matching payment for %d of %s"+sentNothing, stopped, countOf(len(p.run.Rows), "row")),
		hint: p.replaceHint(review.Drafts, review.Replacing) + "; only if every row is due in addition to the draft, " + separate}
}

// draftFirst extends a hint about earlier payments if the rows are also in a draft.
func (p *payCommand) draftFirst(review *payrun.Review, hint string) string {
	if len(review.Drafts) == 0 {
		return hint
	}
	return "some rows are in a draft that can still be paid; " + p.replaceHint(review.Drafts, review.Replacing) +
		"; for the earlier payments, " + hint
}

// replaceHint says how to build the file so that it excludes the drafts with the given nonces, of which there is at least one.
// A file replaces only one draft, so if it is already replacing another, a new nonce would leave that one payable.
func (p *payCommand) replaceHint(nonces []ledger.Nonce, replacing bool) string {
	if replacing {
		return fmt.Sprintf("keep --nonce, which replaces another draft, and delete the matching rows, "+
			"or first cancel the drafts with these rows, whose nonces are %d (docs/reference/retries.md#cancelling)", nonces)
	}
	step := "build with"
	if p.flags.out == "" {
		step = "use --atomic and --build with"
	} else if holdsSignatures(p.flags.out) {
		step = "build to another file with"
	}
	hint := fmt.Sprintf("to replace that draft, %s --nonce %d, so that only one of the two can be paid", step, nonces[0])
	if len(nonces) > 1 {
		hint += fmt.Sprintf(", but first cancel the other drafts with these rows, whose nonces are %d (docs/reference/retries.md#cancelling)", nonces[1:])
	}
	return hint
}

// holdsSignatures reports whether name is a transaction file that has signatures.
func holdsSignatures(name string) bool {
	if isStream(name) {
		return false
	}
	data, err := textfile.Read(name, txfile.MaxBytes)
	_, invalid := txfile.Parse(textfile.Plain(data))
	return err == nil && invalid == nil && !txfile.IsUnsigned(textfile.Plain(data))
}
