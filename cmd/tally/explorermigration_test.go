package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"runtime/debug"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
)

func TestExplorerChecksTheNetworkBeforeMigrating(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1)) // the command lowers the limit
	d := explorertest.SQLite(t)
	db := d.Open(t)
	indextest.Update(t, db, explorertest.New(t, 1))
	w, err := db.Writer(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	explorertest.Downgrade(t, w, 7)
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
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
		// The address is in use, so the command ends if it gets as far as serving.
		var out bytes.Buffer
		execute(t.Context(), append([]string{"explorer", "--db", d.Where, "--timeout", "10m", "--listen", node.Listener.Addr().String()}, c.flags...), &out, &out)
		var version int
		if err := db.QueryRow(t.Context(), "SELECT max(version_id) FROM goose_db_version").Scan(&version); err != nil {
			t.Fatal(err)
		}
		if (version > 7) != c.migrated || strings.Count(out.String(), c.want) != 1 {
			t.Errorf("%v: schema version %d; want migrated %t, and %q once in:\n%s", c.flags, version, c.migrated, c.want, &out)
		}
	}
}
