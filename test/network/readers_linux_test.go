//go:build long

package network

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/rpc"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/budget"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The readers. Each name is also the secret of an API key, and all except staff are bound to their accounts.
const (
	employer  = "employer"
	payee     = "payee"
	bystander = "bystander"
	staff     = "staff"
	neighbour = "neighbour"  // makes only simple requests
	slowPayee = "slow-payee" // the payee's second key
)

var readers = []string{employer, payee, bystander, staff}

// payroll is a validator whose chain has batches: transfers of ledger.MaxLegs legs from the employer to the payee, who is at
// another bank.
type payroll struct {
	*Network
	asset, paidAs crypto.Address
	nonce         ledger.Nonce
	before        uint64       // the height before the first batch
	tx            *ledger.Tx   // the last batch
	last          wire.Receipt // its receipt
	filter        string       // the ID of a log filter
	explorer      string       // its URL
}

// newPayroll commits a block with the given number of batches, and stops the validator.
func newPayroll(t *testing.T, batches int) *payroll {
	p := &payroll{filter: "0x1", Network: New(t, 1, Options{
		People:  []string{employer, payee, bystander},
		Genesis: func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolDeposits },
		Config: func(_ int, c *config.Config) {
			c.State, c.Admission, c.Mempool.Pace = config.Default().State, config.Default().Admission, 0
		},
	})}
	p.StartAll()
	from, to := p.FoundBank("EURA"), p.FoundBank("EURB")
	from.AddReserve(1e9)
	from.Open(employer, 1e9)
	to.Open(payee, 0)
	to.Choose(payee)
	p.asset, p.paidAs, p.before = from.Asset, to.Asset, p.Height()
	p.Stop(0)

	// No block follows the first, so the batches are saved with the mempool, and share a block after the restart.
	p.Start(0, "TALLY_CONSENSUS_TIMEOUT_COMMIT=1m")
	var sent []Question
	for range batches {
		p.tx = p.batch()
		sent = append(sent, Ask("ledger_sendRawTransaction", wire.Bytes(p.tx.Raw)))
		p.Answers(0, sent[len(sent)-1])
	}
	p.Stop(0)
	p.Start(0)
	for _, q := range sent { // in case the machine was too slow to save them
		p.Answers(0, q)
	}
	p.Read(0, &p.last, Ask("ledger_waitReceipt", p.tx.Hash))
	if len(p.last.Events) != 3*ledger.MaxLegs {
		t.Fatalf("the batch has %d events: %s", len(p.last.Events), p.last.Message)
	}
	t.Logf("block %d has %d batches", p.last.Height, p.last.Index+1)
	p.WaitHeight(0, p.last.Height+1) // for proofs
	p.Stop(0)
	return p
}

func (p *payroll) batch() *ledger.Tx {
	leg := ledger.Leg{From: ledgertest.Address(employer), To: ledgertest.Address(payee), Asset: p.asset, Amount: ledger.NewAmount(1)}
	op := &ledger.Transfer{}
	for range ledger.MaxLegs {
		op.Legs = append(op.Legs, leg)
	}
	body := ledger.Body{Sender: leg.From, Nonce: p.nonce, Op: op}
	p.nonce++
	signature := ledger.Signature{Scheme: ledger.SchemeBodyHash, Signature: ledgertest.Key(employer).Sign(p.Ledger.BodyHash(&body))}
	tx, code := ledger.Build(p.Ledger, body, []ledger.Signature{signature})
	if code != ledger.Applied {
		p.t.Fatal(code)
	}
	return tx
}

func keyOf(reader string) apikey.Key {
	key := apikey.Key{Name: reader, Scopes: apikey.Read | apikey.Submit, Hash: apikey.HashOf(reader)}
	if reader != staff {
		key.Binding, key.LegRate = apikey.Bind(ledgertest.Address(strings.TrimPrefix(reader, "slow-"))), 1_000_000
	}
	return key
}

func (p *payroll) encode(q Question) []byte {
	text, err := json.Marshal(object{"jsonrpc": "2.0", "id": 1, "method": q.Method, "params": q.Params})
	p.must(err)
	return text
}

func requestAs(ctx context.Context, reader, url string, body []byte) *http.Request {
	method := http.MethodPost
	if body == nil {
		method = http.MethodGet
	}
	r, _ := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body)) // the URLs are valid
	r.Header = http.Header{"Content-Type": {"application/json"}, "Authorization": {"Bearer " + reader}}
	return r
}

// While other readers hold all of the memory, no method may decode a batch. A method that forgot to reserve memory would
// allocate 8 MB or more. The test is not parallel, because it measures the allocations of its process.
func TestNoMethodDecodesALargeReceiptWithoutReservingMemory(t *testing.T) {
	p := newPayroll(t, 2)
	quiet := slog.New(slog.DiscardHandler)
	n, err := node.New(p.validators[0].config(), string(p.Home(0)), node.Options{Logger: quiet})
	p.must(err)
	p.must(n.Start(t.Context()))
	defer n.Stop(context.Background())
	memory := budget.New(budget.DefaultBytes)
	others := memory.For(nil)
	p.must(others.Keep(2 * budget.DefaultBytes))
	access := jsonrpc.Access{KeysRequired: true}
	for _, reader := range readers {
		access.Keys = append(access.Keys, keyOf(reader).WithDefaults())
	}
	server, err := rpc.NewServer(n.Backend(), jsonrpc.Options{Access: access, Memory: memory, Timeouts: jsonrpc.Timeouts{Memory: 1}, Logger: quiet})
	p.must(err)
	defer server.Shutdown(context.Background())

	const storedBytes = 5 << 20 // a read can load a stored receipt before it is refused
	refused := 0
	for _, q := range p.questions() {
		if strings.Contains(q.Method, "_send") { // a submission is decoded in one of the few admission slots
			continue
		}
		body := p.encode(q)
		for _, reader := range readers {
			least, limit := uint64(math.MaxUint64), uint64(storedBytes+4*len(body))
			var w *httptest.ResponseRecorder
			for try := 0; try < 5 && least > limit; try++ { // the node also allocates in the background
				var before, after runtime.MemStats
				runtime.ReadMemStats(&before)
				w = httptest.NewRecorder()
				server.ServeHTTP(w, requestAs(t.Context(), reader, "http://node/", body))
				runtime.ReadMemStats(&after)
				least = min(least, after.TotalAlloc-before.TotalAlloc)
			}
			if least > limit {
				t.Errorf("%.150s by the %s allocates %d bytes, and answers %.150s", body, reader, least, w.Body)
			}
			refused += strings.Count(w.Body.String(), "limit of memory")
		}
	}
	if refused == 0 || memory.Reserved() != 2*budget.DefaultBytes {
		t.Errorf("%d calls were refused, and %d bytes remain reserved", refused, memory.Reserved()-2*budget.DefaultBytes)
	}
	p.must(n.Backend().WaitHeight(t.Context(), n.Backend().Height()+1)) // a refusal must not stop the node
}

// Customers and staff call every method, subscription and page at once, while further batches arrive and some clients read
// nothing. The validator stays within the memory of docs/operate/sizing.md, keeps voting, and then answers each request alone.
func TestReadersOfTheLargestBlocksCannotExhaustANode(t *testing.T) {
	t.Parallel()
	batches, copies, limit := 2, 2, int64(2<<30)
	if InCampaign() {
		batches, copies = 15, 12
	}
	p := newPayroll(t, batches)
	p.startWithKeys()
	requests := p.requests()

	ctx, stop := context.WithCancel(t.Context())
	var following, reading sync.WaitGroup
	defer following.Wait()
	defer stop()
	for _, reader := range readers {
		for _, q := range p.subscriptions() {
			for i := range min(copies, 3) { // a customer can have 16
				following.Go(func() { p.subscribe(ctx, reader, q, i == 0) })
			}
		}
	}
	following.Go(func() { p.stall(ctx, slowPayee, Ask("eth_getLogs", object{"blockHash": p.last.BlockHash})) })
	following.Go(func() { p.probe(ctx) })
	for range batches {
		p.ask(staff, Ask("ledger_sendRawTransaction", wire.Bytes(p.batch().Raw)))
	}
	var answered sync.Map // of the requests, by reader and index
	for _, reader := range readers {
		reading.Go(func() {
			for i, r := range requests {
				var concurrent sync.WaitGroup
				for range copies {
					concurrent.Go(func() {
						if p.fetch(reader, r) == nil {
							answered.Store(fmt.Sprint(reader, i), true)
						}
					})
				}
				concurrent.Wait()
			}
		})
	}
	reading.Wait()
	p.awaitNextBlock()
	stop()
	following.Wait()

	for _, reader := range readers {
		for i, r := range requests {
			if _, ok := answered.Load(fmt.Sprint(reader, i)); !ok {
				p.Until("the "+reader+" is answered", func() error { return p.fetch(reader, r) })
			}
		}
	}
	peak := p.peakMemory(0)
	t.Logf("exercised: %d requests, with a peak of %d MiB", len(readers)*copies*len(requests), peak>>20)
	if peak > limit {
		t.Errorf("the node has used %d MiB, want at most %d", peak>>20, limit>>20)
	}
}

// startWithKeys starts the validator with the readers' keys and an explorer, and waits until that has indexed the batches.
func (p *payroll) startWithKeys() {
	keys := keyOf(neighbour).Entry() + keyOf(slowPayee).Entry()
	for _, reader := range readers {
		keys += keyOf(reader).Entry()
	}
	write(p.t, filepath.Join(string(p.Home(0)), "keys.toml"), keys)
	address := p.NewExplorer("").address
	p.explorer = "http://" + address
	p.Start(0, "TALLY_RPC_KEYS_FILE=keys.toml", "TALLY_EXPLORER_LISTEN="+address)
	p.reach("the explorer has indexed the batches", func() (uint64, error) {
		var status ExplorerStatus
		response, err := http.DefaultClient.Do(requestAs(p.t.Context(), staff, p.explorer+"/api/v1/status", nil))
		if err != nil {
			return 0, err
		}
		defer response.Body.Close()
		if err = json.NewDecoder(response.Body).Decode(&status); err == nil && status.Height < p.last.Height {
			err = fmt.Errorf("it is at height %d", status.Height)
		}
		return status.Height, err
	})
	p.must(json.Unmarshal(p.ask(staff, Ask("eth_newFilter", object{})), &p.filter))
}

// ask makes a call, and repeats it until it has a result.
func (p *payroll) ask(reader string, q Question) json.RawMessage {
	var answer struct{ Result, Error json.RawMessage }
	p.Until(q.Method+" succeeds", func() error {
		response, err := http.DefaultClient.Do(requestAs(p.t.Context(), reader, p.RPC(0).URL(), p.encode(q)))
		if err != nil {
			return err
		}
		defer response.Body.Close()
		answer.Error = nil
		if err := json.NewDecoder(response.Body).Decode(&answer); err != nil || answer.Error != nil {
			return errors.Join(err, errors.New(string(answer.Error)))
		}
		return nil
	})
	return answer.Result
}

func (p *payroll) awaitNextBlock() {
	height := func() string { return string(p.ask(staff, Ask("eth_blockNumber", []any{}...))) }
	from := height()
	p.Until("the chain advances", func() error {
		if height() == from {
			return errors.New("it is at " + from)
		}
		return nil
	})
}

// readRequest is a JSON-RPC call, or a GET request if it has no body.
type readRequest struct {
	url  string
	body []byte
}

func (p *payroll) requests() (requests []readRequest) {
	for _, q := range p.questions() {
		requests = append(requests, readRequest{p.RPC(0).URL(), p.encode(q)})
	}
	for _, path := range p.pages() {
		requests = append(requests, readRequest{url: p.explorer + path})
	}
	return requests
}

// fetch makes a request and discards its answer. It returns an error if the server was busy, and fails the test if the
// server has failed.
func (p *payroll) fetch(reader string, r readRequest) error {
	response, err := http.DefaultClient.Do(requestAs(p.t.Context(), reader, r.url, r.body))
	if err != nil {
		return err
	}
	defer response.Body.Close()
	start, _ := io.ReadAll(io.LimitReader(response.Body, 500)) // the next read repeats any error
	if _, err := io.Copy(io.Discard, response.Body); err != nil {
		return err
	}
	switch status := response.StatusCode; {
	case status == http.StatusServiceUnavailable, status == http.StatusTooManyRequests, bytes.Contains(start, []byte(`"busy"`)):
		return fmt.Errorf("%s %.100s: %s", r.url, r.body, start)
	case status == http.StatusInternalServerError, status == http.StatusUnauthorized, bytes.Contains(start, []byte(`"internal"`)):
		p.t.Errorf("%s %.100s by the %s: %s", r.url, r.body, reader, start)
	}
	return nil
}

// probe makes simple requests until ctx ends. None may be refused.
func (p *payroll) probe(ctx context.Context) {
	balance := readRequest{p.RPC(0).URL(), p.encode(Ask("eth_getBalance", ledgertest.Address(neighbour)))}
	var slowest time.Duration
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		began := time.Now()
		if err := p.fetch(neighbour, balance); err != nil {
			p.t.Error(err)
		}
		slowest = max(slowest, time.Since(began))
	}
	p.t.Logf("the slowest simple request took %s", slowest)
}

// stall makes a call, and leaves its answer unread until ctx ends.
func (p *payroll) stall(ctx context.Context, reader string, q Question) {
	if response, err := http.DefaultClient.Do(requestAs(ctx, reader, p.RPC(0).URL(), p.encode(q))); err == nil {
		<-ctx.Done()
		response.Body.Close()
	}
}

// subscribe keeps a subscription until ctx ends. It reads nothing if `stalled` is set.
func (p *payroll) subscribe(ctx context.Context, reader string, q Question, stalled bool) {
	url := "ws" + strings.TrimPrefix(p.RPC(0).URL(), "http")
	conn, _, err := websocket.DefaultDialer.DialContext(ctx, url, http.Header{"Authorization": {"Bearer " + reader}})
	if err != nil {
		return // the key's other connections can reach its limit
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.SetReadDeadline(time.Now()) })()
	for err = conn.WriteMessage(websocket.TextMessage, p.encode(q)); err == nil && !stalled; {
		_, _, err = conn.NextReader()
	}
	<-ctx.Done()
}
