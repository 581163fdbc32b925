package rpc

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// validParams is one valid list of parameters for each method.
func validParams(t testing.TB, h *harness) map[string][]any {
	_, raw := h.rawTx(t, 0, 1)
	body := h.payment(1, 1)
	signature := aliceKey.Sign(h.node.net.BodyHash(&body))
	signed := map[string]any{"tx": body, "signatures": []any{map[string]any{"scheme": 1, "signature": hexOf(signature[:])}}}
	valid := map[string][]any{
		"ledger_status": {}, "ledger_typedData": {body}, "ledger_sendTransaction": {signed}, "ledger_sendRawTransaction": {raw},
		"ledger_sendRawTransactionSync": {raw, 100}, "ledger_waitReceipt": {crypto.Hash{1}, 1}, "ledger_getReceipt": {crypto.Hash{1}},
		"ledger_getReceiptByNonce": {alice, 0}, "ledger_getTransaction": {crypto.Hash{1}}, "ledger_getBlock": {0}, "ledger_getAccount": {alice, 0},
		"ledger_getBalance": {alice, bob, 0}, "ledger_getAsset": {"EUR"}, "ledger_listAssets": {map[string]any{"limit": 1}}, "rpc_discover": {},
		"ledger_getAccountInfo": {alice, 0}, "ledger_listBalances": {alice, map[string]any{"limit": 1}, 0}, "ledger_listOpenProposals": {},
		"ledger_findPayment": {alice, crypto.Hash{1}},
		"ledger_listDebits":  {alice, bob, 0, map[string]any{"limit": 1}, []any{bob}, "0xff"},
		"ledger_listMembers": {map[string]any{"limit": 1}}, "ledger_getMember": {alice}, "ledger_listValidators": {},
		"ledger_listProposals": {map[string]any{"limit": 1}}, "ledger_getProposal": {1}, "ledger_getParams": {},
		"ledger_subscribe": {
			"receipts",
			map[string]any{
				"account":   alice,
				"asset":     bob,
				"member":    bob,
				"reference": "r",
				"cursor":    map[string]any{"height": 1, "index": -1},
			},
		},
		"ledger_unsubscribe":    {"0x1"},
		"ledger_getAllowance":   {ledger.AllowanceID{Owner: alice, Spender: bob, Purpose: ledger.PurposeAdmit}},
		"ledger_listAllowances": {map[string]any{"owner": alice}, map[string]any{"limit": 1}}, "ledger_getSponsored": {alice, map[string]any{"limit": 1}},
		"eth_subscribe": {"logs", map[string]any{"address": alice}}, "eth_unsubscribe": {"0x1"},
		"eth_newFilter": {map[string]any{"address": alice}}, "eth_newBlockFilter": {}, "eth_newPendingTransactionFilter": {true},
		"eth_getFilterChanges": {"0x1"}, "eth_getFilterLogs": {"0x1"}, "eth_uninstallFilter": {"0x1"},
		"ledger_getAuthority": {alice}, "ledger_getHold": {alice}, "ledger_getHolder": {bob, alice}, "ledger_getMetadata": {bob},
		"ledger_getDeposit": {bob}, "ledger_listDepositChoices": {alice, map[string]any{"limit": 1}},
		"ledger_getHistory": {map[string]any{"reference": "inv-1"}, map[string]any{"limit": 2, "cursor": "3.1"}},
		"ledger_pending":    {map[string]any{"account": alice}, map[string]any{"limit": 1, "cursor": "7"}}, "ledger_peers": {},
		"ledger_getBlockContents":    {0, 1},
		"ledger_getSignedBlock":      {1, 0},
		"ledger_getStateProof":       {"0x706172616d73"},
		"ledger_getReceiptProof":     {crypto.Hash{1}},
		"ledger_getFullReceiptProof": {crypto.Hash{1}},
	}
	maps.Copy(valid, validEthParams(t, h))
	return valid
}

// badValues lists invalid values for each form of parameter.
var badValues = map[string][]string{
	wanted("ledger_getAccount", 0): {
		`""`, `"0x12"`, `"f39Fd6e51aad88F6F4ce6aB8827279cffFb92266"`, `"0xF39fd6e51aad88F6F4ce6aB8827279cffFb92266"`,
		`"0xg39fd6e51aad88f6f4ce6ab8827279cfffb92266"`, `1`, `true`, `{}`, `[]`, `"EUR"`,
	},
	wanted("ledger_getReceipt", 0): {
		`""`, `"0x"`, `"0x1"`, `"` + strings.Repeat("ab", 32) + `"`, `"0x` + strings.Repeat("zz", 32) + `"`, `0`,
		`{}`, `["0x"]`,
	},
	wanted("ledger_sendRawTransaction", 0): {`""`, `"54"`, `"0x5"`, `"0x5g"`, `"0X54"`, `84`, `[84]`, `{"raw":"0x54"}`, `false`},
	wanted("ledger_getReceiptByNonce", 1):  {`-1`, `1.5`, `1.0`, `1e3`, `9007199254740992`, `99999999999999999999999999`, `"1"`, `"0x1"`, `true`, `[]`},
	wanted("ledger_getBlockContents", 0):   {`-1`, `1.5`, `1e3`, `9007199254740992`, `"1"`, `"latest"`, `"0x1"`, `true`, `[]`},
	wanted("ledger_getStateProof", 0):      {`""`, `"0x"`, `"params"`, `"0x7"`, `"0x` + strings.Repeat("00", 257) + `"`, `1`, `{}`},
	wanted("ledger_waitReceipt", 1):        {`-1`, `0.5`, `1e9`, `9007199254740992`, `"100"`, `{}`},
	wanted("ledger_getAccount", 1):         {`-1`, `1.5`, `1e1`, `9007199254740992`, `"1"`, `"0x1"`, `"earliest"`, `"LATEST"`, `[]`},
	wanted("ledger_getBlock", 0):           {`-1`, `1.5`, `9007199254740992`, `"1"`, `"0x1"`, `"pending"`, `"Latest"`, `{}`, `false`},
	wanted("ledger_getAsset", 0):           {`""`, `"eur"`, `"0x1"`, `"TOOLONGSYMBOL"`, `"E R"`, `1`, `{}`},
	wanted("ledger_listAssets", 0): {
		`[]`, `1`, `"1"`, `{"limit":0}`, `{"limit":1001}`, `{"limit":-1}`, `{"limit":"1"}`, `{"limit":1.5}`,
		`{"cursor":1}`, `{"cursor":"next"}`, `{"offset":1}`, `{"Limit":1}`, `{"limit":1,"limit":2}`,
	},
	wanted("ledger_getProposal", 0): {`0`, `-1`, `1.5`, `1e3`, `9007199254740992`, `"1"`, `"0x1"`, `true`, `[]`},
	wanted("ledger_getHistory", 0): {
		`""`, `"EUR"`, `"0x12"`, `1`, `[]`, `{}`, `{"account":null}`, `{"account":"EUR"}`, `{"account":1}`,
		`{"asset":"eur"}`, `{"asset":"0x12"}`, `{"asset":""}`,
		`{"reference":""}`, `{"reference":"` + strings.Repeat("x", ledger.MaxReferenceBytes+1) + `"}`, `{"reference":7}`, `{"Reference":"r"}`,
		`{"reference":"r","asset":"EUR"}`,
		`{"account":` + someAddress + `,"asset":` + someAddress + `}`,
		`{"reference":"r","reference":"s"}`,
		`{"member":` + someAddress + `}`,
	},
	wanted("ledger_getAllowance", 0): {
		`1`, `[]`, `{}`, someAddress, `{"spender":` + someAddress + `,"purpose":"admit"}`,
		`{` + someParties + `,"purpose":"spend","asset":` + someAddress + `}`,
	},
	wanted("ledger_listAllowances", 0): {`1`, `[]`, someAddress, `{"owner":null}`, `{"spender":"0x12"}`, `{"account":` + someAddress + `}`},
	wanted("ledger_listDebits", 4): {
		`1`, `{}`, `[]`, `[1]`, `[null]`, `["0x12"]`, someAddress, `[` + strings.Repeat(someAddress+`,`, ledger.MaxLegs) + someAddress + `]`,
	},
	wanted("ledger_listDebits", 5): {`1`, `[]`, `"0x"`, `"ff"`, `"0xf"`, `"0x` + strings.Repeat("00", wire.MaxSieveBytes+1) + `"`},
	wanted("ledger_pending", 0): {
		`1`, `[]`, someAddress, `{"account":"EUR"}`, `{"account":1}`, `{"sender":` + someAddress + `}`,
		`{"account":` + someAddress + `,"account":null}`,
	},
	wanted("ledger_typedData", 0):   badBodies(),
	wanted("ledger_subscribe", 0):   {`"x"`, `""`, `7`, `[]`, `{}`, `"newblocks"`, `"newHeads"`, `true`},
	wanted("ledger_unsubscribe", 0): {`7`, `[]`, `{}`, `true`},
	wanted("eth_subscribe", 0):      {`"x"`, `"syncing"`, `""`, `7`, `[]`, `{}`, `"newheads"`},
	wanted("eth_subscribe", 1):      {`7`, `"x"`, `[]`, `{"topics":7}`, `{"topics":["0x1"]}`, `{"address":"0x1"}`, `{"address":[7]}`},
	wanted("eth_unsubscribe", 0):    {`7`, `[]`, `{}`, `true`},
	wanted("ledger_subscribe", 1): {
		`"x"`, `[]`, `7`, `{"accounts":[]}`, `{"account":"0x1"}`, `{"account":7}`, `{"asset":"EUR"}`, `{"member":[]}`, `{"reference":""}`, `{"reference":7}`,
		`{"reference":"` + strings.Repeat("r", 36) + `"}`, `{"cursor":7}`, `{"cursor":"latest"}`, `{"cursor":{}}`,
		`{"cursor":{"index":1}}`, `{"cursor":{"height":-1}}`,
		`{"cursor":{"height":"1"}}`, `{"cursor":{"height":1.5}}`, `{"cursor":{"height":9007199254740992}}`, `{"cursor":{"height":1,"index":-3}}`,
		`{"cursor":{"height":1,"index":-1.0}}`, `{"cursor":{"height":1,"index":4294967296}}`, `{"cursor":{"height":1,"index":"0"}}`,
		`{"cursor":{"height":1,"height":2}}`, `{"cursor":{"height":1,"Index":2}}`, `{"cursor":{"height":1,"hash":2}}`, `{"cursor":[1,2]}`,
	},
	wanted("ledger_sendTransaction", 0): {
		`[]`, `{}`, `{"tx":null,"signatures":[]}`, `{"signatures":[]}`, `{"tx":` + goodBody + `}`,
		`{"tx":` + goodBody + `,"signatures":null}`, `{"tx":` + goodBody + `,"signatures":{}}`,
		`{"tx":` + goodBody + `,"signatures":[{}]}`, `{"tx":` + goodBody + `,"signatures":[null]}`, `{"tx":` + goodBody + `,"signatures":[{"scheme":0}]}`,
		`{"tx":` + goodBody + `,"signatures":[{"scheme":2,"signature":"0x` + strings.Repeat("00", 65) + `"}]}`,
		`{"tx":` + goodBody + `,"signatures":[{"scheme":-1,"signature":"0x00"}]}`, `{"tx":` + goodBody + `,"signatures":[{"scheme":256,"signature":"0x00"}]}`,
		`{"tx":` + goodBody + `,"signatures":[{"scheme":0,"signature":"0x00"}]}`, `{"tx":` + goodBody + `,"signatures":[{"scheme":0,"signature":"00"}]}`,
		`{"tx":` + goodBody + `,"signatures":[],"signature":1}`, `{"tx":` + goodBody + `,"tx":` + goodBody + `,"signatures":[]}`,
		`{"tx":` + goodBody + `,"signatures":[{"scheme":0,"scheme":1,"signature":"0x00"}]}`, `{"tx":{},"signatures":[]}`,
		`{"tx":` + goodBody + `,"signatures":[{"scheme":0,"signature":"0x` + strings.Repeat("00", 65) + `","signer":"0x` + strings.Repeat("00", 20) + `"}]}`,
	},
}

const (
	someAddress = `"0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266"`
	someParties = `"owner":` + someAddress + `,"spender":` + someAddress
	goodLeg     = `{"from":` + someAddress + `,"to":` + someAddress + `,"asset":` + someAddress + `,"amount":"1"}`
	goodBody    = `{"sender":` + someAddress + `,"nonce":1,"transfer":{"legs":[` + goodLeg + `]}}`
)

func badBodies() []string {
	replaced := func(from, to string) string {
		out := strings.Replace(goodBody, from, to, 1)
		if out == goodBody {
			panic("nothing replaced by " + to)
		}
		return out
	}
	return []string{
		`[]`, `1`, `"tx"`, `{}`,
		replaced(`"sender":`+someAddress+`,`, ``), replaced(`"nonce":1,`, ``), replaced(`"nonce":1`, `"nonce":null`),
		replaced(`"nonce":1`, `"nonce":"1"`), replaced(`"nonce":1`, `"nonce":-1`), replaced(`"nonce":1`, `"nonce":1.5`), replaced(`"nonce":1`, `"nonce":1e400`),
		replaced(`"nonce":1`, `"nonce":18446744073709551616`), replaced(`"nonce":1`, `"nonce":1,"nonce":2`), replaced(`"nonce":1`, `"nonce":1,"NONCE":2`),
		replaced(`"nonce"`, `"Nonce"`), replaced(`"nonce":1`, `"nonce":1,"gas":2`), replaced(`"nonce":1`, `"nonce":1,"memo":7`),
		replaced(`"nonce":1`, `"nonce":1,"validUntil":"soon"`), replaced(`"nonce":1`, `"nonce":1,"issue":{}`), replaced(`"transfer"`, `"legs"`),
		replaced(`"amount":"1"`, `"amount":1`),
		replaced(`"amount":"1"`, `"amount":"-1"`),
		replaced(`"amount":"1"`, `"amount":"01"`),
		replaced(`"amount":"1"`, `"amount":"1.5"`),
		replaced(`"amount":"1"`, `"amount":"0x1"`),
		replaced(`"amount":"1"`, `"amount":""`),
		replaced(`"amount":"1"`, `"amount":"340282366920938463463374607431768211456"`),
		replaced(`"amount":"1"`, `"amount":"1","amount":"2"`), replaced(`"amount":"1"`, `"amount":"1","memo":"x"`),
		replaced(`"to":`+someAddress, `"to":"0x12"`),
		replaced(`[`+goodLeg+`]`, `{}`),
		replaced(`[`+goodLeg+`]`, `[1]`),
		replaced(`{"legs":[`+goodLeg+`]}`, `null`),
		replaced(`"sender":`+someAddress, `"sender":"0xF39fd6e51aad88F6F4ce6aB8827279cffFb92266"`),
		replaced(`,"amount":"1"`, ``), replaced(`"from":`+someAddress+`,`, ``), replaced(`"to":`+someAddress+`,`, ``), replaced(`"asset":`+someAddress+`,`, ``),
		replaced(`"amount":"1"`, `"amount":null`),
		replaced(`[`+goodLeg+`]`, `[null]`),
		replaced(`{"legs":[`+goodLeg+`]}`, `{}`),
		replaced(`{"legs":[`+goodLeg+`]}`, `{"legs":null}`),
		replaced(`"nonce":1`, `"nonce":1,"memo":null`),
		replaced(`"nonce":1`, `"nonce":1,"validUntil":null`),
		replaced(`"amount":"1"`, `"amount":"1","reference":null`),
		replaced(`"nonce":1`, `"nonce":1,"issue":null`), replaced(`"sender"`, `"ſender"`), replaced(`"nonce":1`, `"nonce":1,"memo":"\ud800"`),
		replaced(`"transfer":{"legs":[`+goodLeg+`]}`, `"createAsset":{"symbol":"A","name":"A","decimals":0,"cap":"0"}`),
		replaced(`"transfer":{"legs":[`+goodLeg+`]}`, `"createAsset":{"symbol":"A","name":"A","decimals":0,"flags":0}`),
		replaced(`"transfer":{"legs":[`+goodLeg+`]}`, `"createAsset":{"symbol":"A","name":"A","cap":"0","flags":0}`),
		replaced(`{"legs":[`+goodLeg+`]}`, strings.Repeat(`[`, 5000)+strings.Repeat(`]`, 5000)),
	}
}

// For every invalid value of every parameter, the error names the parameter and the expected form.
func TestInvalidParameterErrorNamesTheParameter(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	valid := validParams(t, h)
	count := 0
	for _, m := range everyMethod {
		good, ok := valid[m.Name]
		if !ok || len(good) != len(m.Params) {
			t.Fatalf("%s has no valid parameters in this test", m.Name)
		}
		for i, p := range m.Params {
			bads := badValues[p.Expects]
			if len(bads) == 0 {
				t.Fatalf("no bad values for %q", p.Expects)
			}
			if p.Required {
				bads = append([]string{"null"}, bads...)
			}
			for _, bad := range bads {
				count++
				params := make([]any, len(good))
				copy(params, good)
				params[i] = json.RawMessage(bad)
				e := h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", m.Name, params...)
				if !strings.Contains(e.Message, fmt.Sprintf("%q", p.Name)) ||
					!strings.Contains(e.Message, p.Expects) || len(e.Message) > 1000 ||
					strings.Contains(e.Message, "Go ") {
					t.Errorf("%s with %s %.100s: %s", m.Name, p.Name, bad, e.Message)
				}
			}
		}
	}
	if count < 200 {
		t.Errorf("only %d cases", count)
	}
}

// Queries accept addresses, hashes and assets as users paste them. Signed data needs the canonical form, and
// truncated values are always rejected.
func TestQueriesAcceptNonCanonicalIdentifiers(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	answer := func(method string, params ...any) string {
		var raw json.RawMessage
		h.result(t, &raw, method, params...)
		return string(raw)
	}
	link := "https://explorer.example/address/" + alice.String()
	for _, c := range []struct {
		Method        string
		plain, pasted []any
	}{
		{"ledger_getAccount", []any{alice}, []any{link}},
		{"ledger_getAccount", []any{alice}, []any{" 0X" + alice.String()[2:] + ","}},
		{"ledger_getHistory", []any{alice}, []any{link}},
		{"ledger_getHistory", []any{map[string]any{"asset": "EUR"}}, []any{map[string]any{"asset": " EUR "}}},
		{"ledger_getAsset", []any{"EUR"}, []any{"\"EUR\""}},
		{"ledger_getReceipt", []any{crypto.Hash{1}}, []any{crypto.Hash{1}.String() + "\n"}},
	} {
		if got, want := answer(c.Method, c.pasted...), answer(c.Method, c.plain...); got != want {
			t.Errorf("%s of %q: %s, want %s", c.Method, c.pasted, got, want)
		}
	}
	short := alice.String()[:6] + "…" + alice.String()[38:]
	for _, method := range []string{"ledger_getAccount", "ledger_getAsset", "ledger_getHistory"} {
		if e := h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", method, short); !strings.Contains(e.Message, "abbreviated") {
			t.Errorf("%s: %s", method, e.Message)
		}
	}
	body := h.payment(1, 1)
	text, err := json.Marshal(body)
	if err != nil {
		t.Fatal(err)
	}
	h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "ledger_typedData", json.RawMessage(strings.ReplaceAll(string(text), `"0x`, `"0X`)))
}

// The schemas and the server accept the same parameters, except for rules that JSON Schema cannot express.
func TestSchemasOfParametersAgreeWithTheServer(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	for method, params := range validParams(t, h) {
		for i, p := range params {
			raw, err := json.Marshal(p)
			if err != nil {
				t.Fatal(err)
			}
			if err := h.contract.params[method][i].Validate(parse(t, raw)); err != nil {
				t.Errorf("%s: the schema refuses what the server takes: %v", method, err)
			}
		}
	}
	finer := []string{
		`1.0`, `1e3`, `1e1`, `1e9`, `"0xF39`, `"nonce":1,"nonce"`, `"limit":1,"limit"`, `"reference":"r","reference"`,
		`"amount":"1","amount"`, `{"scheme":0,"scheme"`, `"tx":` + goodBody + `,"tx"`,
		`"340282366920938463463374607431768211456"`, `"cursor":"next"`, `\ud800`,
		`"height":1,"height"`, `-1.0`}
	for _, m := range everyMethod {
		for i, p := range m.Params {
		values:
			for _, bad := range badValues[p.Expects] {
				for _, text := range finer {
					if strings.Contains(bad, text) {
						continue values
					}
				}
				if h.contract.params[m.Name][i].Validate(parse(t, []byte(bad))) == nil {
					t.Errorf("%s: the schema of %s takes %.200s", m.Name, p.Name, bad)
				}
			}
		}
	}
}

func TestCallWithTooFewOrTooManyParametersIsRejected(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	for method, params := range validParams(t, h) {
		e := h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", method, append(append([]any{}, params...), nil)...)
		if !strings.Contains(e.Message, methodNamed(method).Signature()) {
			t.Error(e.Message)
		}
		if len(params) > 0 && methodNamed(method).Params[0].Required {
			e := h.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", method)
			if !strings.Contains(e.Message, "is missing") {
				t.Error(e.Message)
			}
		}
	}
}

func TestLargestJSONIntegerParameterIsAccepted(t *testing.T) {
	h := newHarness(t, jsonrpc.Options{})
	a := h.call(t, "ledger_getReceiptByNonce", alice, ledger.MaxJSONInteger)
	if a.Error != nil || string(a.Result) != "null" {
		t.Errorf("%+v", a)
	}
}
