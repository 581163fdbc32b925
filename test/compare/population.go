package main

import (
	"context"
	"encoding/binary"
	"math/rand/v2"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// fundingUnits is how much of its balance the funder divides between a population's accounts.
const fundingUnits = 90_000_000

// population is a set of numbered accounts that pay each other at random. Deriving millions of keys would take minutes,
// so the payers are drawn in advance and only they get keys. The other addresses are hashes, like those of keys.
type population struct {
	net    *ledger.Network
	size   int
	random *rand.Rand
	payers []int // of the remaining transfers
	keys   map[int]*payer
}

type payer struct {
	key     *crypto.PrivateKey
	address crypto.Address
	nonce   ledger.Nonce
}

// newPopulation returns `size` accounts that can make the given number of transfers.
func newPopulation(net *ledger.Network, size, transfers int) (*population, error) {
	p := &population{net: net, size: size, random: rand.New(rand.NewPCG(1, 1)), keys: map[int]*payer{}}
	for range transfers {
		i := p.random.IntN(size)
		if p.payers = append(p.payers, i); p.keys[i] == nil {
			key, err := crypto.PrivateKeyFromBytes(secret(i))
			if err != nil {
				return nil, err
			}
			p.keys[i] = &payer{key: key, address: key.Address()}
		}
	}
	return p, nil
}

func secret(i int) []byte {
	hash := crypto.Keccak256([]byte("compare"), binary.BigEndian.AppendUint64(nil, uint64(i)))
	return hash[:]
}

func (p *population) address(i int) crypto.Address {
	if known := p.keys[i]; known != nil {
		return known.address
	}
	return crypto.Address(secret(i))
}

// sign returns a transfer that pays each of the payees.
func (p *population) sign(from *payer, units uint64, payees ...crypto.Address) []byte {
	var legs []ledger.Leg
	for _, to := range payees {
		legs = append(legs, ledger.Leg{From: from.address, To: to, Asset: p.net.Settlement, Amount: ledger.NewAmount(units)})
	}
	body := ledger.Body{Sender: from.address, Nonce: from.nonce, Op: &ledger.Transfer{Legs: legs}}
	from.nonce++
	signature := from.key.Sign(p.net.Digest(&body, ledger.SchemeTypedData))
	return ledger.EncodeNative(p.net, &body, []ledger.Signature{{Scheme: ledger.SchemeTypedData, Signature: signature}})
}

// order is the order of the addresses in which accounts are created.
type order int

const (
	shuffled  order = iota
	ascending       // faster, so only for setups that are not measured
)

// funding returns the transfers that create the accounts. They must be the key's first transactions.
func (p *population) funding(key *crypto.PrivateKey, order order) (signed [][]byte) {
	from := &payer{key: key, address: key.Address()}
	addresses := make([]crypto.Address, p.size)
	for i := range addresses {
		addresses[i] = p.address(i)
	}
	if order == ascending {
		slices.SortFunc(addresses, crypto.Address.Compare)
	}
	for payees := range slices.Chunk(addresses, ledger.MaxLegs) {
		signed = append(signed, p.sign(from, uint64(fundingUnits/p.size), payees...))
	}
	return signed
}

// transfers returns the next n single transfers.
func (p *population) transfers(n int) (signed [][]byte) {
	for _, from := range p.payers[:n] {
		to := (from + 1 + p.random.IntN(p.size-1)) % p.size
		signed = append(signed, p.sign(p.keys[from], 1, p.address(to)))
	}
	p.payers = p.payers[n:]
	return signed
}

// populate creates a population on the network, in the largest possible transfers.
func (r *run) populate(ctx context.Context, size, transfers int, order order) (p *population, s sample, err error) {
	const inflight = 6 // three blocks, at the default limit on new accounts
	c, err := client.Dial(ctx, r.net.RPC...)
	if err != nil {
		return nil, s, err
	}
	defer c.Close()
	key, err := funder()
	if err != nil {
		return nil, s, err
	}
	if p, err = newPopulation(c.Network(), max(size, 2), transfers); err != nil {
		return nil, s, err
	}
	funding := *r
	funding.name += "-funding" // the name of the profile
	s, err = funding.sendSigned(ctx, inflight, p.funding(key, order))
	return p, s, err
}
