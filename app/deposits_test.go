package app

import (
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// depositChain has two deposit assets, whose reserve asset is the settlement asset. The issuer of `a` is bankA, which has a
// reserve of 100, and the issuer of `b` is bankB. Bob has 1,000 of `a`, and carol has chosen `b`.
type depositChain struct {
	*chain
	a, b   crypto.Address
	nonces map[string]uint64
}

// newDepositChain dates its blocks shortly before the present, because proposers compare deadlines with the clock.
func newDepositChain(t *testing.T) *depositChain {
	c := &depositChain{nonces: map[string]uint64{}, chain: newChain(t, Options{}, func(g *ledger.Genesis) {
		atLatest(g)
		membersOf(ledger.MinFoundingPower)(g)
		g.Members[0].Roles = []string{"validator", "issuer", "registrar"}
		for _, name := range []string{"bankA", "bankB"} {
			g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: address(name), Member: address("alice")})
		}
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: address("bankA"), Symbol: "SET", Amount: ledger.NewAmount(100)})
	})}
	c.time = time.Now().Unix() - 100
	net := c.Network()
	c.a, c.b = net.AssetAddress(address("bankA"), 0), net.AssetAddress(address("bankB"), 0)
	c.wantResults(codesOf(c.block(
		c.next("bankA", &ledger.CreateDeposit{Symbol: "DEPA", Name: "A", ReserveAsset: net.Settlement, Member: address("alice")}, "alice"),
		c.next("bankB", &ledger.CreateDeposit{Symbol: "DEPB", Name: "B", ReserveAsset: net.Settlement, Member: address("alice")}, "alice"),
		c.next("bankA", &ledger.ApproveHolder{Asset: c.a, Account: address("bob")}),
		c.next("bankA", &ledger.Issue{Asset: c.a, To: address("bob"), Amount: ledger.NewAmount(1000)}),
		c.next("bankB", &ledger.ApproveHolder{Asset: c.b, Account: address("carol")}),
		c.next("carol", &ledger.ChooseDeposit{Asset: c.b}),
	)), slices.Repeat([]ledger.Code{ledger.Applied}, 6)...)
	return c
}

// next signs an operation with the sender's next nonce.
func (c *depositChain) next(sender string, op ledger.Operation, cosigners ...string) []byte {
	body := ledger.Body{Sender: address(sender), Nonce: ledger.Nonce(c.nonces[sender]), ValidUntil: ledger.UnixTime(c.time + 3600), Op: op}
	c.nonces[sender]++
	return c.sign(body, ledger.SchemeBodyHash, append(cosigners, sender)...)
}

func (c *depositChain) bobPays(payee string, amount uint64) []byte {
	return c.next("bob", &ledger.Transfer{Legs: []ledger.Leg{{From: address("bob"), To: address(payee), Asset: c.a, Amount: ledger.NewAmount(amount)}}})
}

func (c *depositChain) wantResults(got []ledger.Code, want ...ledger.Code) {
	c.t.Helper()
	if !slices.Equal(got, want) {
		c.t.Fatalf("results %v, want %v", got, want)
	}
}

// commitPending proposes, validates and commits a block, which must empty the mempool.
func (c *depositChain) commitPending(want ...ledger.Code) {
	c.t.Helper()
	txs := c.prepare()
	if !c.accepts(c.proposal(txs...)) {
		c.t.Fatal("the proposal is rejected")
	}
	c.wantResults(codesOf(c.block(txs...)), want...)
	if n := c.pending.len(); n != 0 {
		c.t.Errorf("%d transactions are still pending", n)
	}
}

// Admission checks each payment alone. Every admitted payment gets a receipt, even if an earlier block has used the reserve.
func TestPendingPaymentsThatCompeteForAReserveAllGetReceipts(t *testing.T) {
	c := newDepositChain(t)
	wantCode(t, "more than the reserve", c.check(c.bobPays("carol", 101)), ledger.CodeBankCannotSettle)
	for _, amount := range []uint64{40, 40, 40, 20} {
		wantCode(t, "a payment within the reserve", c.check(c.bobPays("carol", amount)), ledger.Applied)
	}
	c.wantResults(codesOf(c.block(c.bobPays("carol", 40))), ledger.Applied)
	wantCode(t, "a payment that a peer has accepted", c.offer(c.bobPays("carol", 100)), ledger.Applied)
	c.commitPending(ledger.Applied, ledger.CodeBankCannotSettle, ledger.CodeBankCannotSettle, ledger.Applied, ledger.CodeBankCannotSettle)
}

// A rejection spends no nonce, so each step of onboarding can be resent once the step before it is committed.
func TestTransactionThatDependsOnAPendingApprovalOrChoiceCanBeResent(t *testing.T) {
	c := newDepositChain(t)
	steps := [][]byte{
		c.next("bankB", &ledger.ApproveHolder{Asset: c.b, Account: address("dave")}),
		c.next("dave", &ledger.ChooseDeposit{Asset: c.b}),
		c.bobPays("dave", 10),
	}
	for i, step := range steps {
		wantCode(t, "the next step", c.check(step), ledger.Applied)
		for _, later := range steps[i+1:] {
			wantCode(t, "a later step", c.check(later), ledger.CodeRecipientNotApproved)
		}
		c.commitPending(ledger.Applied)
	}
}

func TestPendingPaymentFollowsAChoiceThatIsCommittedFirst(t *testing.T) {
	c := newDepositChain(t)
	wantCode(t, "the payment", c.check(c.bobPays("carol", 100)), ledger.Applied)
	c.block(c.next("bankA", &ledger.ApproveHolder{Asset: c.a, Account: address("carol")}), c.next("carol", &ledger.ChooseDeposit{Asset: c.a}))
	c.commitPending(ledger.Applied)
	if reserve := c.balance("bankA"); reserve != 100 {
		t.Errorf("the reserve is %d after a payment within one bank", reserve)
	}
}

// The allowances have expired by the clock, but not in block time.
func TestDelegatedOperationIsNotProposedInABlockDatedBeforeItsAllowanceExpired(t *testing.T) {
	c := newDepositChain(t)
	now, bob := time.Now().Unix(), address("bob")
	c.block(c.next("bankA", &ledger.FreezeBalance{Asset: c.a, Account: bob, Amount: ledger.NewAmount(5)}))
	for _, purpose := range []ledger.Purpose{ledger.PurposeRedeem, ledger.PurposeApprove, ledger.PurposeFreeze, ledger.PurposeUnfreeze} {
		c.block(c.next("bankA", &ledger.GrantAllowance{
			Spender: address("dave"), Purpose: purpose, Asset: c.a, Amount: ledger.NewAmount(5), AnyPayee: true, Expiry: ledger.UnixTime(now - 1),
		}))
	}
	late := [][]byte{
		c.next("dave", &ledger.Redeem{Asset: c.a, From: bob, Amount: ledger.NewAmount(1)}, "bob"),
		c.next("dave", &ledger.RevokeHolder{Asset: c.a, Account: bob}),
		c.next("dave", &ledger.FreezeHolder{Asset: c.a, Account: bob}),
		c.next("dave", &ledger.FreezeBalance{Asset: c.a, Account: bob}),
	}
	own := c.next("bankA", &ledger.ApproveHolder{Asset: c.a, Account: address("carol")})
	for _, tx := range append(late, own) {
		wantCode(t, "admission", c.check(tx), ledger.Applied)
	}
	wantTxs(t, "block dated before the expiry", c.prepare(), own)
	c.time = now
	c.commitPending(append(slices.Repeat([]ledger.Code{ledger.CodeNotIssuer}, len(late)), ledger.Applied)...)
}

// A node that lacks protocol 5 cannot decode these transactions, so they must not reach the mempool or a block.
func TestDepositOperationsAndDelegationAreRejectedBeforeTheUpgrade(t *testing.T) {
	c := newChain(t, Options{}, func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolDeposits - 1 })
	asset := c.Network().Settlement
	for op, want := range map[ledger.Operation]ledger.Code{
		&ledger.ChooseDeposit{Asset: asset}: ledger.CodeMalformed,
		&ledger.CreateDeposit{Symbol: "DEP", Name: "Deposit", ReserveAsset: asset, Member: address("bob")}: ledger.CodeMalformed,
		&ledger.RevokeAllowance{Spender: address("bob"), Purpose: ledger.PurposeFreeze, Asset: asset}:      ledger.CodeInvalidField,
	} {
		raw := c.govern("alice", 0, op)
		for _, v := range []Admission{c.check(raw), c.offer(raw)} {
			if v.Code != want || !v.NeedsUpgrade || c.accepts(c.proposal(raw)) {
				t.Errorf("%s: %+v, want %s", op.Kind(), v, want)
			}
		}
	}
}
