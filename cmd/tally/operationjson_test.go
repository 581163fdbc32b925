package main

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto/keystore"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/wallet/txfile"
)

func TestJSONParseErrorsIncludeTheLineAndField(t *testing.T) {
	file := sampleTxJSON(t)
	tx := func(from, to string) error {
		_, err := txfile.Parse([]byte(strings.Replace(string(file), from, to, 1)))
		return err
	}
	if err := tx(`"scheme": 0,`, ``); err != nil {
		t.Errorf("a signature without a scheme: %v", err)
	}
	errorOf := func(_ any, err error) error { return err }
	for _, c := range []struct {
		err  error
		want string
	}{
		{tx(`"12"`, `12`), `line 15: tx.transfer.legs[0].amount: expected a string`},
		{tx(`"nonce": 5`, `"nonce": -5`), `line 6: tx.nonce: expected a whole number`},
		{tx(`"chainId": 7`, `"chainId": 8, "chainId": 7`), `line 3: field "chainId" is given twice`},
		{tx(`"tx"`, `"TX"`), `line 4: unknown field "TX"`},
		{errorOf(parseActions([]byte("[\n{\"cancelUpgrade\":\n{\"version\": \"2\"}}]"), nil)), `line 3: [0].cancelUpgrade.version: expected a whole number`},
		{errorOf(parseAdmission([]byte("{\n\"name\": null}"), nil)), `line 2: name: the value is null`},
		{errorOf(card.Parse([]byte("{\n\"power\": null}"))), `line 2: power: the value is null`},
		{errorOf(proof.Read([]byte("{\n\"commit\": {}}"))), `line 2: commit: field "round" is missing`},
		{errorOf(proof.ReadFull([]byte("{\n\"format\": 1}"))), `line 2: format: expected a string`},
		{
			errorOf(keystore.Address([]byte("{\"version\": 3,\n\"Crypto\": {\"kdfparams\": []}}"))),
			`line 2: Crypto.kdfparams: expected an object, found an array`,
		},
	} {
		if c.err == nil || !strings.Contains(c.err.Error(), c.want) {
			t.Errorf("got %v, want %q", c.err, c.want)
		}
	}
}
