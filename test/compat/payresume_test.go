//go:build long

package compat

import (
	"bytes"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"slices"
	"sync"
	"testing"

	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// payReleases returns the releases whose journals are tested: the latest, or all candidates in a campaign.
func payReleases(candidates []released.Release) []released.Release {
	if network.InCampaign() {
		return candidates
	}
	return []released.Release{released.Latest()}
}

// An interruption describes when a `tally pay` run is killed, and how the user then finishes the run.
type interruption struct {
	name      string
	traits    traits
	flags     []string // the flags of the interrupted command
	confirmed int      // the number of receipts that the command receives before it is killed
	inFlight  int      // the number of transactions that are sent but still unconfirmed when the command is killed
	committed int      // how many of the unconfirmed transactions reach the ledger
	finish    []string // extra flags for the second command; with --skip-duplicates, the file also gets a new row
}

// interruptedRows is the number of rows per file. It is large enough that a non-atomic run is killed
// before it signs them all.
const interruptedRows = 16

var interruptions = []interruption{
	{name: "nothing paid", traits: hasReferences, inFlight: 8},
	{name: "CSV", traits: hasReferences | hasTexts, confirmed: 2, inFlight: 10, committed: 4},
	{name: "pain.001", traits: allTraits, confirmed: 2, inFlight: 10, committed: 4, finish: []string{resumeFlag}},
	{name: "edited", traits: hasTexts, confirmed: 2, inFlight: 10, committed: 10, finish: []string{skipFlag}},
	{name: "repeating", flags: []string{repeatFlag}, confirmed: 2, inFlight: 10, committed: 4},
	{name: "atomic, lost", traits: hasTexts, flags: []string{atomicFlag}, inFlight: 1},
	{name: "atomic, committed", traits: allTraits, flags: []string{atomicFlag}, inFlight: 1, committed: 1},
}

// An old release's `tally pay` is killed midway. The current build must finish the run and pay each row exactly once. It
// must also detect duplicates from the journal of a run that the old release completed.
func TestPayCommandPaysEachRowOnceAfterAnOldReleaseIsKilledMidway(t *testing.T) {
	g, rounds := &payGenerator{Rand: network.Random(t)}, network.Rounds(t, 1, 1, 20)
	releases := payReleases(sinceThird)
	n := newPayNetwork(t, rounds*len(releases)*(len(interruptions)+1))
	for _, r := range releases {
		n.programs[r.Name] = releaseBinary(t, r)
	}
	for _, r := range slices.Repeat(releases, rounds) {
		for _, at := range interruptions {
			before := g.file(at.traits, interruptedRows-1)
			before.rows = append(before.rows, before.rows[0]) // add a duplicate row, which is still unsigned at the kill
			after := before
			if slices.Contains(at.finish, skipFlag) {
				after = g.edited(before, addRow)
			}
			t.Run(r.Name+"/"+at.name, func(t *testing.T) {
				t.Parallel()
				n.newClerk(t).testInterrupted(r, at, before, after)
			})
		}
		before := g.file(g.traits(), 3)
		after := g.edited(before, addRow)
		t.Run(r.Name+"/finished", func(t *testing.T) {
			t.Parallel()
			n.newClerk(t).testFinished(r.Name, before, after)
		})
	}
}

func (c *clerk) testInterrupted(r released.Release, at interruption, before, after paymentFile) {
	var confirmation []string // of the repeated row, which earlier releases paid without one
	if slices.Contains(sinceNinth, r) {
		confirmation = []string{totalFlag}
	}
	want := after.rows
	if slices.Contains(at.flags, repeatFlag) {
		c.run(r.Name, before.with(confirmation...), 0)
		want = slices.Concat(before.rows, after.rows)
	}
	inFlight := c.interrupt(r.Name, before, at, confirmation...)
	c.deliver(inFlight[:at.committed])

	flags, paid := slices.Concat(at.flags, at.finish), c.transfers()
	if !slices.Contains(flags, atomicFlag) { // the repeated row is not signed yet
		c.run(thisBuild, after.with(flags...), exitRejected)
		flags = append(flags, totalFlag)
	}
	c.run(thisBuild, after.with(append(flags, dryRunFlag)...), 0)
	if !slices.Equal(c.transfers(), paid) {
		c.t.Fatal("the dry run paid rows")
	}
	c.run(thisBuild, after.with(flags...), 0)
	c.wantPaid(want)

	c.deliver(inFlight) // the killed run's transactions arrive late, and must not pay any row twice
	c.run(thisBuild, after.with(totalFlag), exitDuplicates)
	c.wantPaid(want)
}

// testFinished checks that the journal of an old release's completed run prevents duplicate payments. It hides the
// payer's ledger history, so that the journal is the only source.
func (c *clerk) testFinished(release string, before, after paymentFile) {
	c.run(release, before.with(), 0)
	noHistory := c.hideHistory()
	c.run(thisBuild, before.with(noHistory, dryRunFlag, "--journal-dir=empty"), 0)
	c.run(thisBuild, before.with(noHistory), exitDuplicates)
	c.run(thisBuild, after.with(noHistory, skipFlag), 0)
	c.wantPaid(after.rows)
}

// hideHistory returns the --rpc flag of a proxy that reports no earlier payments.
func (c *clerk) hideHistory() string {
	return c.gateway(func(w http.ResponseWriter, _ *http.Request, call gatewayCall) bool {
		if call.Method != "ledger_listDebits" {
			return false
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(map[string]any{"jsonrpc": "2.0", "id": call.ID, "result": json.RawMessage(`{"items":[],"next":null}`)})
		return true
	})
}

// interrupt runs an old release's `tally pay` through a proxy that stops forwarding transactions, and kills the command
// once it is blocked. It returns the unconfirmed transactions in hexadecimal.
func (c *clerk) interrupt(release string, f paymentFile, at interruption, flags ...string) []string {
	return c.withhold(at, func(gateway string) *exec.Cmd {
		return c.command(release, f.with(slices.Concat([]string{gateway}, at.flags, flags)...))
	})
}

// withhold is like interrupt, for any command. The argument of command is the --rpc flag of the proxy.
func (c *clerk) withhold(at interruption, command func(gateway string) *exec.Cmd) []string {
	var mu sync.Mutex
	withheld, stalled := map[string]bool{}, make(chan struct{})
	withhold := func(raw string) bool {
		mu.Lock()
		defer mu.Unlock()
		if _, resent := withheld[raw]; !resent {
			withheld[raw] = len(withheld) >= at.confirmed
			if len(withheld) == at.confirmed+at.inFlight {
				close(stalled)
			}
		}
		return withheld[raw]
	}
	gateway := c.gateway(func(_ http.ResponseWriter, r *http.Request, call gatewayCall) bool {
		if call.Method != "ledger_sendRawTransactionSync" || !withhold(call.Params[0].(string)) {
			return false
		}
		<-r.Context().Done()
		return true
	})
	cmd, ended := command(gateway), make(chan error)
	check(c.t, cmd.Start())
	go func() { ended <- cmd.Wait() }()
	select {
	case err := <-ended:
		c.t.Fatalf("the run ended before it had sent %d transactions: %v", at.confirmed+at.inFlight, err)
	case <-stalled:
		check(c.t, cmd.Process.Kill())
		<-ended
	}
	mu.Lock()
	defer mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(withheld)), func(raw string) bool { return !withheld[raw] })
}

// deliver sends transactions to the node, and waits until they are paid.
func (c *clerk) deliver(transactions []string) {
	for _, text := range transactions {
		var raw wire.Bytes
		check(c.t, raw.UnmarshalText([]byte(text)))
		_, err := c.node.ResumePayment(c.t.Context(), raw)
		check(c.t, err)
	}
}

type gatewayCall struct {
	ID     json.RawMessage
	Method string
	Params []any
}

// gateway starts a proxy that forwards a call to the node unless intercept returns true. It returns the --rpc flag.
func (c *clerk) gateway(intercept func(http.ResponseWriter, *http.Request, gatewayCall) bool) (flag string) {
	node, err := url.Parse(c.url)
	check(c.t, err)
	proxy := &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(node) }}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil {
			return
		}
		var call gatewayCall
		if json.Unmarshal(body, &call) != nil || !intercept(w, r, call) {
			r.Body = io.NopCloser(bytes.NewReader(body))
			proxy.ServeHTTP(w, r)
		}
	}))
	c.t.Cleanup(server.Close)
	return "--rpc=" + server.URL
}
