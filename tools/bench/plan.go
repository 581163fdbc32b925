package bench

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"math/big"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// account is one of the accounts between which the run moves an asset.
type account struct {
	key     *crypto.PrivateKey
	address crypto.Address
	base    ledger.Nonce  // nonce of its first transaction
	opening ledger.Amount // its balance before the run
	others  []wire.AssetBalance
}

// plan defines every transaction of the run. Transaction i is sent by account i mod len(accounts), and its legs
// pay the next accounts in the list.
type plan struct {
	network  *ledger.Network
	asset    *wire.Asset
	accounts []account
	legs     int
	scheme   Scheme
	total    uint64   // number of transactions; 0: as many as the network accepts
	signed   [][]byte // the first transactions, presigned
}

// maxUnits is the largest amount of a leg, in the asset's smallest unit.
const maxUnits = 100

func newPlan(ctx context.Context, c *client.Client, cfg *Config) (*plan, error) {
	p := &plan{network: c.Network(), legs: cfg.Legs, scheme: cfg.Scheme}
	name := cfg.Asset
	if name == "" {
		if p.network.Settlement.IsZero() {
			return nil, errors.New("the node reports no settlement asset: specify an asset")
		}
		name = p.network.Settlement.String()
	}
	var err error
	if p.asset, err = c.Asset(ctx, name); err != nil {
		return nil, err
	}
	if cfg.Rate > 0 {
		p.total = uint64(math.Ceil(cfg.Rate * cfg.Duration.Seconds()))
	}
	p.accounts = make([]account, cfg.Accounts)
	for i := range p.accounts {
		key, err := deriveKey(cfg.Seed, i)
		if err != nil {
			return nil, err
		}
		p.accounts[i] = account{key: key, address: key.Address()}
	}
	return p, nil
}

// deriveKey derives the key of account i from a seed. Anyone who knows the seed
// has the key, so funds left in these accounts are not safe.
func deriveKey(seed string, i int) (*crypto.PrivateKey, error) {
	secret := crypto.Keccak256([]byte("tallystick/bench"), []byte(seed), binary.BigEndian.AppendUint64(nil, uint64(i)))
	key, err := crypto.PrivateKeyFromBytes(secret[:])
	if err != nil {
		return nil, fmt.Errorf("account %d of seed %q: %w", i, seed, err)
	}
	return key, nil
}

// sender returns the index of the account that sends transaction i.
func (p *plan) sender(i uint64) int { return int(i % uint64(len(p.accounts))) }

// eachLeg calls f with every leg of transaction i.
func (p *plan) eachLeg(i uint64, f func(from, to int, units uint64)) {
	n := uint64(len(p.accounts))
	from := i % n
	for j := range uint64(p.legs) {
		step := 1 + (i/n+j)%(n-1)
		f(int(from), int((from+step)%n), 1+(i+j)%maxUnits)
	}
}

func (p *plan) body(i uint64) ledger.Body {
	from := &p.accounts[p.sender(i)]
	legs := make([]ledger.Leg, 0, p.legs)
	p.eachLeg(i, func(_, to int, units uint64) {
		legs = append(legs, ledger.Leg{From: from.address, To: p.accounts[to].address, Asset: p.asset.Asset, Amount: ledger.NewAmount(units)})
	})
	nonce := from.base + ledger.Nonce(i/uint64(len(p.accounts)))
	return ledger.Body{Sender: from.address, Nonce: nonce, Op: &ledger.Transfer{Legs: legs}}
}

// sign returns the signed bytes of transaction i.
func (p *plan) sign(i uint64) []byte {
	body := p.body(i)
	key := p.accounts[p.sender(i)].key
	if p.scheme == SchemeEthereum {
		return p.signEthereum(key, &body)
	}
	scheme := ledger.Scheme(p.scheme)
	signature := ledger.Signature{Scheme: scheme, Signature: key.Sign(p.network.Digest(&body, scheme))}
	return ledger.EncodeNative(p.network, &body, []ledger.Signature{signature})
}

// raw returns the bytes of transaction i, and whether they were presigned.
func (p *plan) raw(i uint64) (raw []byte, ready bool) {
	if i < uint64(len(p.signed)) {
		return p.signed[i], true
	}
	return p.sign(i), false
}

// These determine the rate that a run without a fixed rate is expected to reach.
const (
	// slotRate is the most transactions per second for each one in flight: a latency of 1 ms.
	slotRate = 1000
	// signaturesPerCommit is a lower bound of a node's cost for a transaction, in signatures. It assumes that the node's
	// hardware is like this host's.
	signaturesPerCommit = 4
	// leastRate allows for a node that is faster than a slow host.
	leastRate = 10_000
)

// presignCount returns the number of transactions to presign, if each has size bytes and this host signs signRate per second.
func (p *plan) presignCount(cfg *Config, signRate float64, size int) uint64 {
	if p.total > 0 {
		return p.total
	}
	rate := min(max(leastRate, signRate/signaturesPerCommit), float64(slotRate*cfg.Inflight))
	return min(uint64(rate*cfg.Duration.Seconds())+uint64(cfg.Inflight), maxPresigned, maxPresignedBytes/uint64(size))
}

// signRate estimates the transactions per second that all cores can sign. It uses the fastest of several samples,
// because other programs may interrupt some.
func (p *plan) signRate() float64 {
	const samples, batch = 5, 20
	var fastest float64
	for range samples {
		began := time.Now()
		for i := range uint64(batch) {
			p.sign(i)
		}
		fastest = max(fastest, batch/time.Since(began).Seconds())
	}
	return fastest * float64(runtime.GOMAXPROCS(0))
}

// presign signs the run's transactions on all cores.
func (p *plan) presign(ctx context.Context, cfg *Config) error {
	count := p.presignCount(cfg, p.signRate(), len(p.sign(0)))
	p.signed = make([][]byte, count)
	var next atomic.Uint64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for ctx.Err() == nil {
				i := next.Add(1) - 1
				if i >= count {
					return
				}
				p.signed[i] = bytes.Clone(p.sign(i)) // without the spare capacity
			}
		})
	}
	finished := make(chan struct{})
	go func() { workers.Wait(); close(finished) }()
	tick := time.Tick(time.Second / 4)
	for {
		cfg.Stage("sign", int(min(next.Load(), count)), int(count))
		select {
		case <-finished:
			cfg.Stage("sign", int(min(next.Load(), count)), int(count))
			return ctx.Err()
		case <-tick:
		}
	}
}

// transferSelector is the first four bytes of keccak256("transfer(address,uint256)").
var transferSelector = []byte{0xa9, 0x05, 0x9c, 0xbb}

// signEthereum creates the transaction that a wallet's Send button would: a
// plain value transfer for the settlement asset, and transfer(address,uint256)
// for any other.
func (p *plan) signEthereum(key *crypto.PrivateKey, body *ledger.Body) []byte {
	leg := body.Op.(*ledger.Transfer).Legs[0]
	fields := &types.DynamicFeeTx{
		ChainID: new(big.Int).SetUint64(p.network.ChainID), Nonce: uint64(body.Nonce),
		GasTipCap: new(big.Int), GasFeeCap: new(big.Int), Gas: 21_000, Value: new(big.Int),
	}
	to := common.Address(leg.To)
	if leg.Asset == p.network.Settlement {
		fields.Value = leg.Amount.Uint256().ToBig()
		scale := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(ledger.MaxDecimals-p.network.SettlementDecimals)), nil)
		fields.Value.Mul(fields.Value, scale)
	} else {
		to = common.Address(leg.Asset)
		amount := leg.Amount.Bytes32()
		fields.Data = append(append(append([]byte{}, transferSelector...), common.LeftPadBytes(leg.To[:], 32)...), amount[:]...)
		fields.Gas = 100_000
	}
	fields.To = &to
	signer := types.LatestSignerForChainID(fields.ChainID)
	signature := key.Sign(crypto.Hash(signer.Hash(types.NewTx(fields))))
	tx, err := types.NewTx(fields).WithSignature(signer, signature[:])
	if err != nil {
		panic("bench: go-ethereum rejected a signature: " + err.Error())
	}
	raw, err := tx.MarshalBinary()
	if err != nil {
		panic("bench: go-ethereum cannot encode a transaction: " + err.Error())
	}
	return raw
}
