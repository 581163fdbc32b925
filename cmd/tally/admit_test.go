package main

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/wallet/admission"
)

func TestAdmitCommandRejectsFlagsThatDoNotApply(t *testing.T) {
	t.Setenv(apiKeyVariable, "invalid key") // an invalid key ensures that the command never contacts a node
	for flags, want := range map[string]string{
		"--yes":                        "give either the argument ACCOUNT or --file",
		"ADDRESS --file a.csv":         "give either the argument ACCOUNT or --file",
		"ADDRESS --file EMPTY":         "--file is empty",
		"ADDRESS --dry-run":            "--dry-run needs --file",
		"--file a.csv --build tx.json": "--also-sign",
		"--file a.csv --nonce 0":       "cannot be combined with --file",
		"--file a.csv --record r.json": "cannot be combined with --file",
	} {
		var out strings.Builder
		if code := execute(t.Context(), commandLine("account admit "+flags), &out, &out); code != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d, %s", flags, code, &out)
		}
	}
}

func TestAdmitCommandExitsWithDistinctCodesForFailedUnsentAndUnknownRows(t *testing.T) {
	offline := &client.Error{Name: client.NameUnreachable, Message: "offline"}
	for _, test := range []struct {
		status  admission.Status
		stopped error
		want    int
	}{
		{admission.Failed, nil, exitRefused},
		{admission.Unsent, offline, exitUnreachable},
		{admission.Unknown, offline, exitPending},
	} {
		var out strings.Builder
		c := newAccountAdmit()
		c.SetContext(t.Context())
		c.SetOut(&out)
		err := (&admitFlags{}).report(c, &admission.List{Rows: []*admission.Row{{Line: 1, Status: test.status}}}, nil, test.stopped)
		if err == nil || asFailure(err).code != test.want || !strings.Contains(out.String(), "1,,"+string(test.status)) {
			t.Errorf("%s: %v, with the results %q", test.status, err, &out)
		}
	}
}
