//go:build long

package network

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// lost is the index of the member that loses its admin key. It and member 0 run the two validators. Members 2 and 3
	// only vote on proposals, because a recovery needs three votes from other members.
	lost = 1

	recoveryDelay = ledger.RecoveryDelay * time.Second
	// clockStep is the largest clock jump that the ledger does not treat as a chain halt. It leaves a margin for the
	// real time that passes until the next block.
	clockStep = ledger.RecoveryHaltTime*time.Second - 2*stallTimeout
	// checkMargin is how late a key recovery may take effect. It allows for the ledger's check
	// interval and for a restart.
	checkMargin = ledger.RecoveryCheckInterval*time.Second + 2*stallTimeout
)

// recoveryDrill is a network whose members follow docs/recover/admin-keys.md.
type recoveryDrill struct {
	*Network
	book    *runbook
	clock   *sharedClock
	admin   crypto.Address // the admin account of the member that loses its key
	keys    []string       // the directory with each member's original admin key
	newKeys string         // the directory with the new keys
	nonce   ledger.Nonce   // the nonce of the next payment that is sent to trigger a block
}

// The test runs every command of docs/recover/admin-keys.md, on validators whose clocks advance by weeks.
func TestAdminRecoveryRunbookReplacesALostAdminKey(t *testing.T) {
	t.Parallel()
	d := newRecoveryDrill(t)
	d.grantAllowance()
	oldKeys, holdings := d.authority(), d.holdings()
	newKeys := d.generateKeys()

	d.startRecovery(newKeys)
	d.book.run(d.keys[lost], "Cancelling a recovery", 0).wants(0, "was cancelled by the member")
	d.wantState("after the cancellation", false, oldKeys)

	d.startRecovery(newKeys)
	d.book.setProposal(d.book.run(d.keys[0], "Withdrawing a wrong recovery", 0))
	d.vote().wants(0, "was cancelled, because the member was suspended")
	d.wantState("after the withdrawal", false, oldKeys)

	d.runThroughDelay(d.startRecovery(newKeys), oldKeys)
	d.wantState("after seven days of blocks", false, newKeys)

	if got := d.holdings(); got != holdings {
		t.Errorf("before the recovery, the member had\n%s\nbut now it has\n%s", holdings, got)
	}
	if left := d.allowances(); len(left) != 0 {
		t.Errorf("the recovery did not revoke the allowances %+v", left)
	}
	d.useKeys()
	d.book.wantAllRun()
	d.SameChain(0, lost)
}

func newRecoveryDrill(t *testing.T) *recoveryDrill {
	d := &recoveryDrill{clock: newSharedClock(t), admin: ledgertest.Address(fmt.Sprint("validator", lost))}
	program := []string{buildWrongClock(t), "start"}
	d.Network = New(t, 4, Options{
		Program: map[int][]string{0: program, 1: program, 2: program, 3: program},
		Power:   func(i int) uint64 { return []uint64{1, 1, 0, 0}[i] * card.DefaultPower },
		Genesis: func(g *ledger.Genesis) {
			g.Protocol = ledger.ProtocolAllowances
			g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: "BOND", Name: "Bond", Issuer: d.admin})
			g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: ledgertest.Address("customer"), Member: d.admin})
			g.Balances = append(g.Balances, ledger.GenesisBalance{Account: d.admin, Symbol: Settlement, Amount: ledger.NewAmount(funds)})
		},
	})
	d.Connect(0, lost)
	d.Connect(lost, 0)
	d.Start(0, d.clock.variable())
	d.Start(lost, d.clock.variable())
	for _, i := range d.All() {
		d.keys = append(d.keys, d.keysOf(i))
	}
	d.newKeys = t.TempDir() + "/keys"
	d.book = readRunbook(t, "../../docs/recover/admin-keys.md", program[0], strings.NewReplacer("/srv/tally", string(d.Home(lost))))
	d.book.env = append(d.book.env, d.clock.variable(), "TALLY_RPC=http://"+d.validators[0].rpc, "ADMIN="+d.admin.String())
	d.WaitCaughtUp(0, lost)
	return d
}

// generateKeys generates three new admin keys, and returns them as the 2-of-3 key set that the runbook proposes.
func (d *recoveryDrill) generateKeys() ledger.Authority {
	authority := ledger.Authority{Threshold: 2}
	for i := range 3 {
		text := d.book.run(d.newKeys, "1. Generate new keys", 0).find(regexp.MustCompile(`address +(0x\w+)`))
		address, err := crypto.ParseAddress(text)
		if err != nil {
			d.t.Fatal(err)
		}
		authority.Keys = append(authority.Keys, ledger.Key{Address: address, Weight: 1})
		d.book.env = append(d.book.env, fmt.Sprintf("KEY_%d=%s", i+1, address))
	}
	slices.SortFunc(authority.Keys, func(a, b ledger.Key) int { return a.Address.Compare(b.Address) })
	return authority
}

// startRecovery verifies, proposes and approves a recovery, and returns the block time at which it started.
func (d *recoveryDrill) startRecovery(keys ledger.Authority) time.Time {
	d.t.Helper()
	d.book.run(d.keys[0], "2. Verify the request", 0).wants(0, "status         active")
	d.book.setProposal(d.book.run(d.keys[0], "3. Propose the recovery", 0))
	d.vote().wants(0, "passed, and started the recovery")
	r := d.member().Recovery
	if r == nil || r.Threshold != keys.Threshold || !slices.Equal(r.Keys, keys.Keys) {
		d.t.Fatalf("the pending recovery is %+v, want the keys %+v", r, keys)
	}
	return time.Unix(int64(r.Started), 0)
}

// vote has members 2 and 3 vote for member 0's proposal, and returns the output of the deciding vote.
func (d *recoveryDrill) vote() output {
	d.t.Helper()
	d.book.run(d.keys[2], "4. Vote", 0).wants(0, "1 more yes vote is needed")
	return d.book.run(d.keys[3], "4. Vote", 0)
}

// runThroughDelay simulates the seven-day recovery delay, with a ten-day chain halt in the middle. The halt must not
// count towards the delay, and the old keys must stay in place until the delay ends.
func (d *recoveryDrill) runThroughDelay(started time.Time, oldKeys ledger.Authority) {
	d.watch(started.Add(recoveryDelay))
	d.runUntil(started.Add(recoveryDelay / 2))
	const halt = 10 * 24 * time.Hour
	d.haltFor(halt)
	d.wantState("after the halt", true, oldKeys)
	due := started.Add(recoveryDelay + halt)
	effect := time.Unix(int64(d.member().Recovery.Effect), 0)
	if effect.Before(due) || effect.After(due.Add(checkMargin)) {
		d.t.Fatalf("after the halt, the keys change at %s, want shortly after %s", effect, due)
	}
	d.runUntil(due.Add(-2 * stallTimeout))
	d.wantState("just before seven days of blocks", true, oldKeys)
	d.watch(effect)
	d.runUntil(effect)
}

// watch checks that the runbook's commands show the pending admin key recovery, and the allowance that it will revoke.
func (d *recoveryDrill) watch(effect time.Time) {
	d.t.Helper()
	const doctorFindings = 10 // the exit code of `tally doctor` when it finds problems
	d.WaitHeight(lost, d.Height())
	report := d.book.run(d.keys[lost], "5. Watch the recovery", 0)
	report.wants(doctorFindings, "keys change at "+describe.UTC(uint64(effect.Unix())))
	report.wants(doctorFindings, "replaces its keys at "+effect.UTC().Format(time.RFC3339))
	report.wants(doctorFindings, "this is your member")
	d.book.run(d.keys[lost], "5. Watch the recovery", 1).wants(0, address(0).String())
}

// useKeys checks that the old admin key is rejected, and that the new keys can create a proposal, issue an asset and
// freeze a customer's account.
func (d *recoveryDrill) useKeys() {
	d.t.Helper()
	const step, rejected = "6. Use the new keys", 7
	d.book.shell(d.keys[lost], `tally proposal create --resolution old --from "$ADMIN" --build old.json; tally tx sign old.json`).wants(0, "")
	d.book.shell(d.keys[lost], "tally tx send old.json").wants(rejected, ledger.CodeUnauthorized.Info().Meaning)

	d.book.run(d.newKeys, step, 0).wants(0, "threshold   2")
	d.book.setProposal(d.book.run(d.newKeys, step, 1))
	d.book.run(d.newKeys, step, 2).wants(0, "applied  withdrawProposal")
	signed := ` --from "$ADMIN" --also-sign "$KEY_1,$KEY_3"`
	customer := ledgertest.Address("customer").String()
	d.book.shell(d.newKeys, "tally asset issue --asset BOND --amount 5 --to "+customer+signed).wants(0, "applied  issue")
	d.book.shell(d.newKeys, "tally account freeze "+customer+signed).wants(0, "applied  freezeAccount")
}

// runUntil advances the clocks to the given time in steps, and waits for a block after each step.
func (d *recoveryDrill) runUntil(end time.Time) {
	d.t.Helper()
	// Compute each step from the previous target time, not from the current time. Otherwise, a slow block could widen
	// the gap between block times until the ledger treats it as a chain halt.
	for at := d.clock.now(); at.Before(end); {
		at = at.Add(min(clockStep, end.Sub(at)))
		d.clock.advanceTo(at)
		d.waitBlockTime(at, &d.nonce)
	}
}

// haltFor stops one of the two validators, which halts the chain, and restarts it after the clocks have advanced.
func (d *recoveryDrill) haltFor(length time.Duration) {
	d.t.Helper()
	d.Stop(lost)
	end := d.clock.now().Add(length)
	d.clock.advanceTo(end)
	d.Start(lost, d.clock.variable())
	d.waitBlockTime(end, &d.nonce)
	d.WaitCaughtUp(0, lost)
}

// grantAllowance grants test account 0 a one-year allowance to spend from the admin account.
func (d *recoveryDrill) grantAllowance() {
	d.t.Helper()
	d.book.shell(d.keys[lost], "tally allowance grant --spender "+address(0).String()+" --asset "+Settlement+
		" --amount 1 --any-payee --expires-in 365d").wants(0, "applied")
	if granted := d.allowances(); len(granted) != 1 {
		d.t.Fatalf("the admin account has granted %+v, want one allowance", granted)
	}
}

func (d *recoveryDrill) wantState(when string, pending bool, keys ledger.Authority) {
	d.t.Helper()
	m := d.member()
	if m.Status != "active" || m.Power != card.DefaultPower || (m.Recovery != nil) != pending {
		d.t.Fatalf("%s, the member is %+v; want it active, with its power, and pending recovery: %t", when, m, pending)
	}
	if got := d.authority(); !reflect.DeepEqual(got, keys) {
		d.t.Fatalf("%s, the admin account has the keys %+v, want %+v", when, got, keys)
	}
}

func (d *recoveryDrill) member() (m wire.Member) {
	d.Read(0, &m, Ask("ledger_getMember", d.admin))
	return m
}

func (d *recoveryDrill) authority() ledger.Authority {
	var a wire.Authority
	d.Read(0, &a, Ask("ledger_getAuthority", d.admin))
	return ledger.Authority{Keys: a.Keys, Threshold: a.Threshold}
}

func (d *recoveryDrill) allowances() []wire.Allowance {
	var page wire.AllowancePage
	d.Read(0, &page, Ask("ledger_listAllowances", wire.AllowanceFilter{Owner: &d.admin}))
	return page.Items
}

// holdings describes what a recovery must not change: the membership, balances, asset and customer.
func (d *recoveryDrill) holdings() string {
	var account struct{ Balances json.RawMessage }
	d.Read(0, &account, Ask("ledger_getAccount", d.admin))
	return fmt.Sprintf("%s\n%s", account.Balances, d.Answers(0, Ask("ledger_getMember", d.admin), Ask("ledger_getSponsored", d.admin),
		Ask("ledger_getAsset", "BOND"), Ask("ledger_getAccount", ledgertest.Address("customer"))))
}
