package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/store"
)

// schema7Index returns an explorer database for a short chain, downgraded to schema version 7 (release 0.4.0).
func schema7Index(t *testing.T) (explorertest.Database, *store.Store) {
	t.Helper()
	d, chain := explorertest.SQLite(t), explorertest.New(t, 1)
	chain.Grow(3)
	db := d.Open(t)
	indextest.Update(t, db, chain)
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	explorertest.Downgrade(t, w, 7)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return d, db
}

func TestExplorerChecksTheNetworkBeforeMigrating(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1)) // restore the memory limit, which the command lowers
	d, db := schema7Index(t)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/offline" {
			panic(http.ErrAbortHandler)
		}
		var request struct{ ID json.RawMessage }
		json.NewDecoder(r.Body).Decode(&request)
		fmt.Fprintf(w, `{"jsonrpc":"2.0","id":%s,"result":{"networkId":"other"}}`, request.ID)
	}))
	defer node.Close()
	for _, c := range []struct {
		flags    []string
		want     string
		migrated bool
	}{
		{[]string{"--rpc", node.URL}, `belongs to network "other"`, false},
		{[]string{"--rpc", node.URL, "--from", "0"}, `belongs to network "other"`, false},
		{[]string{"--rpc", node.URL + "/offline"}, "no node is reachable; serving", true},
	} {
		// The --listen address is already in use, so the command exits instead of serving forever.
		var out bytes.Buffer
		execute(t.Context(), append([]string{
			"explorer", "--db", d.Where, "--timeout", "10m", "--listen", node.Listener.Addr().String(),
		}, c.flags...), &out, &out)
		var version int
		if err := db.QueryRow(t.Context(), "SELECT max(version_id) FROM goose_db_version").Scan(&version); err != nil {
			t.Fatal(err)
		}
		if (version > 7) != c.migrated || strings.Count(out.String(), c.want) != 1 {
			t.Errorf("%v: schema version %d; want migrated %t, and %q once in:\n%s", c.flags, version, c.migrated, c.want, &out)
		}
	}
}

// cancelOnStep is an io.Writer that cancels the command as soon as the command logs a finished migration step.
type cancelOnStep struct {
	bytes.Buffer
	cancel context.CancelFunc
}

func (c *cancelOnStep) Write(text []byte) (int, error) {
	if bytes.Contains(text, []byte("finished a step")) {
		c.cancel()
	}
	return c.Buffer.Write(text)
}

func TestInterruptedExplorerMigrationContinuesOnTheNextStart(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1)) // restore the memory limit, which the command lowers
	d, _ := schema7Index(t)
	offline := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }))
	defer offline.Close()
	// The --listen address is already in use, so the command exits instead of serving forever.
	args := []string{"explorer", "--db", d.Where, "--rpc", offline.URL, "--timeout", "10m", "--listen", offline.Listener.Addr().String(), "--from", "2"}

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	first := &cancelOnStep{cancel: cancel}
	execute(ctx, args, first, first)
	if !strings.Contains(first.String(), "run the command again") || strings.Contains(first.String(), "check the path") {
		t.Errorf("the interrupted command printed:\n%s", first)
	}
	var second bytes.Buffer
	execute(t.Context(), args, &second, &second)
	if !strings.Contains(second.String(), "migrated the explorer's database") || !strings.Contains(second.String(), "from block 2\n") {
		t.Errorf("the next command printed:\n%s", &second)
	}
	var third bytes.Buffer
	execute(t.Context(), args[:len(args)-2], &third, &third)
	if !strings.Contains(third.String(), "from block 4\n") {
		t.Errorf("without --from, the command printed:\n%s", &third)
	}
}
