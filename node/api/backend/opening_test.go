package backend

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/visible"
	"github.com/tallystick/tallystick/rpc/wire"
)

var (
	payer, payee = ledgertest.Address("m1"), ledgertest.Address("m2")
	genesisHash  = crypto.Hash{7}
)

// successor is an RPC server for a successor network, which starts from the final state of an earlier network. In that
// state, the payer has a hold and an allowance for the payee. The API key "payee" is restricted to the payee's account,
// and the key "all" is unrestricted.
type successor struct {
	*rpc.Server
	t       testing.TB
	asset   crypto.Address
	events  ledger.EventList
	genesis *feed.BlockResults
}

// openingState returns a state with the given number of additional customers, each with one balance.
func openingState(t testing.TB, customers int) *ledger.GenesisState {
	g := ledgertest.Genesis(ledger.PolicyOpen, "m1", "m2", "customer")
	g.Protocol = ledger.Protocol
	ledgertest.AddMember(g, "bank", ledger.MinFoundingPower, "validator", "registrar")
	g.Accounts[3].Member = ledgertest.Address("bank")
	c := ledgertest.NewCouncilOf(t, g)
	asset, model := c.Net.Settlement, ledgertest.Address("customer")
	for _, op := range []ledger.Operation{
		&ledger.CreateHold{From: payer, To: payee, Asset: asset, Amount: ledger.NewAmount(5), Expiry: c.Time + 1000, Reference: "order"},
		&ledger.Approve{Asset: asset, Spender: payee, Amount: ledger.NewAmount(9)},
	} {
		if code := c.Send(t, "m1", op); code != ledger.Applied {
			t.Fatal(code)
		}
	}
	var state ledger.SortedState
	_ = c.State.Scan(nil, nil, func(key, value []byte) bool {
		state = append(state, ledger.Change{Key: key, Value: value})
		return true
	})
	account, _ := state.Get(ledger.KeyAccount(model))
	balance, _ := state.Get(ledger.KeyBalance(model, asset))
	for i := range customers {
		hash := crypto.Keccak256(binary.AppendUvarint(nil, uint64(i)))
		a := crypto.Address(hash[:crypto.AddressSize])
		state = append(state, ledger.Change{Key: ledger.KeyAccount(a), Value: account}, ledger.Change{Key: ledger.KeyBalance(a, asset), Value: balance})
	}
	slices.SortFunc(state, func(a, b ledger.Change) int { return bytes.Compare(a.Key, b.Key) })
	return &ledger.GenesisState{Network: c.Net, Changes: state}
}

// withState is a backend whose current state is still the opening state.
type withState struct {
	*Backend
	state ledger.SortedState
}

func (b withState) State() (ledger.Reader, error) { return b.state, nil }

func (b withState) Metered(memory *budget.Reservation) native.Backend {
	return withState{b.Backend.Metered(memory).(*Backend), b.state}
}

func newSuccessor(t testing.TB, state *ledger.GenesisState) *successor {
	events, err := ledger.NewOpeningEvents(state.Changes)
	if err != nil {
		t.Fatal(err)
	}
	x, err := index.Open(t.TempDir(), index.Options{Network: state.Network, Successor: &index.Successor{
		State:  func() (*ledger.GenesisState, error) { return state, nil },
		Events: func() (ledger.EventList, error) { return events, nil },
	}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { x.Close() })
	b := &Backend{Net: state.Network, Protocol: ledger.Protocol, Genesis: &feed.BlockResults{Hash: genesisHash, Opening: opening{x}}, Index: x}
	server, err := rpc.NewServer(withState{b, state.Changes}, jsonrpc.Options{})
	if err != nil {
		t.Fatal(err)
	}
	server.SetAccess(jsonrpc.Access{KeysRequired: true, Keys: []apikey.Key{
		{Hash: apikey.HashOf("all"), Scopes: apikey.Read},
		{Hash: apikey.HashOf("payee"), Scopes: apikey.Read, Binding: apikey.Bind(payee)},
	}})
	return &successor{server, t, state.Network.Settlement, events, b.Genesis}
}

// post returns the response to a call.
func (s *successor) post(key, method, params string) []byte {
	body := fmt.Sprintf(`{"jsonrpc":"2.0","id":1,"method":%q,"params":[%s]}`, method, params)
	r, w := httptest.NewRequest(http.MethodPost, "/key/"+key, strings.NewReader(body)), httptest.NewRecorder()
	r.Header.Set("Content-Type", "application/json")
	s.ServeHTTP(w, r)
	return w.Body.Bytes()
}

func call[T any](s *successor, key, method, params string) T {
	s.t.Helper()
	var response struct{ Result *T }
	text := s.post(key, method, params)
	if err := json.Unmarshal(text, &response); err != nil || response.Result == nil {
		s.t.Fatalf("%s(%s): %.400s (%v)", method, params, text, err)
	}
	return *response.Result
}

// where returns the opening events (the events of block 0) that meet a condition.
func (s *successor) where(condition func(*ledger.Event) bool) (events []wire.Event) {
	for i := range s.events.Len() {
		if e := s.events.At(i); condition(&e) {
			events = append(events, wire.Event{Event: e})
		}
	}
	return events
}

func (s *successor) expect(name string, got []wire.Event, condition func(*ledger.Event) bool) {
	s.t.Helper()
	if want := s.where(condition); len(want) == 0 || !slices.Equal(got, want) {
		s.t.Errorf("%s: got %d events, want %d", name, len(got), len(want))
	}
}

func everyEvent(*ledger.Event) bool { return true }

func topic(a crypto.Address) string { return fmt.Sprintf("%q", common.BytesToHash(a[:]).Hex()) }

func TestGenesisEventsOfASuccessorNetworkAreServedInPages(t *testing.T) {
	s := newSuccessor(t, openingState(t, 1100))
	var got []wire.Event
	for next := new(uint64); next != nil; {
		part := call[wire.BlockContents](s, "all", "ledger_getBlockContents", fmt.Sprint("0,", *next))
		got, next = append(got, part.Events...), part.Next
	}
	s.expect("contents", got, everyEvent)
	if beyond := call[wire.BlockContents](s, "all", "ledger_getBlockContents", "0,9007199254740991"); len(beyond.Events) > 0 || beyond.Next != nil {
		t.Errorf("a page beyond the end: %+v", beyond)
	}

	history := func(key, subject string) (events []wire.Event) {
		for options := `{"limit":1}`; ; {
			page := call[wire.HistoryPage](s, key, "ledger_getHistory", subject+","+options)
			if events = append(events, page.Items[0].Events...); page.Next == nil {
				return events
			}
			options = fmt.Sprintf(`{"limit":1,"cursor":%q}`, *page.Next)
		}
	}
	isHold := func(e *ledger.Event) bool { return e.Type == ledger.EventHoldCreated }
	s.expect("asset", history("all", fmt.Sprintf(`{"asset":"%s"}`, s.asset)), func(e *ledger.Event) bool { return e.Asset == s.asset })
	s.expect("reference", history("all", `{"reference":"order"}`), isHold)
	s.expect("own hold", history("payee", fmt.Sprintf(`"%s"`, s.where(isHold)[0].Other)), isHold)
	s.expect("own account", history("payee", fmt.Sprintf(`"%s"`, payee)), func(e *ledger.Event) bool { return visible.Event(apikey.Bind(payee), e) })
	if text := s.post("payee", "ledger_getHistory", fmt.Sprintf(`"%s"`, payer)); !bytes.Contains(text, []byte("notPermitted")) {
		t.Errorf("another account's history: %.200s", text)
	}
}

// readFeed reads the events of block 0 from the feed. It opens a new reader after each notification, to check that
// reading can resume from every cursor.
func (s *successor) readFeed(open func(wire.Cursor) *feed.Reader) (events []wire.Event, indexes []int64) {
	for at := (wire.Cursor{Index: wire.IndexBlockBegin}); at.Index < wire.IndexBlockEnd; {
		items, end, err := open(at).Next(s.t.Context())
		if err != nil {
			s.t.Fatal(err)
		}
		for _, item := range items {
			var n wire.Notice
			text, _ := item.JSON()
			if err := json.Unmarshal(text, &n); err != nil || n.Cursor != end || n.Own.BlockHash != genesisHash || len(n.Own.Events) > feed.PartEvents {
				s.t.Fatalf("notice %.200s (%v)", text, err)
			}
			events, indexes = append(events, n.Own.Events...), append(indexes, end.Index)
		}
		if end == at {
			break
		}
		at = end
	}
	return events, indexes
}

func TestFeedSplitsGenesisEventsAcrossNotifications(t *testing.T) {
	s := newSuccessor(t, openingState(t, 300))
	bank, own := ledgertest.Address("bank"), apikey.Bind(payee)
	sponsored := []crypto.Address{bank}
	for _, e := range s.where(func(e *ledger.Event) bool { return e.Type == ledger.EventAccountAdmitted }) {
		sponsored = append(sponsored, e.Account)
	}
	ofBank := apikey.Bind(sponsored...)
	for name, c := range map[string]struct {
		filter feed.Filter
		want   func(*ledger.Event) bool
	}{
		"everything":        {feed.Filter{}, everyEvent},
		"asset":             {feed.Filter{Asset: &s.asset}, func(e *ledger.Event) bool { return e.Asset == s.asset }},
		"account and asset": {feed.Filter{Account: &payee, Asset: &s.asset}, func(e *ledger.Event) bool { return e.Asset == s.asset && e.To == payee }},
		"member":            {feed.Filter{Member: &bank}, func(e *ledger.Event) bool { return visible.Event(ofBank, e) }},
	} {
		got, _ := s.readFeed(func(at wire.Cursor) *feed.Reader { return s.Feed().ReadNotices(&c.filter, at) })
		s.expect(name, got, c.want)
	}

	got, indexes := s.readFeed(func(at wire.Cursor) *feed.Reader { return s.Feed().ReadBoundNotices(own, nil, &feed.Filter{}, at) })
	s.expect("bound key", got, func(e *ledger.Event) bool { return visible.Event(own, e) })
	if !slices.Equal(indexes, []int64{wire.IndexOwnEvents}) {
		t.Errorf("a bound key's cursors depend on other accounts: %v", indexes)
	}
}

func TestSuccessorGenesisHidesAnotherBanksFreeze(t *testing.T) {
	state, own := openingState(t, 0), apikey.Bind(payee)
	restricted, open := crypto.Address{1}, crypto.Address{2}
	for asset, flags := range map[crypto.Address]ledger.AssetFlags{restricted: ledger.FlagFreezable | ledger.FlagRestricted, open: ledger.FlagFreezable} {
		record := &ledger.Asset{Symbol: fmt.Sprint("A", asset[0]), Name: "A", Issuer: payer, Flags: flags, Status: ledger.AssetActive}
		state.Changes = append(state.Changes, ledger.Change{Key: ledger.KeyAsset(asset), Value: ledger.EncodeAsset(record)},
			ledger.Change{Key: ledger.KeyHolder(asset, payee), Value: ledger.EncodeHolder(&ledger.Holder{Frozen: true})})
	}
	slices.SortFunc(state.Changes, func(a, b ledger.Change) int { return bytes.Compare(a.Key, b.Key) })
	s := newSuccessor(t, state)
	want := func(e *ledger.Event) bool { return visible.Event(own, e) && e.Asset != restricted }
	s.expect("history", call[wire.HistoryPage](s, "payee", "ledger_getHistory", fmt.Sprintf(`"%s"`, payee)).Items[0].Events, want)
	holdings := func(asset, account crypto.Address) (visible.Holding, error) {
		return visible.ReadHolding(ledger.SortedState(state.Changes), asset, account)
	}
	got, _ := s.readFeed(func(at wire.Cursor) *feed.Reader { return s.Feed().ReadBoundNotices(own, holdings, &feed.Filter{}, at) })
	s.expect("feed", got, want)
}

func TestSuccessorGenesisYieldsTheSameEthLogsAsAnOrdinaryGenesis(t *testing.T) {
	s := newSuccessor(t, openingState(t, 100))
	transfer, approval := fmt.Sprintf("%q", eth.TransferTopic.Hex()), fmt.Sprintf("%q", eth.ApprovalTopic.Hex())
	for key, binding := range map[string]*apikey.Binding{"all": nil, "payee": apikey.Bind(payee)} {
		whole := &feed.BlockResults{Hash: genesisHash}
		for _, e := range s.where(func(e *ledger.Event) bool { return visible.Event(binding, e) }) {
			whole.Events = append(whole.Events, e.Event)
		}
		check := func(name string, got, want []*eth.Log) {
			a, _ := json.Marshal(append([]*eth.Log{}, got...))
			b, _ := json.Marshal(want)
			if !bytes.Equal(a, b) {
				t.Errorf("key %s, %s: got %d logs, want %d", key, name, len(got), len(want))
			}
		}
		for _, topics := range []string{
			"", transfer, approval, "null," + topic(crypto.Address{}), "null," + topic(payer), "null," + topic(payee),
			"null,null," + topic(payee), "null,null," + topic(payer), "null,null," + topic(crypto.Address{}), transfer + "," + topic(payer),
		} {
			for _, address := range []string{"", fmt.Sprintf(`"%s"`, s.asset)} {
				text := fmt.Sprintf(`{"fromBlock":"0x0","address":[%s],"topics":[%s]}`, address, topics)
				f, _ := eth.ParseFilter([]byte(text))
				check(text, call[[]*eth.Log](s, key, "eth_getLogs", text),
					slices.DeleteFunc(eth.NewLogs(whole), func(l *eth.Log) bool { return !f.Matches(l) }))
			}
		}
		receipt := call[eth.Receipt](s, key, "eth_getTransactionReceipt", fmt.Sprintf(`"%s"`, genesisHash))
		check("receipt", receipt.Logs, eth.NewLogs(whole))
		if header := call[eth.Header](s, key, "eth_getBlockByNumber", `"0x0",false`); header.LogsBloom != receipt.LogsBloom {
			t.Errorf("key %s: the Bloom filters of the block and its receipt differ", key)
		}
	}
}

// padded appends MaxOpeningLogs dummy issue events to the events of block 0, without the cost of indexing them.
type padded struct{ feed.Opening }

func (p padded) Len() int { return p.Opening.Len() + eth.MaxOpeningLogs }

func (p padded) Read(numbers []uint32) ([]ledger.Event, error) {
	stored, _ := slices.BinarySearch(numbers, uint32(p.Opening.Len()))
	events, err := p.Opening.Read(numbers[:stored])
	return append(events, slices.Repeat([]ledger.Event{{Type: ledger.EventIssue}}, len(numbers)-stored)...), err
}

func TestQueryFailsIfItMatchesTooManyGenesisLogs(t *testing.T) {
	s := newSuccessor(t, openingState(t, 0))
	s.genesis.Opening = padded{s.genesis.Opening}
	for _, c := range [][2]string{
		{"eth_getLogs", `{"fromBlock":"0x0"}`},
		{"eth_getBlockReceipts", `"0x0"`},
		{"eth_getTransactionReceipt", fmt.Sprintf(`"%s"`, genesisHash)},
	} {
		if text := s.post("all", c[0], c[1]); !bytes.Contains(text, []byte("tooManyLogs")) {
			t.Errorf("%s(%s): %.200s", c[0], c[1], text)
		}
	}
	if logs := call[[]eth.Log](s, "all", "eth_getLogs", `{"fromBlock":"0x0","topics":[null,null,`+topic(payee)+`]}`); len(logs) != 3 {
		t.Errorf("the payee has %d logs, want two balances and an approval", len(logs))
	}
	if receipt := call[eth.Receipt](s, "payee", "eth_getTransactionReceipt", fmt.Sprintf(`"%s"`, genesisHash)); len(receipt.Logs) != 3 {
		t.Errorf("the payee's receipt has %d logs, want 3", len(receipt.Logs))
	}
	if header := call[eth.Header](s, "all", "eth_getBlockByNumber", `"0x0",true`); !header.LogsBloom.Test([]byte("anything")) {
		t.Error("the Bloom filter does not match everything")
	}
}

// BenchmarkOpeningIndex measures indexing the initial state of a successor network with 1,000,000 accounts.
func BenchmarkOpeningIndex(b *testing.B) {
	accounts := 1_000_000
	if testing.Short() {
		accounts = 1000
	}
	state := openingState(b, accounts)
	for b.Loop() {
		newSuccessor(b, state)
	}
}
