package ledger_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// This file builds its transactions from RLP lists, so that it also compiles against release 0.8.0.

// protocol5Operations returns valid and invalid forms of the operations that protocol 5 adds.
func protocol5Operations() map[string]func(list) list {
	return map[string]func(list) list{
		"createDeposit":                  operation(39, "DEPA", "Deposit", someone, someone),
		"createDeposit without a symbol": operation(39, "", "Deposit", someone, someone),
		"createDeposit with a long name": operation(39, "DEPA", text("n", 65), someone, someone),
		"createDeposit without a member": operation(39, "DEPA", "Deposit", someone),
		"chooseDeposit":                  operation(40, someone),
		"chooseDeposit of zero":          operation(40, zero20),
	}
}

// protocol5Allowances returns valid and invalid grants and revocations with a purpose.
func protocol5Allowances(purpose string) map[string]func(list) list {
	return map[string]func(list) list{
		"grant":                  grantWith(changes{gPurpose: purpose}),
		"grant of zero":          grantWith(changes{gPurpose: purpose, gAmount: uint(0)}),
		"grant of 2^128 - 1":     grantWith(changes{gPurpose: purpose, gAmount: top}),
		"grant of 2^128":         grantWith(changes{gPurpose: purpose, gAmount: tooBig}),
		"grant without an asset": grantWith(changes{gPurpose: purpose, gAsset: zero20}),
		"revocation":             operation(31, someone, purpose, someone),
		"revocation of no asset": operation(31, someone, purpose, zero20),
	}
}

// withEnvelopeFaults signs each operation, and visits it with each fault, in a fixed order.
func withEnvelopeFaults(t *testing.T, c *ledgertest.Chain, base list, operations map[string]func(list) list, visit func(name string, raw []byte)) {
	faults := envelopeFaults()
	for _, name := range slices.Sorted(maps.Keys(operations)) {
		signed := sign(t, c.Net, operations[name](slices.Clone(base)), "alice")
		for _, fault := range slices.Sorted(maps.Keys(faults)) {
			visit(name+", "+fault, envelope(t, faults[fault](slices.Clone(signed))))
		}
	}
}

func TestProtocols1To4RejectDepositOperationsAsMalformed(t *testing.T) {
	for protocol := ledger.FirstProtocol; protocol <= ledger.ProtocolGrowthLimit; protocol++ {
		c, base := validAt(t, protocol)
		withEnvelopeFaults(t, c, base, protocol5Operations(), func(name string, raw []byte) {
			wantUndecodable(t, c, fmt.Sprintf("protocol %d, %s", protocol, name), raw, ledger.CodeMalformed)
		})
	}
}

// An unknown purpose competes with a transaction's other faults, so the code varies. The digest of all codes is the one
// that release 0.8.0 computes.
func TestProtocols1To4RejectDelegatedPurposesAsRelease080Does(t *testing.T) {
	const digest = "0x1aa006a09e43d75192dd923a69e7537eaf0ff102c1a39f647fc9701c89b14944"
	var codes strings.Builder
	for protocol := ledger.FirstProtocol; protocol <= ledger.ProtocolGrowthLimit; protocol++ {
		c, base := validAt(t, protocol)
		for _, purpose := range []string{"approve", "redeem", "freeze", "unfreeze"} {
			withEnvelopeFaults(t, c, base, protocol5Allowances(purpose), func(name string, raw []byte) {
				tx, _ := ledger.Decode(c.Net, raw)
				result, err := ledger.Simulate(c.Net, c.Time+1, c.State, tx)
				if name == "grant, no other fault" && protocol >= ledger.ProtocolAllowances && result.Code != ledger.CodeInvalidField || err != nil {
					t.Fatalf("protocol %d, %s: %s, %v", protocol, purpose, result.Code, err)
				}
				wantUndecodable(t, c, fmt.Sprintf("protocol %d, %s, %s", protocol, purpose, name), raw, result.Code)
				fmt.Fprintln(&codes, uint32(result.Code))
			})
		}
	}
	if got := crypto.Keccak256([]byte(codes.String())).String(); got != digest {
		t.Errorf("the codes have the digest %s, want %s", got, digest)
	}
}

// Protocol 5 adds no ERC-20 call, so an Ethereum envelope can carry neither a deposit operation nor a purpose.
func TestEthereumEnvelopesCannotCarryDepositOperations(t *testing.T) {
	for _, protocol := range ledger.Protocols() {
		c, base := validAt(t, protocol)
		selector := crypto.Keccak256([]byte("chooseDeposit(address)"))
		for name, data := range map[string][]byte{
			"a call":          slices.Concat(selector[:4], make([]byte, 12), goldAsset[:]),
			"a native choice": envelope(t, sign(t, c.Net, operation(40, someone)(slices.Clone(base)), "alice")),
			"a native grant":  envelope(t, sign(t, c.Net, grantWith(changes{gPurpose: "freeze"})(slices.Clone(base)), "alice")),
		} {
			for _, envelope := range ethereumEnvelopes {
				wantUndecodable(t, c, fmt.Sprintf("protocol %d, %s", protocol, name), calling(c.Net, envelope, "alice", data), ledger.CodeUnsupportedCall)
			}
		}
	}
}
