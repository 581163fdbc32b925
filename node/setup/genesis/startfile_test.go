package genesis

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/ledger"
)

// Each case corrupts the example start file in docs/reference/start-file.md, which describes a new network's initial state.
func TestInvalidFieldsInAStartFileAreReportedWithLineNumbers(t *testing.T) {
	guide, err := os.ReadFile("../../../docs/reference/start-file.md")
	if err != nil {
		t.Fatal(err)
	}
	_, example, _ := strings.Cut(string(guide), "```json\n")
	example, _, _ = strings.Cut(example, "```")
	founding := testFounding(t)
	example = strings.ReplaceAll(example, "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266", founding.Cards[0].Admin.String())
	for _, c := range [][3]string{
		{`{`, `{`, ``},
		{`{`, `{"params": {"accountPolicy": "open"},`, ``},
		{`"decimals": 2,`, ``, `line 4: assets[0]: field "decimals" is missing`},
		{`2,`, `null,`, `line 4: assets[0].decimals: the value is null`},
		{`2,`, `2, "cap": null,`, `line 4: assets[0].cap: the value is null`},
		{`2,`, `2, "Decimals": 0,`, `line 4: assets[0]: unknown field "Decimals"`},
		{`{`, `{"balances": [],`, `line 9: field "balances" is given twice`},
		{`"1234500"`, `1234500`, `line 10: balances[0].amount: expected a string`},
		{`"1234500"`, `"12345.00"`, `line 10: balances[0].amount: amount "12345.00"`},
		{`2,`, `19,`, `line 4: assets[0] ("EUR")`},
		{`"accounts": [`, `"accounts": [{"address": "0x70997970C51812dc3A010C7d01b50e0d17dc79C8"},`, `line 7: accounts[1]: `},
	} {
		f := founding
		f.Assets = nil
		err := f.ParseStartFile("start.json", []byte(strings.Replace(example, c[0], c[1], 1)))
		if err == nil {
			_, err = f.Document()
		}
		if (err == nil) != (c[2] == "") || err != nil && !strings.HasPrefix(err.Error(), "start.json: "+c[2]) {
			t.Errorf("%s: got %v, want %q", c[1], err, c[2])
		}
	}
}

func TestStartFileSchemaHasEveryFieldOfTheMatchingGenesisSections(t *testing.T) {
	all := jsonfile.SchemaOf(ledger.Genesis{})
	for _, section := range startSchema {
		for _, f := range all[all.Index(section.Name)].Fields {
			if section.Fields.Index(f.Name) < 0 {
				t.Errorf("startSchema lacks %s.%s", section.Name, f.Name)
			}
		}
	}
}

// Errors give line numbers relative to the whole file, although its sections are decoded separately.
func TestGenesisErrorsIncludeTheLineAndField(t *testing.T) {
	document, err := testFounding(t).Document()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "genesis.json")
	for _, c := range [][3]string{
		{`"decimals": 2`, `"decimals": "2"`, `app_state.assets[0].decimals: expected a whole number`},
		{`"settlement": "EUR"`, `"settlement": "USD"`, `genesis app_state: settlement: `},
		{`"chain_id": "eu-clearing"`, `"chain_id": 1`, `chain_id: expected a string`},
		{`"chain_id"`, `"chain"`, `chain: `},
		{`"genesis_time": "`, `"genesis_time": "x`, `genesis_time: expected a UTC time`},
		{`"max_bytes": "`, `"max_bytes": "0.`, `consensus_params.block.max_bytes: expected a whole number`},
		{`"nodeKey": "`, `"nodeKey": "x`, `cards[0].nodeKey: `},
	} {
		before, after, _ := strings.Cut(string(document), c[0])
		if err := os.WriteFile(path, []byte(before+c[1]+after), 0o600); err != nil {
			t.Fatal(err)
		}
		want := "line " + strconv.Itoa(1+strings.Count(before, "\n")) + ": " + c[2]
		if _, err := Read(path); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
