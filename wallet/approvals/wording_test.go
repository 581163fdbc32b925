package approvals

import "testing"

func TestRewordingLeavesQuotedTextAlone(t *testing.T) {
	const quoted = `"a \" --asset legs[2]"`
	if got := inFormTerms(quoted + ": pass --asset"); got != quoted+": fill in “Asset”" {
		t.Error(got)
	}
	if got := plainError("legs[0]: " + quoted); got != "payment 1: "+quoted {
		t.Error(got)
	}
}
