package ledgertest

import (
	"errors"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// Chain is an in-memory ledger. Apply executes blocks, and fails the test if an
// invariant is broken.
type Chain struct {
	Net    *ledger.Network
	Params ledger.Params
	State  *State
	Height ledger.Height
	Time   ledger.UnixTime

	// Observe, if set, is called for each block with the state from before that block.
	Observe func(before *State, block ledger.Block, result *ledger.BlockResult)

	book  *book // the state as reconstructed from events alone
	spent map[crypto.Address][]ledger.Nonce
}

// Genesis returns a small genesis: the settlement asset COIN has 18 decimals, GOLD has 2, and "issuer" issues
// both. Each of the given names gets an account with 1,000,000 COIN and 100 GOLD.
func Genesis(policy ledger.AccountPolicy, names ...string) *ledger.Genesis {
	params := ledger.DefaultParams()
	params.AccountPolicy = policy
	issuer := Address("issuer")
	g := &ledger.Genesis{
		NetworkID: "ledgertest", ChainID: ledger.DeriveChainID("ledgertest"), Settlement: "COIN",
		Params:   ledger.NewGenesisParams(params),
		Accounts: []ledger.GenesisAccount{{Address: issuer}},
		Assets: []ledger.GenesisAsset{
			{Symbol: "COIN", Name: "Coin", Decimals: 18, Issuer: issuer},
			{Symbol: "GOLD", Name: "Gold", Decimals: 2, Issuer: issuer},
		},
	}
	for _, name := range names {
		a := Address(name)
		g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: a})
		g.Balances = append(g.Balances,
			ledger.GenesisBalance{Account: a, Symbol: "COIN", Amount: Amount("1000000000000000000000000")},
			ledger.GenesisBalance{Account: a, Symbol: "GOLD", Amount: Amount("10000")})
	}
	return g
}

// Amount parses a decimal amount, and panics if it is invalid.
func Amount(s string) ledger.Amount {
	a, err := ledger.ParseAmount(s)
	if err != nil {
		panic("ledgertest: " + err.Error())
	}
	return a
}

// NewChain builds the genesis g and returns a chain at height 0.
func NewChain(t testing.TB, g *ledger.Genesis) *Chain {
	t.Helper()
	built, err := g.Build()
	if err != nil {
		t.Fatalf("genesis: %v", err)
	}
	c := &Chain{
		Net: built.Network, Params: built.Params, State: NewState(built.Changes),
		Time: 1_800_000_000, book: newBook(), spent: map[crypto.Address][]ledger.Nonce{},
	}
	checkChanges(t, &State{}, built.Changes)
	c.book.govern.params = built.Params
	c.book.record(t, built.Events)
	c.check(t)
	return c
}

// Asset returns the address of the asset with the symbol, or zero if there is
// none.
func (c *Chain) Asset(symbol string) (a crypto.Address) {
	value, _ := c.State.Get(ledger.KeySymbol(symbol))
	copy(a[:], value)
	return a
}

// Balance returns the account's available balance of the asset with the symbol.
func (c *Chain) Balance(t testing.TB, account crypto.Address, symbol string) ledger.Amount {
	t.Helper()
	value, _ := c.State.Get(ledger.KeyBalance(account, c.Asset(symbol)))
	b, err := ledger.DecodeBalance(value)
	if err != nil {
		t.Fatal(err)
	}
	return b.Available
}

// Account returns the account's record; ok is false if it does not exist.
func (c *Chain) Account(t testing.TB, account crypto.Address) (a ledger.Account, ok bool) {
	t.Helper()
	value, _ := c.State.Get(ledger.KeyAccount(account))
	if value == nil {
		return a, false
	}
	a, err := ledger.DecodeAccount(value)
	if err != nil {
		t.Fatal(err)
	}
	return a, true
}

// Apply runs a block one second after the last, writes its changes, and
// checks the invariants.
func (c *Chain) Apply(t testing.TB, txs ...*ledger.Tx) *ledger.BlockResult {
	t.Helper()
	return c.ApplyAt(t, c.Time+1, txs...)
}

// ApplyAt is like Apply, with an explicit block time.
func (c *Chain) ApplyAt(t testing.TB, time ledger.UnixTime, txs ...*ledger.Tx) *ledger.BlockResult {
	t.Helper()
	return c.ApplyBlock(t, ledger.Block{Time: time, Txs: txs})
}

// ApplyBlock is like Apply, with an explicit block. It overrides the block's
// height.
func (c *Chain) ApplyBlock(t testing.TB, block ledger.Block) *ledger.BlockResult {
	t.Helper()
	c.Height, c.Time = c.Height+1, block.Time
	block.Height = c.Height
	result, err := ledger.Apply(c.Net, block, c.State)
	if err != nil {
		t.Fatalf("block %d: %v", c.Height, err)
	}
	c.checkRepeatable(t, block, result)
	c.checkFailures(t, block)
	checkChanges(t, c.State, result.Changes)
	c.checkSpending(t, block, result)
	before := c.State.Clone()
	c.State.Write(result.Changes)
	checkPowers(t, before, c.State, result)
	c.book.govern.now = block.Time
	c.checkBlockEvents(t, before, result)
	c.book.record(t, result.Events)
	for i, r := range result.Results {
		if r.Code != ledger.Applied && len(r.Events) > 0 {
			t.Fatalf("transaction %d was not applied (%s) and has events", i, r.Code)
		}
		c.book.checkConsent(t, block.Txs[i], r.Events)
		c.book.record(t, r.Events)
	}
	c.check(t)
	c.checkGrowth(t, before, result)
	if c.Observe != nil {
		c.Observe(before, block, result)
	}
	return result
}

// checkFailures checks that a failed read makes Apply return an error, never a result. It makes one read per
// block fail; the block's height determines which read.
func (c *Chain) checkFailures(t testing.TB, block ledger.Block) {
	t.Helper()
	count := &failingReader{Reader: c.State, left: -1}
	if _, err := ledger.Apply(c.Net, block, count); err != nil {
		t.Fatalf("block %d: %v", c.Height, err)
	}
	at := int(c.Height) * 7919 % count.reads
	result, err := ledger.Apply(c.Net, block, &failingReader{Reader: c.State, left: at})
	if result != nil || !errors.Is(err, errRead) {
		t.Fatalf("block %d, whose read %d of %d fails: %+v, %v", c.Height, at, count.reads, result, err)
	}
}

var errRead = errors.New("the disk fails")

// failingReader allows `left` more reads to succeed, and then fails every read.
type failingReader struct {
	ledger.Reader
	reads, left int
}

func (r *failingReader) read() error {
	r.reads++
	if r.left == 0 {
		return errRead
	}
	r.left--
	return nil
}

// Get implements ledger.Reader.
func (r *failingReader) Get(key []byte) ([]byte, error) {
	if err := r.read(); err != nil {
		return nil, err
	}
	return r.Reader.Get(key)
}

// Scan implements ledger.Reader.
func (r *failingReader) Scan(prefix, after []byte, visit func(key, value []byte) bool) error {
	if err := r.read(); err != nil {
		return err
	}
	return r.Reader.Scan(prefix, after, visit)
}

// Codes returns the codes of a block's results.
func Codes(r *ledger.BlockResult) (codes []ledger.Code) {
	for _, one := range r.Results {
		codes = append(codes, one.Code)
	}
	return codes
}

// Spent reports whether a transaction in a block has spent the nonce.
func (c *Chain) Spent(sender crypto.Address, nonce ledger.Nonce) bool {
	return slices.Contains(c.spent[sender], nonce)
}
