package main

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

func TestEmptyOrAmbiguousAllowanceFlagsAreRejected(t *testing.T) {
	t.Setenv("HOME", t.TempDir())
	t.Setenv(apiKeyVariable, "invalid key") // an invalid key ensures that the command never contacts a node
	const grant = "allowance grant --spender ADDRESS MONEY --expires-in 1d "
	var tooMany strings.Builder
	for i := range byte(ledger.MaxPayees + 1) {
		tooMany.WriteString(" --payee " + crypto.Address{i + 1}.String())
	}
	for line, want := range map[string]string{
		grant + "--yes":                       "give either --payee or --any-payee",
		grant + "--any-payee=false":           "give either --payee or --any-payee",
		grant + "--any-payee --payee ADDRESS": "give either --payee or --any-payee",
		grant + "--any-payee=":                "--any-payee is empty",
		grant + "--payee EMPTY":               "--payee is empty",
		grant + "--payee --any-payee":         "--payee has no value",
		grant + "--payee ZERO":                "--payee: the zero address",
		grant + "--payee Alice":               "pass --address-book",
		grant + "--yes" + tooMany.String():    "the limit is 16",
		grant + "--any-payee --period EMPTY":  "--period is empty",
		grant + "--any-payee --period 0":      "must be month, or a duration",
		grant + "--any-payee --period 1m":     "could mean minutes or months",
		grant + "--any-payee --period 12m":    "could mean minutes or months",
		"allowance grant --spender ADDRESS --purpose admit --amount 0 --any-payee --expires-in 1d": "use `tally allowance revoke`",
		grant + "--any-payee --period 59s":                    "must be month, or a duration",
		grant + "--any-payee --period 367d":                   "must be month, or a duration",
		grant + "--any-payee --expiry 2030-01-01":             "give either --expires-in or --expiry",
		grant + "--any-payee --purpose EMPTY":                 "--purpose is empty",
		grant + "--any-payee --purpose vote":                  "must be pay, issue, admit, redeem",
		grant + "--any-payee --purpose admit":                 "--asset cannot be combined",
		"allowance grant --spender ADDRESS MONEY --any-payee": "give either --expires-in or --expiry",
		"allowance revoke":                                    "give either --spender or --all",
		"allowance revoke --all=false":                        "give either --spender or --all",
		"allowance revoke --asset USD":                        "give either --spender or --all",
		"allowance revoke --spender EMPTY":                    "--spender is empty",
		"allowance revoke --spender ADDRESS":                  "--asset is required",
		"allowance revoke --all --spender ADDRESS":            "cannot be combined",
		"allowance revoke --all --asset USD":                  "cannot be combined",
		"allowance list":                                      "one of these flags is required",
		"allowance list --spender ADDRESS --owner EMPTY":      "--owner is empty",
		"transfer MONEY --to ADDRESS --owner EMPTY":           "--owner is empty",
		"asset issue MONEY --owner EMPTY":                     "--owner is empty",
		"account admit ADDRESS --owner EMPTY":                 "--owner is empty",
		"account admit --file rows.txt --owner=":              "--owner is empty",
		"allowance show --spender ADDRESS --owner BLANK":      "--owner is empty",
		"pay rows.csv --owner EMPTY":                          "--owner is empty",
	} {
		var out strings.Builder
		if code := execute(t.Context(), commandLine(line), &out, &out); code != exitUsage || !strings.Contains(out.String(), want) {
			t.Errorf("%s: exit code %d, %s", line, code, &out)
		}
	}
}
