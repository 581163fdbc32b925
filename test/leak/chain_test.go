//go:build long

package leak

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// The names of the test accounts.
const (
	customer = "customer" // the API key under test is restricted to this account and to `savings`
	savings  = "savings"  // the customer's second account, which also issues the asset POINTS

	// The customer can learn these addresses, but not their balances or other payments.
	employer       = "employer"
	supplier       = "supplier"
	tenant         = "tenant"
	issuer, member = "issuer", "member"
	bankA, bankB   = "bank A", "bank B" // the issuers of the deposit assets

	// The customer must not learn even the addresses of these accounts.
	rival               = "rival" // another customer, with a separate account-bound API key
	stranger            = "stranger"
	merchant            = "merchant"
	frozen              = "frozen"
	newcomer, latecomer = "newcomer", "latecomer" // admitted after genesis
	signer              = "signer"                // the employer's signing key

	missing = "missing" // an account that is never created
)

var (
	funded    = []string{customer, savings, employer, supplier, tenant, issuer, rival, stranger, merchant, frozen, bankA, bankB}
	strangers = []string{stranger, rival, merchant, frozen, newcomer, latecomer, signer}
	memberKey = must(mnemonic.Derive(layout.Mnemonic, "", layout.FirstAdmin))
)

func privateKey(name string) *crypto.PrivateKey {
	if name == member {
		return memberKey
	}
	return ledgertest.Key(name)
}

func address(name string) crypto.Address { return privateKey(name).Address() }

func isOwn(a crypto.Address) bool { return a == address(customer) || a == address(savings) }

// chain builds the test's transactions, and records the values in them that must not leak to the customer.
type chain struct {
	*validator
	markers            *markers
	random             *rand.Rand
	started            time.Time
	eur, bond, points  crypto.Address
	depositA, depositB crypto.Address
	nonces             map[string]ledger.Nonce
	signers            map[string]string // maps an account that has replaced its key to the name of the new key
	shared, hidden     []*ledger.Tx      // the transactions that concern the customer, and all others
	refused            map[crypto.Hash]bool
	signatures         map[string]*ledger.Tx // caches signed transactions by body hash and signer names

	exchange *ledger.Tx // a swap that the customer co-signed; it includes a fee payment between other accounts
	// checkSizes compares the responses about each pair below, to check that they do not reveal the size of a batch
	// transfer or of a block.
	largeBatch, smallBatch *ledger.Tx
	busyBlock, emptyBlock  ledger.Height

	conversions conversions
	clawback    *ledger.Clawback // from the customer

	ownPending *ledger.Tx // the customer's transaction in the mempool
}

// newChain starts a network whose genesis is an hour old. Block 1 has the genesis time, so a hold that it creates
// can expire in block 2 without any waiting.
func newChain(t *testing.T) *chain {
	c := &chain{
		markers: &markers{}, random: rand.New(rand.NewPCG(1, 2)), started: time.Now().Truncate(time.Second),
		nonces: map[string]ledger.Nonce{}, signers: map[string]string{}, refused: map[crypto.Hash]bool{},
		signatures: map[string]*ledger.Tx{},
	}
	f := genesis.Founding{
		NetworkID: "leak", Time: c.started.Add(-time.Hour), Settlement: "EUR", Params: ledger.NewGenesisParams(ledger.DefaultParams()),
		Protocol: ledger.Protocol,
	}
	const regulated = ledger.FlagFreezable | ledger.FlagClawback
	f.Assets = []ledger.GenesisAsset{
		{Symbol: "EUR", Name: "Euro", Decimals: decimals, Issuer: address(issuer)},
		{Symbol: "BOND", Name: "Bond", Decimals: decimals, Issuer: address(issuer), Flags: regulated},
		{Symbol: "POINTS", Name: "Points", Decimals: decimals, Issuer: address(savings), Flags: regulated},
	}
	for _, name := range funded {
		f.Accounts = append(f.Accounts, ledger.GenesisAccount{Address: address(name), Member: address(member)})
		for _, asset := range f.Assets {
			amount := ledger.NewAmount(1e18 + c.random.Uint64N(1e18))
			f.Balances = append(f.Balances, ledger.GenesisBalance{Account: address(name), Symbol: asset.Symbol, Amount: amount})
			if !isOwn(address(name)) {
				c.markers.addAmount("the first balance of "+name, amount)
			}
		}
	}
	book := fmt.Sprintf("address,name\n%s,%s\n", address(customer), ownName)
	for _, name := range strangers {
		c.markers.addAddress("the address of "+name, address(name))
	}
	for _, name := range append(strangers, employer, supplier) {
		c.markers.addText("the name of "+name, bookName(name))
		book += fmt.Sprintf("%s,%s\n", address(name), bookName(name))
	}
	c.validator = startValidator(t, f, book)
	asset := func(n ledger.Nonce) crypto.Address { return c.Network().AssetAddress(crypto.Address{}, n) }
	c.eur = asset(0)
	c.bond = asset(1)
	c.points = asset(2)
	c.depositA, c.depositB = c.Network().AssetAddress(address(bankA), 0), c.Network().AssetAddress(address(bankB), 0)
	return c
}

// ownName is the customer's name in the address book, which its statements show.
const ownName = "Customer Limited"

// bookName returns an account's name in the member's address book.
func bookName(name string) string { return fmt.Sprintf("Müller & %x", address(name).String()[2:8]) }

// secretAmount returns a random amount, and registers it as a value that must not leak. Amounts that the customer may
// see are much smaller.
func (c *chain) secretAmount() ledger.Amount {
	amount := ledger.NewAmount(1e15 + c.random.Uint64N(4e15))
	c.markers.addAmount("the amount "+amount.String(), amount)
	return amount
}

// secretText returns a random string, and registers it as a value that must not leak. The string has characters that
// need escaping in URLs, HTML and JSON.
func (c *chain) secretText() string {
	text := fmt.Sprintf("Z%016X <ü&+/?>", c.random.Uint64())
	c.markers.addText("the text "+text, text)
	return text
}

// leg returns a payment that the customer can see.
func leg(from, to string, asset crypto.Address, amount uint64) ledger.Leg {
	return ledger.Leg{From: address(from), To: address(to), Asset: asset, Amount: ledger.NewAmount(amount), Reference: ownReference}
}

const ownReference = "INVOICE-OF-THE-CUSTOMER"

func (c *chain) secretLeg(from, to string, asset crypto.Address) ledger.Leg {
	return ledger.Leg{From: address(from), To: address(to), Asset: asset, Amount: c.secretAmount(), Reference: c.secretText()}
}

func transfer(legs ...ledger.Leg) *ledger.Transfer { return &ledger.Transfer{Legs: legs} }

// hold returns a hold for the payment, which expires at the given offset from the start of the test.
func (c *chain) hold(l ledger.Leg, expiry time.Duration) ledger.Hold {
	return ledger.Hold{From: l.From, To: l.To, Asset: l.Asset, Amount: l.Amount, Reference: l.Reference, Expiry: c.after(expiry)}
}

func (c *chain) after(d time.Duration) ledger.UnixTime {
	return ledger.UnixTime(c.started.Add(d).Unix())
}

func (c *chain) holdID(tx *ledger.Tx) crypto.Address {
	return c.Network().HoldID(tx.Sender, tx.Nonce, 0)
}

// sign signs a body for the named accounts.
func (c *chain) sign(body ledger.Body, names ...string) *ledger.Tx {
	var keys []*crypto.PrivateKey
	for _, name := range names {
		if replacement, ok := c.signers[name]; ok {
			name = replacement
		}
		keys = append(keys, privateKey(name))
	}
	id := fmt.Sprint(c.Network().BodyHash(&body), names)
	if c.signatures[id] == nil {
		var code ledger.Code
		if c.signatures[id], code = ledger.Sign(c.Network(), body, ledger.SchemeBodyHash, keys...); code != ledger.Applied {
			c.t.Fatalf("sign %T %+v: %v", body.Op, body.Op, code)
		}
	}
	return c.signatures[id]
}

// next signs the sender's next transaction. The first name is the sender, and the others are co-signers.
func (c *chain) next(op ledger.Operation, memo string, names ...string) *ledger.Tx {
	sender := names[0]
	c.nonces[sender]++
	memo += fmt.Sprintf(" idem:%032x", 1) // lets ledger_findPayment find the transaction
	body := ledger.Body{Sender: address(sender), Nonce: c.nonces[sender] - 1, ValidUntil: c.after(day), Memo: memo, Op: op}
	return c.sign(body, names...)
}

const day = 24 * time.Hour

// whole returns a transaction that the customer can see completely.
func (c *chain) whole(op ledger.Operation, names ...string) *ledger.Tx {
	c.shared = append(c.shared, c.next(op, "A memo for the customer", names...))
	return c.shared[len(c.shared)-1]
}

// partial returns a transaction of which the customer can see only a part.
func (c *chain) partial(op ledger.Operation, names ...string) *ledger.Tx {
	return c.partialWithMemo(op, c.secretText(), names...)
}

// partialWithMemo is like partial, but uses a memo that the customer is allowed to see.
func (c *chain) partialWithMemo(op ledger.Operation, memo string, names ...string) *ledger.Tx {
	tx := c.next(op, memo, names...)
	if !slices.Contains(names, customer) { // with the body hash, the customer could verify guesses of hidden payments
		c.markers.addHash("the body hash of "+tx.Hash.String(), tx.BodyHash)
	}
	for _, s := range tx.Signatures {
		c.markers.addBytes("a signature of "+tx.Hash.String(), s.Signature[:32])
	}
	c.shared = append(c.shared, tx)
	return tx
}

// secret returns a transaction of which the customer can see nothing.
func (c *chain) secret(op ledger.Operation, names ...string) *ledger.Tx {
	return c.hide(c.next(op, c.secretText(), names...))
}

func (c *chain) hide(tx *ledger.Tx) *ledger.Tx {
	what := fmt.Sprintf("a stranger's %T", tx.Op)
	c.markers.addHash("the hash of "+what, tx.Hash)
	c.markers.addHash("the body hash of "+what, tx.BodyHash)
	c.hidden = append(c.hidden, tx)
	return tx
}

// fromWallet returns a payment in an Ethereum envelope.
func (c *chain) fromWallet(sender string, l ledger.Leg) *ledger.Tx {
	return c.walletTx(sender, func(nonce ledger.Nonce) types.TxData {
		return ledgertest.EthereumInner(c.Network(), ledger.EnvelopeDynamicFee, nonce, l.To, l.Asset, l.Amount)
	})
}

// walletTx signs the Ethereum transaction that `build` returns for the sender's next nonce.
func (c *chain) walletTx(sender string, build func(ledger.Nonce) types.TxData) *ledger.Tx {
	c.nonces[sender]++
	tx, _ := ledger.Decode(c.Network(), ledgertest.EthereumRaw(c.Network(), privateKey(sender), build(c.nonces[sender]-1)))
	tx.RecoverSigners()
	return tx
}

// failing declares that the ledger will refuse the transaction.
func (c *chain) failing(tx *ledger.Tx) *ledger.Tx {
	c.refused[tx.Hash] = true
	return tx
}

// block commits the transactions and checks their results. It registers other accounts' balances, hold IDs and remaining
// allowances as values that must not leak.
func (c *chain) block(txs ...*ledger.Tx) {
	c.t.Helper()
	c.commit(txs...)
	c.markBalances()
	c.markPositions()
	for i, tx := range txs {
		receipt := must(c.Backend().Receipt(tx.Hash))
		if receipt == nil || (receipt.Code != 0) != c.refused[tx.Hash] {
			c.t.Fatalf("block %d, transaction %d (%T): receipt %+v", c.Height(), i, tx.Op, receipt)
		}
		for _, e := range receipt.Events {
			if e.Type == ledger.EventHoldCreated && !namesCustomer(e.Event) {
				c.markers.addAddress("a stranger's hold ID", e.Other)
			}
			if e.Type == ledger.EventAllowanceUsed && !namesCustomer(e.Event) {
				c.markers.addAmount("the rest of a stranger's allowance", e.Remaining)
			}
		}
	}
}

func namesCustomer(e ledger.Event) bool {
	return slices.ContainsFunc([]crypto.Address{e.From, e.To, e.Account, e.Other}, isOwn)
}

func (c *chain) markBalances() {
	for _, name := range append(strangers, employer, supplier, tenant, issuer, bankA, bankB) {
		for _, asset := range []crypto.Address{c.eur, c.bond, c.points, c.depositA, c.depositB} {
			b := c.balance(name, asset)
			total, _ := b.Available.Add(b.Held)
			c.markers.addAmount("the balance of "+name, total)
			c.markers.addAmount("the available balance of "+name, b.Available)
		}
	}
}

func (c *chain) balance(name string, asset crypto.Address) ledger.Balance {
	return must(must(c.Backend().View(c.Height())).Balance(address(name), asset))
}
