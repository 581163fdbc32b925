package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/ethereum/go-ethereum/common"

	"github.com/tallystick/tallystick/crypto"
)

// compareAnswers requires the second node to repeat each successful answer of the first, byte for byte.
func compareAnswers(ctx context.Context, nodes [2]*node, c *chain) error {
	same := map[string]int{}
	for _, key := range []string{bound, unbound} {
		for _, call := range c.everyRead(key) {
			want, err1 := nodes[0].ask(ctx, call)
			got, err2 := nodes[1].ask(ctx, call)
			if err := errors.Join(err1, err2); err != nil {
				return err
			}
			if !succeeded(want) {
				continue
			}
			if !bytes.Equal(got, want) {
				return fmt.Errorf("the answers to %v differ:\nold: %.2000s\nnew: %.2000s", call, want, got)
			}
			same[call.method]++
		}
	}
	fmt.Fprintln(os.Stderr, "reads: identical answers:", same)
	return nil
}

// everyRead lists calls of the methods that read blocks.
func (c *chain) everyRead(key string) (calls []call) {
	add := func(params string, methods ...string) {
		for _, method := range methods {
			calls = append(calls, call{key, method, params})
		}
	}
	logs := func(from, to int64) {
		for _, filter := range []string{
			`"topics":[]`, paidTo(0), fmt.Sprintf(`"address":%q`, c.assets[1]), fmt.Sprintf(`"topics":[null,%q]`, crypto.Hash{}),
			fmt.Sprintf(`"address":%q,"topics":[null,[%q,%q]]`, c.assets[0], topic(1), topic(3)),
		} {
			calls = append(calls, getLogs(key, from, to, filter))
		}
	}
	for _, b := range slices.Concat([]*block{{height: 0}, {height: 1}}, c.mixed, c.large[:1], c.small[:3]) {
		step := 1
		if b == c.large[0] {
			step = 20
		}
		for i := 0; i < len(b.txs); i += step {
			hash := crypto.Keccak256(b.txs[(i+len(b.txs)/2)%len(b.txs)]) // start in the middle, before anything is cached
			add(fmt.Sprintf("%q", hash), "eth_getTransactionReceipt", "eth_getTransactionByHash", "ledger_getReceipt", "ledger_getTransaction")
		}
		for by, id := range map[string]string{"Number": fmt.Sprintf(`"%#x"`, b.height), "Hash": fmt.Sprintf("%q", b.hash)} {
			add(id, "eth_getBlockReceipts", "eth_getBlockTransactionCountBy"+by, "eth_getUncleCountByBlock"+by)
			add(id+",false", "eth_getBlockBy"+by)
			add(id+",true", "eth_getBlockBy"+by)
			for _, i := range []int{0, len(b.txs) / 2, len(b.txs)} {
				add(fmt.Sprintf(`%s,"%#x"`, id, i), "eth_getTransactionByBlock"+by+"AndIndex")
				add(fmt.Sprintf("%d,%d", b.height, i), "ledger_getBlockContents")
			}
		}
		if len(b.txs) > 0 {
			add(fmt.Sprintf("%q", crypto.Keccak256(b.txs[0])), "ledger_getReceiptProof")
		}
		add(fmt.Sprint(b.height), "ledger_getBlock", "ledger_getSignedBlock")
		add(fmt.Sprintf("%q", b.hash), "ledger_getBlock")
		logs(b.height, b.height)
	}
	add(fmt.Sprintf(`{"account":%q}`, customerKey(0).Address()), "ledger_getHistory")
	logs(0, c.large[0].height)
	logs(0, c.top())
	return calls
}

func getLogs(key string, from, to int64, filter string) call {
	return newCall(key, "eth_getLogs", `{"fromBlock":"%#x","toBlock":"%#x",%s}`, from, to, filter)
}

func paidTo(customer int) string { return fmt.Sprintf(`"topics":[null,null,%q]`, topic(customer)) }

func topic(customer int) string {
	address := customerKey(customer).Address()
	return common.BytesToHash(address[:]).Hex()
}
