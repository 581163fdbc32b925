package app

import (
	"slices"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

const ms = time.Millisecond

// mean returns the latency statistics of count transactions that waited for d on average.
func mean(d time.Duration, count int) waits { return waits{time.Duration(count) * d, count} }

// smallBlock returns the latency statistics of a small block whose transactions each spent d in the mempool.
func smallBlock(d time.Duration) blockLatency {
	return blockLatency{weight: smallWeight, all: mean(d, 3)}
}

// flooded returns the latency statistics of a busy block. A low-traffic member's transactions spent d in the mempool.
func flooded(weight uint64, d time.Duration) blockLatency {
	return blockLatency{weight: weight, all: mean(time.Second, 1000), light: mean(d, 3)}
}

// The pacer learns the baseline transaction latency from small blocks. Large blocks can lower the baseline but cannot
// raise it, because overload delays all transactions.
func TestBlockPacerLearnsBaselineLatencyFromSmallBlocks(t *testing.T) {
	p := newBlockPacer(150)
	for range 200 {
		p.committed(smallBlock(50 * ms))
	}
	if u := p.estimates().usual; u != 50*ms {
		t.Fatalf("usual: %s", u)
	}
	for range 1000 {
		p.committed(blockLatency{weight: smallWeight + 1, all: mean(time.Second, 1000)})
	}
	if u := p.estimates().usual; u != 50*ms {
		t.Errorf("after large blocks: %s", u)
	}
	for range 200 {
		p.committed(blockLatency{weight: maxPacedWeight, all: mean(40*ms, 1000)})
	}
	if u := p.estimates().usual; u > 41*ms {
		t.Errorf("after large blocks that were quicker: %s", u)
	}
	for range 200 {
		p.committed(smallBlock(80 * ms))
	}
	if u := p.estimates().usual; u < 79*ms {
		t.Errorf("on a network that has become slower: %s", u)
	}
	p.committed(blockLatency{}) // an empty block
	if u := p.estimates().usual; u < 79*ms {
		t.Errorf("after an empty block: %s", u)
	}
}

// From any starting value, the pacer adjusts the block weight limit until low-traffic members get the target latency. The
// limit stays between its minimum and maximum.
func TestBlockPacerAdjustsBlockSizeUntilLatencyMeetsTheTarget(t *testing.T) {
	for _, per := range []float64{0.5, 2, 8} { // simulated latency, in milliseconds per 10,000 units of block weight
		for _, begin := range []uint64{minPacedWeight, firstPacedWeight, maxPacedWeight} {
			p := newBlockPacer(150)
			p.committed(smallBlock(50 * ms))
			p.limit = begin
			wait := func() time.Duration {
				return 45*ms + time.Duration(float64(p.limit)/10_000*per*float64(ms))
			}
			for range 100 {
				p.committed(flooded(p.limit, wait()))
			}
			if w := wait(); w < 70*ms || w > 80*ms {
				t.Errorf("%v ms, from %d: light members wait %s at a limit of %d", per, begin, w, p.limit)
			}
		}
	}
	p := newBlockPacer(150)
	p.committed(smallBlock(50 * ms))
	for range 100 {
		p.committed(flooded(maxPacedWeight, time.Minute)) // large blocks from proposers that do not limit block weight
	}
	if p.limit != minPacedWeight || p.usual != 50*ms {
		t.Errorf("whatever it does, they wait for long: limit %d, usual %s", p.limit, p.usual)
	}
	for range 100 {
		p.committed(flooded(p.limit, ms))
	}
	if p.limit != maxPacedWeight {
		t.Errorf("whatever it does, they wait briefly: limit %d", p.limit)
	}
	p.limit = firstPacedWeight
	for range 100 {
		p.committed(flooded(firstPacedWeight/2, ms))
	}
	if p.limit != firstPacedWeight {
		t.Errorf("blocks that were not full let the limit rise to %d", p.limit)
	}
	for range 100 {
		p.committed(blockLatency{weight: firstPacedWeight, all: mean(time.Second, 9), light: mean(time.Second, 9)})
	}
	if p.limit != firstPacedWeight {
		t.Errorf("where nobody sends much the limit has come to %d", p.limit)
	}
}

// The pacer shrinks blocks to reduce latency. If latency is high because the network itself has become slower, small
// blocks only cost throughput. The pacer must then raise its limit again, even while the overload continues.
func TestBlockPacerDoesNotKeepBlocksSmallOnASlowerNetwork(t *testing.T) {
	p := newBlockPacer(125)
	p.committed(smallBlock(50 * ms))
	p.limit = minPacedWeight
	p.committed(flooded(minPacedWeight, time.Hour))
	if p.usual > 55*ms {
		t.Errorf("one block that took long made %s usual", p.usual)
	}
	wait := func() time.Duration { return 300*ms + time.Duration(p.limit)*ms/1000 }
	most := uint64(0)
	for range 2000 {
		p.committed(flooded(p.limit, wait()))
		most = max(most, p.limit)
	}
	if most == minPacedWeight {
		t.Errorf("the limit stays at %d, though blocks of any size take six times what was usual", p.limit)
	}
	if w := wait(); w < 300*ms || w > 350*ms {
		t.Errorf("light members wait %s at a limit of %d", w, p.limit)
	}
}

// The pacer keeps blocks small for pacingPeriod after a low-traffic member submits a transaction. A transaction from a
// member with a large backlog does not have that effect.
func TestPacerLimitsBlocksOnlyWhileALowTrafficMemberIsActive(t *testing.T) {
	bank, other := crypto.Address{1}, crypto.Address{2}
	now := time.Unix(1_800_000_000, 0)
	p := newBlockPacer(150)
	at := func(later time.Duration) uint64 { limit, _ := p.weightLimit(now.Add(later)); return limit }
	p.recordArrival(now, bank, 256)
	if at(0) != 0 {
		t.Error("paced before anything is known")
	}
	p.committed(smallBlock(50 * ms))
	if limit, light := p.weightLimit(now); limit != firstPacedWeight || light != bank {
		t.Errorf("limit %d for %s", limit, light)
	}
	if at(pacingPeriod) == 0 || at(pacingPeriod+1) != 0 {
		t.Error("paced for another time than pacingPeriod")
	}
	p.recordArrival(now.Add(time.Hour), other, firstPacedWeight)
	if at(time.Hour) != 0 {
		t.Error("what came of a member of which much waits begins it")
	}
	off := newBlockPacer(0)
	off.committed(smallBlock(50 * ms))
	off.recordArrival(now, bank, 256)
	if limit, _ := off.weightLimit(now); limit != 0 {
		t.Error("paced though it is off")
	}
}

// Alice's customers flood the mempool, and at first all their transactions are proposed in one block. Once a customer
// of another member, bob, submits a transaction, the proposer must include it and keep the block small, so that it
// commits quickly.
func TestBlocksShrinkDuringAFloodToServeALowTrafficMember(t *testing.T) {
	c := openChain(t, t.TempDir(), Options{Pace: 150})
	names := append(customers("alice", 40), "bob 0")
	c.initChain(banks(nil, names...))
	c.block()
	c.block(c.pay("bob 0", 0, "bob", 1))
	c.pacer.committed(smallBlock(hang)) // sets a baseline latency that even a slow machine stays below
	c.pacer.limit = minPacedWeight
	c.flood("alice", 40, 0, 10)
	if n := len(c.prepare()); n != 400 {
		t.Fatalf("%d of the 400 that wait are in a block for nobody else", n)
	}
	for nonce := range uint64(3) {
		raw := c.pay("bob 0", 1+nonce, "bob", 1)
		wantCode(t, "quiet", c.check(raw), ledger.Applied)
		limit := c.pacer.estimates().limit
		block := c.prepare()
		weight := uint64(0)
		for _, raw := range block {
			weight += c.latest.Load().weights.of(c.Decode(raw))
		}
		if weight < limit || weight > limit+512 {
			t.Errorf("a paced block of %d weighs %d, and may %d", len(block), weight, limit)
		}
		if string(block[len(block)-1]) != string(raw) {
			t.Error("the light member's transaction is not in it")
		}
		c.block(block...)
	}
	if limit := c.pacer.estimates().limit; limit <= minPacedWeight {
		t.Errorf("transactions that hardly waited let the limit be %d", limit)
	}
}

// A transaction that is larger than the pacer's block weight limit is still included within a few blocks, and so is
// another member's small transaction.
func TestTransactionLargerThanTheReducedBlockSizeIsStillProposed(t *testing.T) {
	c := openChain(t, t.TempDir(), Options{Pace: 150})
	names := append(customers("alice", 40), "bob 0", "carol 0")
	c.initChain(banks(nil, names...))
	c.block()
	c.pacer.committed(smallBlock(50 * ms))
	c.pacer.limit = minPacedWeight
	body := c.transfer("carol 0", 0, "bob", 1)
	op := body.Op.(*ledger.Transfer)
	for len(op.Legs) < ledger.MaxLegs/4 {
		op.Legs = append(op.Legs, op.Legs[0])
	}
	large := c.sign(body, ledger.SchemeBodyHash, "carol 0")
	wantCode(t, "large", c.check(large), ledger.Applied)
	c.flood("alice", 40, 0, 10)
	quiet := c.pay("bob 0", 0, "bob", 1)
	wantCode(t, "quiet", c.check(quiet), ledger.Applied)
	if most, _ := c.pacer.weightLimit(time.Now()); uint64(len(large)) < 2*most {
		t.Fatalf("a large transaction of %d bytes, at a limit of %d", len(large), most)
	}
	var had [2]bool
	for range 3 {
		block := c.prepare()
		if len(block) == 0 {
			t.Fatal("an empty block, though much waits")
		}
		for i, raw := range [][]byte{large, quiet} {
			had[i] = had[i] || slices.ContainsFunc(block, func(b []byte) bool { return string(b) == string(raw) })
		}
		c.block(block...)
	}
	if had != [2]bool{true, true} {
		t.Errorf("large and quiet stood in blocks: %v", had)
	}
}
