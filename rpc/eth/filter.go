package eth

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// Limits on a filter's size, as in go-ethereum.
const (
	maxTopics       = 4    // topic positions in a filter; every log on this ledger has three
	maxAlternatives = 1000 // addresses in a filter, and topics at any one position
)

// Filter selects logs.
type Filter struct {
	Block     *crypto.Hash     // a single block; nil for the range From..To
	From, To  BlockID          // default to the latest block
	Addresses []common.Address // matches any of these, sorted; empty matches all
	Topics    [][]common.Hash  // per position: matches any of these, sorted; empty matches all
}

// ParseFilter parses the filter object of eth_getLogs, eth_newFilter and the
// logs subscription. Its error messages have no subject, so the caller must prepend one, such as "the filter".
func ParseFilter(raw []byte) (*Filter, error) {
	var given struct {
		BlockHash *json.RawMessage `json:"blockHash"`
		From      *json.RawMessage `json:"fromBlock"`
		To        *json.RawMessage `json:"toBlock"`
		Address   *json.RawMessage `json:"address"`
		Topics    jsonList         `json:"topics"`
	}
	if len(raw) == 0 || raw[0] != '{' {
		return nil, errors.New("is not an object")
	}
	if err := json.Unmarshal(raw, &given); err != nil {
		return nil, errors.New("has topics that are not a list")
	}
	f := &Filter{}
	if given.BlockHash != nil && (given.From != nil || given.To != nil) {
		return nil, errors.New("cannot combine blockHash with fromBlock or toBlock")
	}
	if given.BlockHash != nil {
		id, err := ParseBlockID(*given.BlockHash)
		if err != nil || id.Hash == nil {
			return nil, errors.New("has a blockHash that is not a hash of 0x and 64 hex digits")
		}
		f.Block = id.Hash
	}
	var err error
	if f.From, err = parseRangeEnd("fromBlock", given.From); err != nil {
		return nil, err
	}
	if f.To, err = parseRangeEnd("toBlock", given.To); err != nil {
		return nil, err
	}
	if err := f.parseAddresses(given.Address); err != nil {
		return nil, err
	}
	if err := f.parseTopics(given.Topics); err != nil {
		return nil, err
	}
	f.sort()
	return f, nil
}

// parseRangeEnd parses fromBlock or toBlock, which default to the latest block.
func parseRangeEnd(name string, raw *json.RawMessage) (BlockID, error) {
	if raw == nil {
		return Latest, nil
	}
	id, err := ParseBlockID(*raw)
	if err != nil || id.Hash != nil {
		return id, fmt.Errorf("has a %s that is neither a number in hex nor a tag", name)
	}
	return id, nil
}

// sort sorts the addresses and topics for binary search. Matching must be fast
// even with thousands of them, because every log is tested against every active
// filter.
func (f *Filter) sort() {
	slices.SortFunc(f.Addresses, common.Address.Cmp)
	f.Addresses = slices.Compact(f.Addresses)
	for at := range f.Topics {
		slices.SortFunc(f.Topics[at], common.Hash.Cmp)
		f.Topics[at] = slices.Compact(f.Topics[at])
	}
}

// Words returns the number of addresses and topics in the filter, as a measure
// of its memory use.
func (f *Filter) Words() int {
	words := len(f.Addresses)
	for _, topics := range f.Topics {
		words += len(topics)
	}
	return words
}

func (f *Filter) parseAddresses(raw *json.RawMessage) error {
	if raw == nil {
		return nil
	}
	list, err := oneOrMany(*raw)
	if err != nil {
		return fmt.Errorf("has an address that %w", err)
	}
	for i, item := range list {
		a, err := ParseAddress(item)
		if err != nil {
			return fmt.Errorf("has an address at index %d that %w", i, err)
		}
		f.Addresses = append(f.Addresses, a)
	}
	return nil
}

func (f *Filter) parseTopics(given jsonList) error {
	if n := jsonfile.Count(given); n > maxTopics {
		return fmt.Errorf("has %d topics, more than %d", n, maxTopics)
	}
	for at, raw := range slices.Collect(jsonfile.Elements(given)) {
		var topics []common.Hash
		if string(raw) != "null" {
			list, err := oneOrMany(raw)
			if err != nil {
				return fmt.Errorf("has a topic at index %d that %w", at, err)
			}
			for _, item := range list {
				if string(item) == "null" {
					topics = nil // null matches any topic
					break
				}
				text, err := stringOf(item)
				h, bad := hexutil.Decode(text)
				if err != nil || bad != nil || len(h) != common.HashLength {
					return fmt.Errorf("has a topic at index %d that is not 0x and 64 hex digits", at)
				}
				topics = append(topics, common.Hash(h))
			}
		}
		f.Topics = append(f.Topics, topics)
	}
	return nil
}

// oneOrMany parses a list, or a single value as a list of one.
func oneOrMany(raw []byte) ([][]byte, error) {
	if raw[0] != '[' {
		return [][]byte{raw}, nil
	}
	if n := jsonfile.Count(raw); n > maxAlternatives {
		return nil, fmt.Errorf("is a list of %d items, more than %d", n, maxAlternatives)
	}
	return slices.Collect(jsonfile.Elements(raw)), nil
}

// ParseAddress parses a JSON address: 0x and 40 hex digits in any case, because Ethereum nodes do not verify
// the checksum. Its error messages start with "is", so the caller must prepend the name of the value.
func ParseAddress(raw []byte) (common.Address, error) {
	text, err := stringOf(raw)
	if err != nil {
		return common.Address{}, err
	}
	b, err := hexutil.Decode(text)
	if err != nil || len(b) != common.AddressLength {
		return common.Address{}, fmt.Errorf("is %s, not 0x and 40 hex digits", jsonrpc.Quote(text))
	}
	return common.Address(b), nil
}

// Matches reports whether l matches the filter's addresses and topics. It
// ignores the block range.
func (f *Filter) Matches(l *Log) bool {
	if _, found := slices.BinarySearchFunc(f.Addresses, l.Address, common.Address.Cmp); !found && len(f.Addresses) > 0 {
		return false
	}
	for at, topics := range f.Topics {
		if at >= len(l.Topics) {
			return false // the log has no topic here, so even a wildcard fails
		}
		if _, found := slices.BinarySearchFunc(topics, l.Topics[at], common.Hash.Cmp); !found && len(topics) > 0 {
			return false
		}
	}
	return true
}

// Filter.Never reports whether no log can match the filter. Every log is a Transfer or an Approval, with three
// topics.
func (f *Filter) Never() bool {
	known := func(topic common.Hash) bool { return topic == TransferTopic || topic == ApprovalTopic }
	return len(f.Topics) > 3 || len(f.Topics) > 0 && len(f.Topics[0]) > 0 && !slices.ContainsFunc(f.Topics[0], known)
}

// Parties returns the holders that the filter names at topic 1 or 2; every
// matching log involves one of them. ok is false if the filter names no holders. Parties ignores a topic that
// lists the zero address, which marks an issue or redemption and is not a holder.
func (f *Filter) Parties() (parties []crypto.Address, ok bool) {
	for at := 1; at < min(len(f.Topics), 3); at++ {
		n := len(f.Topics[at])
		if n == 0 || ok && n >= len(parties) || slices.Contains(f.Topics[at], common.Hash{}) {
			continue
		}
		parties, ok = topicAccounts(f.Topics[at]), true
	}
	return parties, ok
}

// topicAccounts returns the accounts that the topics name. A topic that is not a padded address matches no log.
func topicAccounts(topics []common.Hash) (accounts []crypto.Address) {
	for _, topic := range topics {
		if a := crypto.Address(common.BytesToAddress(topic[:])); topicOf(a) == topic {
			accounts = append(accounts, a)
		}
	}
	return accounts
}
