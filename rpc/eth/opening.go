package eth

import (
	"bytes"
	"slices"
	"sync"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// A successor network's block 0 has a log for every opening balance and allowance, and there can be millions. The
// code in this file selects logs by their event numbers (see feed.Opening), and reads only the selected events.

// MaxOpeningLogs is the largest number of logs from a successor's block 0 in one response.
const MaxOpeningLogs = 50_000

func tooManyOpeningLogs() *jsonrpc.Error {
	e := jsonrpc.KindManyLogs.With("query returned more than %d results in block 0, which has the opening balances", MaxOpeningLogs)
	e.Data.Hint = "filter eth_getLogs by holder, or read block 0 in pages with ledger_getBlockContents, and continue from block 1"
	return e
}

// openingLogs lists the opening events that are logs. It is built on first use, and takes 8 bytes per log.
type openingLogs struct {
	mu                        sync.Mutex // held while the lists are built; they do not change afterwards
	built                     bool
	all, transfers, approvals []uint32 // event numbers, ascending
}

func (x *openingLogs) build(o feed.Opening) error {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.built {
		return nil
	}
	const step = 4096
	x.all = nil
	x.transfers = nil
	x.approvals = nil
	for from := 0; from < o.Len(); from += step {
		numbers := feed.Numbers(from, min(from+step, o.Len()))
		events, err := o.Read(numbers)
		if err != nil {
			return err
		}
		for i, n := range numbers {
			switch e := &events[i]; {
			case isApproval(e):
				x.all, x.approvals = append(x.all, n), append(x.approvals, n)
			case isLog(e):
				x.all, x.transfers = append(x.all, n), append(x.transfers, n)
			}
		}
	}
	x.built = true
	return nil
}

// visibleTo returns the event numbers of the logs that a key sees. The caller must not modify the result.
func (x *openingLogs) visibleTo(o feed.Opening, b *apikey.Binding) ([]uint32, error) {
	if err := x.build(o); err != nil {
		return nil, err
	}
	if b == nil {
		return x.all, nil
	}
	return involving(o, x.all, feed.AccountSubjects(b.Accounts()))
}

// matching returns the logs of block 0 that a key sees and that match the filter.
func (x *openingLogs) matching(genesis *feed.BlockResults, b *apikey.Binding, f *Filter) ([]*Log, error) {
	seen, err := x.visibleTo(genesis.Opening, b)
	if err != nil {
		return nil, err
	}
	numbers, err := x.candidates(genesis.Opening, seen, f)
	if err != nil {
		return nil, err
	}
	if len(numbers) > MaxOpeningLogs {
		return nil, tooManyOpeningLogs()
	}
	events, err := genesis.Opening.Read(numbers)
	if err != nil {
		return nil, err
	}
	var logs []*Log
	at := Place{Block: genesis.Hash, Time: genesis.Time}
	for i, n := range numbers {
		index, _ := slices.BinarySearch(seen, n)
		if log := at.log(genesis.Hash, &events[i], uint32(index)); f.Matches(log) {
			logs = append(logs, log)
		}
	}
	return logs, nil
}

// candidates narrows a list of logs to those that may match the filter. The result may include logs that do not match,
// but a result above MaxOpeningLogs is exact, except that it does not distinguish an allowance's owner from its spender.
func (x *openingLogs) candidates(o feed.Opening, numbers []uint32, f *Filter) (_ []uint32, err error) {
	var topics [3][]common.Hash
	copy(topics[:], f.Topics)
	accepts := func(at int, topic common.Hash) bool {
		return len(topics[at]) == 0 || slices.Contains(topics[at], topic)
	}
	if len(topics[2]) > 0 {
		if numbers, err = involving(o, numbers, feed.AccountSubjects(topicAccounts(topics[2]))); err != nil {
			return nil, err
		}
	}
	if !accepts(1, common.Hash{}) {
		if numbers, err = involving(o, numbers, feed.AccountSubjects(topicAccounts(topics[1]))); err != nil {
			return nil, err
		}
	}
	// Reading the logs of a few holders is cheaper than listing every holder of an asset.
	fewHolders := len(numbers) < len(x.all) && len(numbers) <= MaxOpeningLogs
	if len(f.Addresses) > 0 && !fewHolders {
		assets := make([]feed.Subject, len(f.Addresses))
		for i := range assets {
			assets[i].Asset = (*crypto.Address)(&f.Addresses[i])
		}
		if numbers, err = involving(o, numbers, assets); err != nil {
			return nil, err
		}
	}
	var transfers, approvals []uint32
	if accepts(0, TransferTopic) && accepts(1, common.Hash{}) { // every opening balance is an issue
		transfers = feed.Intersection(numbers, x.transfers)
	}
	if accepts(0, ApprovalTopic) {
		if approvals = feed.Intersection(numbers, x.approvals); len(topics[1]) > 0 {
			approvals, err = involving(o, approvals, feed.AccountSubjects(topicAccounts(topics[1])))
		}
	}
	numbers = append(transfers, approvals...)
	slices.Sort(numbers)
	return numbers, err
}

// involving returns those of the event numbers whose events involve at least one of the subjects.
func involving(o feed.Opening, numbers []uint32, subjects []feed.Subject) ([]uint32, error) {
	found, err := feed.FindAny(o, subjects)
	return feed.Intersection(numbers, found), err
}

// genesisContent returns block 0 with the logs that a key sees. If there are more than MaxOpeningLogs in a
// successor's block 0, the content has no logs, and complete is false. On other networks, the key must be bound.
func (a *API) genesisContent(b *apikey.Binding) (c *Content, complete bool, err error) {
	done, err := a.node.BlockResults(0)
	if err != nil {
		return nil, false, err
	}
	var events []ledger.Event
	if done.Opening != nil {
		var numbers []uint32
		if numbers, err = a.openingLogs.visibleTo(done.Opening, b); len(numbers) > MaxOpeningLogs {
			return Genesis(done.Hash, done.Time, nil), false, nil
		}
		if err == nil {
			events, err = done.Opening.Read(numbers)
		}
	} else {
		events = a.genesisBalances.of(b, done.Events)
	}
	return Genesis(done.Hash, done.Time, events), true, err
}

// completeGenesis is like genesisContent, but returns an error if there are too many logs.
func (a *API) completeGenesis(b *apikey.Binding) (*Content, error) {
	c, complete, err := a.genesisContent(b)
	if err == nil && !complete {
		err = tooManyOpeningLogs()
	}
	return c, err
}

// genesisBlock returns block 0 as a key sees it. If the block has too many logs to read, its Bloom filter matches
// everything.
func (a *API) genesisBlock(b *apikey.Binding) (*Block, error) {
	g, err := a.wholeGenesis()
	if err != nil {
		return nil, err
	}
	if g != nil && b == nil {
		return a.wholeGenesisBlock(*g)
	}
	c, complete, err := a.genesisContent(b)
	if err != nil {
		return nil, err
	}
	block, err := NewBlock(a.node.Network(), c)
	if err != nil {
		return nil, err
	}
	if !complete {
		block.Header.LogsBloom = types.BytesToBloom(bytes.Repeat([]byte{0xff}, types.BloomByteLength))
	}
	block.Header.Partial, block.places[0].partial = b != nil, b != nil
	return block, nil
}

// genesisLogs returns the logs of block 0 that a key sees and that match the filter. An unbound key on a network
// that is not a successor gets only enough logs to show that there are more than maxLogs; see getLogs.
func (a *API) genesisLogs(b *apikey.Binding, f *Filter) ([]*Log, error) {
	done, err := a.node.BlockResults(0)
	switch {
	case err != nil:
		return nil, err
	case done.Opening != nil:
		return a.openingLogs.matching(done, b, f)
	case b == nil:
		return genesisEvents{done}.firstLogs(f, maxLogs+1), nil
	}
	return matchingLogs(&feed.BlockResults{Hash: done.Hash, Time: done.Time, Events: a.genesisBalances.of(b, done.Events)}, f), nil
}
