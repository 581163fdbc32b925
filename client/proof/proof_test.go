package proof_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// For each small block size, every transaction has a valid proof that shows exactly its outcome.
func TestVerifyAcceptsTheProofOfEveryTransactionInABlock(t *testing.T) {
	for size := 1; size <= 17; size++ {
		c := newChain(t, size)
		for at := range size {
			got, err := proof.Verify(copied(t, c.prove(t, at)), c.trust())
			if err != nil {
				t.Fatalf("%d of %d: %v", at, size, err)
			}
			if got.Code != c.results[at].Code || got.BodyHash != c.results[at].BodyHash || len(got.Events) != len(c.results[at].Events) || got.Tx == nil ||
				got.Tx.Nonce != ledger.Nonce(at) || got.Height != 7 || !got.Trusted.Same || got.Signed != 4_000_000 || len(got.Tx.Signers) != 1 {
				t.Errorf("%d of %d: %+v", at, size, got)
			}
		}
	}
}

// One transaction's outcome cannot be presented as another's, even if both have the same body.
func TestProofWithAnotherTransactionsOutcomeIsRejected(t *testing.T) {
	c := newChain(t, 5)
	a, b := c.prove(t, 0), c.prove(t, 1)
	a.ResultPath = b.ResultPath
	a.Outcome = b.Outcome
	a.Code = b.Code
	a.Events = b.Events
	a.BodyHash = b.BodyHash
	if got, err := proof.Verify(a, c.trust()); err == nil {
		t.Errorf("taken: %+v", got)
	}
}

// changes mutates each value of a proof in turn, and calls try. Numbers are incremented and decremented. Strings and
// bytes are bit-flipped, shortened and extended. List items are removed, duplicated and reordered.
func changes(v reflect.Value, path string, try func(path string)) {
	set := func(name string, to reflect.Value) {
		old := reflect.New(v.Type()).Elem()
		old.Set(v)
		v.Set(to)
		try(path + " " + name)
		v.Set(old)
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			set("left out", reflect.Zero(v.Type()))
			changes(v.Elem(), path, try)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				changes(v.Field(i), path+"."+v.Type().Field(i).Name, try)
			}
		}
	case reflect.Uint64, reflect.Uint32, reflect.Uint16, reflect.Uint8:
		set("+1", reflect.ValueOf(v.Uint()+1).Convert(v.Type()))
		set("-1", reflect.ValueOf(v.Uint()-1).Convert(v.Type()))
	case reflect.Int64, reflect.Int32:
		set("+1", reflect.ValueOf(v.Int()+1).Convert(v.Type()))
	case reflect.String:
		set("longer", reflect.ValueOf(v.String()+"x").Convert(v.Type()))
		if v.Len() > 0 {
			set("shorter", reflect.ValueOf(v.String()[1:]).Convert(v.Type()))
			set("empty", reflect.Zero(v.Type()))
		}
	case reflect.Array:
		for i := range v.Len() {
			changes(v.Index(i), path, try)
		}
	case reflect.Slice:
		n := v.Len()
		longer := reflect.AppendSlice(reflect.MakeSlice(v.Type(), 0, n+1), v)
		if n == 0 {
			set("longer", reflect.Append(longer, reflect.Zero(v.Type().Elem())))
			return
		}
		set("longer", reflect.Append(longer, v.Index(n-1)))
		set("shorter", v.Slice(0, n-1))
		set("empty", v.Slice(0, 0))
		for i := range n {
			changes(v.Index(i), path, try)
		}
	}
}

// Changing any value makes a proof invalid, whichever validators are trusted.
func TestChangingAnyFieldInvalidatesAReceiptProof(t *testing.T) {
	for _, at := range []int{1, 2} { // transaction 1 was applied, and transaction 2 was refused
		c := newChain(t, 6)
		c.missing, c.power = 1, 3
		p := c.prove(t, at)
		if _, err := proof.Verify(p, claimed(p)); err != nil {
			t.Fatal(err)
		}
		tried := 0
		before := mustJSON(t, p)
		changes(reflect.ValueOf(p).Elem(), "", func(path string) {
			tried++
			if _, err := proof.Verify(p, claimed(p)); err == nil {
				t.Errorf("%s: taken", path)
			}
		})
		if string(mustJSON(t, p)) != string(before) || tried < 2000 {
			t.Fatalf("%d changes, and the proof is the same: %v", tried, string(mustJSON(t, p)) == string(before))
		}
	}
}

func mustJSON(t testing.TB, v any) []byte {
	t.Helper()
	data, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// Nil votes and missing votes are allowed, but do not count towards the quorum.
func TestProofNeedsOverTwoThirdsOfTheVotingPower(t *testing.T) {
	for _, c := range []struct {
		nils, missing int
		holds         bool
	}{{0, 0, true}, {1, 0, true}, {0, 1, true}, {1, 1, false}, {2, 0, false}, {0, 2, false}, {0, 4, false}} {
		chain := newChain(t, 2)
		chain.nils, chain.missing = c.nils, c.missing
		got, err := proof.Verify(chain.prove(t, 0), chain.trust())
		if (err == nil) != c.holds || c.holds && got.Signed != uint64(4-c.nils-c.missing)*1_000_000 {
			t.Errorf("%+v: %+v, %v", c, got, err)
		}
	}
}

// A changed validator set is accepted if its signers have more than a third of the trusted set's power.
func TestProofFromNewValidatorSetNeedsOverAThirdOfTheTrustedPower(t *testing.T) {
	for replaced := range 5 {
		c := newChain(t, 2)
		trust := c.trust()
		for i := range replaced {
			c.keys[i] = ed25519.GenPrivKeyFromSecret([]byte{100, byte(i)})
		}
		p := c.prove(t, 0)
		got, err := proof.Verify(p, trust)
		switch {
		case replaced < 3 && (err != nil || got.Trusted.Same != (replaced == 0) || got.Trusted.Signed != uint64(4-replaced)*1_000_000):
			t.Errorf("%d replaced: %+v, %v", replaced, got, err)
		case replaced >= 3 && !errors.Is(err, proof.ErrNotTrusted):
			t.Errorf("%d replaced: %v", replaced, err)
		}
		trust.ValidatorsHash = crypto.Hash(p.NextHeader.ValidatorsHash)
		if got, err := proof.Verify(p, trust); err != nil || !got.Trusted.Set {
			t.Errorf("%d replaced, and the set is named: %+v, %v", replaced, got, err)
		}
	}
	c := newChain(t, 2)
	trust := c.trust()
	c.power *= 2
	if got, err := proof.Verify(c.prove(t, 0), trust); err != nil || got.Trusted.Same {
		t.Errorf("with other powers the set is the same: %+v, %v", got, err)
	}
}

// claimed trusts the validators that a proof names, so that only the proof's consistency is checked.
func claimed(p *wire.ReceiptProof) (t proof.Trust) {
	copy(t.ValidatorsHash[:], p.NextHeader.ValidatorsHash)
	return t
}

// Anyone can start a network with the same name and chain ID, so neither is a root of trust.
func TestProofIsRejectedWithoutTrustedValidators(t *testing.T) {
	c := newChain(t, 2)
	for _, trust := range []proof.Trust{{}, {Network: c.network}, {GenesisHash: [32]byte{1}}} {
		if got, err := proof.Verify(c.prove(t, 0), trust); got != nil || !errors.Is(err, proof.ErrNotTrusted) {
			t.Errorf("%+v: %+v, %v", trust, got, err)
		}
	}
}

// Both the network ID and the chain ID must match.
func TestProofFromAnotherNetworkIsRejected(t *testing.T) {
	c := newChain(t, 2)
	p := c.prove(t, 0)
	for _, other := range []struct {
		id    string
		chain uint64
	}{{"proof-test-2", 777_777}, {"proof-test", 777_778}} {
		trust := c.trust()
		var err error
		if trust.Network, err = ledger.NewNetwork(other.id, other.chain, crypto.Address{9}, 2); err != nil {
			t.Fatal(err)
		}
		if got, err := proof.Verify(p, trust); err == nil {
			t.Errorf("%+v: %+v", other, got)
		}
	}
}

// The proof of a plain Ethereum value transfer must state the settlement asset, because the body hash depends on it.
func TestEthereumValueProofNeedsTheSettlementAsset(t *testing.T) {
	c := newChain(t, 2)
	c.ethereumValue(t, 1)
	p := c.prove(t, 1)
	if got, err := proof.Verify(p, claimed(p)); err == nil {
		t.Errorf("without the settlement asset: %+v", got)
	}
	p.Network.Settlement = &wire.ProofSettlement{Asset: c.network.Settlement, Decimals: c.network.SettlementDecimals}
	got, err := proof.Verify(p, c.trust())
	if err != nil || got.Tx == nil || got.Tx.Sender != payer.Address() {
		t.Fatalf("%+v, %v", got, err)
	}
	for _, wrong := range []wire.ProofSettlement{
		{Asset: crypto.Address{8}, Decimals: 2},
		{Asset: c.network.Settlement, Decimals: 3},
		{Asset: c.network.Settlement, Decimals: 200},
	} {
		p.Network.Settlement = &wrong
		if got, err := proof.Verify(p, claimed(p)); err == nil {
			t.Errorf("%+v: %+v", wrong, got)
		}
	}
	native := c.prove(t, 0)
	native.Network.Settlement = &wire.ProofSettlement{Asset: c.network.Settlement, Decimals: 2}
	if _, err := proof.Verify(native, claimed(native)); err == nil || !strings.Contains(err.Error(), "must be omitted") {
		t.Errorf("a superfluous settlement asset: %v", err)
	}
}

// A block can contain bytes that do not decode as a transaction. Their proof shows that they had no effect.
func TestUndecodableTransactionHasAValidProof(t *testing.T) {
	c := newChain(t, 2)
	c.txs[1], c.results[1] = []byte{0x99}, ledger.TxResult{Code: ledger.CodeMalformed}
	p := c.prove(t, 1)
	if got, err := proof.Verify(p, claimed(p)); err == nil {
		t.Errorf("with a network: %+v", got)
	}
	p.Network = nil
	if got, err := proof.Verify(p, c.trust()); err != nil || got.Tx != nil || got.Code != ledger.CodeMalformed {
		t.Errorf("%+v, %v", got, err)
	}
}

func TestMalformedProofsAreRejectedWithoutPanic(t *testing.T) {
	c := newChain(t, 2)
	for name, spoil := range map[string]func(*wire.ReceiptProof){
		"nothing":             func(p *wire.ReceiptProof) { *p = wire.ReceiptProof{} },
		"nothing in format":   func(p *wire.ReceiptProof) { *p = wire.ReceiptProof{Format: p.Format} },
		"event of no type":    func(p *wire.ReceiptProof) { p.Events[0] = wire.Event{} },
		"year 0":              func(p *wire.ReceiptProof) { p.NextHeader.Time = "0000-01-01T00:00:00Z" },
		"year 0 of a vote":    func(p *wire.ReceiptProof) { p.Validators[0].Time = "0000-01-01T00:00:00Z" },
		"height overflows":    func(p *wire.ReceiptProof) { p.Header.Height, p.NextHeader.Height = 1<<63-1, 1<<63 },
		"round overflows":     func(p *wire.ReceiptProof) { p.Commit.Round = 1 << 31 },
		"power overflows":     func(p *wire.ReceiptProof) { p.Validators[0].Power = 1<<64 - 1 },
		"powers overflow":     func(p *wire.ReceiptProof) { p.Validators[0].Power, p.Validators[1].Power = 1<<60, 1<<60 },
		"no power":            func(p *wire.ReceiptProof) { p.Validators[0].Power = 0 },
		"a key twice":         func(p *wire.ReceiptProof) { p.Validators[1] = p.Validators[0] },
		"short key":           func(p *wire.ReceiptProof) { p.Validators[1].PublicKey = p.Validators[1].PublicKey[:31] },
		"no validators":       func(p *wire.ReceiptProof) { p.Validators = nil },
		"many validators":     func(p *wire.ReceiptProof) { p.Validators = make([]wire.ProofValidator, 10_001) },
		"long path":           func(p *wire.ReceiptProof) { p.TransactionPath = make([]wire.MerkleStep, 64) },
		"no hashes":           func(p *wire.ReceiptProof) { p.Header.DataHash, p.NextHeader.LastResultsHash = nil, nil },
		"header names nobody": func(p *wire.ReceiptProof) { p.Header.ValidatorsHash = nil },
		"too long":            func(p *wire.ReceiptProof) { p.Raw = make(wire.Bytes, ledger.MaxTxBytes+1) },
	} {
		p := copied(t, c.prove(t, 0))
		spoil(p)
		if got, err := proof.Verify(p, c.trust()); err == nil {
			t.Errorf("%s: %+v", name, got)
		}
	}
	for name, text := range map[string]string{
		"not JSON":      "x",
		"an array":      "[]",
		"another field": `{"format":"x","more":1}`,
		"two":           "{} {}",
		"too long":      strings.Repeat(" ", proof.MaxBytes+1),
	} {
		if p, err := proof.Read([]byte(text)); err == nil {
			t.Errorf("%s: %+v", name, p)
		}
	}
}

// If a genesis document has no members, its validator list is trusted. Packages node and cmd/tally test real documents
// with members.
func TestGenesisWithoutMembersUsesItsValidatorList(t *testing.T) {
	c := newChain(t, 1)
	var list []types.GenesisValidator
	for _, k := range c.keys {
		list = append(list, types.GenesisValidator{PubKey: k.PubKey(), Power: c.power})
	}
	issuer := payer.Address()
	state := ledger.Genesis{NetworkID: "proof-test", ChainID: 777_777, Settlement: "EUR", Params: ledger.NewGenesisParams(ledger.DefaultParams()),
		Assets: []ledger.GenesisAsset{{Symbol: "EUR", Name: "Euro", Decimals: 2, Issuer: issuer}}, Accounts: []ledger.GenesisAccount{{Address: issuer}}}
	document := func(id string, list []types.GenesisValidator) []byte {
		validators, err := cometjson.Marshal(list)
		if err != nil {
			t.Fatal(err)
		}
		return mustJSON(t, map[string]any{"chain_id": id, "app_state": state, "validators": json.RawMessage(validators)})
	}
	trust, err := proof.Genesis(document("proof-test", list))
	if err != nil || len(trust.Validators) != 4 || trust.GenesisHash == [32]byte{} {
		t.Fatalf("%+v, %v", trust, err)
	}
	if got, err := proof.Verify(c.prove(t, 0), trust); err != nil || !got.Trusted.Same {
		t.Errorf("%+v, %v", got, err)
	}
	weak := append([]types.GenesisValidator{}, list...)
	weak[1].Power = 0
	for name, text := range map[string][]byte{
		"another ID":    document("another", list),
		"no validators": document("proof-test", nil),
		"no power":      document("proof-test", weak),
	} {
		if trust, err := proof.Genesis(text); err == nil {
			t.Errorf("%s: %+v", name, trust)
		}
	}
}

func TestInvalidGenesisIsNotTrusted(t *testing.T) {
	for name, text := range map[string]string{
		"nothing": "", "not JSON": "x", "an array": "[]", "no state": `{"chain_id":"a"}`, "no such state": `{"chain_id":"a","app_state":{"networkId":1}}`,
	} {
		if trust, err := proof.Genesis([]byte(text)); err == nil {
			t.Errorf("%s: %+v", name, trust)
		}
	}
}

// Verification never panics, and an accepted proof shows only what the validators signed.
func FuzzVerifyReceiptProof(tf *testing.F) {
	f := fuzztest.New(tf)
	c := newChain(f, 3)
	known := map[crypto.Hash]ledger.TxResult{}
	for i := range c.txs {
		known[crypto.Keccak256(c.txs[i])] = c.results[i]
		f.Add(mustJSON(f, c.prove(f, i)))
	}
	f.Add([]byte(`{"format":"tallystick-receipt-proof-1","events":[{"type":"transfer"}],"validators":[{}]}`))
	trust := c.trust()
	f.Fuzz(func(t *testing.T, data []byte) {
		p, err := proof.Read(data)
		if err != nil {
			return
		}
		_, _ = proof.Verify(p, claimed(p))
		got, err := proof.Verify(p, trust)
		if err != nil {
			return
		}
		want, ok := known[got.Hash]
		if !ok || got.Code != want.Code || got.BodyHash != want.BodyHash || got.Height != 7 ||
			len(got.Events) != len(want.Events) || len(want.Events) > 0 && !reflect.DeepEqual(got.Events, want.Events) {
			t.Fatalf("taken: %+v, and true is %+v", got, want)
		}
	})
}

// White space and field order do not matter, but JSON that a person and a decoder could interpret differently is
// rejected.
func TestReadRejectsAmbiguousProofJSON(t *testing.T) {
	c := newChain(t, 2)
	data, err := json.Marshal(c.prove(t, 0))
	if err != nil {
		t.Fatal(err)
	}
	var tree map[string]any
	d := json.NewDecoder(bytes.NewReader(data))
	d.UseNumber()
	if err := d.Decode(&tree); err != nil {
		t.Fatal(err)
	}
	sorted, err := json.MarshalIndent(tree, "", "    ")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := proof.Read(sorted); err != nil {
		t.Errorf("sorted and spaced: %v", err)
	}
	for name, change := range map[string][2]string{
		"a field twice":      {`{"format"`, `{"code":0,"format"`},
		"in another case":    {`"bodyHash"`, `"bodyhash"`},
		"twice in two cases": {`{"format"`, `{"CODE":0,"format"`},
		"without a field":    {`"code":0,`, ``},
	} {
		text := strings.Replace(string(data), change[0], change[1], 1)
		if text == string(data) {
			t.Fatalf("%s: nothing was changed", name)
		}
		if _, err := proof.Read([]byte(text)); err == nil {
			t.Errorf("%s is taken", name)
		}
	}
}

func TestProofIsRejectedIfNilVotesAreRelabelledAsVotesForTheBlock(t *testing.T) {
	for emptied := range 3 {
		chain := newChain(t, 2)
		chain.nils = 4
		p := chain.prove(t, 0)
		for i := range p.Validators {
			p.Validators[i].Vote = "signed"
		}
		if emptied > 0 {
			p.Commit.Parts = wire.ProofParts{}
		}
		if emptied > 1 { // CometBFT returns an empty hash for a header without ValidatorsHash
			p.NextHeader.ValidatorsHash = nil
		}
		if _, err := proof.Verify(p, chain.trust()); err == nil {
			t.Errorf("the proof is valid with %d empty fields", emptied)
		}
	}
}
