package main

import (
	"encoding/binary"
	"fmt"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

const (
	// Amounts are log-uniform, in an asset's smallest unit. An opening balance is a reserve plus all that the account
	// will pay, so no transfer overdraws, in whatever order the transfers are committed.
	minAmount, maxAmount   = 1e2, 1e6
	minReserve, maxReserve = 1e2, 1e7
	// Every account holds the first asset. One in secondAssetEvery accounts also holds the second, and the same
	// share of the transfers is in it.
	secondAssetEvery = 4
)

// plan is the size of a population and of its whole load.
type plan struct {
	accounts, transfers int
	legs                int // per transfer; defaults to 1
	// sorted creates the accounts in order of address. An explorer indexes millions of them much sooner in that order.
	sorted bool
}

// population is a set of numbered accounts that pay each other at random. Deriving millions of keys would take minutes,
// so the transfers are drawn in advance and only their payers get keys. The other addresses are hashes, like those of
// keys, so the accounts are numbered in random order of address. The seeds are the same for every build.
type population struct {
	plan
	net      *ledger.Network
	assets   [2]crypto.Address
	funder   *payer
	payers   map[int]*payer
	schedule *rand.Rand // repeats the transfers that newPopulation drew
	random   *rand.Rand // draws reserves and references

	validUntil ledger.UnixTime // of the transactions that sign returns
}

type payer struct {
	key     *crypto.PrivateKey
	address crypto.Address
	nonce   ledger.Nonce
	spends  [2]uint64 // in the whole plan, by asset
}

type payment struct {
	to    int
	units uint64
}

// newPopulation returns the accounts of a plan. The funder must not have sent any transaction.
func newPopulation(size plan, net *ledger.Network, second crypto.Address, funder *crypto.PrivateKey) (*population, error) {
	size.accounts, size.legs = max(size.accounts, 2*secondAssetEvery), max(size.legs, 1)
	p := &population{
		plan: size, net: net, assets: [2]crypto.Address{net.Settlement, second},
		funder: &payer{key: funder, address: funder.Address()}, payers: map[int]*payer{},
		schedule: seeded(1), random: seeded(2),
	}
	preview := seeded(1)
	for range p.transfers {
		from, asset, payments := p.draw(preview)
		if p.payers[from] == nil {
			var err error
			if p.payers[from], err = newPayer(from); err != nil {
				return nil, err
			}
		}
		for _, pay := range payments {
			p.payers[from].spends[asset] += pay.units
		}
	}
	return p, nil
}

func newPayer(number int) (*payer, error) {
	key, err := crypto.PrivateKeyFromBytes(secret(number))
	if err != nil {
		return nil, err
	}
	return &payer{key: key, address: key.Address()}, nil
}

func seeded(seed uint64) *rand.Rand { return rand.New(rand.NewPCG(seed, seed)) }

func logUniform(random *rand.Rand, low, high float64) uint64 {
	return uint64(low * math.Pow(high/low, random.Float64()))
}

// draw returns a transfer from one holder of an asset to others.
func (p *population) draw(random *rand.Rand) (from, asset int, payments []payment) {
	stride := 1
	if random.IntN(secondAssetEvery) == 0 {
		asset, stride = 1, secondAssetEvery
	}
	holders := p.accounts / stride
	from = random.IntN(holders)
	for range p.legs {
		to := (from + 1 + random.IntN(holders-1)) % holders
		payments = append(payments, payment{to * stride, logUniform(random, minAmount, maxAmount)})
	}
	return from * stride, asset, payments
}

func secret(i int) []byte {
	hash := crypto.Keccak256([]byte("compare"), binary.BigEndian.AppendUint64(nil, uint64(i)))
	return hash[:]
}

func (p *population) address(i int) crypto.Address {
	if known := p.payers[i]; known != nil {
		return known.address
	}
	return crypto.Address(secret(i))
}

func (p *population) leg(from *payer, asset int, pay payment) ledger.Leg {
	return ledger.Leg{
		From: from.address, To: p.address(pay.to), Asset: p.assets[asset], Amount: ledger.NewAmount(pay.units),
		Reference: fmt.Sprintf("%016X", p.random.Uint64()),
	}
}

// assetsOf returns the number of assets that an account holds.
func assetsOf(account int) int {
	if account%secondAssetEvery == 0 {
		return 2
	}
	return 1
}

// creationOrder returns the numbers of all accounts, in the order in which they are created.
func (p *population) creationOrder() []int {
	numbers := make([]int, p.accounts)
	for i := range numbers {
		numbers[i] = i
	}
	if p.sorted {
		addresses := make([]crypto.Address, p.accounts)
		for i := range addresses {
			addresses[i] = p.address(i)
		}
		slices.SortFunc(numbers, func(a, b int) int { return addresses[a].Compare(addresses[b]) })
	}
	return numbers
}

// opening returns the payments that create some accounts.
func (p *population) opening(accounts []int) (legs []ledger.Leg) {
	for _, i := range accounts {
		for asset := range assetsOf(i) {
			units := logUniform(p.random, minReserve, maxReserve)
			if known := p.payers[i]; known != nil {
				units += known.spends[asset]
			}
			legs = append(legs, p.leg(p.funder, asset, payment{i, units}))
		}
	}
	return legs
}

// nextTransfer returns the plan's next transfer.
func (p *population) nextTransfer() (*payer, *ledger.Transfer) {
	from, asset, payments := p.draw(p.schedule)
	var t ledger.Transfer
	for _, pay := range payments {
		t.Legs = append(t.Legs, p.leg(p.payers[from], asset, pay))
	}
	return p.payers[from], &t
}

// signIssue returns the transaction that gives the funder enough of the second asset. It has enough of the first.
func (p *population) signIssue() [][]byte {
	return p.sign(1, func(int) (*payer, ledger.Operation) {
		return p.funder, &ledger.Issue{Asset: p.assets[1], To: p.funder.address, Amount: ledger.NewAmount(1e15)}
	})
}

// signFunding returns the largest possible transfers that create the accounts.
func (p *population) signFunding() [][]byte {
	var groups [][]int // the accounts of each transfer
	legs := ledger.MaxLegs
	for _, i := range p.creationOrder() {
		if legs+len(p.assets) > ledger.MaxLegs {
			groups, legs = append(groups, nil), 0
		}
		groups[len(groups)-1], legs = append(groups[len(groups)-1], i), legs+assetsOf(i)
	}
	return p.sign(len(groups), func(i int) (*payer, ledger.Operation) {
		return p.funder, &ledger.Transfer{Legs: p.opening(groups[i])}
	})
}

// signTransfers returns the plan's next n transfers.
func (p *population) signTransfers(n int) [][]byte {
	return p.sign(n, func(int) (*payer, ledger.Operation) { return p.nextTransfer() })
}

// sign calls next n times in order, and signs the operations on all cores.
func (p *population) sign(n int, next func(i int) (*payer, ledger.Operation)) [][]byte {
	signed := make([][]byte, n)
	var signers errgroup.Group
	signers.SetLimit(4 * runtime.GOMAXPROCS(0))
	for i := range signed {
		from, op := next(i)
		body := ledger.Body{Sender: from.address, Nonce: from.nonce, ValidUntil: p.validUntil, Op: op}
		from.nonce++
		signers.Go(func() error {
			signature := from.key.Sign(p.net.Digest(&body, ledger.SchemeTypedData))
			signed[i] = ledger.EncodeNative(p.net, &body, []ledger.Signature{{Scheme: ledger.SchemeTypedData, Signature: signature}})
			return nil
		})
	}
	_ = signers.Wait() // signing cannot fail
	return signed
}
