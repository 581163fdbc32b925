package ledger

import (
	"errors"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
)

var (
	bankAddress  = crypto.Address{0xba}
	deskAddress  = crypto.Address{0xde}
	aliceAddress = crypto.Address{0xa1}
)

// registryState returns a state with two members: bank, which is a registrar, and desk, which is not. The change
// callback edits an account that bank sponsors.
func registryState(t testing.TB, change func(*Account)) MapState {
	t.Helper()
	state := MapState{KeyParams: encodeParams(DefaultParams())}
	put := func(key []byte, write func(w *encoder)) {
		var w encoder
		write(&w)
		state[string(key)] = w.out
	}
	account := func(at crypto.Address, a Account) { put(KeyAccount(at), func(w *encoder) { writeAccount(w, &a) }) }
	member := func(at crypto.Address, m Member) { put(KeyMember(at), func(w *encoder) { writeRecord(w, &m) }) }
	member(bankAddress, Member{Name: "Bank", Status: MemberActive, Roles: RoleRegistrar})
	member(deskAddress, Member{Name: "Desk", Status: MemberActive, Roles: RoleIssuer})
	account(bankAddress, Account{Status: StatusActive, Member: bankAddress})
	account(deskAddress, Account{Status: StatusActive, Member: deskAddress})
	alice := Account{Status: StatusActive, Member: bankAddress}
	change(&alice)
	account(aliceAddress, alice)
	return state
}

func openState(t testing.TB, r Reader) *state {
	t.Helper()
	s, err := newState(fuzzNet(t), 1000, r)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func as(status AccountStatus) func(*Account) { return func(a *Account) { a.Status = status } }

// An account can be frozen by its registrar, by a governance vote, or by both. Lifting one freeze must not lift the
// other.
func TestRegistrarAndNetworkFreezesAreIndependent(t *testing.T) {
	type result struct {
		code Code
		to   AccountStatus
	}
	deed := func(code Code, to AccountStatus) result { return result{code, to} }
	actions := []func(*state) Code{
		func(s *state) Code {
			return (&FreezeAccount{aliceAddress, "r"}).apply(s, &Body{Sender: bankAddress})
		},
		func(s *state) Code {
			return (&UnfreezeAccount{aliceAddress, "r"}).apply(s, &Body{Sender: bankAddress})
		},
		func(s *state) Code { return (&FreezeAccountAction{aliceAddress, "r"}).perform(s) },
		func(s *state) Code { return (&UnfreezeAccountAction{aliceAddress, "r"}).perform(s) },
	}
	frozen := CodeAccountFrozen
	not := CodeAccountNotFrozen
	closed := CodeAccountClosed
	for from, want := range map[AccountStatus][4]result{
		StatusActive:          {deed(0, StatusFrozen), deed(not, 0), deed(0, StatusFrozenByNetwork), deed(not, 0)},
		StatusFrozen:          {deed(frozen, 0), deed(0, StatusActive), deed(0, StatusFrozenByBoth), deed(not, 0)},
		StatusFrozenByNetwork: {deed(0, StatusFrozenByBoth), deed(not, 0), deed(frozen, 0), deed(0, StatusActive)},
		StatusFrozenByBoth:    {deed(frozen, 0), deed(0, StatusFrozenByNetwork), deed(frozen, 0), deed(0, StatusFrozen)},
		StatusClosed:          {deed(closed, 0), deed(closed, 0), deed(closed, 0), deed(closed, 0)},
	} {
		for i, action := range actions {
			s := openState(t, registryState(t, as(from)))
			code := action(s)
			if code != want[i].code || s.err != nil {
				t.Errorf("%s, action %d: %s %v, want %s", from, i, code, s.err, want[i].code)
			}
			changes, events := s.changes(), s.takeEvents()
			if code != Applied {
				if len(changes)+len(events) != 0 {
					t.Errorf("%s, action %d is refused and leaves %v %v", from, i, changes, events)
				}
				continue
			}
			c := s.account(aliceAddress)
			if s.err != nil || c.value.Status != want[i].to || len(changes) != 1 {
				t.Errorf("%s, action %d: %s, want %s (%v)", from, i, c.value.Status, want[i].to, s.err)
			}
			event := Event{Type: EventAccountFrozen + EventType(i%2), Account: aliceAddress, Reference: "r"}
			if i < 2 {
				event.Other = bankAddress
			}
			if !slices.Equal(events, []Event{event}) {
				t.Errorf("%s, action %d: events %+v, want %+v", from, i, events, event)
			}
		}
	}
}

// The internal freezeByNetwork method also works on a member's admin account and on an account without a sponsoring
// member.
func TestNetworkCanFreezeAnyExistingAccount(t *testing.T) {
	s := openState(t, registryState(t, func(a *Account) { a.Member = crypto.Address{} }))
	for _, a := range []crypto.Address{aliceAddress, bankAddress} {
		if code := s.freezeByNetwork(AccountStatus.Frozen, CodeAccountFrozen, Event{Account: a}); code != Applied || s.err != nil {
			t.Errorf("%s: %s %v", a, code, s.err)
		}
		if code := s.freezeByNetwork(AccountStatus.Unfrozen, CodeAccountNotFrozen, Event{Account: a}); code != Applied || s.err != nil {
			t.Errorf("%s: %s %v", a, code, s.err)
		}
	}
	for _, a := range []Action{&FreezeAccountAction{Account: crypto.Address{9}}, &UnfreezeAccountAction{Account: crypto.Address{9}}} {
		if code := a.perform(s); code != CodeUnknownAccount || s.err != nil {
			t.Errorf("nobody: %s %v", code, s.err)
		}
	}
}

// If an operation that admits, freezes, unfreezes or closes an account fails several checks, the first failed check
// determines the result code.
func TestRegistrarOperationsReportTheFirstCheckThatFails(t *testing.T) {
	bad := func(change func(*Account)) func(*Account) {
		return func(a *Account) { a.Balances, a.Holds = 1, 1; change(a) }
	}
	nothing := func(*Account) {}
	freeze := &FreezeAccount{Account: aliceAddress}
	unfreeze := &UnfreezeAccount{Account: aliceAddress}
	end := &CloseAccount{Account: aliceAddress}
	for _, one := range []struct {
		name   string
		op     Operation
		sender crypto.Address
		change func(*Account)
		want   Code
	}{
		{"close by no member", end, aliceAddress, bad(as(StatusClosed)), CodeNotMember},
		{"close by no registrar", end, deskAddress, bad(as(StatusClosed)), CodeMissingRole},
		{"close another's", end, bankAddress, bad(func(a *Account) { a.Status, a.Member = StatusClosed, deskAddress }), CodeNotOwnAccount},
		{"close nobody's", end, bankAddress, bad(func(a *Account) { a.Member = crypto.Address{} }), CodeNotOwnAccount},
		{"close what is not there", &CloseAccount{Account: crypto.Address{9}}, bankAddress, nothing, CodeUnknownAccount},
		{"close the admin account", &CloseAccount{Account: bankAddress}, bankAddress, nothing, CodeAdminAccount},
		{"close twice", end, bankAddress, bad(as(StatusClosed)), CodeAccountClosed},
		{"close with balances and holds", end, bankAddress, bad(nothing), CodeAccountHasBalances},
		{"close with holds", end, bankAddress, func(a *Account) { a.Holds = 1 }, CodeAccountHasHolds},
		{"close", end, bankAddress, nothing, Applied},
		{"close what the network froze", end, bankAddress, as(StatusFrozenByNetwork), Applied},
		{"freeze by no member", freeze, aliceAddress, as(StatusFrozen), CodeNotMember},
		{"freeze by no registrar", freeze, deskAddress, as(StatusFrozen), CodeMissingRole},
		{"freeze another's", freeze, bankAddress, func(a *Account) { a.Status, a.Member = StatusClosed, deskAddress }, CodeNotOwnAccount},
		{"freeze what has balances", freeze, bankAddress, bad(nothing), Applied},
		{"unfreeze by no member", unfreeze, aliceAddress, nothing, CodeNotMember},
		{"unfreeze another's", unfreeze, bankAddress, func(a *Account) { a.Member = deskAddress }, CodeNotOwnAccount},
		{"unfreeze the admin account", &UnfreezeAccount{Account: bankAddress}, bankAddress, nothing, CodeAdminAccount},
		{"admit by no member", &AdmitAccount{Account: aliceAddress}, aliceAddress, nothing, CodeNotMember},
		{"admit by no registrar", &AdmitAccount{Account: aliceAddress}, deskAddress, nothing, CodeMissingRole},
		{"admit one's own again", &AdmitAccount{Account: aliceAddress}, bankAddress, nothing, CodeAccountExists},
		{"admit a closed account", &AdmitAccount{Account: aliceAddress}, bankAddress, as(StatusClosed), CodeAccountClosed},
		{"admit one without a member", &AdmitAccount{Account: aliceAddress}, bankAddress, func(a *Account) { a.Member = crypto.Address{} }, CodeAccountExists},
	} {
		s := openState(t, registryState(t, one.change))
		code := one.op.apply(s, &Body{Sender: one.sender})
		if code != one.want || s.err != nil {
			t.Errorf("%s: %s %v, want %s", one.name, code, s.err, one.want)
		}
		if code != Applied && len(s.changes())+len(s.events) != 0 {
			t.Errorf("%s: refused, and changes %v", one.name, s.changes())
		}
	}
}

// A registrar adopts another member's account by admitting it again, which changes only the account's sponsor. The
// previous sponsor must have been removed; suspension is not enough.
func TestAccountCanChangeSponsorOnlyIfItsSponsorWasRemoved(t *testing.T) {
	for status, want := range map[MemberStatus]Code{MemberActive: CodeAccountExists, MemberSuspended: CodeAccountExists, MemberRemoved: Applied} {
		state := registryState(t, func(a *Account) {
			*a = Account{Status: StatusFrozenByBoth, Member: deskAddress, Window: Window{Next: 4}, Balances: 2, Holds: 1}
		})
		var w encoder
		writeRecord(&w, &Member{Name: "Desk", Status: status, Roles: RoleIssuer})
		state[string(KeyMember(deskAddress))] = w.out
		s := openState(t, state)
		code := (&AdmitAccount{aliceAddress}).apply(s, &Body{Sender: bankAddress})
		a := s.account(aliceAddress).value
		if code != want || s.err != nil {
			t.Errorf("%s: %s %v, want %s", status, code, s.err, want)
		}
		if (a.Member == bankAddress) != (want == Applied) || a.Status != StatusFrozenByBoth ||
			a.Window.Next != 4 || a.Balances != 2 || a.Holds != 1 || s.created != 0 {
			t.Errorf("%s: became %+v", status, a)
		}
	}
}

// A failed state read returns an error, not a result code.
func TestRegistrarOperationsReturnAnErrorIfAStateReadFails(t *testing.T) {
	records := registryState(t, func(a *Account) { a.Member = deskAddress })
	operations := []Operation{
		&AdmitAccount{aliceAddress},
		&AdmitAccount{crypto.Address{9}},
		&FreezeAccount{Account: aliceAddress},
		&UnfreezeAccount{Account: aliceAddress},
		&CloseAccount{aliceAddress},
	}
	for _, key := range []string{prefixMember, prefixAccount, prefixAsset, string(KeyMember(deskAddress))} {
		for i, op := range operations {
			s := openState(t, failing{records, key})
			reads := key == prefixMember || key == prefixAccount || key == prefixAsset && i == 1 || key == string(KeyMember(deskAddress)) && i == 0
			if op.apply(s, &Body{Sender: bankAddress}); errors.Is(s.err, errDisk) != reads {
				t.Errorf("operation %d without %q: %v", i, key, s.err)
			}
		}
	}
	for _, do := range []func(*state){
		func(s *state) { (&FreezeAccountAction{aliceAddress, ""}).perform(s) },
		func(s *state) { (&UnfreezeAccountAction{aliceAddress, ""}).perform(s) },
		func(s *state) { (&SetKeys{}).apply(s, &Body{Sender: aliceAddress}) },
	} {
		s := openState(t, failing{records, prefixAccount})
		if do(s); !errors.Is(s.err, errDisk) {
			t.Error(s.err)
		}
	}
}

func TestListsOfKeysAndNodesInEventsMustBeInCanonicalForm(t *testing.T) {
	const a, b = "0x00000000000000000000000000000000000000aa", "0x00000000000000000000000000000000000000ab"
	many := ""
	for i := range MaxAuthorityKeys + 1 {
		many += "," + keysText([]Key{{crypto.Address{byte(i + 1)}, 1}})
	}
	for text, want := range map[string]bool{
		"": true, a + "=1": true, a + "=4294967295": true, a + "=1," + b + "=2": true, many[1 : len(many)-len(many)/17]: true,
		a: false, a + "=": false, a + "=0": false, a + "=01": false, a + "=+1": false, a + "=4294967296": false, b + "=1," + a + "=1": false,
		a + "=1," + a + "=1": false, a + "=1,": false, "," + a + "=1": false, a[:40] + "=1": false, "0X" + a[2:] + "=1": false,
		"0x00000000000000000000000000000000000000AA=1": false, "0x0000000000000000000000000000000000000000=1": false,
		a + "=1=1": false, " " + a + "=1": false, many[1:]: false,
	} {
		keys, ok := ParseKeys(text)
		if ok != want || ok && keysText(keys) != text {
			t.Errorf("%q: %v %v", text, keys, ok)
		}
	}
	const n, m = "00000000000000000000000000000000000000aa", "00000000000000000000000000000000000000ab"
	for text, want := range map[string]bool{
		"": true, n: true, n + "," + m: true,
		m + "," + n: false, n + "," + n: false, n + ",": false, "," + n: false, n[1:]: false, "0x" + n: false,
		"00000000000000000000000000000000000000AA": false,
	} {
		nodes, ok := ParseNodes(text)
		if ok != want || ok && nodesText(nodes) != text {
			t.Errorf("%q: %v %v", text, nodes, ok)
		}
	}
	key := ConsensusKey{0xab}.String()
	for text, want := range map[string]bool{
		"": true, key: true,
		key[2:]: false, key[:64]: false, "0x" + "AB" + key[4:]: false, ConsensusKey{}.String(): false,
	} {
		if validConsensusKeyText(text) != want {
			t.Errorf("%q is judged otherwise", text)
		}
	}
}
