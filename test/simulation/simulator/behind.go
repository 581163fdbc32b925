//go:build long

package main

import (
	"bytes"
	"cmp"
	"slices"
	"time"

	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet/blocksync"
	"github.com/tallystick/tallystick/test/simulation/report"
)

const (
	farBehind = "far-behind"
	// farBehindEvery is the number of networks for each episode of this scenario, which is expensive.
	farBehindEvery = 11
	// distantRoundTrip makes consensus alone need over a minute for 200 blocks, which must be fetched within fetchTime.
	distantRoundTrip = 150 * time.Millisecond
	fetchTime        = 20 * time.Second
)

// lie is how a faulty member that overstates its height answers requests for blocks.
type lie string

const (
	answersNothing lie = "sends no blocks"
	answersSlowly  lie = "sends blocks slowly"
	deniesBlocks   lie = "denies having blocks"
	altersBlocks   lie = "alters blocks"
	altersCommits  lie = "alters commits"
)

// farBehind cuts a running validator off for hundreds of blocks, in which the validators change. It must then catch up from
// distant peers, although the faulty members are closer and lie.
func (w *world) farBehind() {
	powerOf := func(m *member) int64 {
		_, v := w.leader().Validators.GetByAddress(m.key.Address)
		return v.VotingPower
	}
	byPower := slices.SortedFunc(slices.Values(w.honest), func(a, b *member) int { return cmp.Compare(powerOf(a), powerOf(b)) })
	m, strongest := byPower[0], byPower[len(byPower)-1]
	w.attack(func(*round, *member) view { return view{proposal: fresh, prevotes: complete, precommits: complete} })
	w.setSignerFaults(0)
	m.side = 1
	for range 4 + w.IntN(3) {
		w.commitChange(strongest, uint64(powerOf(strongest))+ledger.MinFoundingPower/10)
	}
	goal, how := w.leader().Height, oneOf(w.dice, answersNothing, answersSlowly, deniesBlocks, altersBlocks, altersCommits)
	if goal-m.observed.Height >= 200 && !bytes.Equal(m.observed.Validators.Hash(), w.leader().Validators.Hash()) {
		w.log.count("nodes far behind other validators, with a peer that " + string(how))
	}
	w.disconnectAll()
	m.side, w.distant = 0, m
	var answered time.Time
	if !w.await(fetchTime, func() bool {
		if how != answersSlowly || time.Since(answered) > 1800*time.Millisecond {
			answered = time.Now()
			w.answerBlockRequests(strongest, how)
		}
		return m.observed.Height >= goal
	}) {
		w.log.fail(report.Failf(report.Lag, "%s is at height %d of %d after %s, with a peer that %s", m.name, m.observed.Height, goal, fetchTime, how))
	}
	w.distant = nil
	w.disconnectAll()
}

// commitChange commits 50 blocks, in which the members change a validator's power. It gives up if the chain needs a missing vote.
func (w *world) commitChange(m *member, power uint64) {
	commit := func(blocks int64) {
		for goal := m.observed.Height + blocks; m.observed.Height < goal; {
			height := m.observed.Height
			w.pay(m.process, 1) // the proposer then need not wait for the heartbeat
			if !w.await(haltTime, func() bool { return m.observed.Height > height }) {
				return
			}
		}
	}
	w.setPower(m.process, m, power)
	commit(25)
	if open := must(ledger.ReadOpenProposals(must(m.process.node.Backend().State()))); len(open) > 0 {
		w.approve(m.process, uint64(open[0]))
	}
	commit(25)
}

// applyDistance delays a new link between the distant member and an honest one. A faulty member instead claims a great height.
func (w *world) applyDistance(l *link) {
	first := l.ends[0]
	switch {
	case w.distant == nil || first.remote != w.distant && first.owner != w.distant.process:
	case first.other != nil:
		first.delay, first.other.delay = distantRoundTrip/2, distantRoundTrip/2
	default:
		first.reads = append(first.reads, blocksync.Channel)
		first.blockRequests = make(chan int64, 1<<10) // more than a node leaves outstanding
		first.enqueue(blocksync.Channel, &bcproto.StatusResponse{Base: 1, Height: 1e9})
	}
}

func (c *connection) recordBlockRequest(m proto.Message) {
	if request, is := m.(*bcproto.BlockRequest); is {
		c.blockRequests <- request.Height
	}
}

// answerBlockRequests answers one request to each faulty member, with the help of an honest member's blocks.
func (w *world) answerBlockRequests(source *member, how lie) {
	for _, c := range w.connections() {
		if len(c.blockRequests) == 0 || how == answersNothing {
			continue
		}
		height := <-c.blockRequests
		if how == deniesBlocks {
			c.enqueue(blocksync.Channel, &bcproto.NoBlockResponse{Height: height})
			c.enqueue(blocksync.Channel, &bcproto.StatusResponse{Base: 1, Height: 1e9})
		} else if stored := source.process.engine.Chain.LoadBlock(height); stored != nil {
			block := must(stored.ToProto())
			switch how {
			case altersBlocks:
				block.Data.Txs = [][]byte{{1}}
			case altersCommits:
				block.LastCommit.Round++
			}
			c.enqueue(blocksync.Channel, &bcproto.BlockResponse{Block: block})
		}
		w.log.count("faulty responses to block requests")
	}
}
