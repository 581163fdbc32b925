package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"time"

	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// delivery is the part of a webhook request that the recording needs.
type delivery struct {
	Cursor  map[string]any
	Notices []struct{ Receipt *struct{ Hash string } }
}

// receive runs the webhook's HTTP server.
func (m *maker) receive() {
	must(http.ListenAndServe(local(webhookPort), http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		d := new(delivery)
		if json.NewDecoder(r.Body).Decode(d) == nil {
			m.delivered.Store(d)
		}
	})))
}

// deliveredAll reports whether the last transaction was delivered and the webhook's cursor is saved.
func (m *maker) deliveredAll() bool {
	delivered := m.delivered.Load()
	if delivered == nil || len(delivered.Notices) == 0 {
		return false
	}
	last := delivered.Notices[len(delivered.Notices)-1].Receipt
	var stored struct{ Cursor map[string]any }
	data, err := os.ReadFile(m.cursorFile())
	return err == nil && json.Unmarshal(data, &stored) == nil && reflect.DeepEqual(stored.Cursor, delivered.Cursor) &&
		last != nil && last.Hash == m.sent[len(m.sent)-1]
}

// writeFiles writes the files that commands read: a card, a genesis document, a key proof, encrypted keys, a
// transaction with two signatures, and receipt proofs.
func (m *maker) writeFiles(dir string) {
	must(os.RemoveAll(dir))
	must(os.MkdirAll(dir, 0o755))
	for name, file := range map[string]string{"card.json": "bank-b.json", "genesis.json": "genesis.json", "key-proof.json": "key-proof.json"} {
		copyFile(filepath.Join(m.dir, file), filepath.Join(dir, name))
	}
	m.write("secret.txt", fmt.Sprintf("%x\n", m.keys["alice"].Bytes()))
	m.tally("key", "import", "--light", "--keys", "people", "secret.txt")
	m.write("secret.txt", fmt.Sprintf("%x\n", m.keys["bob"].Bytes()))
	m.tally("key", "import", "--light", "--keys", "people", "secret.txt")
	m.tally("tx", "build", "--rpc", "http://"+local(rpcPort), "--sender", m.address("alice"), "--memo", "two sign", "--nonce", "900",
		"--leg", strings.Join([]string{m.address("alice"), m.address("bob"), "EUR", "1.50", "invoice 7"}, ":"),
		"--leg", strings.Join([]string{m.address("bob"), m.address("alice"), "NOTE", "0.001"}, ":"), "--out", "tx.json")
	m.tally("tx", "sign", "tx.json", "--keys", "people", "--from", m.address("alice"), "--yes")
	m.tally("tx", "sign", "tx.json", "--keys", "people", "--from", m.address("bob"), "--scheme", "1", "--yes")
	m.tally("receipt", "proof", m.sent[0], "--rpc", "http://"+local(rpcPort), "--out", "receipt.json")
	// The last transaction follows two validator set changes, so its proof must include both.
	m.tally("receipt", "proof", m.sent[len(m.sent)-1], "--full", "--rpc", "http://"+local(rpcPort), "--out", "full-receipt.json")
	for _, name := range []string{"tx.json", "receipt.json", "full-receipt.json"} {
		copyFile(filepath.Join(m.dir, name), filepath.Join(dir, name))
	}
	must(os.CopyFS(filepath.Join(dir, "keys"), os.DirFS(filepath.Join(m.dir, "people"))))
}

// get returns an explorer response. It retries if it is rate limited.
func (m *maker) get(path string) ([]byte, error) {
	request, err := http.NewRequest(http.MethodGet, "http://"+local(explorerPort)+path, nil)
	must(err)
	request.Header.Set("authorization", "Bearer "+m.apiKey)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	data, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode == http.StatusTooManyRequests {
		time.Sleep(time.Second)
		return m.get(path)
	}
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s %s", path, response.Status, data)
	}
	return data, err
}

// recorder sends requests and records their responses.
type recorder struct {
	*maker
	out *homes.Recording
}

func (r recorder) ask(newest bool, method string, params ...any) {
	if params == nil {
		params = []any{}
	}
	answer, err := r.try(method, params...)
	if err != nil {
		fmt.Fprintln(os.Stderr, "skipped:", err)
		return
	}
	asked, err := json.Marshal(params)
	must(err)
	r.out.Questions = append(r.out.Questions, homes.Question{Method: method, Params: asked, Newest: newest, Answer: answer})
}

func (r recorder) read(newest bool, format string, parts ...any) {
	path := "/api/v1" + fmt.Sprintf(format, parts...)
	answer, err := r.get(path)
	if err != nil {
		fmt.Fprintln(os.Stderr, "skipped:", err)
		return
	}
	r.out.Questions = append(r.out.Questions, homes.Question{Path: path, Newest: newest, Answer: answer})
}

// sampleEvery selects the blocks and transactions whose detail pages are recorded. The explorer limits a client
// to bursts of 200 requests, so only a sample is recorded. The list pages still cover every block and
// transaction.
const sampleEvery = 12

// record queries all APIs. It omits responses that depend on the clock, such as ledger_status and /status.
func (m *maker) record() {
	out := m.recording
	out.Height = m.height()
	out.Admins = map[string]string{}
	out.Hold = m.hold
	out.Proposal = m.proposal
	for _, bank := range banks {
		out.Admins[bank] = m.address(bank)
	}
	r := recorder{m, out}
	r.blocks()
	r.transactions()
	r.past()
	r.state()
	r.tagIndex()
	r.explorer()
}

// height returns the height of the latest block.
func (m *maker) height() uint64 {
	var latest struct{ Height uint64 }
	m.call(&latest, "ledger_getBlock", "latest")
	return latest.Height
}

func (r recorder) blocks() {
	for h := range r.out.Height + 1 {
		number := fmt.Sprintf("0x%x", h)
		r.ask(false, "ledger_getBlockContents", h)
		r.ask(false, "eth_getBlockByNumber", number, true)
		r.ask(false, "eth_getBlockReceipts", number)
		if h > 0 {
			r.ask(false, "ledger_getBlock", h)
		}
		if h%sampleEvery == 1 && h < r.out.Height { // the latest block's response changes once it has a child
			r.ask(false, "ledger_getSignedBlock", h)
			r.read(false, "/blocks/%d", h)
			r.read(false, "/blocks/%d/events", h)
		}
	}
	r.ask(false, "eth_getLogs", map[string]string{"fromBlock": "0x0", "toBlock": fmt.Sprintf("0x%x", r.out.Height)})
}

func (r recorder) transactions() {
	for i, hash := range r.sent {
		for _, method := range []string{"ledger_getReceipt", "ledger_getTransaction", "eth_getTransactionReceipt", "eth_getTransactionByHash"} {
			r.ask(false, method, hash)
		}
		if i%sampleEvery == 0 {
			r.ask(false, "ledger_getReceiptProof", hash)
			r.ask(false, "ledger_getFullReceiptProof", hash)
			r.read(false, "/transactions/%s", hash)
			r.read(false, "/transactions/%s/events", hash)
			r.read(false, "/transactions/%s/receipt", hash)
		}
	}
	for name, nonce := range r.nonces {
		for n := range nonce {
			r.ask(false, "ledger_getReceiptByNonce", r.address(name), n)
		}
	}
}

// past queries accounts at earlier heights. A node retains the last 128 states.
func (r recorder) past() {
	for name := range r.keys {
		for h := r.out.Height - min(r.out.Height, 100); h <= r.out.Height; h += 9 {
			r.ask(false, "ledger_getAccount", r.address(name), h)
			r.ask(false, "ledger_getBalance", r.address(name), r.assets["EUR"], h)
			r.ask(false, "eth_getBalance", r.address(name), fmt.Sprintf("0x%x", h))
			r.ask(false, "eth_getTransactionCount", r.address(name), fmt.Sprintf("0x%x", h))
		}
	}
	r.read(false, "/accounts/%s/balances?height=%d", r.address("alice"), r.out.Height/2)
}

func (r recorder) state() {
	for name := range r.keys {
		address := r.address(name)
		for _, method := range []string{
			"ledger_getAccount", "ledger_getAccountInfo", "ledger_listBalances", "ledger_getAuthority",
			"ledger_getMember", "ledger_getHistory", "ledger_listDepositChoices",
		} {
			r.ask(true, method, address)
		}
		r.ask(true, "ledger_listAllowances", object{"owner": address})
		r.ask(true, "ledger_listAllowances", object{"spender": address})
		for _, asset := range r.assets {
			r.ask(true, "ledger_getHolder", asset, address)
		}
	}
	for symbol, asset := range r.assets {
		r.ask(true, "ledger_getAsset", symbol)
		r.ask(true, "ledger_getMetadata", asset)
		r.ask(true, "ledger_getDeposit", asset)
		r.ask(true, "ledger_getHistory", map[string]string{"asset": symbol})
	}
	for _, hold := range r.holds {
		r.ask(true, "ledger_getHold", hold)
		r.ask(true, "ledger_getHistory", hold)
	}
	r.ask(true, "ledger_getAllowance", object{"owner": r.address("alice"), "spender": r.address("bob"), "purpose": "pay", "asset": r.assets["EUR"]})
	r.ask(true, "ledger_getSponsored", r.address("Bank A"))
	r.ask(true, "ledger_getHistory", map[string]string{"reference": "INV-2026-0042"})
	r.ask(true, "ledger_listOpenProposals")
	for n := range r.proposal {
		r.ask(true, "ledger_getProposal", n+1)
	}
	for _, method := range []string{
		"ledger_listAssets", "ledger_listMembers", "ledger_listProposals", "ledger_listValidators",
		"ledger_getParams", "eth_chainId", "eth_blockNumber",
	} {
		r.ask(true, method)
	}
}

// tagIndex looks up the paid idempotency keys by their contents, and lists each account's debits.
func (r recorder) tagIndex() {
	for _, p := range r.out.Keyed {
		if p.Outcome == wire.OutcomePaid {
			var paid wire.Transaction
			r.call(&paid, "ledger_getTransaction", p.Hash)
			r.ask(true, "ledger_findPayment", paid.Tx.Sender, wire.ContentHash(r.network(), &paid.Tx))
		}
	}
	for name := range r.keys {
		r.ask(true, "ledger_listDebits", r.address(name), r.assets["EUR"])
	}
	r.ask(true, "ledger_listDebits", r.address(homes.Customer), r.assets[homes.DepositB]) // also selects the other bank's asset
}

func (r recorder) explorer() {
	for _, path := range []string{
		"/blocks?limit=1000", "/transactions?limit=1000", "/movements?limit=1000", "/accounts?limit=1000", "/assets", "/holds?limit=1000",
		"/members", "/validators", "/proposals?limit=1000", "/parameters", "/totals", "/differences", "/statistics?period=minute",
		"/search?q=EUR", "/search?q=INV-2026-0042", "/search?q=nonce", "/search?q=everything", "/search?q=Bank",
		"/allowances", "/allowances?owner=" + r.address("alice"), "/payments?limit=1000", "/payments?reference=MANDATE",
	} {
		r.read(true, "%s", path)
	}
	for _, name := range []string{"alice", "bob", "carol", "Bank A"} {
		for _, part := range []string{"", "/history", "/balances", "/transactions", "/holds", "/statement?asset=EUR&from=2026-01-01"} {
			r.read(true, "/accounts/%s%s", r.address(name), part)
		}
	}
	for name, symbol := range map[string]string{homes.Customer: homes.DepositA, homes.Merchant: homes.DepositB, issuerA: "EUR"} {
		r.read(true, "/accounts/%s/statement?asset=%s&from=2026-01-01", r.address(name), symbol)
	}
	for _, symbol := range []string{homes.DepositA, homes.DepositB} {
		r.read(true, "/assets/%s/reconciliation?from=2026-01-01", symbol)
	}
	for symbol := range r.assets {
		for _, part := range []string{"", "/events", "/movements", "/holders", "/supply"} {
			r.read(true, "/assets/%s%s", symbol, part)
		}
	}
	for _, hold := range r.holds {
		r.read(true, "/holds/%s", hold)
	}
	for _, bank := range banks {
		r.read(true, "/members/%s", r.address(bank))
		r.read(true, "/members/%s/history", r.address(bank))
	}
	for n := range r.proposal {
		r.read(true, "/proposals/%d", n+1)
	}
}
