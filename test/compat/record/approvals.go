package main

import (
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/tallystick/tallystick/test/compat/homes"
)

// recordApprovals runs the approvals service with API keys, and leaves a draft in each state.
func (m *maker) recordApprovals() {
	gateway := httptest.NewServer(dropping(dropped))
	defer gateway.Close()
	must(os.WriteFile(m.output(homes.AddressBook), []byte("address,name\n"+m.address("bob")+",Bob\n"), 0o600))
	service := m.command("approvals", "serve", "--account", m.address(homes.Treasury), "--dir", m.output(homes.Approvals),
		"--address-book", m.output(homes.AddressBook), "--keys-file", filepath.Join(m.home(), "apikeys.toml"),
		"--valid-for", century.String(), "--listen", local(approvalsPort), "--rpc", gateway.URL)
	service.Stderr = os.Stderr
	must(service.Start())
	defer service.Process.Kill()
	c := clerk{m, homes.Browser{Site: "http://" + local(approvalsPort), APIKey: m.apiKey}}
	until("the approvals service responds", func() bool {
		_, _, err := c.Visit("/", nil)
		return err == nil
	})
	m.recording.Drafts = c.makeDrafts()
	_, err := fmt.Sscan(m.tally("approvals", "nonce", m.address(homes.Treasury), "--service", c.Site), &m.recording.Drafts.Reserved)
	must(err)
	must(service.Process.Signal(os.Interrupt))
	must(service.Wait())
}

// clerk uses the release's approvals service.
type clerk struct {
	*maker
	homes.Browser
}

// makeDrafts gives each payment another power of two in euros, so that a balance shows which ones were paid.
func (c clerk) makeDrafts() *homes.Drafts {
	d := &homes.Drafts{PaidForm: c.form("1", "INV-1")}
	d.KeyChange = c.addKey()
	d.PaidUpload = c.approve(c.upload("64.00,UP-1,Invoice 1"), `"outcome":"paid"`)
	d.OpenUpload = c.upload("128.00,UP-2,Invoice 2")
	d.Paid = c.approve(c.post("/new", d.PaidForm), `"outcome":"paid"`)
	d.Cancelled = c.post("/new", c.form("2", "INV-2"))
	c.post(d.Cancelled+"/withdraw", url.Values{})
	d.Cancellation = c.approve(c.post(d.Cancelled+"/cancel", url.Values{}), `"outcome":"paid"`)
	c.waitState(d.Cancelled, `"replaced":"cancelled"`)
	d.TooLate = c.cancelTooLate()
	d.HalfSigned = c.post("/new", c.form("4", "INV-4"))
	must(c.Sign(d.HalfSigned, "alice"))
	d.Sent = c.approve(c.post("/new", c.form("8", dropped)), `"sent":true`)
	d.Withdrawn = c.approve(c.post("/new", c.form("16", dropped)), `"sent":true`)
	c.post(d.Withdrawn+"/withdraw", url.Values{})
	return d
}

// addKey adds a fourth key to the account, whose threshold stays 2.
func (c clerk) addKey() string {
	location, _, err := c.Visit("/keys", nil)
	must(err)
	form := url.Values{"threshold": {"2"}}
	for i, name := range []string{"alice", "carol", "erin", "gina"} {
		form.Set(fmt.Sprint("key", i+1), c.address(name))
	}
	return c.approve(c.post(location.RequestURI(), form), `"outcome":"paid"`)
}

// upload replaces homes.UploadFile with one payment to bob, and uploads it.
func (c clerk) upload(row string) string {
	file := []byte("to,amount,reference,description\n" + c.address("bob") + "," + row + "\n")
	must(os.WriteFile(c.output(homes.UploadFile), file, 0o600))
	draft, err := c.Upload(file)
	must(err)
	return draft
}

// cancelTooLate drafts the cancellation of a signed payment, sends that payment directly to the node, and returns the
// cancellation.
func (c clerk) cancelTooLate() string {
	payment := c.approve(c.post("/new", c.form("32", dropped+"-THEN-PAID")), `"sent":true`)
	_, signed, err := c.Visit(payment+"/file", nil)
	must(err)
	c.write("withdrawn.json", signed)
	c.post(payment+"/withdraw", url.Values{})
	cancellation := c.post(payment+"/cancel", url.Values{})
	c.tally("tx", "send", "withdrawn.json", "--rpc", "http://"+local(rpcPort))
	c.waitState(payment, `"outcome":"paid"`)
	c.waitState(cancellation, `"replaced":"late"`)
	return cancellation
}

// form opens a payment form and fills it in. Two of the payments share a reference.
func (c clerk) form(euros, reference string) url.Values {
	location, _, err := c.Visit("/new", nil)
	must(err)
	return url.Values{"form": location.Query()["form"], "payer": {c.address(homes.Treasury)}, "payee": {c.address("bob")},
		"asset": {c.assets["EUR"]}, "amount": {euros}, "reference": {reference}, "accept": {"reusedReference"}}
}

func (c clerk) post(path string, form url.Values) (draft string) {
	location, _, err := c.Visit(path, form)
	must(err)
	return location.Path
}

// approve signs a draft with enough keys, waits for a state, and returns the draft.
func (c clerk) approve(draft, state string) string {
	must(c.Sign(draft, "alice"))
	must(c.Sign(draft, "erin"))
	c.waitState(draft, state)
	return draft
}

func (c clerk) waitState(draft, state string) {
	until(draft+" has "+state, func() bool {
		text, err := os.ReadFile(filepath.Join(c.output(homes.Approvals), path.Base(draft)+".state"))
		return err == nil && strings.Contains(string(text), state)
	})
}
