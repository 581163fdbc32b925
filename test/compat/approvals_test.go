//go:build long

package compat

import (
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/url"
	"os"
	"path"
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
	"github.com/tallystick/tallystick/wallet/txfile"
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

// An old release's uploads keep their files, and its key change still shows the old keys.
func TestApprovalsServiceKeepsUploadsAndKeyChangesAfterUpgrade(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		drafts := n.was.Drafts
		browser, uploaded := n.uploadAgain()
		if uploaded != drafts.OpenUpload {
			t.Errorf("the same file leads to %s, want %s", uploaded, drafts.OpenUpload)
		}
		for draft, want := range map[string]string{drafts.PaidUpload: homes.UploadFile, drafts.KeyChange: "Added"} {
			if _, page, err := browser.Visit(draft, nil); !strings.Contains(page, want) {
				t.Errorf("%s does not show %q: %v\n%s", draft, want, err, page)
			}
		}
		before := n.balance(homes.Treasury)
		check(t, errors.Join(browser.Sign(uploaded, "alice"), browser.Sign(uploaded, "erin")))
		waitStatus(t, browser, uploaded, "paid")
		if paid, _ := before.Sub(n.balance(homes.Treasury)); paid != ledger.NewAmount(12800) {
			t.Errorf("the service paid %s cents, want only the open upload's 12800", paid)
		}
	})
}

// If an upload's draft is lost, only its journal shows that the draft exists. The same file must then get that draft's nonce,
// so that they cannot both be paid.
func TestUploadJournalOfAnOldReleasePreventsASecondPayableDraft(t *testing.T) {
	forEach(t, sinceNinth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		file := filepath.Join(n.dir, homes.Approvals, path.Base(n.was.Drafts.OpenUpload)+".json")
		text, err := os.ReadFile(file)
		check(t, errors.Join(err, os.Remove(file)))
		lost, err := txfile.Parse(text)
		check(t, err)

		browser, uploaded := n.uploadAgain()
		again, err := browser.File(uploaded)
		check(t, err)
		if again.Body.Nonce != lost.Body.Nonce {
			t.Errorf("the new draft has the nonce %d, want %d", again.Body.Nonce, lost.Body.Nonce)
		}
	})
}

// uploadAgain starts the node and the service, and uploads the file of the open upload.
func (n *opened) uploadAgain() (browser homes.Browser, draft string) {
	n.t.Helper()
	n.start()
	browser, err := n.serveApprovals(filepath.Join(n.home, "apikeys.toml"))
	check(n.t, err)
	file, err := os.ReadFile(filepath.Join(n.dir, homes.UploadFile))
	check(n.t, err)
	draft, err = browser.Upload(file)
	check(n.t, err)
	return browser, draft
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
