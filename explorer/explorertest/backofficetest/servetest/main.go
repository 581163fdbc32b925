// Servetest indexes the chain of package backofficetest in the directory that is its argument, and serves the explorer
// on a free local port until its standard input is closed. It first prints one line of JSON with the URL, the
// accounts, and their euro balances in the ledger's state after each block. The address book names alice, bob and dave.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/backofficetest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/explorer/server"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// standalone has the methods of testing.TB that the chain and the index use.
type standalone struct{ testing.TB }

func (standalone) Helper()                           {}
func (standalone) Logf(string, ...any)               {}
func (standalone) Fatal(args ...any)                 { log.Fatal(args...) }
func (standalone) Fatalf(format string, args ...any) { log.Fatalf(format, args...) }
func (standalone) Context() context.Context          { return context.Background() }

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: servetest DIR")
	}
	berlin, err := time.LoadLocation("Europe/Berlin")
	check(err)
	now, books := time.Now().In(berlin), backofficetest.New(standalone{})
	books.AddBusyDay()
	books.AddExtremeAmounts()
	books.AddInvoices(time.Date(now.Year(), now.Month(), now.Day()-(int(now.Weekday())+6)%7, 0, 0, 0, 0, berlin))

	ctx, stop := context.WithCancel(context.Background())
	db, err := store.Open(ctx, filepath.Join(os.Args[1], "explorer.db"))
	check(err)
	indextest.Update(standalone{}, db, books.Chain)
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	check(err)
	check(json.NewEncoder(os.Stdout).Encode(describe(books, "http://"+listener.Addr().String())))
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	book := filepath.Join(os.Args[1], "names.csv")
	check(os.WriteFile(book, fmt.Appendf(nil, "address,name\n%s,Alice GmbH\n%s,Müller & Söhne\n%s,Dave Logistik AG\n",
		ledgertest.Address("alice"), ledgertest.Address("bob"), ledgertest.Address("dave")), 0o600))
	check(server.New(server.Options{
		Queries: query.New(db, nil), Limits: server.Limits{Rate: -1}, OperatorName: "Example Bank",
		AddressBook: book, AddressBookViewers: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
	}).Serve(ctx, listener))
	check(db.Close())
}

func describe(books *backofficetest.Books, url string) map[string]any {
	accounts, blocks := map[string]crypto.Address{}, []any{}
	for h := range books.Top() + 1 {
		balances := map[string]any{}
		for _, name := range explorertest.People {
			accounts[name] = ledgertest.Address(name)
			b := books.Euros(h, name)
			balances[name] = map[string]ledger.Amount{"available": b.Available, "held": b.Held}
		}
		blocks = append(blocks, map[string]any{"time": books.At(h).Time, "balances": balances})
	}
	return map[string]any{"url": url, "accounts": accounts, "blocks": blocks}
}
