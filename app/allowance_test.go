package app

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// grant lets a spender pay from alice's balance until expiry.
func (c *chain) grant(nonce uint64, spender string, expiry int64) []byte {
	return c.govern("alice", nonce, &ledger.GrantAllowance{
		Spender: address(spender), Purpose: ledger.PurposePay, Asset: c.Network().Settlement,
		Amount: ledger.NewAmount(100), AnyPayee: true, Expiry: ledger.UnixTime(expiry),
	})
}

// collect returns a signed transaction in which the spender uses its allowance to take one unit from alice.
func (c *chain) collect(spender string, nonce uint64) []byte {
	return c.govern(spender, nonce, &ledger.TransferFrom{Legs: []ledger.Leg{
		{From: address("alice"), To: address(spender), Asset: c.Network().Settlement, Amount: ledger.NewAmount(1)},
	}})
}

// approve returns a signed ERC-20 approve call in which alice lets bob spend amount, given as 32 big-endian bytes.
func (c *chain) approve(nonce ledger.Nonce, amount []byte) []byte {
	net, bob := c.Network(), address("bob")
	data := slices.Concat([]byte{0x09, 0x5e, 0xa7, 0xb3}, make([]byte, 12), bob[:], amount)
	return ledgertest.EthereumRaw(net, key("alice"), ledgertest.EthereumCall(net, ledger.EnvelopeLegacy, nonce, net.Settlement, data))
}

// Before the protocol upgrade, allowance operations are rejected with the same codes as in older releases, which cannot
// decode them. After the upgrade, the same transactions are validated normally.
func TestMempoolAcceptsAllowanceOperationsOnlyAfterTheUpgrade(t *testing.T) {
	const million = ledger.MinFoundingPower
	c := newChain(t, Options{}, membersOf(million, million, million, million))
	c.pass(&ledger.ScheduleUpgradeAction{Version: ledger.ProtocolAllowances, Height: 3, Name: "v3"})
	c.block()
	cases := map[string]struct {
		raw           []byte
		before, after ledger.Code
	}{
		"grant":             {c.grant(0, "carol", genesisTime+3600), ledger.CodeMalformed, ledger.Applied},
		"approve":           {c.approve(1, append(make([]byte, 31), 5)), ledger.CodeUnsupportedCall, ledger.Applied},
		"unlimited approve": {c.approve(2, bytes.Repeat([]byte{0xff}, 32)), ledger.CodeUnsupportedCall, ledger.CodeUnlimitedAllowance},
	}
	for name, tc := range cases {
		if c.accepts(c.proposal(tc.raw)) {
			t.Errorf("%s is accepted in the block that applies the upgrade", name)
		}
		c.Prefetch([][]byte{tc.raw}) // a cached transaction must be rejected too
		for _, v := range []Admission{c.check(tc.raw), c.offer(tc.raw)} {
			if v.Code != tc.before || !v.NeedsUpgrade {
				t.Errorf("%s before the upgrade: %+v, want %s", name, v, tc.before)
			}
		}
	}
	c.block()
	for name, tc := range cases {
		if v := c.check(tc.raw); v.Code != tc.after || v.NeedsUpgrade {
			t.Errorf("%s after the upgrade: %+v, want %s", name, v, tc.after)
		}
	}
	if codes := codesOf(c.block(c.prepare()...)); !slices.Equal(codes, []ledger.Code{ledger.Applied, ledger.Applied}) {
		t.Errorf("results %v, want the grant and the approval applied", codes)
	}
}

// Bob uses an allowance to debit alice. The debit counts towards bob's mempool quota, not alice's. If alice revokes the
// allowance, the debit is still included in a block, so that bob gets a receipt for the failure.
func TestAllowanceDebitUsesTheSpendersMempoolQuota(t *testing.T) {
	c := newChain(t, Options{AccountTxs: 1}, atLatest)
	c.block(c.grant(0, "bob", genesisTime+3600))
	debit := c.collect("bob", 0)
	wantCode(t, "debit", c.check(debit), ledger.Applied)
	if _, err := c.Admit(c.collect("bob", 1)); err != ErrAccountQuota {
		t.Errorf("a second debit: %v, want the spender's quota to be exhausted", err)
	}
	if len(c.pending.shared) != 0 {
		t.Error("the debit is rechecked whenever another account changes")
	}
	revoke := c.govern("alice", 1, &ledger.RevokeAllAllowances{})
	wantCode(t, "the owner's revocation", c.check(revoke), ledger.Applied)
	if w := c.latest.Load().weights; w.of(c.Decode(revoke)) < ledger.MaxAllowances*w.leg {
		t.Error("revoking all allowances weighs less than one leg for each")
	}
	c.block(revoke)
	if codes := codesOf(c.block(c.prepare()...)); !slices.Equal(codes, []ledger.Code{ledger.CodeUnknownAllowance}) {
		t.Errorf("results %v, want the debit refused", codes)
	}
}

// Bob's allowance to spend alice's funds has expired by the wall clock, but block time lags behind, so the ledger would
// still accept his payment. The proposer must leave the payment out until block time catches up. The ledger then
// refuses it.
func TestPaymentFromAnExpiredAllowanceIsNotProposedInABlockDatedBeforeTheExpiry(t *testing.T) {
	c := newChain(t, Options{}, atLatest)
	now := time.Now().Unix()
	c.time = now - 100
	c.block(c.grant(0, "bob", now-1), c.grant(1, "carol", now+24*3600))
	late, timely := c.collect("bob", 0), c.collect("carol", 0)
	wantCode(t, "late", c.check(late), ledger.Applied)
	wantCode(t, "timely", c.check(timely), ledger.Applied)
	wantTxs(t, "block dated before the expiry", c.prepare(), timely)
	c.time = now
	if codes := codesOf(c.block(c.prepare()...)); !slices.Equal(codes, []ledger.Code{ledger.CodeUnknownAllowance, ledger.Applied}) {
		t.Errorf("results %v, want only the late debit refused", codes)
	}
}
