package ledgertest

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// depositBanks describes the banks of the randomised tests. Their reserve asset is RES, which has every control.
var depositBanks = []struct {
	member, issuer, symbol string
	customers              []string
}{
	{"m0", "bankA", "DEPA", []string{"alice", "carol", "pay key", "issue key", "redeem key", "approve key", "freeze key", "unfreeze key"}},
	{"m1", "bankB", "DEPB", []string{"bob", "erin"}},
	{"m2", "bankC", "DEPC", []string{"frank"}},
}

var (
	depositors = []string{"alice", "bob", "carol", "erin", "frank"}
	// Member m3 lacks the issuer role. "idle" has no balance, and "recruit" has no account at first.
	depositCast = slices.Concat(depositBanks[0].customers, []string{
		"bob", "erin", "frank", "admit key", "arbiter", "idle", "recruit", "issuer", "bankA", "bankB", "bankC", "m0", "m1", "m2", "m3",
	})
)

// depositPlay generates random operations on a network with three banks. It reads the chain's state, so that most
// operations name an existing hold or asset, and an amount near a limit.
type depositPlay struct {
	*Chain
	t      *testing.T
	random *rand.Rand
	nonces map[string]ledger.Nonce
	names  map[crypto.Address]string
	focus  string // if set, an account that operations often name
}

func newDepositPlay(t *testing.T, seed, protocol uint64) (*depositPlay, *ledger.Genesis) {
	g := CouncilGenesis(ledger.MinFoundingPower, 0, 0, 0)
	g.Protocol, g.Members[3].Roles = protocol, []string{"registrar"}
	g.Accounts[0].Member = Address("m0") // "issuer"
	g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: "RES", Name: "Reserves", Issuer: Address("issuer"), Flags: freezable + clawback + restricted})
	open := func(name, member string) {
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: Address(name), Member: Address(member)})
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: Address(name), Symbol: "GOLD", Amount: ledger.NewAmount(500)})
	}
	open("arbiter", "m3")
	g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: Address("idle"), Member: Address("m1")})
	open("admit key", "m0")
	for _, bank := range depositBanks {
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: Address(bank.issuer), Member: Address(bank.member)})
		g.Holders = append(g.Holders, ledger.GenesisHolder{Account: Address(bank.issuer), Symbol: "RES"})
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: Address(bank.issuer), Symbol: "RES", Amount: ledger.NewAmount(300)})
		for _, name := range bank.customers {
			open(name, bank.member)
		}
	}
	p := &depositPlay{Chain: NewChain(t, g), t: t, random: rand.New(rand.NewPCG(seed, 5)), nonces: map[string]ledger.Nonce{}, names: map[crypto.Address]string{}}
	for _, name := range depositCast {
		p.names[Address(name)] = name
	}
	return p, g
}

// founding returns the operations that create the banks, and give each customer 1,000 units, of which 40 are frozen.
// Each bank gets a committed hold, and each online key of bankA its allowance.
func (p *depositPlay) founding() (sent []Sent) {
	var assets []crypto.Address
	for _, bank := range depositBanks {
		asset := p.Net.AssetAddress(Address(bank.issuer), p.nonces[bank.issuer])
		assets = append(assets, asset)
		sent = append(sent, Sent{bank.issuer, &ledger.CreateDeposit{Symbol: bank.symbol, Name: "Deposit", ReserveAsset: p.Asset("RES"), Member: Address(bank.member)}})
		for _, name := range bank.customers {
			sent = append(sent,
				Sent{bank.issuer, &ledger.ApproveHolder{Asset: asset, Account: Address(name)}},
				Sent{name, &ledger.ChooseDeposit{Asset: asset}},
				Sent{bank.issuer, &ledger.Issue{Asset: asset, To: Address(name), Amount: ledger.NewAmount(1000)}},
				Sent{bank.issuer, &ledger.FreezeBalance{Asset: asset, Account: Address(name), Amount: ledger.NewAmount(40)}})
		}
	}
	for i, bank := range depositBanks {
		payer, payee := bank.customers[0], depositBanks[(i+1)%len(depositBanks)].customers[0]
		sent = append(sent, Sent{payer, &ledger.CreateHold{
			From: Address(payer), To: Address(payee), Asset: assets[i], Amount: ledger.NewAmount(150), Expiry: p.Time + 60,
		}})
	}
	sent = append(sent, Sent{"bankC", &ledger.Settle{Holds: []ledger.Hold{
		{From: Address("bankC"), To: Address("bankB"), Asset: p.Asset("RES"), Amount: ledger.NewAmount(20), Expiry: p.Time + 60},
	}}})
	unbacked := p.Net.AssetAddress(Address("idle"), p.nonces["idle"]) // only its supply keeps its issuer from being closed
	sent = append(sent,
		Sent{"idle", &ledger.CreateDeposit{Symbol: "IDLE", Name: "Deposit", ReserveAsset: p.Asset("GOLD"), Member: Address("m1")}},
		Sent{"idle", &ledger.ApproveHolder{Asset: unbacked, Account: Address("erin")}},
		Sent{"idle", &ledger.Issue{Asset: unbacked, To: Address("erin"), Amount: ledger.NewAmount(5)}})
	return append(sent, p.grants(assets[0])...)
}

// grants returns the allowances of bankA's online keys. The `pay` key can spend the reserve.
func (p *depositPlay) grants(deposit crypto.Address) (sent []Sent) {
	for _, purpose := range ledger.Purposes() {
		owner, asset := "bankA", deposit
		switch purpose {
		case ledger.PurposePay:
			asset = p.Asset("RES")
		case ledger.PurposeAdmit:
			owner, asset = "m0", crypto.Address{}
		}
		sent = append(sent, Sent{owner, &ledger.GrantAllowance{
			Spender: Address(string(purpose) + " key"), Purpose: purpose, Asset: asset, Amount: ledger.NewAmount(5000), AnyPayee: true, Expiry: p.Time + 100*day,
		}})
	}
	return sent
}

func among[T any](p *depositPlay, from ...T) T { return from[p.random.IntN(len(from))] }

func (p *depositPlay) oneIn(n int) bool { return p.random.IntN(n) == 0 }

func (p *depositPlay) account() crypto.Address {
	switch {
	case p.focus != "" && p.oneIn(4):
		return Address(p.focus)
	case p.oneIn(6):
		return Address(among(p, "bankA", "bankB", "bankC", "recruit"))
	case p.oneIn(8):
		return Address(among(p, depositCast...))
	}
	return Address(among(p, depositors...))
}

func (p *depositPlay) amount() ledger.Amount {
	return ledger.NewAmount(1 + p.random.Uint64N(among[uint64](p, 20, 100, 100, 400, 1200)))
}

// asset picks an asset, and returns it with its issuer's name. A symbol that does not exist stands for RES.
func (p *depositPlay) asset(symbols ...string) (crypto.Address, string) {
	address := p.Asset(among(p, symbols...))
	if address.IsZero() {
		address = p.Asset("RES")
	}
	value, _ := p.State.Get(ledger.KeyAsset(address))
	return address, p.names[decoded(p.t, ledger.DecodeAsset, value).Issuer]
}

func (p *depositPlay) anyAsset() (crypto.Address, string) {
	return p.asset("DEPA", "DEPA", "DEPA", "DEPB", "DEPB", "DEPC", "RES", "RES", "GOLD", "NEW")
}

func decoded[T any](t testing.TB, decode func([]byte) (T, error), value []byte) T {
	t.Helper()
	v, err := decode(value)
	if err != nil {
		t.Fatal(err)
	}
	return v
}

// leg generates a payment, usually in an asset that the payer has.
func (p *depositPlay) leg(from crypto.Address) ledger.Leg {
	l := ledger.Leg{From: from, To: p.account()}
	l.Asset, _ = p.anyAsset()
	for range 4 {
		if value, _ := p.State.Get(ledger.KeyBalance(from, l.Asset)); value == nil {
			l.Asset, _ = p.anyAsset()
		}
	}
	l.Amount = p.amountOf(from, l.Asset)
	return l
}

// amountOf is like amount, but sometimes returns the account's whole available balance.
func (p *depositPlay) amountOf(account, asset crypto.Address) ledger.Amount {
	value, _ := p.State.Get(ledger.KeyBalance(account, asset))
	if all := decoded(p.t, ledger.DecodeBalance, value).Available; !all.IsZero() && all.Cmp(ledger.NewAmount(700)) < 0 && p.oneIn(3) {
		return all
	}
	return p.amount()
}

func (p *depositPlay) newHold(from crypto.Address) ledger.Hold {
	l := p.leg(from)
	h := ledger.Hold{From: from, To: l.To, Asset: l.Asset, Amount: l.Amount, Expiry: p.Time + among[ledger.UnixTime](p, 10, 60, 60)}
	if arbiter := Address("arbiter"); p.oneIn(2) && h.From != arbiter && h.To != arbiter {
		h.Arbiter = arbiter
	}
	return h
}

// capture generates a capture of an open hold by the account that is entitled to it.
func (p *depositPlay) capture() ledger.Capture {
	holds := p.State.Under("hold/")
	if len(holds) == 0 {
		return ledger.Capture{Hold: Address("no hold"), By: Address("arbiter"), Amount: p.amount()}
	}
	e := among(p, holds...)
	h := decoded(p.t, ledger.DecodeHold, e.Value)
	c := ledger.Capture{Hold: crypto.Address([]byte(e.Key)), By: h.Arbiter, Amount: among(p, h.Amount, p.amount(), ledger.NewAmount(7))}
	if c.By.IsZero() {
		c.By = h.To
	}
	return c
}

// payment generates an operation that pays, or that creates or ends a hold.
func (p *depositPlay) payment(from crypto.Address) Sent {
	by, c, h, l := p.names[from], p.capture(), p.newHold(from), p.leg(from)
	again := l
	again.To = p.account()
	return among(p,
		Sent{by, &ledger.Transfer{Legs: []ledger.Leg{l}}},
		Sent{by, &ledger.Transfer{Legs: []ledger.Leg{l}}},
		Sent{by, &ledger.Transfer{Legs: []ledger.Leg{l, again}}},
		Sent{by, (*ledger.CreateHold)(&h)},
		Sent{by, (*ledger.CreateHold)(&h)},
		Sent{by, (*ledger.CreateHold)(&h)},
		Sent{p.names[c.By], &ledger.CaptureHold{Hold: c.Hold, Amount: c.Amount}},
		Sent{p.names[c.By], &ledger.CaptureHold{Hold: c.Hold, Amount: c.Amount}},
		Sent{p.names[c.By], &ledger.ReleaseHold{Hold: c.Hold}},
		Sent{by, &ledger.Settle{Captures: []ledger.Capture{c}, Legs: []ledger.Leg{l}}},
		Sent{by, &ledger.Settle{Legs: []ledger.Leg{l}, Holds: []ledger.Hold{h}}})
}

// routine generates honest work: mostly customers' payments and choices, and operations that lift controls. It gives
// nobody a new right over another account.
func (p *depositPlay) routine() Sent {
	customer := Address(among(p, depositors...))
	if p.oneIn(16) {
		return p.payment(Address(among(p, "bankB", "bankC")))
	}
	if !p.oneIn(3) {
		return p.payment(customer)
	}
	asset, issuer := p.anyAsset()
	reserve, central := p.asset("RES")
	holder := p.account()
	if asset == reserve {
		holder = Address(among(p, "bankA", "bankB", "bankC"))
	}
	return among(p,
		Sent{p.names[customer], &ledger.ChooseDeposit{Asset: asset}},
		Sent{p.names[customer], &ledger.ChooseDeposit{Asset: asset}},
		Sent{issuer, &ledger.ApproveHolder{Asset: asset, Account: holder}},
		Sent{issuer, &ledger.ApproveHolder{Asset: asset, Account: holder}},
		Sent{issuer, &ledger.UnfreezeHolder{Asset: asset, Account: holder}},
		Sent{issuer, &ledger.FreezeBalance{Asset: asset, Account: holder, Amount: ledger.NewAmount(among[uint64](p, 0, 40))}},
		Sent{issuer, &ledger.ResumeAsset{Asset: asset}},
		Sent{central, &ledger.Issue{Asset: reserve, To: Address(among(p, "bankA", "bankB", "bankC")), Amount: ledger.NewAmount(50)}})
}

// control generates an issuer's operation.
func (p *depositPlay) control() Sent {
	asset, issuer := p.anyAsset()
	holder, other := p.account(), p.account()
	if asset == p.Asset("RES") && !p.oneIn(4) {
		holder, other = Address(among(p, "bankA", "bankB", "bankC")), Address(among(p, "bankA", "bankB", "issuer"))
	}
	if p.oneIn(5) {
		return Sent{issuer, among[ledger.Operation](p,
			&ledger.PauseAsset{Asset: asset}, &ledger.ResumeAsset{Asset: asset}, &ledger.RetireAsset{Asset: asset},
			&ledger.ChangeIssuer{Asset: asset, To: other}, &ledger.ReleaseHold{Hold: p.capture().Hold})}
	}
	return Sent{issuer, among[ledger.Operation](p,
		&ledger.Issue{Asset: asset, To: holder, Amount: p.amount()},
		&ledger.Redeem{Asset: asset, From: holder, Amount: p.amount()},
		&ledger.Clawback{Asset: asset, From: holder, To: other, Amount: p.amountOf(holder, asset), Reason: 1},
		&ledger.ApproveHolder{Asset: asset, Account: holder}, &ledger.RevokeHolder{Asset: asset, Account: holder},
		&ledger.FreezeHolder{Asset: asset, Account: holder}, &ledger.UnfreezeHolder{Asset: asset, Account: holder},
		&ledger.FreezeBalance{Asset: asset, Account: holder, Amount: among(p, p.amount(), ledger.Amount{})})}
}

// delegated generates a grant or revocation, or an operation by an account that may have an allowance for it.
func (p *depositPlay) delegated() Sent {
	asset, issuer := p.anyAsset()
	purpose := among(p, ledger.Purposes()...)
	key := string(purpose) + " key"
	switch {
	case purpose == ledger.PurposeAdmit:
		return Sent{key, &ledger.AdmitFor{Owner: Address(among(p, "m0", "m0", "m1")), Account: Address(among(p, "recruit", "bankB"))}}
	case p.oneIn(12):
		return Sent{issuer, &ledger.RevokeAllowance{Spender: Address(key), Purpose: purpose, Asset: asset}}
	case p.oneIn(5):
		op := &ledger.GrantAllowance{
			Spender: Address(key), Purpose: purpose, Asset: asset, Amount: among(p, p.amount(), ledger.NewAmount(1)),
			Period: among[uint64](p, 0, 60), AnyPayee: p.oneIn(2), Expiry: p.Time + among[ledger.UnixTime](p, 30, day),
		}
		if !op.AnyPayee {
			op.Payees = []crypto.Address{p.account()}
		}
		return Sent{among(p, issuer, issuer, "alice"), op}
	case purpose == ledger.PurposeIssue:
		return Sent{key, &ledger.IssueFor{Owner: Address(issuer), Asset: asset, To: p.account(), Amount: p.amount()}}
	case purpose == ledger.PurposePay:
		reserves := ledger.Leg{From: Address(among(p, "bankA", "bankA", "bankB")), To: Address("bankC"), Asset: p.Asset("RES")}
		reserves.Amount = p.amountOf(reserves.From, reserves.Asset)
		return Sent{key, &ledger.TransferFrom{Legs: []ledger.Leg{among(p, reserves, reserves, p.leg(Address("alice")))}}}
	}
	if p.oneIn(4) {
		return Sent{key, p.control().Op}
	}
	return Sent{key, p.work(purpose)}
}

// work generates an operation on DEPA that the purpose covers, or that differs from one only in its direction.
func (p *depositPlay) work(purpose ledger.Purpose) ledger.Operation {
	asset, _ := p.asset("DEPA")
	holder := among(p, p.account(), Address("alice"), Address("carol"))
	switch purpose {
	case ledger.PurposeRedeem:
		return &ledger.Redeem{Asset: asset, From: holder, Amount: p.amount()}
	case ledger.PurposeApprove:
		return among[ledger.Operation](p, &ledger.ApproveHolder{Asset: asset, Account: holder}, &ledger.RevokeHolder{Asset: asset, Account: holder})
	}
	return among[ledger.Operation](p, &ledger.FreezeHolder{Asset: asset, Account: holder}, &ledger.UnfreezeHolder{Asset: asset, Account: holder},
		&ledger.FreezeBalance{Asset: asset, Account: holder, Amount: p.amount()}, &ledger.FreezeBalance{Asset: asset, Account: holder})
}

// registry generates a registrar's operation, or the creation of a deposit asset.
func (p *depositPlay) registry() Sent {
	address := among(p, p.account(), Address(among(p, "bankA", "bankB", "bankC", "recruit", "idle", "idle", "arbiter", "m1")))
	account, _ := p.Account(p.t, address)
	member := p.names[account.Member]
	if member == "" || p.oneIn(6) {
		member = among(p, "m0", "m1", "m3")
	}
	reserve, _ := p.anyAsset()
	create := &ledger.CreateDeposit{Symbol: among(p, "NEW", "NEW", "DEPA"), Name: "Deposit", ReserveAsset: reserve, Member: Address(member)}
	return among(p,
		Sent{member, &ledger.AdmitAccount{Account: address}}, Sent{member, &ledger.CloseAccount{Account: address}},
		Sent{member, &ledger.FreezeAccount{Account: address}}, Sent{member, &ledger.UnfreezeAccount{Account: address}},
		Sent{p.names[address], create}, Sent{p.names[address], create})
}

// anything generates any operation on accounts, assets, holds or allowances, usually from a sender that may send it.
func (p *depositPlay) anything() Sent {
	switch p.random.IntN(10) {
	case 0, 1, 2:
		return p.control()
	case 3, 4, 5:
		return p.delegated()
	case 6:
		return p.registry()
	case 7:
		asset, _ := p.anyAsset()
		return Sent{p.names[p.account()], &ledger.ChooseDeposit{Asset: asset}}
	}
	return p.payment(p.account())
}

// sign signs an operation for the next block. Besides the sender, those required accounts sign for which willing is true.
// The transaction is nil if the operation's fields are invalid.
func (p *depositPlay) sign(s Sent, willing func(name string) bool) (Request, *ledger.Tx) {
	r := Request{Envelope: ledger.EnvelopeNative, Body: ledger.Body{Sender: Address(s.By), Nonce: p.nonces[s.By], ValidUntil: p.Time + day, Op: s.Op}}
	r.Signers = append(slices.DeleteFunc(paying(s.Op), func(a crypto.Address) bool { return !willing(p.names[a]) }), r.Body.Sender)
	slices.SortFunc(r.Signers, crypto.Address.Compare)
	r.Signers = slices.Compact(r.Signers)
	var keys []*crypto.PrivateKey
	for _, a := range r.Signers {
		keys = append(keys, Key(p.names[a]))
	}
	if founded := !p.Asset("DEPA").IsZero(); founded && s.Op.Kind() == ledger.KindChooseDeposit && p.oneIn(10) {
		r.Body.ValidUntil = among(p, 0, p.Time+100*day)
	}
	tx, code := ledger.Sign(p.Net, r.Body, ledger.SchemeBodyHash, keys...)
	if code != ledger.Applied {
		return r, nil
	}
	p.nonces[s.By]++
	return r, tx
}

func everyone(string) bool { return true }
