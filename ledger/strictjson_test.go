package ledger

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const (
	oneAddress = `"0x0000000000000000000000000000000000000001"`
	bodyHead   = `{"sender":` + oneAddress + `,"nonce":1,`
)

// wholeBodies has one body of each kind, with all required fields and no optional ones.
var wholeBodies = []string{
	bodyHead + `"transfer":{"legs":[{"from":` + oneAddress + `,"to":` + oneAddress + `,"asset":` + oneAddress + `,"amount":"7"}]}}`,
	bodyHead + `"createAsset":{"symbol":"A","name":"An asset","decimals":2,"cap":"0","flags":0}}`,
	bodyHead + `"issue":{"asset":` + oneAddress + `,"to":` + oneAddress + `,"amount":"7"}}`,
	bodyHead + `"redeem":{"asset":` + oneAddress + `,"from":` + oneAddress + `,"amount":"7"}}`,
	bodyHead + `"pauseAsset":{"asset":` + oneAddress + `}}`,
	bodyHead + `"resumeAsset":{"asset":` + oneAddress + `}}`,
	bodyHead + `"setKeys":{"threshold":2,"keys":[{"address":` + oneAddress + `,"weight":2}]}}`,
	bodyHead + `"admitAccount":{"account":` + oneAddress + `}}`,
	bodyHead + `"freezeAccount":{"account":` + oneAddress + `}}`,
	bodyHead + `"unfreezeAccount":{"account":` + oneAddress + `}}`,
	bodyHead + `"closeAccount":{"account":` + oneAddress + `}}`,
	bodyHead + `"grantAllowance":{"spender":` + oneAddress + `,"purpose":"admit","amount":"7","expiry":9}}`,
	bodyHead + `"revokeAllowance":{"spender":` + oneAddress + `,"purpose":"admit"}}`,
	bodyHead + `"approve":{"asset":` + oneAddress + `,"spender":` + oneAddress + `,"amount":"0"}}`,
	bodyHead + `"transferFrom":{"legs":[{"from":` + oneAddress + `,"to":` + oneAddress + `,"asset":` + oneAddress + `,"amount":"7"}]}}`,
	bodyHead + `"issueFor":{"owner":` + oneAddress + `,"asset":` + oneAddress + `,"to":` + oneAddress + `,"amount":"7"}}`,
	bodyHead + `"admitFor":{"owner":` + oneAddress + `,"account":` + oneAddress + `}}`,
	bodyHead + `"proposeRecovery":{"member":` + oneAddress + `,"threshold":2,"keys":[{"address":` + oneAddress + `,"weight":2}],"votingPeriod":60,"delay":0}}`,
}

const wholeGenesis = `{"networkId":"a","chainId":1337,"settlement":"A",
	"params":{"accountPolicy":"open","maxNewAccounts":9,"maxMultiPartyLifetime":60,"maxBlockSignatures":64,"maxBlockLegs":4096,"maxBlockBytes":524288},
	"assets":[{"symbol":"A","name":"A","decimals":2,"issuer":` + oneAddress + `,"cap":"0","flags":0}],
	"accounts":[{"address":` + oneAddress + `}],
	"balances":[{"account":` + oneAddress + `,"symbol":"A","amount":"1"}]}`

// spoil corrupts each field of a JSON value in three ways: it removes the field, sets it to null, and misspells its name.
// It calls do after each change.
func spoil(t *testing.T, value any, do func(name string)) {
	t.Helper()
	switch v := value.(type) {
	case []any:
		for _, item := range v {
			spoil(t, item, do)
		}
	case map[string]any:
		for name, item := range v {
			spoil(t, item, do)
			delete(v, name)
			for _, other := range []string{
				strings.ToUpper(name),
				strings.ToUpper(name[:1]) + name[1:],
				strings.Replace(name, "s", "ſ", 1),
				strings.Replace(name, "k", "\u212a", 1),
			} {
				if other != name {
					v[other] = item
					do(other)
					delete(v, other)
				}
			}
			v[name] = nil
			do(name)
			delete(v, name)
			do(name)
			v[name] = item
		}
	}
}

// A required field of a body or genesis must not be missing, null or spelled in a different case.
func TestMissingNullOrMisspelledRequiredFieldsAreRejected(t *testing.T) {
	check := func(text string, read func([]byte) error) {
		if err := read([]byte(text)); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		var value any
		if err := json.Unmarshal([]byte(text), &value); err != nil {
			t.Fatal(err)
		}
		cases := 0
		spoil(t, value, func(name string) {
			cases++
			bad, err := json.Marshal(value)
			if err != nil {
				t.Fatal(err)
			}
			err = read(bad)
			if err == nil || (!strings.Contains(err.Error(), `"`+name+`"`) && !strings.Contains(err.Error(), name+": the value is null") &&
				!strings.Contains(err.Error(), "exactly one operation")) {
				t.Errorf("%s\n  without %s: %v", bad, name, err)
			}
		})
		if cases < 16 {
			t.Errorf("only %d cases of %s", cases, text)
		}
	}
	for _, text := range wholeBodies {
		check(text, func(b []byte) error { return new(Body).UnmarshalJSON(b) })
	}
	check(wholeGenesis, func(b []byte) error { _, err := ParseGenesis(b); return err })
}

func TestOptionalFieldsMayBeOmittedButNotNull(t *testing.T) {
	for _, text := range []string{
		strings.Replace(wholeBodies[0], `"nonce"`, `"validUntil":5,"memo":"m","nonce"`, 1),
		strings.Replace(wholeBodies[0], `"7"`, `"7","reference":"r"`, 1),
		strings.Replace(wholeBodies[2], `"7"`, `"7","reference":"r"`, 1),
		strings.Replace(wholeBodies[3], `"7"`, `"7","reference":"r"`, 1),
		bodyHead + `"freezeAccount":{"account":` + oneAddress + `,"reference":"r"}}`,
		bodyHead + `"unfreezeAccount":{"account":` + oneAddress + `,"reference":"r"}}`,
		bodyHead + `"setKeys":{"threshold":0,"keys":[]}}`,
	} {
		if err := new(Body).UnmarshalJSON([]byte(text)); err != nil {
			t.Errorf("%s: %v", text, err)
		}
	}
	for _, text := range []string{
		strings.Replace(wholeBodies[0], `"nonce"`, `"validUntil":null,"nonce"`, 1),
		strings.Replace(wholeBodies[0], `"nonce"`, `"memo":null,"nonce"`, 1),
		strings.Replace(wholeBodies[0], `"7"`, `"7","reference":null`, 1),
		strings.Replace(wholeBodies[0], `"nonce"`, `"issue":null,"nonce"`, 1),
		strings.Replace(wholeBodies[0], `[{`, `[null,{`, 1),
	} {
		if err := new(Body).UnmarshalJSON([]byte(text)); err == nil || !strings.Contains(err.Error(), "is null") {
			t.Errorf("%s: %v", text, err)
		}
	}
	keys := `{"address":` + oneAddress + `,"keys":[{"address":` + oneAddress + `,"weight":2}],"threshold":2}`
	text := strings.Replace(wholeGenesis, `{"address":`+oneAddress+`}`, keys, 1)
	if _, err := ParseGenesis([]byte(text)); err != nil {
		t.Error(err)
	}
	for _, name := range []string{`"address":` + oneAddress + `,"weight"`, `"weight":2`} {
		bad := strings.Replace(text, name, strings.Trim(strings.TrimPrefix(name, `"address":`+oneAddress), ","), 1)
		if name == `"weight":2` {
			bad = strings.Replace(text, `,"weight":2`, ``, 1)
		}
		if _, err := ParseGenesis([]byte(bad)); err == nil || !strings.Contains(err.Error(), "accounts[0].keys[0]") {
			t.Errorf("%s: %v", bad, err)
		}
	}
	empty, err := json.Marshal(Genesis{})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ParseGenesis(empty); err != nil {
		t.Errorf("an empty genesis, as it is written: %v", err)
	}
	if _, err := ParseGenesis([]byte(`null`)); err == nil {
		t.Error("null is a genesis")
	}
}

// An unpaired surrogate must not be silently replaced with U+FFFD.
func TestUnpairedSurrogatesAreRejected(t *testing.T) {
	with := func(memo string) []byte {
		return []byte(strings.Replace(wholeBodies[4], `"nonce"`, `"memo":"`+memo+`","nonce"`, 1))
	}
	for memo, want := range map[string]string{
		`\ud83d\ude00`: "😀", `\uD83D\uDE00!`: "😀!", `\\ud800`: `\ud800`, `\u00e9`: "é",
		`\ufffd`: "\ufffd", `\\\ud83d\ude00`: `\😀`, `\ud7ff\ue000`: "\ud7ff\ue000",
	} {
		var b Body
		if err := b.UnmarshalJSON(with(memo)); err != nil || b.Memo != want {
			t.Errorf("%s: %q, %v", memo, b.Memo, err)
		}
	}
	for _, memo := range []string{
		`\ud800`, `\udfff`, `\uDC00`, `\ud800x`, `\ud83d\n\ude00`, `\ud83d\ud83d\ude00`, `\ude00\ud83d`, `\ud83d\\ude00`, `\ud83d\u0041`, `\\\ud800`, `a\udbff`,
	} {
		if err := new(Body).UnmarshalJSON(with(memo)); err == nil || !strings.Contains(err.Error(), "surrogate") {
			t.Errorf("%s: %v", memo, err)
		}
	}
	name := []byte(strings.Replace(wholeBodies[4], `"nonce"`, `"mem\ud800o":"","nonce"`, 1))
	if err := new(Body).UnmarshalJSON(name); err == nil {
		t.Error("in a name")
	}
}

func TestEscapedFieldNamesEqualUnescapedOnes(t *testing.T) {
	escaped := strings.Replace(wholeBodies[4], `"nonce"`, `"n\u006fnce"`, 1)
	if err := new(Body).UnmarshalJSON([]byte(escaped)); err != nil {
		t.Error(err)
	}
	twice := strings.Replace(wholeBodies[4], `"nonce"`, `"n\u006fnce":1,"nonce"`, 1)
	if err := new(Body).UnmarshalJSON([]byte(twice)); err == nil || !strings.Contains(err.Error(), `"nonce" is given twice`) {
		t.Error(err)
	}
}

func TestGoldenGenesisPassesStrictParsing(t *testing.T) {
	text, err := os.ReadFile(filepath.Join("testdata", "genesis.json"))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := ParseGenesis(text); err != nil {
		t.Error(err)
	}
}

func TestOperationWithoutFieldsMustBeAnEmptyJSONObject(t *testing.T) {
	for _, kind := range []Kind{KindRevokeAllAllowances, KindCancelRecovery} {
		head := bodyHead + `"` + kind.String() + `":`
		var b Body
		if err := b.UnmarshalJSON([]byte(head + `{}}`)); err != nil || b.Op.Kind() != kind {
			t.Fatalf("%s: %+v, %v", kind, b, err)
		}
		if text, err := json.Marshal(b); err != nil || string(text) != head+`{}}` {
			t.Errorf("%s is written as %s, %v", kind, text, err)
		}
		// If unknown fields were ignored, a request that names one spender would silently revoke all allowances.
		for _, payload := range []string{`null`, `[]`, `[{}]`, `true`, `0`, `""`, `{"spender":` + oneAddress + `}`, `{},"` + kind.String() + `":{}`} {
			if err := new(Body).UnmarshalJSON([]byte(head + payload + `}`)); err == nil {
				t.Errorf("%s accepts the payload %s", kind, payload)
			}
		}
	}
}
