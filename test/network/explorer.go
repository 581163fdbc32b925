package network

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
)

// Explorer is a standalone `tally explorer` process.
type Explorer struct {
	// Program is the binary to run. It defaults to the result of Build.
	Program string

	n       *Network
	db      string // its database
	address string // its listen address
	log     string
	env     []string
	process *process
}

// ExplorerStatus holds the fields of /api/v1/status that tests use.
type ExplorerStatus struct {
	NetworkID   string `json:"networkId"`
	Height      uint64 `json:"height"`
	BlockTime   int64  `json:"blockTime"`
	Source      uint64 `json:"source"`
	Lag         uint64 `json:"lag"`
	Behind      bool   `json:"behind"`
	Error       string `json:"error"`
	Differences uint64 `json:"differences"`
	Checked     *struct {
		Height   uint64 `json:"height"`
		Compared uint64 `json:"compared"`
	} `json:"reconciliation"`
}

// NewExplorer prepares an explorer without starting it. If db is empty, a new database is used. The explorer is
// killed when the test ends.
func (n *Network) NewExplorer(db string) *Explorer {
	n.t.Helper()
	dir := n.t.TempDir()
	if db == "" {
		db = filepath.Join(dir, "explorer.db")
	}
	e := &Explorer{n: n, db: db, address: devnettest.FreeAddress(n.t), log: filepath.Join(dir, "explorer.log")}
	n.t.Cleanup(func() {
		e.Kill()
		if n.t.Failed() {
			text, _ := os.ReadFile(e.log)
			n.t.Logf("the end of the explorer's log:\n%s", lastLines(string(text), shownLines))
		}
	})
	return e
}

// Start starts the explorer with the given node URLs and extra flags.
func (e *Explorer) Start(nodes []string, flags ...string) {
	e.n.t.Helper()
	if e.Program == "" {
		e.Program = Build(e.n.t)
	}
	command := append([]string{e.Program, "explorer", "--rpc", strings.Join(nodes, ","), "--db", e.db, "--listen", e.address, "--reconcile", "500ms"}, flags...)
	p, err := launch(starts, e.log, command, e.env)
	if err != nil {
		e.n.t.Fatal(err)
	}
	e.process = p
}

// Kill sends SIGKILL, if the explorer is running.
func (e *Explorer) Kill() {
	if p := e.process; p != nil && !p.ended() {
		_ = p.cmd.Process.Kill() // it may just have exited
		<-p.done
	}
}

// Stop sends SIGINT and expects a clean exit.
func (e *Explorer) Stop() {
	e.n.t.Helper()
	if err := e.process.cmd.Process.Signal(syscall.SIGINT); err != nil {
		e.n.t.Fatal(err)
	}
	if code, output := e.WaitExit(); code != 0 {
		e.n.t.Fatalf("the explorer exited with code %d: %s", code, output)
	}
}

// WaitExit waits for the explorer to exit, and returns its exit code and output.
func (e *Explorer) WaitExit() (code int, output string) {
	e.n.t.Helper()
	e.n.Until("the explorer has exited", e.process.running)
	return e.process.code, e.Said()
}

// Said returns the explorer's output since its last start.
func (e *Explorer) Said() string {
	e.n.t.Helper()
	text, err := os.ReadFile(e.log)
	if err != nil {
		e.n.t.Fatal(err)
	}
	return string(text[e.process.from:])
}

// Get requests a path.
func (e *Explorer) Get(path string) (status int, body string, err error) {
	res, err := http.Get("http://" + e.address + path)
	if err != nil {
		return 0, "", err
	}
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	return res.StatusCode, string(text), err
}

// Page returns the body at a path, and fails the test unless the status is 200.
func (e *Explorer) Page(path string) (body string) {
	e.n.t.Helper()
	e.n.Until("the explorer answers GET "+path, func() error {
		status, text, err := e.Get(path)
		if err == nil && status != http.StatusOK {
			e.n.t.Fatalf("GET %s: %d: %s", path, status, text)
		}
		body = text
		return err
	})
	return body
}

// Until waits until the explorer's status satisfies condition.
func (e *Explorer) Until(what string, condition func(ExplorerStatus) bool) (s ExplorerStatus) {
	e.n.t.Helper()
	e.n.Until(what, func() error {
		if e.process.ended() {
			e.n.t.Fatalf("the explorer exited with code %d: %s", e.process.code, e.Said())
		}
		code, body, err := e.Get("/api/v1/status")
		if err != nil {
			return err
		}
		if code != http.StatusOK {
			return fmt.Errorf("%d: %s", code, body)
		}
		s = ExplorerStatus{}
		if err := json.Unmarshal([]byte(body), &s); err != nil {
			return err
		}
		if !condition(s) {
			return errors.New(body)
		}
		return nil
	})
	return s
}

// CaughtUp waits until the explorer has indexed the network's current height and reports no error.
func (e *Explorer) CaughtUp(t testing.TB) ExplorerStatus {
	t.Helper()
	height := e.n.Height()
	return e.Until(fmt.Sprintf("the explorer has block %d", height), func(s ExplorerStatus) bool { return s.Height >= height && s.Error == "" && !s.Behind })
}
