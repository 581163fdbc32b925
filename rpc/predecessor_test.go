package rpc

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"
	ethcrypto "github.com/ethereum/go-ethereum/crypto"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// successor is a node of a new network that starts from the final state of an old network, its predecessor.
type successor struct {
	*memory
	predecessor *ledger.Predecessor
	base        int // the last pruned block
}

// newSuccessor starts a new network at genesisTime from the latest state of old, and commits one block.
func newSuccessor(t *testing.T, old *memory) *successor {
	var state ledger.SortedState
	for key, value := range old.top() {
		state = append(state, ledger.Change{Key: []byte(key), Value: value})
	}
	slices.SortFunc(state, func(a, b ledger.Change) int { return bytes.Compare(a.Key, b.Key) })
	g := memoryGenesis()
	g.NetworkID, g.ChainID = "rpc-test-2", 888_888
	ledgertest.AddMember(g, "New Bank", ledger.MinFoundingPower, "validator")
	g.Assets = nil
	g.Accounts = nil
	g.Balances = nil
	g.Predecessor = &ledger.Predecessor{
		Format: ledger.SuccessorFormat, NetworkIDs: ledger.NetworkIDs{NetworkID: old.net.ID, ChainID: old.net.ChainID},
		Height: 9, BlockTime: genesisTime - 100, Outage: 100, Settlement: old.net.Settlement, SettlementDecimals: old.net.SettlementDecimals,
	}
	built, err := g.BuildFrom(state)
	if err != nil {
		t.Fatal(err)
	}
	m := newMemory(t)
	m.net, m.states[0] = built.Network, applied(map[string][]byte{}, built.Changes)
	m.commit(t)
	return &successor{memory: m, predecessor: g.Predecessor}
}

func (s *successor) Predecessor() *ledger.Predecessor { return s.predecessor }

func (s *successor) ReceiptByNonce(sender crypto.Address, nonce ledger.Nonce) (*wire.Receipt, error) {
	if r, _ := s.memory.ReceiptByNonce(sender, nonce); r != nil && int(r.Height) > s.base {
		return r, nil
	}
	if account, _ := ledger.DecodeAccount(s.states[s.base][string(ledger.KeyAccount(sender))]); nonce < account.Window.Next {
		return nil, &native.NotKeptError{From: ledger.Height(s.base + 1), Predecessor: s.predecessor}
	}
	return nil, nil
}

func (s *successor) Admit(ctx context.Context, tx *ledger.Tx, code ledger.Code) (native.Verdict, error) {
	if code == ledger.Applied && tx.RecoverSigners() == ledger.Applied {
		account, _ := ledger.DecodeAccount(s.top()[string(ledger.KeyAccount(tx.Sender))])
		if _, err := s.ReceiptByNonce(tx.Sender, tx.Nonce); err != nil && account.Window.Usable(tx.Nonce) == ledger.CodeNonceSpent {
			return native.Verdict{}, err
		}
	}
	return s.memory.Admit(ctx, tx, code)
}

// spend commits one payment of alice for each nonce.
func (h *harness) spend(t *testing.T, nonces ...uint64) {
	for _, nonce := range nonces {
		h.node.pending = []*ledger.Tx{h.signed(t, h.payment(nonce, 1))}
		h.node.commit(t)
	}
}

// newSuccession returns an old network, on which Alice has spent some nonces up to 5000, and a new network that starts
// from its state.
func newSuccession(t *testing.T) (old, next *harness, node *successor) {
	old = newHarness(t, jsonrpc.Options{})
	old.spend(t, 0, 1000, 2000, 3000, 4000, 5000)
	node = newSuccessor(t, old.node)
	return old, newHarnessOver(t, jsonrpc.Options{}, node.memory, node), node
}

func TestSuccessorNetworkNeverReportsOldPaymentsAsFailed(t *testing.T) {
	old, h, node := newSuccession(t)
	payment := func(nonce, amount uint64, validUntil ledger.UnixTime) ledger.Body {
		body := h.payment(nonce, amount)
		body.ValidUntil = validUntil
		return body
	}
	refused := payment(5002, 1<<60, 0)
	h.spend(t, 5001)
	h.node.pending = []*ledger.Tx{h.signed(t, refused)}
	h.node.commit(t)
	pruned := newHarnessOver(t, jsonrpc.Options{}, node.memory, &successor{node.memory, node.predecessor, 3})
	const earlier, notRetained = "unknown predecessor", "unknown notRetained"
	for name, c := range map[string]struct {
		body                            ledger.Body
		withoutHash, withHash, onPruned string // the expected outcome without a body hash, with one, and on a pruned node
	}{
		"paid on the predecessor":       {payment(5000, 1, 0), earlier, earlier, notRetained},
		"paid below the window":         {payment(0, 1, 0), earlier, earlier, notRetained},
		"skipped on the predecessor":    {payment(1, 1, 0), earlier, earlier, notRetained},
		"expired before the genesis":    {payment(5003, 1, genesisTime-1), earlier, earlier, earlier},
		"expired after the genesis":     {payment(5003, 1, genesisTime+1), earlier, "failed expired", "failed expired"},
		"nonce spent on the successor":  {payment(5001, 2, 0), earlier, "failed nonceSpent", notRetained},
		"paid on the successor":         {payment(5001, 1, 0), "paid applied", "paid applied", notRetained},
		"refused on the successor":      {refused, "failed refused", "failed refused", notRetained},
		"unspent nonce below the first": {payment(4999, 1, 0), "unknown open", "unknown open", "unknown open"},
	} {
		check := func(h *harness, want string, params ...any) {
			var o wire.Outcome
			h.result(t, &o, "ledger_getOutcome", append([]any{c.body}, params...)...)
			if o.Outcome+" "+o.Reason != want || o.Outcome == wire.OutcomeUnknown && o.Receipt != nil {
				t.Errorf("%s, with %v: %+v, want %s", name, params, o, want)
			}
		}
		check(h, c.withoutHash)
		check(h, c.withHash, h.node.net.BodyHash(&c.body))
		check(pruned, c.onPruned, h.node.net.BodyHash(&c.body))
		check(h, earlier, old.node.net.BodyHash(&c.body))
		check(pruned, earlier, old.node.net.BodyHash(&c.body))
	}
	old.refused(t, jsonrpc.CodeInvalidParams, "invalidParams", "ledger_getOutcome", refused, h.node.net.BodyHash(&refused))
}

func TestSuccessorNetworkRejectsReplayedTransactions(t *testing.T) {
	old, h, _ := newSuccession(t)
	oldNet, net := old.node.net, h.node.net
	// invalid checks that the old network accepts the transaction `raw`, and that the new network rejects its replayed
	// form `onSuccessor` with the code `want`.
	invalid := func(name string, raw, onSuccessor []byte, want ledger.Code) {
		for m, c := range map[*memory]struct {
			raw  []byte
			want ledger.Code
		}{old.node: {raw, ledger.Applied}, h.node: {onSuccessor, want}} {
			tx, _ := ledger.Decode(m.net, c.raw)
			result, err := ledger.Apply(m.net, ledger.Block{Height: m.Height() + 1, Time: genesisTime + 20, Txs: []*ledger.Tx{tx}}, m.top())
			if err != nil {
				t.Fatal(err)
			}
			if got := result.Results[0].Code; got != c.want && (c.want != ledger.CodeUnauthorized || got != ledger.CodeSignatureOrder) {
				t.Errorf("%s on %s: %s, want %s", name, m.net.ID, got, c.want)
			}
		}
	}
	unknown := func(method string, param any) {
		if e := h.refused(t, wire.CodeUnavailable, "predecessor", method, param); !strings.Contains(e.Message, "outcome unknown") {
			t.Errorf("%s: %s", method, e.Message)
		}
	}
	swap := h.payment(5001, 1)
	swap.ValidUntil = genesisTime + 100
	swap.Op = transferOfLegs(swap.Op.(*ledger.Transfer).Legs[0], ledger.Leg{From: bob, To: alice, Asset: net.Settlement, Amount: ledger.NewAmount(1)})
	for _, scheme := range []ledger.Scheme{ledger.SchemeTypedData, ledger.SchemeBodyHash} {
		for _, keys := range [][]*crypto.PrivateKey{{aliceKey}, {aliceKey, bobKey}} {
			name, body := fmt.Sprintf("scheme %d with %d signatures", scheme, len(keys)), h.payment(5001, 1)
			if len(keys) > 1 {
				body = swap
			}
			tx, _ := ledger.Sign(oldNet, body, scheme, keys...)
			invalid(name, tx.Raw, tx.Raw, ledger.CodeWrongNetwork)
			invalid(name+" in a new envelope", tx.Raw, ledger.EncodeNative(net, &body, tx.Signatures), ledger.CodeUnauthorized)
			signed := wire.SignedTransaction{Tx: body}
			for _, s := range tx.Signatures {
				signed.Signatures = append(signed.Signatures, wire.Signature{Scheme: uint8(s.Scheme), Signature: s.Signature[:]})
			}
			unknown("ledger_sendTransaction", signed)
			unknown("ledger_sendRawTransactionSync", hexOf(tx.Raw))
		}
		both, _ := ledger.Sign(oldNet, swap, scheme, aliceKey, bobKey)
		sender, _ := ledger.Sign(net, swap, scheme, aliceKey)
		coSigner, _ := ledger.Sign(oldNet, swap, scheme, bobKey)
		mixed, _ := ledger.Build(net, swap, slices.Concat(sender.Signatures, coSigner.Signatures))
		invalid("an old co-signature", both.Raw, mixed.Raw, ledger.CodeUnauthorized)
	}
	for _, envelope := range []ledger.Envelope{ledger.EnvelopeLegacy, ledger.EnvelopeDynamicFee} {
		raw, _ := old.ethTx(t, envelope, 5001, 1).MarshalBinary()
		invalid(envelope.String(), raw, raw, ledger.CodeWrongNetwork)
		unknown("ledger_sendRawTransaction", hexOf(raw))
		unknown("eth_sendRawTransaction", hexOf(raw))
	}
	// A legacy transaction without a chain ID is valid on neither network, so its rejection is definite.
	key, _ := ethcrypto.ToECDSA(aliceKey.Bytes())
	unprotected := rawOf(t,
		types.MustSignNewTx(key, types.HomesteadSigner{},
			ledgertest.EthereumInner(net, ledger.EnvelopeLegacy, 5001, bob, net.Settlement, ledger.NewAmount(1))))
	for _, h := range []*harness{old, h} {
		h.refused(t, wire.CodeRejected, "wrongNetwork", "ledger_sendRawTransaction", unprotected)
	}
}

func TestSuccessorNetworkRejectsNoncesSpentOnOldNetwork(t *testing.T) {
	_, h, _ := newSuccession(t)
	expired := h.payment(5001, 1)
	expired.ValidUntil = genesisTime - 1
	for _, body := range []ledger.Body{h.payment(5000, 1), h.payment(0, 1), expired} {
		h.refused(t, wire.CodeUnavailable, "predecessor", "ledger_sendRawTransaction", hexOf(h.signed(t, body).Raw))
	}
	expired.ValidUntil = genesisTime
	h.refused(t, wire.CodeRejected, "expired", "ledger_sendRawTransaction", hexOf(h.signed(t, expired).Raw))
	h.result(t, new(wire.Receipt), "ledger_sendRawTransactionSync", hexOf(h.signed(t, h.payment(5001, 1)).Raw))
	h.refused(t, wire.CodeRejected, "nonceSpent", "ledger_sendRawTransaction", hexOf(h.signed(t, h.payment(5001, 2)).Raw))
}

func TestPrunedSuccessorNodeReportsMissingHistoryIfANonceIsReused(t *testing.T) {
	_, h, node := newSuccession(t)
	h.spend(t, 5001)
	pruned := newHarnessOver(t, jsonrpc.Options{}, node.memory, &successor{node.memory, node.predecessor, int(node.Height())})
	for _, nonce := range []uint64{0, 5001} { // below and inside the nonce window
		pruned.refused(t, wire.CodeUnavailable, "notRetained", "ledger_sendRawTransaction", hexOf(h.signed(t, h.payment(nonce, 1)).Raw))
	}
}

// This network started from the state of an older network, without its blocks. A search that reaches the start of the
// new chain must fail with notKept, because the older network may have had more matches.
func TestSearchByPaymentReferenceReportsThatAReplacedNetworksHistoryIsMissing(t *testing.T) {
	_, h, _ := newSuccession(t)
	subject := wire.Subject{Reference: "inv-1"}
	if e := h.refused(t, wire.CodeNotFound, "notKept", "ledger_getHistory", subject); !e.Data.OnlyPredecessor {
		t.Errorf("the error does not say that the node has all of its own blocks: %+v", e.Data)
	}
	h.spend(t, 5001)
	var page wire.HistoryPage
	if h.result(t, &page, "ledger_getHistory", subject); len(page.Items) != 1 || page.Next == nil {
		t.Fatalf("the first page is %+v", page)
	}
	for _, cursor := range []string{*page.Next, "0.0"} {
		h.refused(t, wire.CodeNotFound, "notKept", "ledger_getHistory", subject, wire.Page{Cursor: cursor})
	}
}

func TestSuccessorNetworkHidesSendersOldNoncesFromCoSigner(t *testing.T) {
	k := newBank(t)
	spent, unspent := k.swap(1, 1), k.swap(1, 1)
	unspent.Nonce = 5
	k.do(bob, transferOfLegs(k.leg(bob, alice, 1, "")))
	node := newSuccessor(t, k.node)
	k.harness = newHarnessOver(t, k.options, node.memory, node)
	for validUntil, want := range map[ledger.UnixTime]string{genesisTime + 9: wire.ReasonOpen, genesisTime: wire.ReasonPredecessor} {
		for _, body := range []ledger.Body{spent, unspent} {
			body.ValidUntil = validUntil
			if o := askFor[wire.Outcome](k, k.shop, "ledger_getOutcome", body); o.Reason != want {
				t.Errorf("nonce %d: want %s, got %+v", body.Nonce, want, o)
			}
		}
	}
}
