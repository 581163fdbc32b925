package ledgertest

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// hostileKeys lists what each key can do to other accounts on its own; transition.effects explains the words. Anything
// else is a fault. For example, no key can change another bank's backing, and a customer cannot defeat a committed hold.
var hostileKeys = []struct {
	name string
	may  []string
}{
	{"alice", nil}, // mostly a payer
	{"bob", nil},   // mostly a payee
	{"arbiter", []string{"capture", "release"}},
	{"bankA", issuerPowers("DEPA")},
	{"bankB", issuerPowers("DEPB")},
	{"pay key", []string{"debit RES", "unback DEPA"}},
	{"issue key", []string{"unback DEPA"}},
	{"redeem key", nil},
	{"approve key", []string{"approve DEPA", "revoke DEPA"}},
	{"freeze key", []string{"freeze DEPA"}},
	{"unfreeze key", []string{"unfreeze DEPA"}},
	{"admit key", []string{"admit"}},
	{"m1", []string{"admit", "stop an account of m1"}},
	{"issuer", []string{ // of the reserve asset
		"debit RES", "approve RES", "revoke RES", "freeze RES", "unfreeze RES", "stop RES", "stop GOLD", "release",
		"unback DEPA", "unback DEPB", "unback DEPC", "starve DEPA", "starve DEPB", "starve DEPC",
	}},
}

// attempts lists the refusals that a key's histories must reach, because random operations rarely try them.
var attempts = map[string][]string{
	"pay key":    {"transferFrom: bankCannotSettle"},
	"redeem key": {"redeem: unauthorized"},
	"freeze key": {"unfreezeHolder: notIssuer", "freezeBalance: notIssuer"},
	"m1":         {"closeAccount: depositIssuer"},
}

func issuerPowers(symbol string) []string {
	powers := []string{"release"}
	for _, verb := range []string{"debit", "approve", "revoke", "freeze", "unfreeze", "stop", "unback", "starve"} {
		powers = append(powers, verb+" "+symbol)
	}
	return powers
}

// Each key in turn sends random operations between the routine work of the honest accounts. Every transaction must
// keep the invariants of deposit assets. The key must achieve all of its listed powers, which shows that the histories
// reach them, and nothing else.
func TestOneHostileKeyCannotExceedItsPowersOrBreakTheDepositInvariants(t *testing.T) {
	for i, key := range hostileKeys {
		t.Run(key.name, func(t *testing.T) {
			seen := map[string]int{}
			missing := slices.Concat(key.may, attempts[key.name], []string{
				"paidOut", "holdPaidOut", "holdCommitted", "depositChosen", "bankCannotSettle", "expired", "as in protocol 4", "applied by the key",
			})
			for history := uint64(0); history < 3 || len(missing) > 0; history++ {
				if history == maxHostileHistories {
					t.Fatalf("no history reached %q", missing)
				}
				seed := uint64(i)<<32 + history
				t.Logf("seed %d", seed)
				playHostile(t, seed, key.name, key.may, seen)
				missing = slices.DeleteFunc(missing, func(outcome string) bool { return seen[outcome] > 0 })
			}
		})
	}
}

const maxHostileHistories = 60

func playHostile(t *testing.T, seed uint64, hostile string, may []string, seen map[string]int) {
	p, _ := newDepositPlay(t, seed, ledger.ProtocolDeposits)
	p.found()
	view := viewOf(t, p.State)
	for n := range 120 {
		if n%25 == 24 {
			view = p.wait(view, seen)
		}
		sent, willing := p.routine(), everyone
		attacks := n%2 == 1
		if attacks {
			sent, willing = p.attack(hostile), func(string) bool { return false }
		}
		_, tx := p.sign(sent, willing)
		if tx == nil {
			continue
		}
		s := p.step(view, tx, seen)
		view = s.after
		seen[s.result.Code.String()]++
		for _, e := range s.result.Events {
			seen[e.Type.Name()]++
		}
		if attacks {
			seen[fmt.Sprint(tx.Op.Kind(), ": ", s.result.Code)]++
		}
		if !attacks || s.result.Code != ledger.Applied {
			continue
		}
		seen["applied by the key"]++
		for _, effect := range s.effects(p.names) {
			if seen[effect]++; !slices.Contains(may, effect) {
				s.fail("%s achieved %q", hostile, effect)
			}
		}
	}
}

// found creates the banks in one block.
func (p *depositPlay) found() {
	var txs []*ledger.Tx
	for _, s := range p.founding() {
		_, tx := p.sign(s, everyone)
		txs = append(txs, tx)
	}
	result := p.run(p.State, txs...)
	if codes := slices.Compact(Codes(result)); !slices.Equal(codes, []ledger.Code{ledger.Applied}) {
		p.t.Fatalf("the banks were founded with the codes %v", codes)
	}
	p.State.Write(result.Changes)
}

// wait lets some holds expire.
func (p *depositPlay) wait(before *stateView, seen map[string]int) *stateView {
	p.Time += 15
	p.State.Write(p.run(p.State).Changes)
	s := transition{t: p.t, tx: &ledger.Tx{Body: ledger.Body{Op: &ledger.ReleaseHold{}}}, before: before, after: viewOf(p.t, p.State)}
	s.checkDepositInvariants()
	seen["expired"] += len(before.committed) - len(s.after.committed)
	return s.after
}

// attack generates an operation for a hostile key. It prefers operations that are meant for that key.
func (p *depositPlay) attack(hostile string) Sent {
	p.focus = hostile
	defer func() { p.focus = "" }()
	if p.oneIn(4) {
		return Sent{hostile, p.payment(Address(hostile)).Op}
	}
	generate := among(p, p.anything, p.anything, p.control, p.delegated, p.registry)
	s := generate()
	for tries := among(p, 0, 12, 12); tries > 0 && s.By != hostile; tries-- {
		s = generate()
	}
	return Sent{hostile, s.Op}
}

// effects names what the sender of an applied transaction did to others:
//
//	debit X            took units of X from another account, except by a capture or as the reserves of a conversion
//	unback X           raised a bank's supply minus its reserve, except by a capture of the bank's own hold
//	starve X           left more of a bank's commitment uncovered
//	capture, release   captured or released a hold, except as its payee, which may capture only if there is no arbiter
//	approve X, …       changed a holder record of X
//	stop X             paused or retired X
//	admit              created an account, or became its sponsor
//	stop an account    froze or closed an account
//
// The remaining effects are never permitted.
func (s *transition) effects(names map[crypto.Address]string) []string {
	found := map[string]bool{}
	note := func(happened bool, effect ...any) {
		if happened {
			found[fmt.Sprint(effect...)] = true
		}
	}
	s.noteFunds(note)
	s.noteHolds(note)
	s.noteControls(note)
	for address, is := range s.after.accounts {
		was, existed := s.before.accounts[address]
		d, issues := s.after.deposits[address]
		note(is.Member != was.Member, "admit")
		note(existed && is.Status > was.Status, "stop an account of ", names[is.Member])
		note(is.Status == ledger.StatusClosed && issues && s.after.supply(d.Asset) > 0, "strand deposits")
		note(address != s.tx.Sender && !reflect.DeepEqual(is.Authority, was.Authority), "change keys")
	}
	note(len(s.after.deposits) != len(s.before.deposits), "found a bank")
	return slices.Sorted(maps.Keys(found))
}

type noteFunc func(happened bool, effect ...any)

func (s *transition) noteFunds(note noteFunc) {
	settled := map[pair]int64{} // the losses that captures and conversions explain
	for id, h := range s.before.holds {
		if s.tx.Op.Kind() != ledger.KindReleaseHold {
			settled[pair{h.From, h.Asset}] += small(h.Amount) - small(s.after.holds[id].Amount)
		}
	}
	for issuer, d := range s.before.deposits {
		symbol, reserve := s.before.assets[d.Asset].Symbol, pair{issuer, d.ReserveAsset}
		note(s.after.unbacked(issuer)-s.before.unbacked(issuer) > settled[reserve], "unback ", symbol)
		settled[reserve] += max(0, s.before.supply(d.Asset)-s.after.supply(d.Asset))
		note(s.after.shortfall(issuer) > s.before.shortfall(issuer), "starve ", symbol)
	}
	for id := range s.before.balances {
		note(id[0] != s.tx.Sender && s.before.total(id)-s.after.total(id) > settled[id], "debit ", s.before.assets[id[1]].Symbol)
	}
}

func (s *transition) noteHolds(note noteFunc) {
	for id, h := range s.before.holds {
		if s.after.holds[id].Amount == h.Amount {
			continue
		}
		if s.tx.Op.Kind() == ledger.KindReleaseHold {
			note(h.To != s.tx.Sender, "release")
		} else {
			note(h.To != s.tx.Sender || !h.Arbiter.IsZero(), "capture")
		}
	}
}

func (s *transition) noteControls(note noteFunc) {
	for _, holders := range []map[pair]ledger.Holder{s.before.holders, s.after.holders} {
		for id := range holders {
			was, is, symbol := s.before.holders[id], s.after.holders[id], s.before.assets[id[0]].Symbol
			note(is.Approved && !was.Approved, "approve ", symbol)
			note(was.Approved && !is.Approved, "revoke ", symbol)
			note(is.Frozen && !was.Frozen || is.FrozenAmount.Cmp(was.FrozenAmount) > 0, "freeze ", symbol)
			note(was.Frozen && !is.Frozen || is.FrozenAmount.Cmp(was.FrozenAmount) < 0, "unfreeze ", symbol)
		}
	}
	for address, was := range s.before.assets {
		is := s.after.assets[address]
		note(is.Status > was.Status, "stop ", was.Symbol)
		note(is.Issuer != was.Issuer, "hand over ", was.Symbol)
	}
}
