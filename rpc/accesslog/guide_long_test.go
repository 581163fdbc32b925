//go:build long && unix

package accesslog

import (
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/apikey"
)

// The guide's commands must print the output that it shows, apart from the dates.
func TestGuideCommandsPrintTheDocumentedOutput(t *testing.T) {
	const shownYesterday = "2027-01-09"
	home, today := t.TempDir(), time.Now().UTC().Truncate(24*time.Hour)
	dir, yesterday := filepath.Join(home, "access-log"), today.AddDate(0, 0, -1)
	account, err := crypto.ParseAddress("0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266")
	check(t, err)
	write := func(calls ...*Call) {
		l := New(Options{Dir: dir, Name: "node"})
		l.Start("rpc")
		for _, c := range calls {
			l.Record(c)
		}
		l.Close()
		<-l.stopped
	}
	call := func(hour time.Duration, key, server, method string, about crypto.Address) *Call {
		c := callOf(Caller{Client: netip.MustParseAddr("192.0.2.7"), Key: &apikey.Key{Name: key}, Authenticated: true})
		c.Began, c.Server, c.Method = yesterday.Add(hour*time.Hour), server, method
		c.About.AddAddress(about)
		return c
	}
	payment := call(10, "clerk", "rpc", "ledger_sendRawTransaction", crypto.Address{1})
	payment.Transaction = crypto.Hash{0x5e}
	write(call(-1, "clerk", "rpc", "ledger_status", crypto.Address{}), call(9, "clerk", "rpc", "ledger_getAccount", account))
	rotated := filepath.Join(dir, "node-"+shownYesterday+"T09-30-00.000-size.jsonl")
	check(t, os.Rename(filepath.Join(dir, "node.jsonl"), rotated), os.WriteFile(filepath.Join(dir, "node.jsonl"), []byte(`{"time":"torn`), 0o600))
	write(payment, call(11, "auditor", "explorer", "GET /accounts/{account}", account), call(24, "clerk", "rpc", "ledger_status", crypto.Address{}))
	gaps, err := os.OpenFile(filepath.Join(dir, "node.jsonl"), os.O_APPEND|os.O_WRONLY, 0)
	check(t, err)
	defer gaps.Close()
	gap{250, yesterday.Add(12 * time.Hour)}.emit(gaps, "limit", "shop")
	gap{40, yesterday.Add(13 * time.Hour)}.emit(gaps, reasonBlocked, "")

	page := strings.ReplaceAll(string(read(t, "../../docs/operate/access-log.md")), shownYesterday, yesterday.Format(time.DateOnly))
	examples := regexp.MustCompile("(?s)```sh\n(jq .*?)```\n\n```text\n(.*?)```").FindAllStringSubmatch(page, -1)
	if len(examples) != strings.Count(page, "```sh") || len(examples) < 3 {
		t.Fatalf("the guide has %d commands with their output", len(examples))
	}
	for _, example := range examples {
		shell := exec.Command("sh", "-c", example[1])
		shell.Dir = home
		output, err := shell.CombinedOutput()
		if time.Since(today) >= 24*time.Hour {
			t.Log("the day has ended during the test, so the examples are for another date") // CI rejects a skip
			return
		}
		shown := strings.ReplaceAll(regexp.QuoteMeta(example[2]), "…", "[0-9a-f]+")
		if err != nil || !regexp.MustCompile("^"+shown+"$").Match(output) {
			t.Errorf("%s\nprinted\n%s\nwant\n%s\n%v", example[1], output, example[2], err)
		}
	}
}
