package ledger_test

import (
	"math/big"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// Field indexes in the RLP payload of a grantAllowance operation.
const (
	gSpender = iota
	gPurpose
	gAsset
	gAmount
	gPeriod
	gMonthly
	gAnyPayee
	gPayees
	gExpiry
)

// changes maps the index of an RLP payload field to its replacement value.
type changes = map[int]any

// changed replaces the given fields of a valid payload. It returns a function that puts the resulting operation into a
// transaction.
func changed(kind ledger.Kind, payload list, differences changes) func(list) list {
	for at, value := range differences {
		payload[at] = value
	}
	return operation(uint64(kind), payload...)
}

func grantWith(differences changes) func(list) list {
	return changed(ledger.KindGrantAllowance, list{bobBytes, "pay", goldAsset, uint(9), uint(0), false, true, list{}, inAYear}, differences)
}

func recoveryWith(differences changes) func(list) list {
	return changed(ledger.KindProposeRecovery, list{bobBytes, uint(1), sortedKeys(1), uint(60), uint(0)}, differences)
}

// sortedPayees returns n addresses in ascending order.
func sortedPayees(n int) (payees list) {
	for _, key := range sortedKeys(n) {
		payees = append(payees, key.(list)[0])
	}
	return payees
}

// allowanceCorruptions returns valid and invalid examples of the operations added in protocol 3, with their expected
// result codes.
func allowanceCorruptions() []corruption {
	return slices.Concat(grantCorruptions(), useCorruptions(), recoveryCorruptions())
}

func grantCorruptions() []corruption {
	m, invalid := ledger.CodeMalformed, ledger.CodeInvalidField
	return []corruption{
		{"grant", ledger.Applied, true, grantWith(nil)},
		{"grant of the highest amount", ledger.Applied, true, grantWith(changes{gAmount: new(big.Int).Sub(top, big.NewInt(1))})},
		{"grant of 2^128 - 1", ledger.CodeUnlimitedAllowance, true, grantWith(changes{gAmount: top})},
		{"grant of 2^128 - 1 to zero", invalid, true, grantWith(changes{gAmount: top, gSpender: zero20})},
		{"grant of 2^128", m, true, grantWith(changes{gAmount: tooBig})},
		{"grant of zero", ledger.CodeZeroAmount, true, grantWith(changes{gAmount: uint(0)})},
		{"grant with a zero expiry", ledger.CodeExpiryPassed, true, grantWith(changes{gExpiry: uint(0)})},
		{"grant with an expiry of 2^53", invalid, true, grantWith(changes{gExpiry: uint64(1 << 53)})},
		{"grant without a purpose", invalid, true, grantWith(changes{gPurpose: ""})},
		{"grant with an upper-case purpose", invalid, true, grantWith(changes{gPurpose: "PAY"})},
		{"grant to pay no asset", invalid, true, grantWith(changes{gAsset: zero20})},
		{"grant to issue no asset", invalid, true, grantWith(changes{gPurpose: "issue", gAsset: zero20})},
		{"grant to admit with an asset", invalid, true, grantWith(changes{gPurpose: "admit"})},
		{"grant to admit", ledger.CodeNotMember, true, grantWith(changes{gPurpose: "admit", gAsset: zero20})},
		{"grant to admit with an empty asset", m, true, grantWith(changes{gPurpose: "admit", gAsset: ""})},
		{"period of 59 s", invalid, true, grantWith(changes{gPeriod: uint(59)})},
		{"period of 60 s", ledger.Applied, true, grantWith(changes{gPeriod: uint(60)})},
		{"period of 366 days", ledger.Applied, true, grantWith(changes{gPeriod: uint(366 * day)})},
		{"period above 366 days", invalid, true, grantWith(changes{gPeriod: uint(366*day + 1)})},
		{"period and monthly", invalid, true, grantWith(changes{gPeriod: uint(60), gMonthly: true})},
		{"monthly of 2", m, true, grantWith(changes{gMonthly: uint(2)})},
		{"neither payees nor anyPayee", invalid, true, grantWith(changes{gAnyPayee: false})},
		{"payees and anyPayee", invalid, true, grantWith(changes{gPayees: sortedPayees(1)})},
		{"16 payees", ledger.Applied, true, grantWith(changes{gAnyPayee: false, gPayees: sortedPayees(16)})},
		{"17 payees", ledger.CodeLimitExceeded, true, grantWith(changes{gAnyPayee: false, gPayees: sortedPayees(17)})},
		{"payees out of order", invalid, true, grantWith(changes{gAnyPayee: false, gPayees: list{aliceBytes, bobBytes}})},
		{"duplicate payees", invalid, true, grantWith(changes{gAnyPayee: false, gPayees: list{bobBytes, bobBytes}})},
		{"zero payee", invalid, true, grantWith(changes{gAnyPayee: false, gPayees: list{zero20}})},
		{"payee of 19 bytes", m, true, grantWith(changes{gAnyPayee: false, gPayees: list{bobBytes[1:]}})},
		{"revoke", ledger.CodeUnknownAllowance, true, operation(31, bobBytes, "pay", goldAsset)},
		{"revoke with two fields", m, true, operation(31, bobBytes, "admit")},
		{"revoke with an unknown purpose", invalid, true, operation(31, bobBytes, "all", goldAsset)},
		{"revoke all", ledger.Applied, true, operation(32)},
		{"revoke all with a field", m, true, operation(32, bobBytes)},
	}
}

func useCorruptions() []corruption {
	m := ledger.CodeMalformed
	invalid := ledger.CodeInvalidField
	unknown := ledger.CodeUnknownAllowance
	leg := list{bobBytes, aliceBytes, goldAsset, uint(1), ""}
	return []corruption{
		{"approve", ledger.Applied, true, operation(33, goldAsset, bobBytes, uint(9))},
		{"approve zero", ledger.Applied, true, operation(33, goldAsset, bobBytes, uint(0))},
		{"approve 2^128 - 1", ledger.CodeUnlimitedAllowance, true, operation(33, goldAsset, bobBytes, top)},
		{"approve the zero spender", invalid, true, operation(33, goldAsset, zero20, uint(9))},
		{"approve the zero asset", invalid, true, operation(33, zero20, bobBytes, uint(9))},
		{"approve with a stale signature", ledger.CodeUnauthorized, false, operation(33, goldAsset, bobBytes, uint(9))},
		{"transferFrom", unknown, true, operation(34, leg)},
		{"transferFrom without legs", invalid, true, operation(34)},
		{"transferFrom with 4097 legs", ledger.CodeLimitExceeded, true, operation(34, slices.Repeat(list{leg}, 4097)...)},
		{"transferFrom as a cancellation", ledger.CodeZeroAmount, true,
			operation(34, list{aliceBytes, aliceBytes, goldenNet(discard{}).Settlement, uint(0), ""})},
		{"issueFor", unknown, true, operation(35, bobBytes, goldAsset, aliceBytes, uint(1), "")},
		{"issueFor of zero", ledger.CodeZeroAmount, true, operation(35, bobBytes, goldAsset, aliceBytes, uint(0), "")},
		{"issueFor the zero owner", invalid, true, operation(35, zero20, goldAsset, aliceBytes, uint(1), "")},
		{"issueFor with a long reference", ledger.CodeLimitExceeded, true, operation(35, bobBytes, goldAsset, aliceBytes, uint(1), text("r", 36))},
		{"admitFor", unknown, true, operation(36, bobBytes, someone)},
		{"admitFor the zero account", invalid, true, operation(36, bobBytes, zero20)},
		{"admitFor with one field", m, true, operation(36, someone)},
	}
}

func recoveryCorruptions() []corruption {
	const (
		member       = 0
		threshold    = 1
		keys         = 2
		votingPeriod = 3
		delay        = 4
	)
	invalid := ledger.CodeInvalidField
	return []corruption{
		{"recovery", ledger.CodeNotMember, true, recoveryWith(nil)},
		{"recovery of zero", invalid, true, recoveryWith(changes{member: zero20})},
		{"recovery without keys", invalid, true, recoveryWith(changes{threshold: uint(0), keys: list{}})},
		{"recovery to the account's own key", invalid, true, recoveryWith(changes{keys: list{aKey(bobBytes, 1)}})},
		{"recovery with threshold 0", invalid, true, recoveryWith(changes{threshold: uint(0)})},
		{"recovery with an unreachable threshold", invalid, true, recoveryWith(changes{threshold: uint(2)})},
		{"recovery with a duplicate key", invalid, true, recoveryWith(changes{keys: list{aKey(someone, 1), aKey(someone, 1)}})},
		{"recovery with 16 keys", ledger.CodeNotMember, true, recoveryWith(changes{keys: sortedKeys(16)})},
		{"recovery with 17 keys", ledger.CodeLimitExceeded, true, recoveryWith(changes{keys: sortedKeys(17)})},
		{"recovery with a short vote", invalid, true, recoveryWith(changes{votingPeriod: uint(59)})},
		{"recovery with a long delay", invalid, true, recoveryWith(changes{delay: uint(ledger.MaxProposalDelay + 1)})},
		{"recovery inside propose", ledger.CodeMalformed, true, one(16, bobBytes, uint(1), sortedKeys(1))},
		{"cancelRecovery", ledger.CodeNotMember, true, operation(38)},
		{"cancelRecovery with a field", ledger.CodeMalformed, true, operation(38, bobBytes)},
		{"the next kind", ledger.CodeMalformed, true, operation(uint64(len(ledger.Kinds()) + 1))},
	}
}

func TestInvalidProtocol3OperationsGetTheExpectedCodes(t *testing.T) {
	runCorruptionsAt(t, ledger.ProtocolAllowances, allowanceCorruptions())
}

// allowanceCall is a test case: the data of an ERC-20 call on the GOLD token, and its expected result code under
// protocol 3.
type allowanceCall struct {
	name string
	want ledger.Code
	data []byte
}

func allowanceCalls() []allowanceCall {
	alice := addr("alice")
	bob := addr("bob")
	nine := big.NewInt(9)
	unsupported := ledger.CodeUnsupportedCall
	approve, debit := ledgertest.ApproveCall(bob, nine), ledgertest.TransferFromCall(bob, alice, nine)
	flip := func(data []byte, at int) []byte { data = slices.Clone(data); data[at] ^= 1; return data }
	maxWord := new(big.Int).Sub(new(big.Int).Lsh(big.NewInt(1), 256), big.NewInt(1))
	return []allowanceCall{
		{"approve", ledger.Applied, approve},
		{"approve zero", ledger.Applied, ledgertest.ApproveCall(bob, new(big.Int))},
		{"approve 2^128 - 2", ledger.Applied, ledgertest.ApproveCall(bob, new(big.Int).Sub(top, big.NewInt(1)))},
		{"approve 2^128 - 1", ledger.CodeUnlimitedAllowance, ledgertest.ApproveCall(bob, top)},
		{"approve 2^128", ledger.CodeUnlimitedAllowance, ledgertest.ApproveCall(bob, tooBig)},
		{"approve 2^256 - 1", ledger.CodeUnlimitedAllowance, ledgertest.ApproveCall(bob, maxWord)},
		{"approve the zero spender", ledger.CodeInvalidField, ledgertest.ApproveCall([20]byte{}, nine)},
		{"approve oneself", ledger.CodeInvalidSpender, ledgertest.ApproveCall(alice, nine)},
		{"approve with dirty padding", unsupported, flip(approve, 15)},
		{"approve with a missing byte", unsupported, approve[:67]},
		{"approve with an extra byte", unsupported, slices.Concat(approve, []byte{0})},
		{"transferFrom", ledger.CodeUnknownAllowance, debit},
		{"transferFrom of zero", ledger.CodeZeroAmount, ledgertest.TransferFromCall(bob, alice, new(big.Int))},
		{"transferFrom of 2^128", ledger.CodeAmountOutOfRange, ledgertest.TransferFromCall(bob, alice, tooBig)},
		{"transferFrom the zero owner", ledger.CodeInvalidField, ledgertest.TransferFromCall([20]byte{}, alice, nine)},
		{"transferFrom to zero", ledger.CodeInvalidField, ledgertest.TransferFromCall(bob, [20]byte{}, nine)},
		{"transferFrom with dirty padding", unsupported, flip(debit, 47)},
		{"transferFrom with two arguments", unsupported, debit[:68]},
		{"only a selector", unsupported, debit[:4]},
	}
}

// calling returns a signed Ethereum transaction in which the named account calls the GOLD token with the given data.
func calling(net *ledger.Network, envelope ledger.Envelope, by string, data []byte) []byte {
	return ledgertest.EthereumRaw(net, ledgertest.Key(by), ledgertest.EthereumCall(net, envelope, 0, goldAsset, data))
}

var ethereumEnvelopes = []ledger.Envelope{ledger.EnvelopeLegacy, ledger.EnvelopeDynamicFee}

func TestERC20ApproveAndTransferFromCallsAreValidated(t *testing.T) {
	c, _ := validAt(t, ledger.ProtocolAllowances)
	for _, call := range allowanceCalls() {
		for _, envelope := range ethereumEnvelopes {
			if got := verdict(t, c, calling(c.Net, envelope, "alice", call.data)); got != call.want {
				t.Errorf("%s, %s: %s, want %s", call.name, envelope, got, call.want)
			}
		}
	}
}

func TestERC20CallsAndNativeOperationsShareOneAllowance(t *testing.T) {
	s := newScene(t)
	approve, _ := ledger.Decode(s.Net, calling(s.Net, ledger.EnvelopeLegacy, "alice", ledgertest.ApproveCall(addr("bob"), big.NewInt(100))))
	s.Apply(t, approve)
	s.wantRemaining(100)
	data := ledgertest.TransferFromCall(addr("alice"), addr("carol"), big.NewInt(30))
	debit, _ := ledger.Decode(s.Net, calling(s.Net, ledger.EnvelopeDynamicFee, "bob", data))
	result := s.Apply(t, debit).Results[0]
	s.wantRemaining(70)
	if want := s.Net.BodyHash(&ledger.Body{Sender: addr("bob"), Op: debiting(30)}); result.BodyHash != want {
		t.Errorf("the body hash is %s, want that of the native transaction, %s", result.BodyHash, want)
	}
}
