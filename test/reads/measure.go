package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
)

// read is a row of the table. Its cost is divided by the number of blocks.
type read struct {
	name   string
	cached bool
	calls  func(blocks []*block) []call
}

var reads = []read{
	{"A receipt", false, perTransaction("eth_getTransactionReceipt")},
	{"A receipt, cached", true, perTransaction("eth_getTransactionReceipt")},
	{"A transaction", true, perTransaction("eth_getTransactionByHash")},
	{"One holder's logs, per log", false, holdersLogs(unbound)},
	{"One holder's logs in one block", false, perBlock(unbound, "eth_getLogs", `{"fromBlock":"%#x","toBlock":"%#[1]x",`+paidTo(0)+"}")},
	{"A block's logs", false, perBlock(unbound, "eth_getLogs", `{"fromBlock":"%#x","toBlock":"%#[1]x"}`)},
	{"A block's hashes", false, perBlock(unbound, "eth_getBlockByNumber", `"%#x",false`)},
	{"A full block, cached", true, perBlock(unbound, "eth_getBlockByNumber", `"%#x",true`)},
	{"A block's receipts", false, perBlock(unbound, "eth_getBlockReceipts", `"%#x"`)},
	{"A bound key's receipt", false, func(blocks []*block) (calls []call) {
		for _, b := range blocks {
			calls = append(calls, newCall(bound, "eth_getTransactionReceipt", "%q", crypto.Keccak256(b.own)))
		}
		return calls
	}},
	{"A bound key's logs, per log", false, holdersLogs(bound)},
	{"A bound key's block", false, perBlock(bound, "eth_getBlockByNumber", `"%#x",false`)},
	{"`ledger_getBlockContents`", false, perBlock(unbound, "ledger_getBlockContents", "%d")},
	{"`ledger_getReceipt`", false, perTransaction("ledger_getReceipt")},
	{"`eth_getBalance`", false, perBlock(unbound, "eth_getBalance", fmt.Sprintf(`%q,"%%#x"`, customerKey(0).Address()))},
}

// holdersLogs asks for one log of each block, in one call.
func holdersLogs(key string) func([]*block) []call {
	return func(blocks []*block) []call {
		return []call{getLogs(key, blocks[0].height, blocks[len(blocks)-1].height, paidTo(0))}
	}
}

func perBlock(key, method, format string) func([]*block) []call {
	return func(blocks []*block) (calls []call) {
		for _, b := range blocks {
			calls = append(calls, newCall(key, method, format, b.height))
		}
		return calls
	}
}

// perTransaction asks for one transaction of each block, at evenly spread positions.
func perTransaction(method string) func([]*block) []call {
	return func(blocks []*block) (calls []call) {
		for i, b := range blocks {
			calls = append(calls, newCall(unbound, method, "%q", crypto.Keccak256(b.txs[len(b.txs)*(2*i+1)/(2*len(blocks))])))
		}
		return calls
	}
}

// measure prints the mean CPU time of each read in Markdown.
func measure(ctx context.Context, nodes [2]*node, c *chain, o options) error {
	fmt.Println("| CPU time in ms | Blocks of 1,000: old | New | Ratio | Blocks of 3: old | New | Ratio |\n" + strings.Repeat("| --- ", 7) + "|")
	for _, r := range reads {
		if !strings.Contains(r.name, o.only) {
			continue
		}
		sets := [2][]*block{c.large, c.small} // reading all small blocks evicts the others, and the first of themselves
		if r.cached {
			sets[1] = c.small[:smallBlocks/2]
		}
		totals, err := r.alternate(ctx, nodes, sets, c.empty, o.rounds)
		if err != nil {
			return err
		}
		fmt.Print("| ", r.name)
		for set, t := range totals {
			scale := 1000 / float64(o.rounds*len(sets[set]))
			fmt.Printf(" | %.3g | %.3g | %.3f", t[0].Seconds()*scale, t[1].Seconds()*scale, t[1].Seconds()/t[0].Seconds())
		}
		fmt.Println(" |")
	}
	before, err1 := nodes[0].peakMemory()
	after, err2 := nodes[1].peakMemory()
	fmt.Printf("\nPeak memory: old %s, new %s\n", before, after)
	return errors.Join(err1, err2)
}

// callsPerTurn is small, so that both nodes run at the same speed of the machine.
const callsPerTurn = 20

// alternate returns the total CPU time by set of blocks and by node.
func (r read) alternate(ctx context.Context, nodes [2]*node, sets [2][]*block, empty []*block, rounds int) (totals [2][2]time.Duration, err error) {
	prepare := r.calls(sets[1])
	if r.cached {
		prepare = append(prepare, r.calls(sets[0])...)
	} else {
		prepare = append(perBlock(unbound, "eth_getBlockByNumber", `"%#x",false`)(empty), prepare...)
	}
	for _, n := range nodes {
		if _, err := n.cost(ctx, prepare); err != nil {
			return totals, err
		}
	}
	var turns [2]int
	for i := range 2 * rounds {
		set := i % 2
		for calls := range slices.Chunk(r.calls(sets[set]), callsPerTurn) {
			turns[set]++
			for _, n := range []int{turns[set] % 2, 1 - turns[set]%2} {
				cost, err := nodes[n].cost(ctx, calls)
				if err != nil {
					return totals, err
				}
				totals[set][n] += cost
			}
		}
	}
	return totals, nil
}
