//go:build long

package node

import (
	"encoding/json"
	"fmt"
	"math/big"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"
	ethrpc "github.com/ethereum/go-ethereum/rpc"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// rpcSender signs operations with one key and sends them to a node over JSON-RPC.
type rpcSender struct {
	*ethrpc.Client
	t     *testing.T
	net   *ledger.Network
	key   *crypto.PrivateKey
	nonce ledger.Nonce // the next unspent nonce
}

func newRPCSender(t *testing.T, n *Node, key *crypto.PrivateKey) *rpcSender {
	t.Helper()
	server, err := rpc.NewServer(n.Backend(), jsonrpc.Options{Logger: devnettest.Log()})
	if err != nil {
		t.Fatal(err)
	}
	web := httptest.NewServer(server)
	t.Cleanup(web.Close)
	client, err := ethrpc.Dial(web.URL)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(client.Close)
	return &rpcSender{Client: client, t: t, net: n.Backend().Network(), key: key}
}

func (s *rpcSender) sign(op ledger.Operation) *ledger.Tx {
	s.t.Helper()
	tx, code := ledger.Sign(s.net, ledger.Body{Sender: s.key.Address(), Nonce: s.nonce, Op: op}, ledger.SchemeBodyHash, s.key)
	if code != ledger.Applied {
		s.t.Fatalf("sign %s: %s", op.Kind(), code)
	}
	return tx
}

// apply sends tx and requires a successful receipt.
func (s *rpcSender) apply(tx *ledger.Tx) {
	s.t.Helper()
	var receipt wire.Receipt
	err := s.Call(&receipt, "ledger_sendRawTransactionSync", wire.Bytes(tx.Raw), 60_000)
	if err != nil || receipt.Code != 0 || receipt.Hash != tx.Hash {
		s.t.Fatalf("%s: receipt %+v, error %v", tx.Op.Kind(), receipt, err)
	}
	s.nonce = tx.Nonce + 1
}

func (s *rpcSender) wantError(text, method string, param any) {
	s.t.Helper()
	if err := s.Call(new(json.RawMessage), method, param); err == nil || !strings.Contains(err.Error(), text) {
		s.t.Errorf("%s: error %v, want %q", method, err, text)
	}
}

// wantKeyless checks that simulating and sending op both fail with CodeKeylessRecipient for the address `to`.
func (s *rpcSender) wantKeyless(op ledger.Operation, to crypto.Address) {
	s.t.Helper()
	tx := s.sign(op)
	var got wire.Simulation
	err := s.Call(&got, "ledger_simulate", tx.Body)
	if err != nil || ledger.Code(got.Code) != ledger.CodeKeylessRecipient || *got.Address != to || len(got.Events) > 0 {
		s.t.Fatalf("simulate %s to %s: %+v, error %v", op.Kind(), to, got, err)
	}
	s.wantError(got.Message, "ledger_sendRawTransaction", wire.Bytes(tx.Raw))
}

// wantKeylessEthereum checks that the Ethereum RPC methods reject payments to an address that no key controls.
func (s *rpcSender) wantKeylessEthereum(to crypto.Address) {
	s.t.Helper()
	reason := ledger.CodeKeylessRecipient.Info().Meaning
	from := s.key.Address()
	coin := big.NewInt(1e18)
	for _, method := range []string{"eth_estimateGas", "eth_call"} {
		s.wantError(reason, method, map[string]any{"from": from, "to": to, "value": fmt.Sprintf("%#x", coin)})
		s.wantError(reason, method, map[string]any{"from": from, "to": s.net.Settlement, "data": fmt.Sprintf("0xa9059cbb%064x%064x", to[:], 1)})
	}
	s.wantError(reason, "eth_estimateGas", map[string]any{"from": from, "to": to})

	signer := types.NewEIP155Signer(new(big.Int).SetUint64(s.net.ChainID))
	tx := types.NewTx(&types.LegacyTx{Nonce: uint64(s.nonce), To: (*common.Address)(&to), Value: coin, Gas: 21_000})
	signature := s.key.Sign(crypto.Hash(signer.Hash(tx)))
	tx, err := tx.WithSignature(signer, signature[:])
	if err != nil {
		s.t.Fatal(err)
	}
	raw, err := tx.MarshalBinary()
	if err != nil {
		s.t.Fatal(err)
	}
	s.wantError(fmt.Sprintf("%s (legs[0], recipient %s)", reason, to), "eth_sendRawTransaction", wire.Bytes(raw))
}

func TestPaymentsToAddressesWithoutAKeyAreRejected(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	node := net.nodes[0]
	s := newRPCSender(t, node, net.keys[0])
	admin, err := mnemonic.Derive(layout.Mnemonic, "", layout.FirstAdmin)
	if err != nil {
		t.Fatal(err)
	}
	registrar := newRPCSender(t, node, admin)
	me := s.key.Address()
	payee := net.keys[1].Address()
	arbiter := crypto.Address{19: 7}
	one := ledger.NewAmount(1)
	asset, own := s.net.AssetAddress(me, 0), s.net.VerifyingContract()
	pay := func(to crypto.Address) *ledger.Transfer {
		return &ledger.Transfer{Legs: []ledger.Leg{{From: me, To: payee, Asset: asset, Amount: one}, {From: me, To: to, Asset: asset, Amount: one}}}
	}
	hold := func(to crypto.Address) *ledger.CreateHold {
		return &ledger.CreateHold{From: me, To: to, Arbiter: arbiter, Asset: asset, Amount: one, Expiry: ledger.UnixTime(time.Now().Unix() + 3600)}
	}
	s.apply(s.sign(&ledger.CreateAsset{Symbol: "KEY", Name: "Test", Flags: ledger.FlagClawback}))
	s.apply(s.sign(&ledger.Issue{Asset: asset, To: me, Amount: ledger.NewAmount(100)}))
	open, ended := s.net.HoldID(me, s.nonce, 0), s.net.HoldID(me, s.nonce, 1)
	s.apply(s.sign(&ledger.Settle{Holds: []ledger.Hold{ledger.Hold(*hold(payee)), ledger.Hold(*hold(payee))}}))
	s.apply(s.sign(&ledger.ReleaseHold{Hold: ended}))

	for _, to := range []crypto.Address{open, ended, own, crypto.Address(node.backend.Validator)} {
		s.wantKeyless(pay(to), to)
		s.wantKeyless(hold(to), to)
		s.wantKeyless(&ledger.Issue{Asset: asset, To: to, Amount: one}, to)
		s.wantKeyless(&ledger.Clawback{Asset: asset, From: me, To: to, Amount: one, Reason: 1}, to)
		s.wantKeyless(&ledger.Settle{Legs: pay(to).Legs}, to)
		s.wantKeyless(&ledger.Settle{Holds: []ledger.Hold{ledger.Hold(*hold(to))}}, to)
		registrar.wantKeyless(&ledger.AdmitAccount{Account: to}, to)
		s.wantKeylessEthereum(to)
	}
	itself := s.net.HoldID(me, s.nonce, 0)
	s.wantKeyless(hold(itself), itself)

	// The hold's arbiter has no account, but must not be mistaken for a keyless address: paying it succeeds.
	s.apply(s.sign(pay(arbiter)))

	// A peer on an older release may relay a payment to a keyless address, which is still valid in a block. Resending it
	// must return its receipt, both before and after the commit.
	arbiter = payee
	doomed := s.net.HoldID(me, s.nonce, 0)
	tx := s.sign(&ledger.Settle{Legs: pay(own).Legs, Holds: []ledger.Hold{ledger.Hold(*hold(own))}})
	if v, err := node.app.Offer(tx.Raw, "peer"); err != nil || v.Code != ledger.Applied {
		t.Fatalf("offer: %s, error %v", v.Code, err)
	}
	s.apply(tx)
	s.apply(tx)

	// The address now has an account, but still no key.
	s.wantKeyless(pay(own), own)
	newRPCSender(t, node, net.keys[1]).wantKeyless(&ledger.CaptureHold{Hold: doomed, Amount: one}, own)
}
