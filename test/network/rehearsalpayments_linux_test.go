//go:build long

package network

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// The load accounts of the rehearsal.
const (
	openingPayer = loadAccounts + iota // pays the generated accounts
	nearPayer
	distantPayer
	shopAccount // receives one unit for each order
)

// nearNodes are the nodes of the payers on bank A's host.
var nearNodes = []string{"http://bank-a:8545", "http://sentry:8545"}

// orderCredit is what an order's payee receives.
type orderCredit struct {
	Hash      string
	To, Asset crypto.Address
	Amount    uint64 `json:",string"`
}

// backOfficeEntry is a line of the output of testdata/backoffice.mjs.
type backOfficeEntry struct {
	Event string // "paid", "retry", "deposit" or "webhook"
	Order string
	orderCredit
	Held      uint64 `json:",string"` // the amount that remains in the order's hold
	Began, At int64  // Unix time in milliseconds; only "paid" has both
}

// payerSettings tells testdata/backoffice.mjs which key pays, and in which asset.
func payerSettings(key *crypto.PrivateKey, asset crypto.Address) map[string]any {
	return map[string]any{"key": fmt.Sprintf("%x", key.Bytes()), "asset": asset}
}

// startClient runs testdata/backoffice.mjs with the TypeScript package of a source tree, on the host of bank A or the replica.
func (r *rehearsal) startClient(source string, who int, name string, settings map[string]any) *process {
	maps.Copy(settings, map[string]any{
		"source": source, "name": name, "seed": *rehearsalSeed, "nodes": nearNodes,
		"store": r.file(name + "-store"), "log": filepath.Join(r.logs, name+".log"),
	})
	if who == officeReplica {
		settings["nodes"], settings["apiKey"] = []string{replicaURL}, r.read(r.file("backoffice.key"))
	}
	text, err := json.Marshal(settings)
	r.must(err)
	return r.startService(who, name, "node", "testdata/backoffice.mjs", string(text))
}

// startBackOffice starts two payers and the shop's receiver. A tenth of the payments go through the distant replica.
func (r *rehearsal) startBackOffice(source string) {
	var settlement wire.Asset
	r.Read(bankA, &settlement, Ask("ledger_getAsset", Settlement))
	paying := func(account int, share float64) map[string]any {
		return map[string]any{
			"payers": []any{payerSettings(key(account), settlement.Asset)}, "rate": share * *rehearsalRate,
			"shop": address(shopAccount), "customers": generatedAccounts,
		}
	}
	r.receiver = r.startClient(source, officeReplica, "receiver", map[string]any{
		"accounts": []any{address(shopAccount)}, "fromHeight": 1, "port": webhookPort, "secret": r.read(r.file("shop.secret")),
	})
	r.payers = map[string]*process{
		"near":    r.startClient(source, bankA, "near", paying(nearPayer, 0.9)),
		"distant": r.startClient(source, officeReplica, "distant", paying(distantPayer, 0.1)),
	}
}

// entries returns what a process of the back office has logged about an event.
func (r *rehearsal) entries(p *process, event string) (entries []backOfficeEntry) {
	for line := range strings.Lines(r.read(p.log)) {
		var e backOfficeEntry
		if json.Unmarshal([]byte(line), &e) == nil && e.Event == event { // the last line may be incomplete
			entries = append(entries, e)
		}
	}
	return entries
}

// waitCredited waits until each payer has paid a new order, and the payee and the explorer have seen it.
func (r *rehearsal) waitCredited() {
	now := time.Now().UnixMilli()
	for name, payer := range r.payers {
		paid := r.waitEntry(payer, "paid", "a new order of the "+name+" payer", func(e backOfficeEntry) bool { return e.Began > now })
		r.waitReceived(paid.Order)
	}
	for _, b := range r.banks {
		paid := r.waitEntry(r.bankPayer, "paid", "a new order to "+b.symbol, func(e backOfficeEntry) bool { return e.Began > now && e.Asset == b.asset })
		r.waitOrder(r.bankFeed, "deposit", paid.Order)
	}
	r.waitIndexed(r.Height())
}

func (r *rehearsal) waitReceived(order string) {
	r.waitOrder(r.receiver, "deposit", order)
	r.waitOrder(r.receiver, "webhook", order)
}

func (r *rehearsal) waitOrder(p *process, event, order string) {
	r.waitEntry(p, event, "order "+order, func(e backOfficeEntry) bool { return e.Order == order })
}

func (r *rehearsal) waitEntry(p *process, event, subject string, matches func(backOfficeEntry) bool) (found backOfficeEntry) {
	r.Until(fmt.Sprintf("the event %q for %s", event, subject), func() error {
		r.checkServices()
		entries := r.entries(p, event)
		i := slices.IndexFunc(entries, matches)
		if i < 0 {
			time.Sleep(time.Second)
			return fmt.Errorf("%s ends with:\n%s", p.log, lastLines(r.read(p.log), 5))
		}
		found = entries[i]
		return nil
	})
	return found
}

// checkPayments lets the payers finish their orders. Each order must then appear once in the shop's deposits, webhook
// deliveries and explorer history, and in its balance on every node.
func (r *rehearsal) checkPayments() {
	var paid []backOfficeEntry
	for _, payer := range r.payers {
		r.stopService(payer)
		paid = append(paid, r.entries(payer, "paid")...)
	}
	r.WaitCaughtUp(r.nodes()...)
	r.waitIndexed(r.Height())
	listed := r.listedCredits(address(shopAccount))
	r.compareOrders("the explorer", listed, paid)
	r.waitReceived(listed[0].Order)
	r.compareOrders("the deposits", r.entries(r.receiver, "deposit"), paid)
	r.compareOrders("the webhook", r.entries(r.receiver, "webhook"), paid)
	for _, who := range r.nodes() {
		var asset wire.Asset
		var balance wire.Balance
		r.Read(who, &asset, Ask("ledger_getAsset", Settlement))
		r.Read(who, &balance, Ask("ledger_getBalance", address(shopAccount), asset.Asset))
		if want := ledger.NewAmount(funds + uint64(len(paid))); balance.Available != want {
			r.t.Fatalf("the shop has %s on %s, want %s", balance.Available, r.name(who), want)
		}
	}
	r.logf("%d orders were paid and credited once", len(paid))
}

// listedCredits returns the explorer's payments to an account, newest first.
func (r *rehearsal) listedCredits(account crypto.Address) (entries []backOfficeEntry) {
	for cursor := ""; ; {
		var page struct {
			Items []struct {
				orderCredit
				Type, Reference string
			}
			Next string
		}
		r.askExplorer(fmt.Sprintf("/payments?account=%s&limit=100&cursor=%s", account, url.QueryEscape(cursor)), &page)
		for _, item := range page.Items {
			if item.To == account && item.Type != "issue" { // not an opening balance
				entries = append(entries, backOfficeEntry{Order: item.Reference, orderCredit: item.orderCredit})
			}
		}
		if cursor = page.Next; cursor == "" {
			return entries
		}
	}
}

func (r *rehearsal) compareOrders(source string, credited, paid []backOfficeEntry) {
	credits := map[string][]orderCredit{}
	for _, e := range credited {
		credits[e.Order] = append(credits[e.Order], e.orderCredit)
	}
	for _, e := range paid {
		if !slices.Equal(credits[e.Order], []orderCredit{e.orderCredit}) {
			r.t.Fatalf("order %s was paid as %v, but as %v according to %s", e.Order, e.orderCredit, credits[e.Order], source)
		}
	}
	if len(credited) != len(paid) {
		r.t.Fatalf("%d orders were paid, but %d according to %s", len(paid), len(credited), source)
	}
}

// report prints the times of the orders that began in each finished phase.
func (r *rehearsal) report() {
	near, distant, deposited := r.entries(r.payers["near"], "paid"), r.entries(r.payers["distant"], "paid"), map[string]int64{}
	for _, e := range r.entries(r.receiver, "deposit") {
		deposited[e.Order] = e.At
	}
	credited := slices.Clone(near)
	for i, e := range credited {
		credited[i].At = cmp.Or(deposited[e.Order], time.Now().UnixMilli())
	}
	table := "| Phase | Duration | Blocks | Receipt at bank A | Receipt at the replica | Deposit at the replica |\n"
	for _, p := range r.phases {
		table += fmt.Sprintf("| %s | %s | %d | %s | %s | %s |\n", p.name, p.ended.Sub(p.began).Round(time.Second), p.blocks,
			p.latency(near), p.latency(distant), p.latency(credited))
	}
	r.t.Logf("seed %d, %g payments per second; median, 99th percentile and maximum in ms:\n%s", *rehearsalSeed, *rehearsalRate, table)
}

func (p phase) latency(orders []backOfficeEntry) string {
	var ms []int64
	for _, e := range orders {
		if e.Began >= p.began.UnixMilli() && e.Began < p.ended.UnixMilli() {
			ms = append(ms, e.At-e.Began)
		}
	}
	if slices.Sort(ms); len(ms) == 0 {
		return "no orders"
	}
	return fmt.Sprintf("%d, %d, %d", ms[len(ms)/2], ms[len(ms)*99/100], ms[len(ms)-1])
}
