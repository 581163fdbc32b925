package approvals

import (
	"errors"
	"regexp"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
)

func TestLedgersReasonsReachThePagesWithoutDevelopersTerms(t *testing.T) {
	jargon := regexp.MustCompile(`nonce|validUntil|\bmax[A-Z]`)
	for _, info := range ledger.Codes() {
		if shown := plainError(info.Meaning); jargon.MatchString(shown) {
			t.Errorf("%s is shown as %q", info.Name, shown)
		}
	}
}

func TestCauseOfAFailureIsOnlyInTheTechnicalDetails(t *testing.T) {
	const detail = "dial tcp: connection refused"
	for _, err := range []error{errors.New(detail), &client.Error{Message: detail}} {
		if message, cause := problemOf(err); strings.Contains(plainError(message), "tcp") || cause != detail {
			t.Errorf("got the message %q and the cause %q", message, cause)
		}
	}
}

func TestRewordingLeavesQuotedTextAlone(t *testing.T) {
	const quoted = `"a \" --asset legs[2]"`
	if got := inFormTerms(quoted + ": pass --asset"); got != quoted+": fill in “Asset”" {
		t.Error(got)
	}
	if got := plainError("legs[0]: " + quoted); got != "payment 1: "+quoted {
		t.Error(got)
	}
}
