package main

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"

	"github.com/tallystick/tallystick/test/compat/homes"
)

// recordPayments writes payment records, and the journals of finished and unfinished runs of `tally pay`.
func (m *maker) recordPayments() {
	m.saveKey(homes.Payer, homes.PayerKeys)
	node := "http://" + local(rpcPort)

	m.recording.Receipt = json.RawMessage(m.tally("transfer", "--record", m.output(homes.PaymentRecord), "--to", m.address("bob"),
		"--asset", "EUR", "--amount", "12.34", "--reference", "invoice 17", "--keys", m.output(homes.PayerKeys), "--rpc", node, "--yes", "--json"))
	var paid receipt
	must(json.Unmarshal(m.recording.Receipt, &paid))
	m.sent = append(m.sent, paid.Hash)

	bills := payer{homes.PayerKeys, "EUR", "bob"}
	m.recording.Finished = m.payFile(bills, homes.FinishedFile, 0, []string{"SALARY-1", "SALARY-2"}, "--rpc", node)

	gateway := httptest.NewServer(dropping("BILL-3"))
	defer gateway.Close()
	m.timeOut(gateway.URL)
	m.recording.Unfinished = m.leaveUnfinished(bills, homes.UnfinishedFile, gateway.URL)
	m.saveKey(homes.Customer, homes.Customer)
	m.recording.UnfinishedDeposits = m.leaveUnfinished(payer{homes.Customer, homes.DepositA, homes.Merchant}, homes.DepositFile, gateway.URL)
	m.pay("after the runs") // rows are committed in any order, but waitIdle needs to know the last transaction
}

// saveKey writes an account's key file to a directory of the output.
func (m *maker) saveKey(name, dir string) {
	must(os.MkdirAll(m.output(dir), 0o700))
	m.write("secret.txt", fmt.Sprintf("%x\n", m.keys[name].Bytes()))
	m.tally("key", "import", "--light", "--keys", m.output(dir), "secret.txt")
}

// exitUnknown is the exit code of a payment whose outcome is unknown.
const exitUnknown = 8

// timeOut leaves an automatic record in the output directory, which tests use as the user's home.
func (m *maker) timeOut(gateway string) {
	m.newPayer(homes.Sender)
	m.recording.TimedOut = []string{"transfer", "--to", m.address("bob"), "--asset", "EUR", "--amount", "1.25", "--reference", "BILL-3",
		"--keys", homes.Sender, "--valid-for", "0", "--yes", "--json"}
	cmd := m.command(append(m.recording.TimedOut, "--rpc", gateway, "--timeout", "5s")...)
	cmd.Dir, cmd.Env = m.output(""), append(cmd.Env, "HOME="+m.output(""))
	mustExit(exitUnknown, cmd)
}

// payer describes who pays a file, in which asset, and to whom.
type payer struct{ keys, asset, payee string }

// leaveUnfinished pays a file of three rows through a gateway that drops the last. The transactions do not expire, so that
// row can still be paid when a test resumes the run.
func (m *maker) leaveUnfinished(p payer, name, gateway string) []homes.Row {
	rows := m.payFile(p, name, exitUnknown, []string{"BILL-1", "BILL-2", "BILL-3"}, "--rpc", gateway, "--valid-for", "0", "--timeout", "10s")
	if rows[0].Status != "paid" || rows[1].Status != "paid" || rows[2].Status != "unknown" {
		panic(fmt.Errorf("the unfinished run of %s has the rows %v", name, rows))
	}
	return rows
}

// payFile writes and pays a file in which row n pays n euros, and returns the reported rows.
func (m *maker) payFile(p payer, name string, exitCode int, references []string, flags ...string) []homes.Row {
	text := "to,amount,reference\n"
	for i, reference := range references {
		text += fmt.Sprintf("%s,%d.00,%s\n", m.address(p.payee), i+1, reference)
	}
	must(os.WriteFile(m.output(name), []byte(text), 0o600))
	out := mustExit(exitCode, m.command(append([]string{"pay", m.output(name), "--asset", p.asset, "--keys", m.output(p.keys),
		"--journal-dir", m.output(homes.Journals), "--yes", "--json"}, flags...)...))
	var result struct{ Rows []homes.Row }
	must(json.Unmarshal(out, &result))
	return result.Rows
}

// dropping returns a gateway to the node that fails every request whose transaction has the given reference.
func dropping(reference string) http.HandlerFunc {
	node := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: local(rpcPort)})
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || bytes.Contains(body, hex.AppendEncode(nil, []byte(reference))) {
			w.WriteHeader(http.StatusBadGateway)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		node.ServeHTTP(w, r)
	}
}
