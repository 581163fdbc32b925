//go:build long

package devnet

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// demoTest queries the explorer of a devnet that generates demo transactions.
type demoTest struct {
	t        *testing.T
	explorer string
	rpc      string
	stop     func() error
}

func startDemo(t *testing.T, dir string) *demoTest {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	o := Options{
		Network:   layout.Network{Dir: dir, Validators: 4, Configure: devnettest.Quick},
		Demo:      true,
		Log:       devnettest.Log(),
		demoPause: 20 * time.Millisecond,
	}
	o.BasePort = devnettest.FreePorts(t, o.Validators)
	ready, ended := make(chan Description, 1), make(chan error, 1)
	o.Ready = func(d Description) { ready <- d }
	go func() { ended <- Run(ctx, o) }()
	stop := func() error { cancel(); return <-ended }
	select {
	case d := <-ready:
		return &demoTest{t, d.Explorer, d.RPC[0], stop}
	case err := <-ended:
		cancel()
		t.Fatal(err)
	case <-time.After(devnettest.Patience):
		cancel()
		t.Fatal("the devnet is not ready")
	}
	return nil
}

func (d *demoTest) get(path string, into any) error {
	res, err := http.Get(d.explorer + "/api/v1/" + path)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	if err != nil {
		return err
	}
	if res.StatusCode != http.StatusOK {
		return fmt.Errorf("HTTP %d: %s", res.StatusCode, body)
	}
	return json.Unmarshal(body, into)
}

// until polls the explorer's list at path until it has at least `least` items, and returns them.
func (d *demoTest) until(path string, least int) (items []map[string]any) {
	d.t.Helper()
	deadline := time.Now().Add(devnettest.Patience)
	for {
		var list struct{ Items []map[string]any }
		err := d.get(path, &list)
		if err == nil && len(list.Items) >= least {
			return list.Items
		}
		if time.Now().After(deadline) {
			d.t.Fatalf("%s has %d items, want %d (%v)", path, len(list.Items), least, err)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

// The demo generates transfers in two assets, holds, proposals, votes, sponsored accounts and a refused transaction. It
// continues after the devnet restarts.
func TestDevnetDemoGeneratesActivityAcrossRestarts(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "devnet")
	d := startDemo(t, dir)
	senders, assets := map[any]bool{}, map[any]bool{}
	for _, m := range d.until("movements?limit=100&type=transfer", 60) {
		senders[fmt.Sprint(m["from"])] = true
		assets[fmt.Sprint(m["asset"])] = true
	}
	if len(senders) < 5 || len(assets) < 2 { // the banks' assets can be among them already
		t.Errorf("%d accounts pay, in %d assets", len(senders), len(assets))
	}
	for _, status := range []string{"captured", "released", "open"} {
		d.until("holds?status="+status, 1)
	}
	d.until("transactions?status=refused&kind=captureHold", 1)
	d.until("proposals?status=executed", 1)
	votes := d.until("transactions?kind=castVote", 2)
	if yes := slices.ContainsFunc(votes, func(v map[string]any) bool { return v["status"] == "applied" }); !yes {
		t.Errorf("no vote was applied: %v", votes)
	}
	answered := 0
	for _, a := range d.until("accounts?limit=100", 24) {
		if a["member"] != nil && a["member"] != a["address"] {
			answered++
		}
	}
	if answered != 4+2*(1+demoCustomers) {
		t.Errorf("members answer for %d accounts", answered)
	}
	board := d.until("transactions?kind=setKeys&status=applied", 1)[0]["sender"]
	d.until(fmt.Sprintf("transactions?kind=transfer&status=applied&account=%s", board), 1)
	d.boardIsPaid(board)
	d.banksAreBacked()
	var before, after struct{ Height uint64 }
	if err := d.get("status", &before); err != nil {
		t.Fatal(err)
	}
	if err := d.stop(); err != nil {
		t.Fatal(err)
	}
	d = startDemo(t, dir)
	if err := d.get("status", &after); err != nil || after.Height < before.Height {
		t.Errorf("it went on at block %d, and was at %d (%v)", after.Height, before.Height, err)
	}
	newest := func() any { return d.until("transactions?kind=transfer&limit=1", 1)[0]["hash"] }
	first := newest()
	for deadline := time.Now().Add(devnettest.Patience); newest() == first; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatal("no payment came after the restart")
		}
	}
	d.banksAreBacked()
	if again := d.until("transactions?kind=setKeys", 1); len(again) != 1 {
		t.Errorf("the board was seated %d times", len(again))
	}
	if err := d.stop(); err != nil {
		t.Fatal(err)
	}
}

// boardIsPaid checks that the demo's multi-signature account, `board`, receives at least as much as it pays out.
func (d *demoTest) boardIsPaid(board any) {
	d.t.Helper()
	d.until(fmt.Sprintf("movements?type=transfer&account=%s", board), 12)
	var in, out, capital int
	for _, m := range d.until(fmt.Sprintf("movements?type=transfer&limit=1000&account=%s", board), 12) {
		if m["symbol"] != "USD" {
			continue
		}
		amount, err := strconv.Atoi(fmt.Sprint(m["amount"]))
		if err != nil {
			d.t.Fatal(err)
		}
		switch {
		case m["reference"] == "CAPITAL":
			capital = amount
		case m["from"] == board:
			out += amount
		default:
			in += amount
		}
	}
	if out == 0 || in < out || capital == 0 {
		d.t.Errorf("the firm with the capital %d was paid %d, and paid %d", capital, in, out)
	}
}

// banksAreBacked checks that the two banks have paid each other, and that each was funded once.
func (d *demoTest) banksAreBacked() {
	d.t.Helper()
	node, err := client.Dial(d.t.Context(), d.rpc)
	if err != nil {
		d.t.Fatal(err)
	}
	defer node.Close()
	for _, symbol := range []string{"USDA", "USDB"} {
		asset, err := node.Asset(d.t.Context(), symbol)
		if err != nil {
			d.t.Fatal(err)
		}
		bank, err := node.DepositAsset(d.t.Context(), asset.Asset)
		if err != nil {
			d.t.Fatal(err)
		}
		if p := bank.Position; p.Supply != p.Reserve || p.Supply == ledger.NewAmount(demoCustomers*demoDeposit) {
			d.t.Errorf("%s: %+v", symbol, p)
		}
	}
}
