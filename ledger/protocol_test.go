package ledger_test

import (
	"fmt"
	"math/big"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// wantUndecodable checks that every entry point rejects raw with the given code, no body hash and no state change. That
// matches an older release that cannot decode raw. The result must be the same before and after signer recovery.
func wantUndecodable(t *testing.T, c *ledgertest.Chain, name string, raw []byte, want ledger.Code) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
	}
	for _, recovered := range []bool{false, true} {
		tx, _ := ledger.Decode(c.Net, raw)
		if recovered {
			tx.RecoverSigners()
		}
		block := ledger.Block{Height: c.Height + 1, Time: c.Time + 1, Txs: []*ledger.Tx{tx}}
		check, err := ledger.NewBlockCheck(c.Net, block.Time, c.State)
		must(err)
		prechecked, err := check.Precheck(tx)
		must(err)
		includable, err := ledger.Includable(c.Net, block.Time, c.State, tx)
		must(err)
		verdict, err := ledger.CheckBlock(c.Net, block, c.State)
		must(err)
		simulated, err := ledger.Simulate(c.Net, block.Time, c.State, tx)
		must(err)
		applied, err := ledger.Apply(c.Net, block, c.State)
		must(err)
		got := []ledger.TxResult{{Code: prechecked}, {Code: includable}, {Code: verdict.Code}, simulated, applied.Results[0]}
		if !reflect.DeepEqual(got, slices.Repeat([]ledger.TxResult{{Code: want}}, len(got))) || len(applied.Changes) > 0 {
			t.Errorf("%s, recovered %t: Precheck, Includable, CheckBlock, Simulate and Apply give %v and %d changes, want %s",
				name, recovered, got, len(applied.Changes), want)
		}
	}
}

// envelopeFaults returns changes that make a signed native transaction invalid, whatever its operation.
func envelopeFaults() map[string]func(list) list {
	return map[string]func(list) list{
		"no other fault":    func(f list) list { return f },
		"wrong chain ID":    set(fChain, uint64(77)),
		"unknown sender":    set(fSender, someone),
		"long memo":         set(fMemo, text("m", 257)),
		"expired":           set(fValidUntil, uint64(1)),
		"no signature":      set(fSignatures, list{}),
		"invalid signature": setSignature(make([]byte, 65)),
	}
}

func TestEarlierProtocolsRejectNewOperationsAsMalformed(t *testing.T) {
	for protocol := ledger.FirstProtocol; protocol < ledger.ProtocolAllowances; protocol++ {
		c, transfer := validAt(t, protocol)
		for _, one := range allowanceCorruptions() {
			signed := sign(t, c.Net, one.do(slices.Clone(transfer)), "alice")
			for fault, add := range envelopeFaults() {
				name := fmt.Sprintf("protocol %d, %s, %s", protocol, one.name, fault)
				wantUndecodable(t, c, name, envelope(t, add(slices.Clone(signed))), ledger.CodeMalformed)
			}
		}
	}
}

func TestEarlierProtocolsRejectNewERC20CallsAsUnsupported(t *testing.T) {
	for protocol := ledger.FirstProtocol; protocol < ledger.ProtocolAllowances; protocol++ {
		c, _ := validAt(t, protocol)
		other := *c.Net
		other.ChainID++
		for _, call := range allowanceCalls() {
			name := fmt.Sprintf("protocol %d, %s", protocol, call.name)
			for _, envelope := range ethereumEnvelopes {
				inner := ledgertest.EthereumCall(c.Net, envelope, 1<<53, goldAsset, call.data)
				raw := calling(c.Net, envelope, "alice", call.data)
				altered := slices.Concat(raw[:len(raw)-16], slices.Repeat([]byte{0xff}, 16))
				wantUndecodable(t, c, name, raw, ledger.CodeUnsupportedCall)
				wantUndecodable(t, c, name+", changed signature", altered, ledger.CodeUnsupportedCall)
				wantUndecodable(t, c, name+", invalid nonce", ledgertest.EthereumRaw(c.Net, ledgertest.Key("alice"), inner), ledger.CodeUnsupportedCall)
				wantUndecodable(t, c, name+", wrong chain ID", calling(&other, envelope, "alice", call.data), ledger.CodeWrongNetwork)
			}
			unsigned, err := types.NewTx(ledgertest.EthereumCall(c.Net, ledger.EnvelopeDynamicFee, 0, goldAsset, call.data)).MarshalBinary()
			if err != nil {
				t.Fatal(err)
			}
			wantUndecodable(t, c, name+", invalid signature", unsigned, ledger.CodeUnsupportedCall)
		}
	}
}

func TestERC20AllowanceCallsWithANonZeroValueAreRejected(t *testing.T) {
	c, _ := validAt(t, ledger.ProtocolAllowances)
	for _, call := range allowanceCalls() {
		inner := ledgertest.EthereumCall(c.Net, ledger.EnvelopeLegacy, 0, goldAsset, call.data).(*types.LegacyTx)
		inner.Value = big.NewInt(1)
		wantUndecodable(t, c, call.name, ledgertest.EthereumRaw(c.Net, ledgertest.Key("alice"), inner), ledger.CodeUnsupportedCall)
	}
}

func TestNewOperationsAreAcceptedFromTheUpgradeHeight(t *testing.T) {
	s := sceneAt(t, ledger.FirstProtocol, equal(4)...)
	if got := s.try("alice", granting(0)); got != ledger.CodeMalformed {
		t.Errorf("SimulateBody before the upgrade: %s", got)
	}
	s.want(ledger.CodeMalformed, "alice", granting(9))
	s.scheduleUpgrade()
	s.do("alice", granting(9))
}

func TestGenesisSetsTheInitialProtocolVersion(t *testing.T) {
	if text := mustJSON(t, goldenGenesis()); strings.Contains(string(text), "protocol") {
		t.Errorf("the default genesis names a protocol version, so release 0.1.0 would reject it: %s", text)
	}
	for _, protocol := range ledger.Protocols()[1:] {
		built, err := parsedGenesis(t, sceneGenesis(protocol, equal(4)...))
		if err != nil {
			t.Fatal(err)
		}
		active, err := ledger.ReadProtocol(ledgertest.NewState(built.Changes))
		if want := (ledger.Event{
			Type:   ledger.EventUpgradeApplied,
			Number: protocol,
			Name:   "genesis",
		}); err != nil || active != protocol || built.Events[0] != want {
			t.Errorf("a genesis at version %d starts at %d (error %v) with the event %+v", protocol, active, err, built.Events[0])
		}
	}
	if _, err := parsedGenesis(t, sceneGenesis(ledger.Protocol+1, equal(4)...)); err == nil || !strings.Contains(err.Error(), "install a newer release") {
		t.Errorf("an unknown version: %v", err)
	}
}
