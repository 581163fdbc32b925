//go:build long

package postgres

import (
	"context"
	"crypto/rand"
	"database/sql"
	"errors"
	"fmt"
	"os"
	"sync"
	"testing"

	_ "github.com/jackc/pgx/v5/stdlib"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/mnemonic"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestServersThatShareADatabasePayOncePerIdempotencyKey(t *testing.T) {
	const servers, keys = 6, 5
	database := os.Getenv("TALLY_TEST_POSTGRES")
	if database == "" {
		t.Skip("it needs PostgreSQL: run it with scripts/postgres")
	}
	ctx := t.Context()
	node := startDevnet(t)
	run := rand.Text()
	stores, clients := make([]Store, servers), make([]*client.Client, servers)
	for i := range servers {
		stores[i], clients[i] = Store{must(sql.Open("pgx", database))}, must(client.Dial(ctx, node))
		defer stores[i].DB.Close()
		defer clients[i].Close()
	}
	must(stores[0].DB.ExecContext(ctx, Schema))
	signer := client.NewLocalSigner(must(mnemonic.Derive(layout.Mnemonic, "", 0)))
	payee, usd := crypto.Address{19: 0x99}, must(clients[0].Asset(ctx, "USD")).Asset
	pay := func(server, key int, amount uint64) (*wire.Receipt, error) {
		op := &ledger.Transfer{Legs: []ledger.Leg{{From: signer.Address(), To: payee, Asset: usd, Amount: ledger.NewAmount(amount)}}}
		options := client.PayOptions{IdempotencyKey: fmt.Sprint(run, " l'été ", key), Store: stores[server]}
		return clients[server].Pay(ctx, signer.Address(), op, options, signer)
	}

	var hashes [keys][servers]crypto.Hash
	var calls sync.WaitGroup
	for i := range keys * servers {
		calls.Go(func() {
			if r, err := pay(i%servers, i/servers, 1); err != nil {
				t.Error(err)
			} else {
				hashes[i/servers][i%servers] = r.Hash
			}
		})
	}
	calls.Wait()
	for key := range keys {
		repeat := must(pay(0, key, 1))
		for server, hash := range hashes[key] {
			if hash != repeat.Hash {
				t.Errorf("key %d: server %d got %s, and a repeat got %s", key, server, hash, repeat.Hash)
			}
		}
	}
	_, err := pay(1, 0, 2)
	if e, is := errors.AsType[*client.Error](err); !is || e.Name != client.NameIdempotencyConflict {
		t.Errorf("with another amount: %v", err)
	}
	stores[2].DB.Close()
	_, err = pay(2, 0, 1)
	if e, is := errors.AsType[*client.Error](err); !is || e.Outcome != wire.OutcomeUnknown {
		t.Errorf("without the database: %v", err)
	}
	if got := must(clients[0].Balance(ctx, payee, usd, nil)).Available; got != ledger.NewAmount(keys) {
		t.Errorf("the payee has %s, want %d", got, keys)
	}
}

// startDevnet runs one validator until the test ends, and returns its RPC address.
func startDevnet(t *testing.T) string {
	network := layout.Network{Validators: 1, Dir: t.TempDir(), BasePort: devnettest.FreePorts(t, 1), Protocol: ledger.Protocol}
	ctx, stop := context.WithCancel(t.Context())
	ready, done := make(chan devnet.Description, 1), make(chan error, 1)
	go func() {
		done <- devnet.Run(ctx, devnet.Options{Network: network, Ready: func(d devnet.Description) { ready <- d }})
		close(done)
	}()
	t.Cleanup(func() { stop(); <-done })
	select {
	case d := <-ready:
		return d.RPC[0]
	case err := <-done:
		t.Fatal(err)
		return ""
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
