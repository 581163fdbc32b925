package eth

import (
	"bytes"
	"encoding/json"
	"math"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	"pgregory.net/rapid"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The shortcuts for committed transactions must agree with full decoding, and with encoding/json.
func TestSkimmingAgreesWithDecoding(t *testing.T) {
	f, _ := newFixture(t)
	raws := f.mixed(t).Raw
	bodies := rapid.Custom(func(t *rapid.T) ledger.Body { return ledgertest.AnyBody(t, f.Net) })
	for seed := range 1000 {
		raws = append(raws, ledger.EncodeNative(f.Net, new(bodies.Example(seed)), make([]ledger.Signature, 1)))
	}
	leg := ledger.Leg{From: bob, To: carol, Asset: f.Net.Settlement, Amount: ledger.NewAmount(1)}
	for _, op := range []ledger.Operation{
		&ledger.Approve{Asset: leg.Asset, Spender: bob}, &ledger.TransferFrom{Legs: []ledger.Leg{leg}}, &ledger.TransferFrom{Legs: []ledger.Leg{leg, leg}},
	} {
		raws = append(raws, f.native(t, "alice", 0, op).Raw)
	}
	for _, gas := range []uint64{0, 5, GasValue - 1, math.MaxUint64} {
		inner := ledgertest.EthereumInner(f.Net, ledger.EnvelopeLegacy, 0, bob, leg.Asset, leg.Amount).(*types.LegacyTx)
		inner.Gas = gas
		raws = append(raws, ledgertest.EthereumRaw(f.Net, ledgertest.Key("alice"), inner))
	}
	valid := 0
	for _, raw := range append(raws, nil, raws[0][:40], raws[2][:40], genesisRaw) {
		tx, code := ledger.Decode(f.Net, raw)
		if code == ledger.Applied {
			valid++
		}
		if got, want := skimEnvelope(f.Net, raw, code), fieldsOf(f.Net, raw, tx.Hash).envelope(); got != want {
			t.Fatalf("%x: skimmed %+v, want %+v", raw, got, want)
		}
		r := &wire.Receipt{Hash: tx.Hash, Height: 17, Index: 3, BlockTime: 99, Sender: alice, Code: uint32(code)}
		want, err := json.Marshal(NewTransaction(f.Net, raw, r.Hash, PlaceOf(r)))
		if got := committedTransaction(f.Net, raw, r).appendJSON(nil); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("got %s, want %s (%v)", got, want, err)
		}
	}
	if valid < len(raws)/2 {
		t.Errorf("only %d transactions are valid", valid)
	}
}

func TestBlockEncodingAgreesWithEncodingJSON(t *testing.T) {
	f, _ := newFixture(t)
	for _, c := range []*Content{f.block(t), f.mixed(t)} {
		b := newBlock(t, f.Net, c)
		want, _ := json.Marshal(b.WithHashes())
		if got, err := b.encodeWithHashes(); err != nil || !bytes.Equal(got, want) {
			t.Errorf("got %s, want %s (%v)", got, want, err)
		}
	}
}
