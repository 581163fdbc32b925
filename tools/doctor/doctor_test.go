//go:build long

package doctor

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// network is a devnet whose nodes a test can stop and start one by one.
type network struct {
	*layout.Files
	t     *testing.T
	nodes []*node.Node // nil while stopped
}

// newNetwork makes a network, and starts none of its nodes.
func newNetwork(t *testing.T, validators int) *network {
	t.Helper()
	return newNetworkAt(t, validators, 0)
}

// newNetworkAt is like newNetwork, but sets the initial protocol version. 0 selects the default.
func newNetworkAt(t *testing.T, validators int, protocol uint64) *network {
	t.Helper()
	o := layout.Network{Validators: validators, Protocol: protocol, Dir: t.TempDir(), Configure: devnettest.Quick}
	o.BasePort = devnettest.FreePorts(t, validators)
	files, err := layout.Open(&o)
	if err != nil {
		t.Fatal(err)
	}
	n := &network{files, t, make([]*node.Node, validators)}
	for i := range validators {
		if _, err := files.WriteConfig(i, o.Configuration(i, files.Identities)); err != nil {
			t.Fatal(err)
		}
	}
	t.Cleanup(func() {
		for i := range n.nodes {
			n.stop(i)
		}
		files.Unlock()
	})
	return n
}

const version = "test"

func (n *network) start(i int, overrides ...func(*config.Config)) {
	n.t.Helper()
	settings, err := config.Load(n.Home(i).ConfigFile())
	if err != nil {
		n.t.Fatal(err)
	}
	for _, override := range overrides {
		override(&settings)
	}
	started, err := node.New(settings, string(n.Home(i)), node.Options{
		Logger:       devnettest.Log().With("node", i),
		Version:      version,
		BlockReaders: new(blockreaders.Services),
	})
	if err != nil {
		n.t.Fatal(err)
	}
	n.nodes[i] = started
	if err := started.Start(n.t.Context()); err != nil {
		n.t.Fatal(err)
	}
}

func (n *network) stop(i int) {
	n.t.Helper()
	if n.nodes[i] == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), devnettest.Patience)
	defer cancel()
	if err := n.nodes[i].Stop(ctx); err != nil {
		n.t.Errorf("stop validator %d: %v", i, err)
	}
	n.nodes[i] = nil
}

func examine(t *testing.T, home nodehome.Dir) *Report {
	t.Helper()
	r, err := Examine(t.Context(), home, Options{Version: version, Timeout: devnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// until runs the doctor repeatedly, until the function `good` accepts its report.
func until(t *testing.T, home nodehome.Dir, what string, good func(*Report) bool) {
	t.Helper()
	var last *Report
	for deadline := time.Now().Add(devnettest.Patience); time.Now().Before(deadline); time.Sleep(100 * time.Millisecond) {
		if last = examine(t, home); good(last) {
			return
		}
	}
	t.Fatalf("%s: never; at last\n%s", what, last.Text())
}

func healthy(r *Report) bool { return len(r.Findings) == 0 }

// finds reports whether the named check produced a finding whose problem or remedy contains all the given strings.
func (r *Report) finds(check string, words ...string) bool {
	for _, f := range r.Findings {
		found := f.Check == check && f.Problem != "" && f.Cost != "" && f.Remedy != ""
		for _, word := range words {
			found = found && strings.Contains(f.Problem+"; "+f.Remedy, word)
		}
		if found {
			return true
		}
	}
	return false
}

// The doctor reports nothing for healthy nodes, whether running or stopped. If a validator is offline, it reports the last
// connection time. If the chain halts, it names the members whose votes are missing.
func TestDoctorReportsOfflineValidatorsAndAHaltedChain(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, 4)
	for i := range n.nodes {
		if r := examine(t, n.Home(i)); !healthy(r) || r.Running {
			t.Errorf("before its first start:\n%s", r.Text())
		}
	}
	for i := range n.nodes {
		n.start(i)
	}
	for i := range n.nodes {
		until(t, n.Home(i), "a healthy node that runs", func(r *Report) bool { return healthy(r) && r.Running && r.Height > 0 })
	}

	n.hangs(0)

	n.stop(3)
	until(t, n.Home(0), "a member is away", func(r *Report) bool {
		return r.finds("members", "the validator of Devnet 4 is not signing blocks", "last connected at 20")
	})
	n.stop(2)
	until(t, n.Home(0), "the chain is halted", func(r *Report) bool {
		return r.finds("chain", "no block for", "votes are missing from", "Devnet 3", "Devnet 4")
	})

	n.stop(0)
	n.stop(1)
	for i := range n.nodes {
		before := files(t, n.Home(i))
		if r := examine(t, n.Home(i)); !healthy(r) || r.Running {
			t.Errorf("after its stop:\n%s", r.Text())
		}
		after := files(t, n.Home(i))
		maps.DeleteFunc(after, func(path, state string) bool { return before[path] == state })
		if len(after) > 0 {
			t.Errorf("looking at it has changed %v", after)
		}
	}
	damageStores(t, n.Home(0))
}

// hangs checks that the doctor still completes its JSON-RPC queries to node i while the metrics server hangs. It also
// checks that signedBy finds the signers of block 1.
func (n *network) hangs(i int) {
	n.t.Helper()
	settings, err := config.Load(n.Home(i).ConfigFile())
	if err != nil {
		n.t.Fatal(err)
	}
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: settings.RPC.Listen})
	answered := make(chan struct{})
	end := sync.OnceFunc(func() { close(answered) })
	rpc := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		call, err := io.ReadAll(r.Body)
		if err != nil {
			n.t.Error(err)
		}
		r.Body = io.NopCloser(bytes.NewReader(call))
		forward.ServeHTTP(w, r)
		if bytes.Contains(call, []byte("ledger_listValidators")) {
			end()
		}
	}))
	defer rpc.Close()
	metrics := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { <-answered }))
	defer metrics.Close()
	defer end()
	settings.Metrics.Listen = strings.TrimPrefix(metrics.URL, "http://")
	e := &evidence{home: n.Home(i), settings: settings}
	e.query(n.t.Context(), Options{RPC: rpc.URL, Timeout: devnettest.Patience})
	if len(e.serverErrors) != 1 || e.serverErrors[0].server != "metrics" || e.validators == nil {
		n.t.Fatalf("while the metrics hang: %+v, JSON-RPC answered: %v", e.serverErrors, e.validators != nil)
	}

	c, err := client.Dial(n.t.Context(), rpc.URL)
	if err != nil {
		n.t.Fatal(err)
	}
	defer c.Close()
	signers := 0 // the number of validators that signed block 1
	for _, v := range e.validators.Items {
		signed, err := signedBy(n.t.Context(), c, 1, v.ConsensusAddress)
		if err != nil {
			n.t.Fatal(err)
		}
		if signed {
			signers++
		}
	}
	if signers < 3 {
		n.t.Errorf("%d of 4 validators have signed the first block", signers)
	}
}

// files lists the files in a node's home directory with their permissions, sizes and modification times.
func files(t *testing.T, home nodehome.Dir) map[string]string {
	t.Helper()
	out := map[string]string{}
	err := filepath.WalkDir(string(home), func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			out[path] = fs.FormatFileInfo(info) + info.ModTime().Format(time.RFC3339Nano)
		}
		return err
	})
	if err != nil || len(out) < 20 {
		t.Fatalf("%d files: %v", len(out), err)
	}
	return out
}

// damageStores damages each database of a stopped node, and checks that the doctor reports it.
func damageStores(t *testing.T, home nodehome.Dir) {
	t.Helper()
	started := func(what string, damaged bool) { // simulates a node that starts while its databases are inspected
		t.Helper()
		unlock, err := store.Lock(home.LedgerDir())
		if err != nil {
			t.Fatal(err)
		}
		if found, err := inspectStores(home); len(found) > 0 || errors.Is(err, store.ErrLocked) != damaged {
			t.Errorf("%s, and the node starts meanwhile: %v, %v", what, found, err)
		}
		if err := unlock(); err != nil {
			t.Fatal(err)
		}
	}
	started("nothing is damaged", false)
	for _, db := range databases {
		dir := filepath.Join(home.DataDir(), filepath.FromSlash(db.path))
		manifests, err := filepath.Glob(filepath.Join(dir, "MANIFEST-*"))
		if err != nil || len(manifests) == 0 {
			t.Fatalf("%s has no list of its files: %v", dir, err)
		}
		for _, path := range manifests {
			if err := os.Rename(path, path+"-away"); err != nil {
				t.Fatal(err)
			}
		}
		started(db.path+" seems damaged", true)
		if r := examine(t, home); len(r.Findings) != 1 || !r.finds("stores", dir) {
			t.Errorf("%s is damaged:\n%s", db.path, r.Text())
		}
		for _, path := range manifests {
			if err := os.Rename(path+"-away", path); err != nil {
				t.Fatal(err)
			}
		}
	}
	blocks := filepath.Join(home.DataDir(), "blockstore.db")
	if err := os.Rename(blocks, blocks+"-away"); err != nil {
		t.Fatal(err)
	}
	if r := examine(t, home); !r.finds("stores", blocks) {
		t.Errorf("the blocks are gone:\n%s", r.Text())
	}
}

func TestDoctorFailsOnAnEmptyHomeDirectory(t *testing.T) {
	t.Parallel()
	if r, err := Examine(t.Context(), nodehome.Dir(t.TempDir()), Options{}); err == nil {
		t.Error(fmt.Sprint("a node in an empty directory: ", r.Text()))
	}
}

// If two nodes on one machine have the same rpc.listen, the doctor may reach the wrong node. Its report must say so.
func TestDoctorDetectsThatAnotherNodeAnswersOnTheRPCPort(t *testing.T) {
	t.Parallel()
	n := newNetwork(t, 2)
	n.start(0)
	n.start(1)
	r, err := Examine(t.Context(), n.Home(1), Options{RPC: "http://" + n.nodes[0].RPCAddress(), Version: version, Timeout: devnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(r.Text(), n.nodes[0].ID()) || !strings.Contains(r.Text(), "rpc.listen") {
		t.Errorf("the report describes the wrong node:\n%s", r.Text())
	}
}
