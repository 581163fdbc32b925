//go:build long

package compat

import (
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/wallet/approvals"
)

// The current approvals service opens a data directory that an old release wrote. The drafts, signatures, withdrawals,
// form tokens and reserved nonces must be preserved, and the service must still require API keys.
func TestApprovalsServiceKeepsItsDraftsAfterUpgrade(t *testing.T) {
	forEach(t, sinceFourth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.start()
		before, drafts := n.balance(homes.Treasury), n.was.Drafts
		if _, err := n.serveApprovals(""); err == nil || !strings.Contains(err.Error(), "--keys-file") {
			t.Fatalf("got %v, want a refusal to start without API keys", err)
		}
		recorded := n.draftFiles()
		browser, err := n.serveApprovals(filepath.Join(n.home, "apikeys.toml"))
		check(t, err)
		for draft, status := range map[string]string{
			drafts.Paid: "paid", drafts.Cancelled: "cancelled", drafts.Cancellation: "applied", drafts.Sent: "sent, outcome unknown",
			drafts.Withdrawn: "withdrawn, not cancelled", drafts.HalfSigned: "awaiting signatures",
		} {
			waitStatus(t, browser, draft, status)
		}
		if drafts.TooLate != "" {
			waitStatus(t, browser, drafts.TooLate, "too late")
		}
		if now := n.draftFiles(); len(recorded) == 0 || !maps.Equal(now, recorded) {
			t.Errorf("opening the drafts changed their files from %v to %v", recorded, now)
		}

		if nonce := n.number("nonce", "approvals", "nonce", ledgertest.Address(homes.Treasury).String(), "--service", browser.Site); nonce <= drafts.Reserved {
			t.Errorf("got nonce %d, but those up to %d are taken", nonce, drafts.Reserved)
		}
		if location, _, err := browser.Visit("/new", drafts.PaidForm); err != nil || location.Path != drafts.Paid {
			t.Errorf("a repeated form leads to %v, want %s: %v", location, drafts.Paid, err)
		}
		// Resend the draft manually. The service does not resend automatically if its directory was copied,
		// or written by 0.4.0. The withdrawn draft has the same reference, and can still be paid.
		if _, _, err := browser.Visit(drafts.Sent+"/send", url.Values{}); err == nil {
			t.Error("the service sends a draft whose reference another draft uses")
		}
		_, _, err = browser.Visit(drafts.Sent+"/send", url.Values{"accept": {"reusedReference"}})
		check(t, err)
		waitStatus(t, browser, drafts.Sent, "paid")
		waitStatus(t, browser, drafts.HalfSigned, "awaiting signatures")
		check(t, browser.Sign(drafts.HalfSigned, "erin"))
		waitStatus(t, browser, drafts.HalfSigned, "paid")
		waitStatus(t, browser, drafts.Paid, "paid")
		waitStatus(t, browser, drafts.Cancelled, "cancelled")
		waitStatus(t, browser, drafts.Cancellation, "applied")
		waitStatus(t, browser, drafts.Withdrawn, "withdrawn, not cancelled")
		if paid, _ := before.Sub(n.balance(homes.Treasury)); paid != ledger.NewAmount(400+800) {
			t.Errorf("the service paid %s cents, want only the half-signed draft's 400 and the sent draft's 800", paid)
		}
	})
}

// draftFiles returns the contents of the drafts' files by name.
func (n *opened) draftFiles() map[string]string {
	names, err := filepath.Glob(filepath.Join(n.dir, homes.Approvals, "0x*"))
	check(n.t, err)
	files := map[string]string{}
	for _, name := range names {
		data, err := os.ReadFile(name)
		check(n.t, err)
		files[filepath.Base(name)] = string(data)
	}
	return files
}

// serveApprovals runs the current service on the recorded directory until the test ends.
func (n *opened) serveApprovals(keysFile string) (homes.Browser, error) {
	listener, err := net.Listen("tcp", anyPort)
	check(n.t, err)
	n.t.Cleanup(func() { listener.Close() })
	service := &approvals.Service{
		Dir: filepath.Join(n.dir, homes.Approvals), AddressBook: filepath.Join(n.dir, homes.AddressBook), KeysFile: keysFile,
		Node: n.client, Accounts: []crypto.Address{ledgertest.Address(homes.Treasury)}, ValidFor: time.Hour,
		Log: slog.New(slog.DiscardHandler),
	}
	ready, done := make(chan struct{}), make(chan error, 1)
	go func() { done <- service.Run(n.t.Context(), listener, func() { close(ready) }) }()
	select {
	case <-ready:
		n.t.Cleanup(func() { check(n.t, <-done) })
	case err = <-done:
	}
	return homes.Browser{Site: "http://" + listener.Addr().String(), APIKey: n.was.APIKey}, err
}

func waitStatus(t *testing.T, browser homes.Browser, draft, status string) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(100 * time.Millisecond) {
		_, page, err := browser.Visit(draft, nil)
		if strings.Contains(page, `data-state="`+status+`"`) {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s does not have the status %q: %v\n%s", draft, status, err, page)
		}
	}
}
