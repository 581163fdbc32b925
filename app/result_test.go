package app

import (
	"bytes"
	"fmt"
	"reflect"
	"testing"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"
	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// variety returns transactions that produce every kind of result: success with and without events, failed execution,
// unknown sender and malformed encoding.
func variety(c *chain) [][]byte {
	body := func(from string, nonce uint64, op ledger.Operation) []byte {
		return c.sign(ledger.Body{Sender: address(from), Nonce: ledger.Nonce(nonce), Op: op}, ledger.SchemeTypedData, from)
	}
	made := c.Network().AssetAddress(address("alice"), 0)
	cancel := c.transfer("dave", 0, "dave", 0)
	reference := c.transfer("bob", 0, "newcomer", 1)
	reference.Op.(*ledger.Transfer).Legs[0].Reference = "Rechnung № 7, \"bezahlt\" \\n"
	return [][]byte{
		body("alice", 0, &ledger.CreateAsset{Symbol: "GOLD", Name: "Gold, gram", Decimals: 3, Cap: ledger.MaxAmount}),
		body("alice", 1, &ledger.Issue{Asset: made, To: address("bob"), Amount: ledger.NewAmount(9)}),
		body("alice", 2, &ledger.PauseAsset{Asset: made}),
		body("alice", 3, &ledger.ResumeAsset{Asset: made}),
		body("carol", 0, &ledger.PauseAsset{Asset: made}),
		c.sign(cancel, ledger.SchemeBodyHash, "dave"),
		c.sign(reference, ledger.SchemeBodyHash, "bob"),
		c.pay("mallory", 0, "bob", 1),
		{0x54, 0x00},
		{},
	}
}

func TestABCIResultsAreUnchangedByDecodingAndReencoding(t *testing.T) {
	c := newChain(t, Options{}, nil)
	txs := variety(c)
	res := c.block(txs...)
	want := []ledger.Code{0, 0, 0, 0, ledger.CodeNotIssuer, 0, 0, ledger.CodeUnknownSender, ledger.CodeMalformed, ledger.CodeMalformed}
	if got := codesOf(res); !equal(got, want) {
		t.Fatalf("codes %v, want %v", got, want)
	}
	for i, in := range res.TxResults {
		r, err := ResultFromABCI(in)
		if err != nil {
			t.Errorf("result %d: %v", i, err)
			continue
		}
		if again := toResult(&r); !reflect.DeepEqual(&again, in) || len(in.Events) > 0 {
			t.Errorf("result %d: encoded again it is\n%v, was\n%v", i, &again, in)
		}
	}
}

// asLegacy returns a response as releases 0.1.0 and 0.2.0 stored it.
func asLegacy(t *testing.T, c *chain, txs [][]byte, res *abci.ResponseFinalizeBlock) *abci.ResponseFinalizeBlock {
	legacy := *res
	legacy.TxResults = nil
	for i, in := range res.TxResults {
		r, err := ResultFromABCI(in)
		if err != nil {
			t.Fatal(err)
		}
		tx := c.Decode(txs[i])
		attributes := []abci.EventAttribute{{Key: "hash", Value: tx.Hash.String()}, {Key: "bodyHash", Value: r.BodyHash.String()}}
		if r.Code.SpendsNonce() {
			attributes = append(attributes,
				abci.EventAttribute{Key: "sender", Value: fmt.Sprintf("0x%x", tx.Sender[:])},
				abci.EventAttribute{Key: "nonce", Value: fmt.Sprint(uint64(tx.Nonce))})
		}
		events := appendEvents([]abci.Event{{Type: "tx", Attributes: attributes}}, r.Events)
		legacy.TxResults = append(legacy.TxResults, &abci.ExecTxResult{Code: in.Code, Codespace: in.Codespace, Data: in.Data, Events: events})
	}
	return &legacy
}

func TestMigrateResponseConvertsLegacyResults(t *testing.T) {
	c := newChain(t, Options{}, nil)
	txs := variety(c)
	res := c.block(txs...)
	stored := asLegacy(t, c, txs, res)
	for range 2 {
		if err := MigrateResponse(stored); err != nil {
			t.Fatal(err)
		}
		same(t, "migrated", stored, res)
	}
	stored = asLegacy(t, c, txs, res)
	stored.TxResults[0].Events = stored.TxResults[0].Events[:1]
	if MigrateResponse(stored) == nil {
		t.Error("a result that has lost its events was migrated")
	}
}

func TestResultFromABCIRejectsCorruptedOutcomes(t *testing.T) {
	c := newChain(t, Options{}, nil)
	res := c.block(variety(c)...)
	for _, in := range res.TxResults {
		rejects := func(what string, corrupt func(*abci.ExecTxResult)) {
			r := *in
			corrupt(&r)
			if _, err := ResultFromABCI(&r); err == nil {
				t.Errorf("outcome %x: accepted with %s", in.Info, what)
			}
		}
		rejects("another code", func(r *abci.ExecTxResult) { r.Code, r.Codespace = uint32(ledger.CodeUnknownAsset), CodespaceLedger })
		rejects("an event", func(r *abci.ExecTxResult) { r.Events = make([]abci.Event, 1) })
		rejects("a trailing byte", func(r *abci.ExecTxResult) { r.Info += "\x00" })
		for i := range len(in.Info) {
			rejects("a missing end", func(r *abci.ExecTxResult) { r.Info = r.Info[:i] })
			rejects("a changed byte", func(r *abci.ExecTxResult) { r.Info = r.Info[:i] + string([]byte{r.Info[i] ^ 1}) + r.Info[i+1:] })
		}
	}
}

// clone is a deep copy of a result.
func clone(t testing.TB, in *abci.ExecTxResult) *abci.ExecTxResult {
	t.Helper()
	data, err := in.Marshal()
	out := new(abci.ExecTxResult)
	if err == nil {
		err = out.Unmarshal(data)
	}
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestResultFromABCIRejectsCorruptedLegacyResults(t *testing.T) {
	c := newChain(t, Options{}, nil)
	txs := variety(c)
	res := asLegacy(t, c, txs, c.block(txs...))
	transfer, refused := res.TxResults[6], res.TxResults[4]
	cases := map[string]func(r *abci.ExecTxResult){
		"code":                    func(r *abci.ExecTxResult) { r.Code = uint32(ledger.CodeUnknownAsset) },
		"unknown code":            func(r *abci.ExecTxResult) { r.Code = 9999 },
		"codespace":               func(r *abci.ExecTxResult) { r.Codespace = "sdk" },
		"data":                    func(r *abci.ExecTxResult) { r.Data[0]++ },
		"no data":                 func(r *abci.ExecTxResult) { r.Data = nil },
		"log":                     func(r *abci.ExecTxResult) { r.Log = "ok" },
		"info":                    func(r *abci.ExecTxResult) { r.Info = "ok" },
		"gas wanted":              func(r *abci.ExecTxResult) { r.GasWanted = 1 },
		"gas used":                func(r *abci.ExecTxResult) { r.GasUsed = 1 },
		"no events":               func(r *abci.ExecTxResult) { r.Events = nil },
		"first event missing":     func(r *abci.ExecTxResult) { r.Events = r.Events[1:] },
		"first event of another":  func(r *abci.ExecTxResult) { r.Events[0].Type = "message" },
		"body hash":               func(r *abci.ExecTxResult) { r.Events[0].Attributes[1].Value = crypto.Hash{}.String() },
		"body hash in upper case": func(r *abci.ExecTxResult) { v := &r.Events[0].Attributes[1].Value; *v = "0x" + upper((*v)[2:]) },
		"body hash too short":     func(r *abci.ExecTxResult) { r.Events[0].Attributes[1].Value = "0x00" },
		"attributes swapped": func(r *abci.ExecTxResult) {
			a := r.Events[0].Attributes
			a[0], a[1] = a[1], a[0]
		},
		"attribute missing": func(r *abci.ExecTxResult) { r.Events[0].Attributes = r.Events[0].Attributes[:2] },
		"attribute added": func(r *abci.ExecTxResult) {
			r.Events[0].Attributes = append(r.Events[0].Attributes, abci.EventAttribute{Key: "fee", Value: "0"})
		},
		"index flag": func(r *abci.ExecTxResult) { r.Events[0].Attributes[0].Index = true },
	}
	effects := map[string]func(r *abci.ExecTxResult){
		"effect missing":    func(r *abci.ExecTxResult) { r.Events = r.Events[:len(r.Events)-1] },
		"effect doubled":    func(r *abci.ExecTxResult) { r.Events = append(r.Events, r.Events[1]) },
		"effects swapped":   func(r *abci.ExecTxResult) { r.Events[1], r.Events[2] = r.Events[2], r.Events[1] },
		"unknown effect":    func(r *abci.ExecTxResult) { r.Events[1].Type = "burn" },
		"amount":            func(r *abci.ExecTxResult) { last(r).Attributes[3].Value = "2" },
		"amount not plain":  func(r *abci.ExecTxResult) { last(r).Attributes[3].Value = "01" },
		"reference":         func(r *abci.ExecTxResult) { last(r).Attributes[4].Value = "" },
		"effect index flag": func(r *abci.ExecTxResult) { last(r).Attributes[0].Index = true },
	}
	for name, corrupt := range cases {
		for _, in := range []*abci.ExecTxResult{transfer, refused} {
			r := clone(t, in)
			if corrupt(r); name == "code" && in == refused {
				r.Code = 0
			}
			if _, err := ResultFromABCI(r); err == nil {
				t.Errorf("%s: taken for a result", name)
			}
		}
	}
	for name, corrupt := range effects {
		r := clone(t, transfer)
		corrupt(r)
		if _, err := ResultFromABCI(r); err == nil {
			t.Errorf("%s: taken for a result", name)
		}
	}
}

func upper(s string) string { return string(bytes.ToUpper([]byte(s))) }

func last(r *abci.ExecTxResult) *abci.Event { return &r.Events[len(r.Events)-1] }

func TestLedgerResultsAreUnchangedByConversionToABCIAndBack(t *testing.T) {
	text := rapid.StringMatching(`[ -~äß№]{0,12}`)
	rapid.Check(t, func(t *rapid.T) {
		r := ledger.TxResult{BodyHash: crypto.Keccak256(rapid.SliceOf(rapid.Byte()).Draw(t, "body"))}
		r.Code = rapid.SampledFrom(ledger.Codes()).Draw(t, "code").Code
		if r.Code == ledger.Applied {
			for range rapid.IntRange(0, 4).Draw(t, "events") {
				r.Events = append(r.Events, ledger.Event{
					Type: ledger.EventTransfer, From: address("alice"), To: address("bob"), Asset: address("asset"),
					Amount: ledger.NewAmount(rapid.Uint64().Draw(t, "amount")), Reference: text.Draw(t, "reference"),
				})
			}
		}
		out := toResult(&r)
		back, err := ResultFromABCI(&out)
		if err != nil {
			t.Fatal(err)
		}
		if x, y := r.Outcome(), back.Outcome(); !bytes.Equal(x, y) {
			t.Fatalf("outcome %x became %x", x, y)
		}
	})
}

// A client can verify a receipt against a block header. It recomputes the result's digest from the events, and checks the
// Merkle proof against the header's LastResultsHash.
func TestReceiptCanBeVerifiedAgainstABlockHeader(t *testing.T) {
	c := newChain(t, Options{}, nil)
	res := c.block(variety(c)...)
	lastResultsHash := state.TxResultsHash(res.TxResults) // the LastResultsHash of the next block's header
	results := types.NewResults(res.TxResults)
	const index = 6
	proof := results.ProveResult(index)

	// Verify the result as a client would.
	r, err := ResultFromABCI(res.TxResults[index])
	if err != nil {
		t.Fatal(err)
	}
	digest := r.Digest()
	leaf, err := (&abci.ExecTxResult{Code: uint32(r.Code), Data: digest[:]}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	if err := proof.Verify(lastResultsHash, leaf); err != nil {
		t.Error(err)
	}
	r.Events[1].Amount = ledger.NewAmount(1_000)
	digest = r.Digest()
	forged, _ := (&abci.ExecTxResult{Data: digest[:]}).Marshal()
	if proof.Verify(lastResultsHash, forged) == nil {
		t.Error("a forged amount is proved")
	}
	// The results hash does not cover the Info and Codespace fields.
	for _, in := range res.TxResults {
		in.Info, in.Codespace = "", ""
	}
	if !bytes.Equal(lastResultsHash, state.TxResultsHash(res.TxResults)) {
		t.Error("the results hash covers more than code, data and gas")
	}
}
