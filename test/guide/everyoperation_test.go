//go:build long && unix

package guide

import (
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/network"
)

// history identifies the ledger objects and transactions that useEveryOperation creates for later checks.
type history struct {
	bond    crypto.Address // an asset that validator2 issues
	hold    crypto.Address // an open hold, whose payee "customer" is sponsored by validator2
	banks   twoBanks
	payment *ledger.Tx // an applied transfer
	unsent  *ledger.Tx // a transfer that was signed but never sent
}

// twoBanks are the banks of validator0 and validator1. Alice has chosen the first, and bob the second.
type twoBanks struct {
	assets    [2]crypto.Address
	committed crypto.Address // an open hold from alice to bob, which commits 60 of the first bank's reserve of 90
}

func leg(from, to string, asset crypto.Address, amount uint64) ledger.Leg {
	return ledger.Leg{From: ledgertest.Address(from), To: ledgertest.Address(to), Asset: asset, Amount: ledger.NewAmount(amount)}
}

// sign signs an operation with the named keys, of which the first is the sender.
func sign(t *testing.T, nodes *client.Client, op ledger.Operation, names ...string) *ledger.Tx {
	t.Helper()
	var signers []client.Signer
	for _, name := range names {
		signers = append(signers, client.NewLocalSigner(ledgertest.Key(name)))
	}
	body := must(nodes.Build(t.Context(), ledgertest.Address(names[0]), op, client.BuildOptions{ValidFor: time.Hour}))(t)
	return must(nodes.Sign(t.Context(), body, ledger.SchemeTypedData, signers...))(t)
}

// apply signs and sends an operation, which must succeed.
func apply(t *testing.T, nodes *client.Client, op ledger.Operation, names ...string) *ledger.Tx {
	t.Helper()
	tx := sign(t, nodes, op, names...)
	if receipt, err := nodes.SubmitAndWait(t.Context(), tx.Raw); err != nil || receipt.Code != 0 {
		t.Fatalf("%s by %s: %+v, %v", op.Kind(), names[0], receipt, err)
	}
	return tx
}

// useEveryOperation applies every kind of operation on a network of four validators, and leaves every kind of record
// in its state.
func useEveryOperation(t *testing.T, n *network.Network) (h history) {
	nodes := must(client.Dial(t.Context(), n.RPC(1).URL()))(t)
	defer nodes.Close()
	unused := ledger.Kinds()
	do := func(by string, op ledger.Operation, others ...string) *ledger.Tx {
		t.Helper()
		unused = slices.DeleteFunc(unused, func(k ledger.Kind) bool { return k == op.Kind() })
		return apply(t, nodes, op, append([]string{by}, others...)...)
	}
	at := ledgertest.Address
	units := ledger.NewAmount
	coin := n.Ledger.Settlement
	expiry := ledger.UnixTime(time.Now().Add(time.Hour).Unix())
	const bank, gone = "validator0", "validator2"

	h.payment = do("alice", &ledger.Transfer{Legs: []ledger.Leg{leg("alice", "bob", coin, 10)}})
	for _, name := range []string{"customer", "frozen", "closed"} {
		do(gone, &ledger.AdmitAccount{Account: at(name)})
	}
	do(gone, &ledger.FreezeAccount{Account: at("closed")})
	do(gone, &ledger.UnfreezeAccount{Account: at("closed")})
	do(gone, &ledger.CloseAccount{Account: at("closed")})
	do(gone, &ledger.FreezeAccount{Account: at("frozen")})

	h.bond = n.Ledger.AssetAddress(at(bank),
		do(bank, &ledger.CreateAsset{
			Symbol: "BOND",
			Name:   "Bond",
			Flags:  ledger.FlagFreezable | ledger.FlagClawback | ledger.FlagRestricted,
		}).Nonce)
	do(bank, &ledger.SetMetadata{Asset: h.bond, URI: "https://example.org/bond"})
	for _, name := range []string{"alice", "bob"} {
		do(bank, &ledger.ApproveHolder{Asset: h.bond, Account: at(name)})
	}
	do(bank, &ledger.Issue{Asset: h.bond, To: at("alice"), Amount: units(100)})
	do(bank, &ledger.GrantAllowance{Spender: at("carol"), Purpose: ledger.PurposeIssue, Asset: h.bond, Amount: units(50), AnyPayee: true, Expiry: expiry})
	do("carol", &ledger.IssueFor{Owner: at(bank), Asset: h.bond, To: at("bob"), Amount: units(20)})
	do(bank, &ledger.GrantAllowance{Spender: at("carol"), Purpose: ledger.PurposeAdmit, Amount: units(5), AnyPayee: true, Expiry: expiry})
	do("carol", &ledger.AdmitFor{Owner: at(bank), Account: at("admitted")})
	do(bank, &ledger.RevokeAllowance{Spender: at("carol"), Purpose: ledger.PurposeAdmit})
	do(bank, &ledger.RevokeAllAllowances{})
	do(bank, &ledger.Clawback{Asset: h.bond, From: at("alice"), To: at(bank), Amount: units(10), Reason: 1})
	do(bank, &ledger.Redeem{Asset: h.bond, From: at(bank), Amount: units(4)})
	do(bank, &ledger.FreezeHolder{Asset: h.bond, Account: at("alice")})
	do(bank, &ledger.UnfreezeHolder{Asset: h.bond, Account: at("alice")})
	do(bank, &ledger.FreezeBalance{Asset: h.bond, Account: at("alice"), Amount: units(30)})
	do(bank, &ledger.RevokeHolder{Asset: h.bond, Account: at("bob")})
	do(bank, &ledger.PauseAsset{Asset: h.bond})
	do(bank, &ledger.ResumeAsset{Asset: h.bond})
	do(bank, &ledger.ChangeIssuer{Asset: h.bond, To: at(gone)}, gone)
	do("issuer", &ledger.RetireAsset{Asset: must(nodes.Asset(t.Context(), network.Second))(t).Asset})

	hold := ledger.Hold{From: at("alice"), To: at("customer"), Asset: coin, Amount: units(20), Expiry: expiry}
	create := ledger.CreateHold(hold)
	h.hold = n.Ledger.HoldID(at("alice"), do("alice", &create).Nonce, 0)
	do("customer", &ledger.CaptureHold{Hold: h.hold, Amount: units(3)})
	do("customer", &ledger.ReleaseHold{Hold: n.Ledger.HoldID(at("alice"), do("alice", &ledger.Settle{Holds: []ledger.Hold{hold, hold}}).Nonce, 0)})
	do("alice", &ledger.Approve{Asset: coin, Spender: at("bob"), Amount: units(9)})
	do("bob", &ledger.TransferFrom{Legs: []ledger.Leg{leg("alice", "bob", coin, 2)}})
	for i, b := range [][3]string{{bank, "BANKA", "alice"}, {"validator1", "BANKB", "bob"}} {
		member, issuer, customer := b[0], b[1], b[2]
		do(member, &ledger.AdmitAccount{Account: at(issuer)})
		deposit := &ledger.CreateDeposit{Symbol: issuer, Name: issuer, ReserveAsset: coin, Member: at(member)}
		h.banks.assets[i] = n.Ledger.AssetAddress(at(issuer), do(issuer, deposit, member).Nonce)
		do(issuer, &ledger.ApproveHolder{Asset: h.banks.assets[i], Account: at(customer)})
		do(customer, &ledger.ChooseDeposit{Asset: h.banks.assets[i]})
	}
	deposit := h.banks.assets[0]
	do("BANKA", &ledger.Issue{Asset: deposit, To: at("alice"), Amount: units(500)})
	do("alice", &ledger.Transfer{Legs: []ledger.Leg{leg("alice", "BANKA", coin, 100), leg("alice", "bob", deposit, 10)}})
	escrow := &ledger.CreateHold{From: at("alice"), To: at("bob"), Asset: deposit, Amount: units(60), Expiry: expiry}
	h.banks.committed = n.Ledger.HoldID(at("alice"), do("alice", escrow).Nonce, 0)
	do("carol", &ledger.SetKeys{Threshold: 1, Keys: []ledger.Key{{Address: at("officer"), Weight: 1}}})

	resolution := &ledger.Propose{Actions: ledger.ActionList{&ledger.ResolutionAction{Text: "unfinished"}}, VotingPeriod: 3600}
	do(bank, resolution)
	do(bank, &ledger.WithdrawProposal{Proposal: 1})
	for proposal := uint64(2); proposal <= 3; proposal++ {
		do(bank, &ledger.ProposeRecovery{Member: at("validator3"), Threshold: 1, Keys: []ledger.Key{{Address: at("officer"), Weight: 1}}, VotingPeriod: 3600})
		do("validator1", &ledger.CastVote{Proposal: proposal, Choice: ledger.ChoiceYes})
		do(gone, &ledger.CastVote{Proposal: proposal, Choice: ledger.ChoiceYes})
		if proposal == 2 {
			do("validator3", &ledger.CancelRecovery{})
		}
	}
	// Admit a member without voting power for the key rotation below. Rotating a real validator's key would stop it from
	// voting.
	do(bank, &ledger.Propose{
		VotingPeriod: 3600,
		Actions: ledger.ActionList{
			&ledger.AdmitMemberAction{
				Admin: at("observer"),
				Name:  "Observer",
				Roles: ledger.RoleNames(ledger.RoleValidator),
			},
		},
	})
	do("validator1", &ledger.CastVote{Proposal: 4, Choice: ledger.ChoiceYes})
	do(gone, &ledger.CastVote{Proposal: 4, Choice: ledger.ChoiceYes})
	do("observer", &ledger.RotateValidatorKey{ConsensusKey: ledgertest.ConsensusKey("observer")})
	do("observer", &ledger.SetNodes{NodeIDs: ledger.NodeIDs{ledgertest.NodeID("observer")}})
	do(bank, resolution)

	h.unsent = sign(t, nodes, &ledger.Transfer{Legs: []ledger.Leg{leg("alice", "bob", coin, 1)}}, "alice")
	if len(unused) > 0 {
		t.Fatalf("these operations were not used: %v", unused)
	}
	return h
}
